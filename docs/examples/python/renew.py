"""Renews subscriptions by their references, through the recipe of nodes.py. Each reference is one request.

    python docs/examples/python/renew.py registry.dancu.example:7001 dancu-certs/clients/agency-BANK01 2035 KH-1 KH-2
"""

import pathlib
import sys

from client import Registry
from nodes import WRITING_NODES

target, certificate, year, *references = sys.argv[1:]
registry = Registry(target, pathlib.Path(certificate), WRITING_NODES)
subscribe = registry.method("Subscriptions", "Subscribe", registry.channel.unary_unary)
for reference in references:
    renewal = {"reference": reference, "until": {"year": int(year), "month": 12, "day": 31}}
    request = registry.message("SubscribeRequest", feed="customers", subscriptions=[renewal])
    [result] = subscribe(request, timeout=5).results
    print(reference, "renewed" if result.subscribed else result.rejected.detail)

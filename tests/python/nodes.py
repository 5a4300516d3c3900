"""Verifies a person over one channel to several nodes, once per input line. The channel survives the loss of a node.

    python tests/python/nodes.py 10.0.0.1:7001,10.0.0.2:7001 dancu-certs/clients/agency-BANK01 001190987654

The certificates of all nodes have the name nodes.dancu. Calls are sent round-robin, and a call that fails with UNAVAILABLE is
retried at the next node.
"""

import json
import pathlib
import sys

from client import Registry

RETRIES = {"maxAttempts": 5, "initialBackoff": "0.1s", "maxBackoff": "1s", "backoffMultiplier": 2}
SEVERAL_NODES = [
    ("grpc.ssl_target_name_override", "nodes.dancu"),
    ("grpc.service_config", json.dumps({
        "loadBalancingConfig": [{"round_robin": {}}],
        "methodConfig": [{"name": [{}], "retryPolicy": RETRIES | {"retryableStatusCodes": ["UNAVAILABLE"]}}],
    })),
]

if __name__ == "__main__":
    addresses, certificate, personal_id = sys.argv[1:]
    registry = Registry(f"ipv4:{addresses}", pathlib.Path(certificate), SEVERAL_NODES)
    context = {"purpose": "know-your-customer", "legal_basis": "LEGAL_BASIS_LAW", "procedure_code": "2.002341"}
    claims = [{"attribute": "ATTRIBUTE_BIRTH_DATE", "date": {"year": 1990}}]
    subject = {"key": {"personal_id": personal_id}, "claims": claims}
    question = registry.message("VerifyRequest", context=context, subject=subject)
    for _ in sys.stdin:
        answer = registry.call("Verification", "Verify", question)
        print(answer.meta.served_by, "match" if answer.all_match else "no match", flush=True)

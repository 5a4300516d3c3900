"""Verifies a person with httpx.

    python verify.py 127.0.0.1:7001 dancu-dev/certs/clients/agency-dancu-dev 001190987654
"""

import pathlib
import ssl
import sys

import httpx

address, folder, personal_id = sys.argv[1:]
certificate = pathlib.Path(folder)
tls = ssl.create_default_context(cafile=certificate / "authority.pem")
tls.load_cert_chain(certificate / "holder.pem", certificate / "holder.key")

question = {
    "context": {"purpose": "know-your-customer", "legal_basis": "law", "procedure_code": "2.002341"},
    "subject": {
        "key": {"personal_id": personal_id},
        "claims": [{"attribute": "full_name", "text": "Nguyễn Thị Thúy"}, {"attribute": "birth_date", "date": "1990-05-17"}],
    },
}
with httpx.Client(verify=tls, timeout=10) as client:
    response = client.post(f"https://{address}/dancu.registry.v1.Verification/Verify", json=question)
answer = response.json()
if response.is_error:
    sys.exit(f"{answer['code']}: {answer['message']}")
print("verdicts:", *(verdict["verdict"] for verdict in answer["verdicts"]))
print("outcome:", answer["outcome"])

"""Verifies a person and follows a change feed, using only Python's standard library.

    python docs/examples/python/connect.py 127.0.0.1:7001 dancu-dev/certs/clients/agency-dancu-dev 001190987654 tax
"""

import http.client
import json
import pathlib
import ssl
import struct
import sys


class Registry:
    """Calls a node's methods over the Connect protocol."""

    def __init__(self, address: str, certificate: pathlib.Path) -> None:
        self.address = address
        self.tls = ssl.create_default_context(cafile=certificate / "authority.pem")
        self.tls.load_cert_chain(certificate / "holder.pem", certificate / "holder.key")

    def post(self, method: str, content_type: str, body: bytes) -> http.client.HTTPResponse:
        connection = http.client.HTTPSConnection(self.address, context=self.tls, timeout=10)
        connection.request("POST", f"/dancu.registry.v1.{method}", body, {"Content-Type": content_type})
        return connection.getresponse()

    def call(self, method: str, request: dict) -> dict:
        response = self.post(method, "application/json", json.dumps(request).encode())
        answer = json.load(response)
        if response.status != 200:
            raise RuntimeError(f"{answer['code']}: {answer['message']}")
        return answer

    def stream(self, method: str, request: dict):
        """The responses. Each is preceded by a flags byte and its length; flag 2 marks the last one, the outcome."""
        message = json.dumps(request).encode()
        response = self.post(method, "application/connect+json", struct.pack(">BI", 0, len(message)) + message)
        while True:
            flags, length = struct.unpack(">BI", response.read(5))
            answer = json.loads(response.read(length))
            if flags == 2:
                raise RuntimeError(answer["error"]["message"])
            yield answer


if __name__ == "__main__":
    address, certificate, personal_id, feed = sys.argv[1:]
    registry = Registry(address, pathlib.Path(certificate))
    claims = [{"attribute": "given_name", "text": "Thúy"}, {"attribute": "birth_date", "date": "1990-05-17"}]
    context = {"purpose": "know-your-customer", "legal_basis": "law", "procedure_code": "2.002341"}
    subject = {"key": {"personal_id": personal_id}, "claims": claims}
    verified = registry.call("Verification/Verify", {"context": context, "subject": subject})
    print("verdicts:", *(verdict["verdict"] for verdict in verified["verdicts"]))
    print("outcome:", verified["outcome"])
    for message in registry.stream("ChangeFeed/Follow", {"feed": feed}):
        for item in message.get("items", []):
            print("person:", item["person"]["personal_id"])
        if "complete_revision" in message:
            break

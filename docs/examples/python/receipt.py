"""Checks a dancu receipt with joserfc, a general-purpose JOSE library.

    python docs/examples/python/receipt.py RECEIPT JWKS     (files: "JWS~DISCLOSURE~..~", and the key set that a node serves at
                                                     /.well-known/jwks.json)

The library does all the cryptography. This file adds the checks that are left to the relying party: the key must match the node
and the time that the receipt states, and the receipt must contain the hash of each disclosure (RFC 9901).
"""

import base64
import hashlib
import json
import pathlib
import sys
import warnings

from joserfc import jws, jwt
from joserfc.errors import JoseError
from joserfc.jwk import KeySet

TYPE = "dancu-receipt+sd-jwt"

# RFC 9864 has a newer name for EdDSA with this curve, "Ed25519", which most libraries do not know yet.
warnings.filterwarnings("ignore", message="EdDSA is deprecated")


def hashes(content: dict) -> list[str]:
    """The hashes of all disclosures that were issued with a receipt."""
    return content["_sd"] + [digest for verdict in content["verdicts"] for digest in verdict["_sd"]]


def check(receipt: str, keys: dict) -> tuple[dict, list]:
    """A receipt's payload, and its disclosures as [salt, name, value]. Fails if the receipt is not genuine."""
    token, *disclosures = receipt.strip().rstrip("~").split("~")
    signed = jws.deserialize_compact(token, KeySet.import_key_set(keys), algorithms=["EdDSA"])
    header, content = signed.headers(), json.loads(signed.payload)
    assert header["typ"] == TYPE, header
    if content["version"] > 1:
        # Allow a minute of clock skew.
        registered = jwt.JWTClaimsRegistry(
            leeway=60, iss={"essential": True, "value": keys["cluster_id"]}, iat={"essential": True}
        )
        registered.validate(content)
    key = next(key for key in keys["keys"] if key["kid"] == header["kid"])
    assert content["cluster_id"] == keys["cluster_id"], "another cluster's"
    assert content["node_id"] == key["node_id"], "signed in another node's name"
    assert key["since_ms"] <= content["time_ms"] < key.get("until_ms", float("inf")), "outside of the key's time"
    closed = hashes(content)
    for disclosure in disclosures:
        digest = base64.urlsafe_b64encode(hashlib.sha256(disclosure.encode()).digest()).rstrip(b"=").decode()
        assert digest in closed, "a disclosure of another receipt"
    opened = [json.loads(base64.urlsafe_b64decode(d + "=" * (-len(d) % 4))) for d in disclosures]
    return content, opened


def refused(receipt: str, keys: dict) -> bool:
    """Whether the library rejects the receipt."""
    try:
        check(receipt, keys)
    except (JoseError, ValueError):
        return True
    return False


def edited(receipt: str) -> str:
    """The same receipt with one letter of its payload changed."""
    place = receipt.index(".") + 20
    return receipt[:place] + ("B" if receipt[place] == "A" else "A") + receipt[place + 1 :]


def main(receipt_file: str, keys_file: str) -> None:
    receipt = pathlib.Path(receipt_file).read_text(encoding="utf-8")
    keys = json.loads(pathlib.Path(keys_file).read_text(encoding="utf-8"))
    content, opened = check(receipt, keys)
    assert refused(edited(receipt), keys), "an edited receipt was taken"
    verdicts = ", ".join(f"{told['attribute']} {told['verdict']}" for told in content["verdicts"])
    # Versions 1 and 2 say nothing about whether the person was alive.
    standing = content.get("standing", "not attested")
    # Act on the outcome: the verdicts also match for a revoked card. Versions before 4 have none.
    outcome = " ".join([content.get("outcome", "not attested"), *content.get("caveats", [])])
    audit = content["audit"]
    print(
        f"joserfc: signed by node {content['node_id']} for {content['agency']}: {verdicts}; standing {standing}; "
        f"outcome {outcome}; "
        f"revision {content['revision']}, record {audit['node_id']}/{audit['position']}; "
        f"{len(opened)} disclosures have their hashes in it"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])

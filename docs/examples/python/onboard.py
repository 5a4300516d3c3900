"""Onboards a bank's customers, and hears of events in their lives. It needs only Python's standard library and connect.py.

    python onboard.py ADDRESS CERTIFICATE open REFERENCE QR_TEXT
    python onboard.py ADDRESS CERTIFICATE report PERSONAL_ID ATTRIBUTE EVIDENCE
    python onboard.py ADDRESS CERTIFICATE news
"""

import datetime
import json
import pathlib
import sqlite3
import sys
import uuid

from connect import Registry

CONTEXT = {"agency_id": "BANK01", "purpose": "know-your-customer", "legal_basis": "law", "procedure_code": "2.002341"}
FEED = "customers"


def open_account(registry: Registry, reference: str, card_qr: str) -> None:
    subject = {"card_qr": card_qr}
    verified = registry.call("Verification/Verify", {"context": CONTEXT, "subject": subject, "receipt": True})
    print(verified["outcome"], *verified.get("caveats", []))
    if verified["outcome"] != "confirmed":
        sys.exit(1)
    receipt = verified["receipt"]
    pathlib.Path(f"{reference}.receipt").write_text("~".join([receipt["jws"], *receipt["disclosures"], ""]))
    until = datetime.date.today() + datetime.timedelta(days=5 * 365)
    subscription = {"reference": reference, "subject": subject, "until": until.isoformat()}
    [result] = registry.call("Subscriptions/Subscribe", {"feed": FEED, "subscriptions": [subscription]})["results"]
    if not result.get("subscribed"):
        sys.exit(result["rejected"]["detail"])


def report(registry: Registry, personal_id: str, attribute: str, evidence: str) -> None:
    context = CONTEXT | {"request_id": str(uuid.uuid4())}  # Reuse the ID if you retry.
    request = {"context": context, "key": {"personal_id": personal_id}, "attributes": [attribute], "evidence": evidence}
    print("reported as", registry.call("ChangeRequests/SubmitChangeRequest", request)["request"]["id"])


def news(registry: Registry) -> None:
    """Updates a table of customers. The cursor is stored in the same transaction, so nothing is missed or applied twice."""
    db = sqlite3.connect("customers.db")
    db.execute("CREATE TABLE IF NOT EXISTS customers (reference TEXT PRIMARY KEY, standing TEXT, snapshot INTEGER)")
    db.execute("CREATE TABLE IF NOT EXISTS place (feed TEXT PRIMARY KEY, cursor TEXT, snapshot INTEGER)")
    cursor, snapshot = db.execute("SELECT cursor, snapshot FROM place").fetchone() or ("null", 0)
    for message in registry.stream("ChangeFeed/Follow", {"feed": FEED, "cursor": json.loads(cursor)}):
        with db:
            snapshot += "snapshot" in message
            for item in message.get("items", []):
                reference, events = item["subscription"]["reference"], item["subscription"].get("events", [])
                db.execute("DELETE FROM customers WHERE reference = ?", [reference])
                if "person" in item:
                    db.execute("INSERT INTO customers VALUES (?, ?, ?)", [reference, item["standing"], snapshot])
                if item["subscription"].get("lost"):
                    print(reference, "was lost in a restore: subscribe again")
                else:
                    print(reference, item["standing"] if "person" in item else "left", *events)
                if item["subscription"].get("card", "in_force") != "in_force":
                    print(reference, "card", item["subscription"]["card"])
            if "complete_revision" in message:  # Deletes those whom a new snapshot did not have.
                db.execute("DELETE FROM customers WHERE snapshot < ?", [snapshot])
            db.execute("REPLACE INTO place VALUES (?, ?, ?)", [FEED, json.dumps(message.get("cursor")), snapshot])
        if "complete_revision" in message and "behind" not in message:
            break  # A service would keep listening.


if __name__ == "__main__":
    address, certificate, command, *arguments = sys.argv[1:]
    {"open": open_account, "report": report, "news": news}[command](Registry(address, pathlib.Path(certificate)), *arguments)

"""Mirrors a change feed into a table. The cursor is stored with the data, so each change is applied exactly once.

    python docs/examples/python/feed.py 127.0.0.1:7004 dancu-dev/certs/clients/agency-dancu-dev tax people.db
"""

import itertools
import pathlib
import sqlite3
import sys

from client import Registry


def follow(registry: Registry, feed: str, database: str, messages: int | None = None) -> None:
    db = sqlite3.connect(database)
    db.execute("CREATE TABLE IF NOT EXISTS people (uid INTEGER PRIMARY KEY, record BLOB, snapshot INTEGER)")
    db.execute("CREATE TABLE IF NOT EXISTS place (feed TEXT PRIMARY KEY, cursor BLOB, snapshot INTEGER)")
    cursor, snapshot = db.execute("SELECT cursor, snapshot FROM place WHERE feed = ?", [feed]).fetchone() or (None, 0)
    request = registry.message("FollowRequest", feed=feed)
    if cursor:
        request.cursor.ParseFromString(cursor)
    for message in itertools.islice(registry.stream("ChangeFeed", "Follow", request), messages):
        with db:  # one transaction
            snapshot += message.snapshot != 0
            for item in message.items:
                db.execute("DELETE FROM people WHERE uid = ?", [item.person_uid])
                if item.HasField("person"):
                    db.execute("INSERT INTO people VALUES (?, ?, ?)", [item.person_uid, item.person.SerializeToString(), snapshot])
            if message.complete_revision:  # people that the snapshot did not contain
                db.execute("DELETE FROM people WHERE snapshot < ?", [snapshot])
            db.execute("REPLACE INTO place VALUES (?, ?, ?)", [feed, message.cursor.SerializeToString(), snapshot])


if __name__ == "__main__":
    address, certificate, feed, database, *messages = sys.argv[1:]
    follow(Registry(address, pathlib.Path(certificate)), feed, database, *map(int, messages))
    print("people in the copy:", *sqlite3.connect(database).execute("SELECT count(*) FROM people").fetchone())

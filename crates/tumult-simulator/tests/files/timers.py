"""A service whose effects come late or expire. The arguments select variants.

`codes` keeps the name of each request for 30 s, `keys` does that in Redis, and `reminders` stores a row after 20 s.
"""

import _socket
import _sqlite3
import os
import select
import sys
import time

OPTIONS = set(sys.argv[1:])
# After a restart, the correct twins can need longer than a brief audit waits, but less than the lifetime of their data.
LEASE = 15
LIFETIME = 5 if "brief" in OPTIONS else 30


def store(name: str) -> None:
    if "keys" in OPTIONS:
        connection = _socket.socket()
        connection.settimeout(0.5)
        try:
            connection.connect((b"db", 6379))
            connection.sendall(f"SET code:{name} secret EX 60\r\n".encode())
            if connection.recv(99) != b"+OK\r\n":
                raise ConnectionError
        finally:
            connection.close()
    else:
        jobs.execute("INSERT INTO jobs VALUES (?, ?)", (name, time.time()))


def answer(method: str, name: str) -> int:
    if method == "POST":
        try:
            store(name)
        except OSError:
            return 204 if "optimistic" in OPTIONS else 503
        return 204
    times = [at for at, in jobs.execute("SELECT at FROM jobs WHERE name = ?", (name,))]
    return 204 if any(time.time() < at + LIFETIME and (at > started or time.time() > leased) for at in times) else 404


def remind() -> None:
    if "reminders" in OPTIONS and time.time() > leased:
        due = "FROM jobs WHERE at < " + str(time.time() - 20)
        for name, in jobs.execute(f"SELECT name {due}").fetchall():
            db.execute("INSERT OR IGNORE INTO reminders VALUES (?)", (name,))
        jobs.execute(f"DELETE {due}")


def open_database(path: str, table: str) -> _sqlite3.Connection:
    connection = _sqlite3.connect(path, isolation_level=None)
    connection.executescript(f"PRAGMA synchronous = EXTRA; CREATE TABLE IF NOT EXISTS {table}")
    return connection


started = time.time()
leased = started + LEASE if "lease" in OPTIONS and os.path.exists("/jobs.db") else 0
jobs = open_database("/jobs.db" if OPTIONS.isdisjoint({"keys", "volatile"}) else ":memory:", "jobs (name, at)")
db = open_database("/shop.db" if "reminders" in OPTIONS else ":memory:", "reminders (name PRIMARY KEY)")
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(64)
while True:
    remind()
    if select.select([listener], [], [], 2 if "reminders" in OPTIONS else None)[0]:
        descriptor, _ = listener._accept()
        try:
            method, path = os.read(descriptor, 4096).decode().split()[:2]
            os.write(descriptor, f"HTTP/1.1 {answer(method, path[1:])} -\r\nContent-Length: 0\r\n\r\n".encode())
        except (ConnectionError, ValueError):
            pass
        os.close(descriptor)

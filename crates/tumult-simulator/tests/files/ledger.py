"""Stores orders in SQLite, and shows them in no reply. The arguments select variants."""

import _socket
import _sqlite3
import os
import sys

OPTIONS = set(sys.argv[1:])
SCHEMA = [
    "CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, token DEFAULT (randomblob(8)))",
    "CREATE TABLE parcels (order_id REFERENCES orders, name TEXT PRIMARY KEY) WITHOUT ROWID",
    "CREATE TABLE starts (note TEXT)",
]


def migrate() -> None:
    if db.execute("PRAGMA user_version").fetchone() == (0,):
        db.execute("BEGIN")
        db.execute("PRAGMA user_version = 1")
        for statement in SCHEMA:
            if "stepwise" in OPTIONS and statement == SCHEMA[-1]:
                db.commit()
            db.execute(statement)
        db.commit()
    elif "backup" in OPTIONS:
        db.execute("VACUUM INTO ?", (f"/backup-{os.urandom(4).hex()}.db",))


def order(name: str) -> None:
    if db.execute("SELECT 1 FROM parcels WHERE name = ?", (name,)).fetchall():
        return
    if "autocommit" not in OPTIONS:
        db.execute("BEGIN")
    number = db.execute("INSERT INTO orders (name) VALUES (?)", (name,)).lastrowid
    db.execute("INSERT INTO parcels VALUES (?, ?)", (number, name))
    db.commit()


db = _sqlite3.connect("/shop.db", isolation_level=None)
db.execute(f"PRAGMA journal_mode = {'WAL' if 'wal' in OPTIONS else 'DELETE'}")
db.execute(f"PRAGMA synchronous = {'NORMAL' if 'unsynced' in OPTIONS else 'EXTRA'}")
migrate()
if "backup" in OPTIONS:
    db.execute("INSERT INTO starts VALUES ('started')")
if "redo" in OPTIONS:
    db.execute("INSERT INTO orders (name) SELECT name FROM orders ORDER BY id DESC LIMIT 1")
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(64)
while True:
    descriptor, _ = listener._accept()
    try:
        order(os.read(descriptor, 4096).decode().split()[1])
        os.write(descriptor, b"HTTP/1.1 204 -\r\n\r\n")
    except (ConnectionError, IndexError):
        pass
    os.close(descriptor)

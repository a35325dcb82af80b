"""A service that is built from its arguments: its names, its wording, its generated values and its defect."""

import _socket
import _sqlite3
import os
import sys
import time

CASE = dict(argument.split("=", 1) for argument in sys.argv[1:])
ORDERS, LINES, TOTALS, NAME, AMOUNT, STAMP, WORD = CASE["words"].split(",")
DEFECT = CASE["defect"]


def generated() -> str:
    return {
        "seconds": str(int(time.time())),
        "date": time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime()),
        "day": time.strftime("%d.%m.%y", time.gmtime()),
        "token": os.urandom(3).hex(),
    }[CASE["stamp"]]


def write(name: str, is_repeated: bool = False) -> None:
    db.execute("BEGIN")
    if not is_repeated:
        order = db.execute(f"INSERT INTO {ORDERS} VALUES (NULL, ?, ?)", (name, generated())).lastrowid
        if DEFECT == "partial":
            db.commit()
            db.execute("BEGIN")
        db.execute(f"INSERT INTO {LINES} VALUES (?)", (order,))
    db.execute(f"UPDATE {TOTALS} SET {AMOUNT} = {AMOUNT} + {CASE['amount']}")
    db.commit()


def read(name: str) -> tuple[int, str]:
    query = f"SELECT parent, {STAMP} FROM {ORDERS} LEFT JOIN {LINES} ON parent = id WHERE {NAME} = ?"
    if not (row := db.execute(query, (name,)).fetchone()):
        return 404, WORD
    line = row[0] or ""
    if CASE["reply"] == "json":
        return 200, f'{{"{NAME}": "{name}", "{AMOUNT}": "{line}", "{STAMP}": "{row[1]}"}}'
    return 200, f"<h1>{WORD} {name}</h1> <p>{AMOUNT} {line}, {STAMP} {row[1]}</p>"


db = _sqlite3.connect("/data.db", isolation_level=None)
db.executescript(f"""
    PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; BEGIN;
    CREATE TABLE IF NOT EXISTS {ORDERS} (id INTEGER PRIMARY KEY AUTOINCREMENT, {NAME} TEXT, {STAMP} TEXT);
    CREATE TABLE IF NOT EXISTS {LINES} (parent REFERENCES {ORDERS});
    CREATE TABLE IF NOT EXISTS {TOTALS} AS SELECT 0 AS {AMOUNT}; COMMIT;""")
if DEFECT == "lost":
    db.execute("PRAGMA synchronous = OFF")
if DEFECT == "duplicated" and (last := db.execute(f"SELECT max({NAME}) FROM {ORDERS}").fetchone()[0]):
    write(last, is_repeated=True)
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(64)
while True:
    descriptor, _ = listener._accept()
    try:
        method, path = os.read(descriptor, 4096).decode().split()[:2]
        status, body = read(path[1:]) if method == "GET" else (write(path[1:]) or 200, WORD)
        os.write(descriptor, f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    except (ConnectionError, ValueError):
        pass
    os.close(descriptor)

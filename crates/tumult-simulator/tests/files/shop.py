"""A web service and a worker with a queue in Redis. The IDs of its jobs are the numbers of later orders."""

import contextlib
import io
import queue
import select
import socket
import sys
import threading
import time


def connect() -> io.TextIOWrapper:
    return socket.create_connection(("db", 6379)).makefile("rw")


def ask(db: io.TextIOWrapper, command: str) -> str:
    print(command, file=db, flush=True)
    line = db.readline().strip()
    return db.readline().strip() if line[0] == "$" and line != "$-1" else line[1:]


def web() -> None:
    server = socket.create_server(("", 8000))
    ask(connect(), "SET ids 2")
    while True:
        with server.accept()[0] as client, connect() as db:
            order = client.recv(999).split()[1].decode().removeprefix("/orders/")
            job = ask(db, "INCR ids")
            ask(db, f"SET job:{job} {order}")
            ask(db, f"RPUSH jobs {job}")
            client.sendall(b"HTTP/1.1 202 Accepted\r\ncontent-length: 0\r\n\r\n")


def worker() -> None:
    db = connect()
    while True:
        order = ask(db, "GET job:" + ask(db, "BLMOVE jobs taken LEFT LEFT 0"))
        time.sleep(0.1)
        ask(db, f"INCR shipped:{order}")


def idler() -> None:
    try:
        worker()
    except IndexError:
        sys.excepthook(*sys.exc_info())
        time.sleep(999)


def impatient() -> None:
    db = socket.create_connection(("db", 6379))
    while True:
        for command in [b"MULTI\n", b"EXEC\n"]:
            db.sendall(command)
            if not select.select([db], [], [], 0.2)[0]:
                break
            db.recv(99)
        db.sendall(b"INCR rounds\n")
        select.select([db], [], [])
        db.recv(99)
        time.sleep(0.7)


def poller() -> None:
    db = connect()
    while True:
        ask(db, "GET setting")
        time.sleep(1)


def reconnecting_poller() -> None:
    while True:
        try:
            poller()
        except (OSError, IndexError):
            time.sleep(1)


def quiet_poller() -> None:
    with socket.create_server(("", 8000)), contextlib.suppress(OSError):
        poller()


def popper() -> None:
    db = connect()
    while True:
        if (job := ask(db, "RPOP jobs")) != "-1":
            ask(db, "RPUSH done " + ask(db, f"GET job:{job}"))
        time.sleep(0.3)


def lookup() -> None:
    server, db = socket.create_server(("", 8000)), connect()
    while True:
        with server.accept()[0] as client:
            try:
                order = int(client.recv(999).split()[1][1:])
                assert ask(db, f"GET job:{order + 2}") == str(order)
                client.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
            except AssertionError:
                sys.excepthook(*sys.exc_info())


def bank() -> None:
    """Adds to a balance in a thread for each request. Each command takes the next connection of a pool."""
    pool: queue.Queue[io.TextIOWrapper] = queue.Queue()

    def pooled(command: str) -> str:
        db = pool.get()
        answer = ask(db, command)
        pool.put(db)
        return answer

    def serve(client: socket.socket) -> None:
        with client:
            amount = int(client.recv(999).split()[1][1:])
            pooled("INCR visits")
            balance = int(pooled("GET balance"))
            time.sleep(amount / 1000)
            pooled(f"SET balance {balance + amount}")
            client.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")

    for _ in range(3):
        pool.put(connect())
    pooled("SET balance 0")
    server = socket.create_server(("", 8000))
    while True:
        threading.Thread(target=serve, args=server.accept()[:1]).start()


globals()[sys.argv[1]]()

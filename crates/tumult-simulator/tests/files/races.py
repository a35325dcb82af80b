"""A service with races and their fixes. The path /NAME/ARGUMENT calls a handler, and the arguments select variants."""

import _socket
import _thread
import os
import sys
import time

OPTIONS = set(sys.argv[1:])
LEVEL = next((level for level in ("repeatable read", "serializable") if level in OPTIONS), "read committed")
LOCK = " FOR UPDATE" if "lock" in OPTIONS else ""
# The address of the client that each thread serves.
callers: dict[int, str] = {}


class Conflict(Exception):
    """The server has rejected a statement."""


class Refusal(Exception):
    """The handler declines its request."""


class Database:
    def __init__(self) -> None:
        self.socket = _socket.socket()
        self.socket.connect((b"db", 5432))
        self.reader = open(self.socket.fileno(), "rb", closefd=False)
        self.call(b"", b"\0\3\0\0user\0postgres\0")

    def __call__(self, query: str) -> list[str]:
        """Returns the only column of the result."""
        return self.call(b"Q", query.encode())

    def call(self, kind: bytes, body: bytes) -> list[str]:
        self.socket.sendall(kind + (len(body) + 5).to_bytes(4, "big") + body + b"\0")
        messages = []
        while kind != b"Z":
            kind, length = self.reader.read(1), int.from_bytes(self.reader.read(4), "big")
            if not kind:
                raise ConnectionError
            messages.append((kind, self.reader.read(length - 4)))
        if errors := [body for kind, body in messages if kind == b"E"]:
            raise Conflict(errors[0])
        return [body[6:].decode() for kind, body in messages if kind == b"D"]


def encoded(command: str) -> bytes:
    words = command.split()
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


def cache(command: str) -> str | None:
    connection = _socket.socket()
    connection.connect((b"cache", 6379))
    connection.sendall(encoded(command))
    value = connection.recv(4096).decode().split()[-1]
    connection.close()
    return None if value == "$-1" else value


def deposit(db: Database, _: str) -> None:
    (balance,) = db(f"SELECT balance FROM accounts{LOCK}")
    db(f"UPDATE accounts SET balance = {int(balance) + 10}, changed = now()")


def count(db: Database, table: str) -> None:
    """Serves scripts/benchmarks/suite-costs, which has one table for each endpoint."""
    (number,) = db(f"SELECT n FROM {table} FOR UPDATE")
    db(f"UPDATE {table} SET n = {int(number) + 1}")


def duty(db: Database, _: str) -> None:
    db("UPDATE doctors SET on_call = true")


def leave(db: Database, name: str) -> str:
    if len(db(f"SELECT name FROM doctors WHERE on_call ORDER BY name{LOCK}")) < 2:
        return "denied"
    db(f"UPDATE doctors SET on_call = false WHERE name = '{name}'")
    return "granted"


def receipt(db: Database, _: str) -> None:
    db("INSERT INTO users VALUES ('view')")


def register(db: Database, name: str) -> None:
    if leaked_locks or db(f"SELECT name FROM users WHERE name = '{name}'"):
        raise Refusal
    db(f"INSERT INTO users VALUES ('{name}')")


def sign_up(db: Database, name: str) -> None:
    register(db, name)
    db("COMMIT")
    db(f"UPDATE users SET name = name WHERE name = '{name}'")


def book(db: Database, event: str) -> None:
    if len(db(f"SELECT name FROM users WHERE name = '{event}'")) >= 3:
        raise Refusal
    db(f"INSERT INTO users VALUES ('{event}')")


def redeem(db: Database, code: str) -> None:
    if db(f"SELECT code FROM accounts{LOCK}") == [code]:
        raise Refusal
    db(f"UPDATE accounts SET code = '{code}'")


def welcome(db: Database, name: str) -> None:
    ensure(db, name)
    deposit(db, name)


def ensure(db: Database, name: str) -> None:
    db(f"INSERT INTO users SELECT '{name}' WHERE NOT EXISTS (SELECT FROM users WHERE name = '{name}')")


def claim(db: Database, name: str) -> None:
    if db(f"INSERT INTO users VALUES ('{name}') ON CONFLICT DO NOTHING RETURNING name"):
        db(f"INSERT INTO jobs VALUES ('{callers[_thread.get_ident()]}')")


def comment(db: Database, _: str) -> str:
    """Is correct, but makes values that differ in each order."""
    db(f"UPDATE accounts SET code = '{next(CODES)}', changed = clock_timestamp()")
    return '{"id": %s}' % db(f"INSERT INTO users VALUES ('{os.urandom(2).hex()}') RETURNING id")[0]


def revise(db: Database, _: str) -> None:
    """Is correct, but its server draws IDs from a generator that it has seeded before."""
    db("UPDATE accounts SET code = gen_random_uuid()")
    db("INSERT INTO users VALUES (gen_random_uuid())")


def show(db: Database, _: str) -> str:
    if (code := cache("GET code")) is None:
        (code,) = db("SELECT code FROM accounts")
        cache(f"SET code {code}")
    return code


def rename(db: Database, code: str) -> None:
    db(f"UPDATE accounts SET code = '{code}'")
    cache("DEL code")


def push(_: Database, name: str) -> None:
    cache(f"LPUSH codes {name}")


def order(db: Database, name: str) -> None:
    db(f"INSERT INTO jobs VALUES ('{name}')")


def indirect(db: Database, name: str) -> None:
    db(f"WITH added AS (INSERT INTO jobs VALUES ('{name}') RETURNING name) SELECT name FROM added")


def ship(db: Database, name: str) -> None:
    db(f"INSERT INTO users VALUES ('{name}')")
    order(db, name)


def work(db: Database, _: str) -> None:
    for name in db(f"SELECT name FROM jobs LIMIT 1{LOCK}"):
        db(f"INSERT INTO users VALUES ('{name}')")
        db(f"DELETE FROM jobs WHERE name = '{name}'")


def sweep(db: Database, _: str) -> None:
    """Moves all jobs. Unless it is careful, it also deletes those that it has not seen."""
    for row, name in map(str.split, db("SELECT concat(ctid, ' ', name) FROM jobs")):
        db(f"INSERT INTO users VALUES ('{name}')")
        db(f"DELETE FROM jobs WHERE ctid = '{row}' OR {'careful' not in OPTIONS}")


def backfill() -> None:
    """Copies all jobs once the clients are done, unless the database has failed."""
    while not request_times or time.monotonic() < request_times[-1] + 1:
        time.sleep(0.1)
    if not outages:
        Database()("INSERT INTO users SELECT name FROM jobs")


def seed(db: Database, _: str) -> None:
    if "postpone" in OPTIONS and db("SELECT pg_try_advisory_xact_lock(1)") == ["f"]:
        db("INSERT INTO jobs VALUES ('1')")
        return
    db("SELECT pg_advisory_xact_lock(1)" if LOCK else "SELECT 1")
    if not db("SELECT name FROM users"):
        db("INSERT INTO users VALUES ('admin')")


CODES = (n * 7919 % 900_000 + 100_000 for n in range(1, 10_000))
pool: list[Database] = []
request_times: list[float] = []
outages: list[OSError] = []
leaked_locks: list[str] = []


def handle(name: str, argument: str = "") -> tuple[int, str]:
    db, has_transaction = pool.pop() if pool else Database(), "autocommit" not in OPTIONS
    try:
        if has_transaction:
            db(f"BEGIN ISOLATION LEVEL {LEVEL}")
        result = globals()[name](db, argument)
        if has_transaction:
            db("COMMIT")
        return 200, result or ""
    except (Refusal, Conflict) as error:
        db("ROLLBACK")
        if name == "order" and "leak" in OPTIONS:
            leaked_locks.append(argument)
        if "audit" in OPTIONS:
            db("INSERT INTO jobs VALUES ('conflict')")
        if "polite" in OPTIONS:
            return 200, '{"error": "no"}'
        if isinstance(error, Conflict) and "retry" in OPTIONS:
            return handle(name, argument)
        return 500 if isinstance(error, Conflict) and "careless" in OPTIONS else 409, ""
    finally:
        pool.append(db)


def log_error() -> None:
    try:
        Database()("UPDATE accounts SET code = 'error'")
    except OSError:
        pass


def handle_despite_faults(name: str, argument: str = "") -> tuple[int, str]:
    try:
        return handle(name, argument)
    except OSError as error:
        outages.append(error)
        pool.clear()
        if "log" in OPTIONS:
            _thread.start_new_thread(log_error, ())
        return handle(name, argument) if "resend" in OPTIONS else (200 if "optimistic" in OPTIONS else 503, "")


def relay(request: str) -> tuple[int, str]:
    connection = _socket.socket()
    try:
        connection.connect((b"web", 8000))
        connection.sendall(request.encode())
        return int(connection.recv(4096).split()[1]), ""
    except (OSError, IndexError):
        return 502, ""
    finally:
        connection.close()


def answer(descriptor: int, caller: str) -> None:
    callers[_thread.get_ident()] = caller
    if request := os.read(descriptor, 4096).decode():
        begun, path = time.monotonic(), request.split()[1].split("/")[1:]
        request_times.append(begun)
        status, body = relay(request) if "relay" in OPTIONS else handle_despite_faults(*path)
        if "deadline" in OPTIONS and time.monotonic() > begun + 0.3:
            status = 504
        headers = ""
        if "redirect" in OPTIONS and request.startswith("POST") and status == 200:
            status, headers = 303, f"Location: /receipt\r\nSet-Cookie: visit={os.urandom(8).hex()}; Path=/\r\n"
        os.write(descriptor, f"HTTP/1.1 {status} -\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}".encode())
    os.close(descriptor)


if "seed" in OPTIONS:
    handle("seed")
    assert "picky" not in OPTIONS or len(pool[0]("SELECT name FROM users")) == 1
if "backfill" in OPTIONS:
    _thread.start_new_thread(backfill, ())
if "eager" in OPTIONS:
    consumer = _socket.socket()
    consumer.connect((b"cache", 6379))
    # One of these calls is under way while the client opens its next connection.
    while True:
        for command in ("BRPOP codes 0", "GET code", "EXISTS code", "TYPE code", "STRLEN code", "SET code a"):
            consumer.sendall(encoded(command))
            consumer.recv(4096)
while "worker" in OPTIONS:
    handle("sweep" if "sweep" in OPTIONS else "work")
    time.sleep(0.2 + os.urandom(1)[0] / 2000)
listener = _socket.socket()
listener.bind((b"0.0.0.0", 8000))
listener.listen(16)
while True:
    descriptor, (caller, _) = listener._accept()
    if "sequential" in OPTIONS:
        try:
            answer(descriptor, caller)
        except ConnectionResetError:
            os.close(descriptor)
    else:
        _thread.start_new_thread(answer, (descriptor, caller))

"""A service that keeps its data in SQLite, in files or in memory. Its arguments choose the store, and a bug or its fix."""
import contextlib, fcntl, http.server, os, socketserver, sqlite3, sys, threading, time

OPTIONS = set(sys.argv[1:])
balances, mutex = {}, threading.Lock()


def connect():
    return contextlib.closing(sqlite3.connect("bank.db", timeout=1, isolation_level=None))


def deposit_in_sqlite(name):
    with connect() as db:
        for mode in OPTIONS & {"deferred", "immediate"}:
            db.execute(f"BEGIN {mode}")
        row = db.execute("SELECT balance FROM accounts WHERE name = ?", [name]).fetchone()
        db.execute("REPLACE INTO accounts VALUES (?, ?)", [name, (row or [0])[0] + 10])
        db.commit()


def deposit_in_file(name):
    with open("lock", "w") as lock:
        if "flock" in OPTIONS:
            fcntl.flock(lock, fcntl.LOCK_EX)
        balance, draft = read(name), f"data/{name}.{threading.get_native_id()}"
        with open(draft, "w") as file:
            file.write(str(balance + 10))
        os.replace(draft, f"data/{name}")


def deposit_in_memory(name):
    with mutex if "mutex" in OPTIONS else contextlib.nullcontext():
        balance = read(name)
        time.sleep(0.001)
        balances[name] = balance + 10


def read(name):
    if "sqlite" in OPTIONS:
        with connect() as db:
            return db.execute("SELECT total(balance) FROM accounts WHERE name = ?", [name]).fetchone()[0]
    if "files" in OPTIONS and os.path.exists(f"data/{name}"):
        with open(f"data/{name}") as file:
            return int(file.read())
    return balances.get(name, 0)


def close(name):
    if os.path.exists(f"data/{name}"):
        with contextlib.suppress(*[FileNotFoundError] * ("tolerant" in OPTIONS)):
            os.remove(f"data/{name}")


def enqueue(name):
    with connect() as db:
        db.execute("INSERT INTO jobs VALUES (?)", [name])


def work(pause):
    """Takes one job at a time. Without a transaction, another worker can take it between the two statements."""
    time.sleep(pause)
    while True:
        with connect() as db:
            for mode in OPTIONS & {"deferred", "immediate"}:
                db.execute(f"BEGIN {mode}")
            for key, name in db.execute("SELECT rowid, name FROM jobs LIMIT 1").fetchall():
                taken = db.execute("DELETE FROM jobs WHERE rowid = ?", [key]).rowcount
                if taken or "checked" not in OPTIONS:
                    db.execute("INSERT INTO mails VALUES (?)", [name])
            db.commit()
        time.sleep(0.4)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply(200, f"balance {read(self.path.split('/')[2]):.0f}")

    def do_POST(self):
        _, action, name = self.path.split("/")
        deposit = deposit_in_sqlite if "sqlite" in OPTIONS else deposit_in_file if "files" in OPTIONS else deposit_in_memory
        try:
            {"deposit": deposit, "close": close, "enqueue": enqueue}[action](name)
        except (OSError, sqlite3.Error) as error:
            return self.reply(500, str(error))
        self.reply(200, "done")

    def reply(self, status, text):
        self.send_response(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())


os.makedirs("data", exist_ok=True)
if "sqlite" in OPTIONS:
    with connect() as db:
        db.execute(f"PRAGMA journal_mode = {'wal' if 'wal' in OPTIONS else 'delete'}")
        db.executescript("CREATE TABLE accounts (name PRIMARY KEY, balance); CREATE TABLE jobs (name); CREATE TABLE mails (name)")
for pause in [0.1, 0.3] * ("workers" in OPTIONS):
    if os.fork() == 0:
        work(pause)
Server = socketserver.ForkingTCPServer if "processes" in OPTIONS else socketserver.ThreadingTCPServer
Server(("", 8000), Handler).serve_forever()

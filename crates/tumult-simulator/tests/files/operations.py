"""Keeps notes in Redis. The arguments are options that plant a bug.

sticky    keeps a connection to a server that has become a replica
abrupt    serves in a child, which exits at once if it gets SIGTERM itself
leases    takes a lease during each write, and queues the notes whose lease has been left behind
careless  queues such a note even if another request has removed its lease first
swallows  reports success if the connection breaks during a write
refusals  tries the next host of an argument such as `db,db-replica-1` only if the primary refuses the connection
ticks     counts the seconds in the background
fragile   stops doing that at the first error
copies    copies the text of the previous note into a table
escapes   stores that text in another form, which only it can read
"""
import os, signal, socket, sqlite3, sys, time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock, Thread

PREFIX = "note"
options, idle, lock = sys.argv[1:], [], Lock()


def read(stream):
    kind, rest = stream.read(1), stream.readline().strip().decode()
    if kind == b"*":
        return [read(stream) for _ in range(int(rest))]
    if kind == b"$":
        return None if rest == "-1" else stream.readline().strip().decode()
    if kind in (b"", b"-"):
        raise (RuntimeError if kind else OSError)(rest)
    return rest


def connect():
    *first, last = next((option for option in options if "," in option), "db").split(",")
    for host in first:
        with suppress(ConnectionRefusedError if "refusals" in options else OSError):
            return socket.create_connection((host, 6379), 0.5)
    return socket.create_connection((last, 6379), 0.5)


def call(line):
    with lock:
        stream = idle.pop() if idle else None
    stream = stream or connect().makefile("rwb")
    try:
        stream.write(f"{line}\r\n".encode())
        stream.flush()
        reply = read(stream)
    except RuntimeError:
        idle.extend([stream] * ("sticky" in options))
        raise
    idle.append(stream)
    return reply


def tick():
    while True:
        time.sleep(0.5)
        try:
            call("INCR ticks")
        except () if "fragile" in options else (OSError, RuntimeError):
            pass


def copy(n):
    form = "a%2Dnote" if "escapes" in options else "a-note"
    text = (call(f"GETSET last {form}") or form).replace(form, "a-note")
    with sqlite3.connect("/copies.db") as table:
        table.execute("CREATE TABLE IF NOT EXISTS copies (n PRIMARY KEY, text)")
        table.execute("REPLACE INTO copies VALUES (?, ?)", (f"note {n}", text))


def write(n):
    if "copies" in options:
        copy(n)
    if "leases" not in options:
        return call(f"SET {PREFIX}:{n} text")
    for stale in call(f"ZRANGEBYSCORE leases 0 {time.time() - 20:.0f}"):
        call(f"EXISTS {PREFIX}:{stale}")
        if call(f"ZREM leases {stale}") == "1" or "careless" in options:
            call(f"RPUSH abandoned {stale}")
    call(f"ZADD leases {time.time():.0f} {n}")
    time.sleep(0.2)
    return call(f"EVAL \"redis.call('ZREM', 'leases', {n}) return redis.call('SET', '{PREFIX}:{n}', 'text')\" 0")


class Notes(BaseHTTPRequestHandler):
    def answer(self, work):
        try:
            text = work(self.path[1:])
            status = 200 if text else 404
        except (OSError, RuntimeError) as error:
            status, text = 200 if "swallows" in options and work is write else 503, str(error)
        self.send_response(status)
        self.end_headers()
        self.wfile.write((text or "").encode())

    def do_PUT(self):
        self.answer(write)

    def do_GET(self):
        self.answer(lambda n: call(f"GET {PREFIX}:{n}"))

    def log_message(self, *_):
        pass


def drain(*_):
    Thread(target=server.shutdown).start()


server = ThreadingHTTPServer(("0.0.0.0", 8000), Notes)
server.daemon_threads = False
if "abrupt" in options:
    if child := os.fork():
        signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGUSR1))
        os.waitpid(child, 0)
        sys.exit()
    signal.signal(signal.SIGUSR1, drain)
else:
    signal.signal(signal.SIGTERM, drain)
if "ticks" in options:
    Thread(target=tick, daemon=True).start()
server.serve_forever()
server.server_close()

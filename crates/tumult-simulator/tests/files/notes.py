"""A service that keeps a file for each note. The arguments select variants."""

import _signal
import _socket
import os
import sys
import time

OPTIONS = set(sys.argv[1:])
SESSION = os.urandom(8).hex()
WRITES: list[str] = []
AGENTS: set[str] = set()
RECORD = b"x" * 1300


def sync(path: str) -> None:
    if "unsynced" not in OPTIONS:
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


def save(name: str, text: str) -> None:
    draft = name if "in-place" in OPTIONS else "draft"
    with open(draft, "w") as file:
        file.write(text)
    sync(draft)
    is_new = not os.path.exists(name)
    os.rename(draft, name)
    if is_new or "lazy" not in OPTIONS:
        sync(".")


def show(name: str) -> str:
    text = open(name).read()
    if "stamped" in OPTIONS:
        return f'{{"note": {text}, "at": {time.time()}, "nonce": "{os.urandom(3).hex()}"}}'
    return "." * 1_100_000 + text.replace(" ", "") if "padded" in OPTIONS else text


def handle(method: str, session: str, name: str, text: str) -> tuple[int, str]:
    if session == "login":
        return 200, SESSION
    if "busy" in OPTIONS:
        sum(range(10**15))
    if "heartbeat" in OPTIONS:
        os.utime(HEARTBEAT)
    if session == "metrics":
        return 200, f"writes {len(WRITES)}"
    if session == "beat":
        AGENTS.add(name)
        return 200, ""
    if "agents" in OPTIONS and not AGENTS:
        return 503, ""
    if session == "list":
        return 200, " ".join(sorted(note for note in os.listdir() if note.startswith(name)))
    if session != SESSION and "sessions" in OPTIONS:
        return 401, ""
    if method == "GET":
        return (200, show(name)) if os.path.exists(name) else (404, "")
    if method == "POST" and "reserves" in OPTIONS:
        if os.path.exists(f"{name}.taken"):
            return 409, ""
        save(f"{name}.taken", "")
    if method == "PUT" and "clears" in OPTIONS:
        save(name, "")
    if "hot-journal" in OPTIONS:
        open("journal", "w").close()
        sync(".")
    save(name, text)
    if "hot-journal" in OPTIONS:
        os.remove("journal")
    if "counts" in OPTIONS:
        save("visits", "some")
    if "history" in OPTIONS:
        os.write(HISTORY, RECORD)
        os.fsync(HISTORY)
    WRITES.append(name)
    return 200, ""


if "heartbeat" in OPTIONS:
    HEARTBEAT = os.open("heartbeat", os.O_CREAT | os.O_WRONLY)
    if "removed" in OPTIONS:
        os.remove("heartbeat")
    sync(".")
if "history" in OPTIONS:
    HISTORY = os.open("history", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
    sync(".")
    assert "lenient" in OPTIONS or not open("history", "rb").read().replace(RECORD, b""), "a record is torn"
if "overzealous" in OPTIONS and os.path.exists("draft") and open("draft").read() == "second":
    for name in os.listdir():
        if name.startswith("memo"):
            os.remove(name)
assert not os.path.exists("journal"), "the journal is hot"
if "pid-file" in OPTIONS:
    open("pid", "x").close()
if "lease" in OPTIONS:
    assert not os.path.exists("lease") or time.time() > os.stat("lease").st_mtime + 50
    save("lease", "")
if "migration" in OPTIONS:
    assert not os.path.exists("lock") or "expiry" in OPTIONS and time.time() > os.stat("lock").st_mtime + 30, "locked"
    save("lock", "")
    os.remove("lock")
    sync(".")
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(64)
while True:
    descriptor, _ = listener._accept()
    if "drains" in OPTIONS:
        _signal.pthread_sigmask(_signal.SIG_BLOCK, [_signal.SIGTERM])
    try:
        request = os.read(descriptor, 4096).decode()
        method, path = request.split()[:2]
        text = request.partition("\r\n\r\n")[2] or ("" if method == "GET" else os.read(descriptor, 4096).decode())
        status, body = handle(method, *path.split("/")[1:], text)
        reply = f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        while reply:
            reply = reply[os.write(descriptor, reply) :]
    except (ConnectionError, ValueError):
        pass
    os.close(descriptor)
    if "drains" in OPTIONS:
        _signal.pthread_sigmask(_signal.SIG_UNBLOCK, [_signal.SIGTERM])

"""A site with a form login and notes. Its sessions are in memory. The arguments select variants."""

import os
import socket
import sys
import threading
import time
from urllib.parse import parse_qsl, urlsplit

OPTIONS = set(sys.argv[1:])
SESSIONS: dict[str, str] = {}
MEMORY: dict[str, str] = {}
FORM = '<form><input name="csrf" value="a&#43;b&amp;c"><input type="password" name="password"></form>'
SHOWN = ["cookie", "authorization", "x-api-key", "x-tag", "content-type", "content-length", "transfer-encoding"]

Reply = tuple[int, str, list[str]]


def redirect(target: str, *cookies: str, status: int = 302) -> Reply:
    return status, "", [f"Location: {target}", *(f"Set-Cookie: {cookie}" for cookie in cookies)]


def sync(path: str) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def save(name: str, text: str) -> None:
    if "volatile" in OPTIONS:
        MEMORY[name] = text
        return
    draft = f"{name}.{threading.get_native_id()}.draft"
    with open(draft, "w") as file:
        file.write(text)
    sync(draft)
    os.rename(draft, name)
    sync(".")


def load(name: str) -> str | None:
    return open(name).read() if os.path.exists(name) else MEMORY.get(name)


def notes(method: str, path: str, session: str, fields: dict[str, str]) -> Reply:
    if path == "/login" and method == "POST":
        if (fields["csrf"], fields.get("password", fields.get("code"))) != ("a+b&c", "p&ss =é"):
            return redirect("/login") if "bounce" in OPTIONS else (200, FORM, [])
        if "keep" in OPTIONS:
            SESSIONS[session] = fields["user"]
            return redirect("/notes")
        SESSIONS.pop(session, None)
        session = os.urandom(8).hex()
        SESSIONS[session] = fields["user"]
        return redirect("/notes", f"session={session}; Path=/" + ("; Max-Age=30" if "brief" in OPTIONS else ""))
    if path == "/login":
        cookies = [f"Set-Cookie: session={os.urandom(8).hex()}; Path=/"] if "keep" in OPTIONS else []
        return (200, f"{FORM} next={fields.get('next')}", cookies) if session not in SESSIONS else redirect("/notes")
    for option, refusal in {"deny": (401, ""), "hide": (404, ""), "inline": (200, FORM)}.items():
        if session not in SESSIONS and option in OPTIONS:
            return *refusal, []
    if session not in SESSIONS:
        return redirect("/" if "home" in OPTIONS else f"/login?next={path}")
    if path == "/notes":
        return 200, f"notes of {SESSIONS[session]}", []
    name = f"{SESSIONS[session]}-{path.removeprefix('/notes/')}"
    if method == "POST":
        time.sleep(0.7 if "slow" in OPTIONS else 0)
        save(name, fields["text"])
        return redirect(path, status=303)
    text = load(name)
    return redirect("/notes") if text is None else (200, text, [])


def handle(method: str, target: str, headers: dict[str, str], body: str) -> Reply:
    url = urlsplit(target)
    fields = dict(parse_qsl(url.query) + parse_qsl(body))
    cookies = dict(pair.split("=", 1) for pair in headers.get("cookie", "").split("; ") if pair)
    match url.path.split("/")[1:]:
        case [""]:
            return 200, "welcome", []
        case ["echo", *_]:
            return 200, "|".join([method, *(f"{name}:{headers[name]}" for name in SHOWN if name in headers), body]), []
        case ["set"]:
            return 200, "token", [f"Set-Cookie: {line}" for _, line in parse_qsl(url.query)]
        case ["go", status]:
            return redirect(fields["to"], "hop=1; Path=/", status=int(status))
        case ["loop"]:
            return redirect("/loop")
        case ["count"]:
            count = int(cookies.get("count", 0)) + 1
            return 200, str(count), [f"Set-Cookie: count={count}"]
        case ["slash"]:
            return redirect("/slash/", status=301)
        case ["slash", ""]:
            return 200, method, []
        case ["orders", number] if method == "POST":
            MEMORY[number] = MEMORY.get(number, "") + "x"
            return redirect(f"/receipts/{number}", status=303)
        case ["orders", number]:
            return 200, str(len(MEMORY.get(number, ""))), []
        case ["receipts", _]:
            status, MEMORY[url.path] = 200 if url.path in MEMORY else 500, ""
            return status, "", []
    return notes(method, url.path, cookies.get("session", ""), fields)


def serve(connection: socket.socket) -> None:
    with connection, connection.makefile("rb") as stream:
        try:
            lines = []
            while line := stream.readline().decode().strip():
                lines.append(line)
            method, target, _ = lines[0].split()
            headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines[1:])}
            body = stream.read(int(headers.get("content-length", 0))).decode()
            status, text, extra = handle(method, target, headers, body)
            head = [f"HTTP/1.1 {status} -", f"Content-Length: {len(text.encode())}", *extra]
            connection.sendall("\r\n".join([*head, "", text]).encode())
        except (ConnectionError, IndexError, KeyError):
            pass


server = socket.create_server(("", 80))
while True:
    threading.Thread(target=serve, args=server.accept()[:1]).start()

"""Hands out the texts of $VALUES, and replies to other requests with the decoded value, in hexadecimal."""
import json, os, socket
from urllib.parse import parse_qsl, unquote, urlsplit

VALUES = json.loads(os.environ["VALUES"])


def reply(url, headers, body):
    _, place, segment = url.path.split("/")
    if place == "new":
        value = VALUES[(int(segment) - 1) % len(VALUES)]
        return f"{value.encode().hex()};{value}"
    decode = {
        "path": lambda: unquote(segment),
        "query": lambda: dict(parse_qsl(url.query, True))["v"],
        "form": lambda: dict(parse_qsl(body, True))["v"],
        "json": lambda: json.loads(body)["v"],
        "header": lambda: headers["v"][1:-1],
    }
    return decode[place]().encode().hex()


server = socket.create_server(("", 80))
while True:
    with server.accept()[0] as connection, connection.makefile("rb") as stream:
        first, *lines = [line.decode()[:-2] for line in iter(stream.readline, b"\r\n")]
        headers = dict(line.split(": ", 1) for line in lines)
        body = stream.read(int(headers.get("content-length", 0))).decode()
        text = reply(urlsplit(first.split(" ")[1]), headers, body).encode()
        connection.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(text), text))

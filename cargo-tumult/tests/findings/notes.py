"""Stores each note in a file. It avoids the modules that take long to import."""

import _socket
import posix

DURABLE = False


def handle(method, path, body):
    if method == b"PUT":
        file = posix.open(path, posix.O_WRONLY | posix.O_CREAT)
        posix.write(file, body)
        posix.close(file)
        if DURABLE:
            posix.sync()
        return b"200 OK", b""
    try:
        with open(path, "rb") as file:
            return b"200 OK", file.read()
    except FileNotFoundError:
        return b"404 Not Found", b""


listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(128)
while True:
    client = _socket.socket(fileno=listener._accept()[0])
    client.settimeout(1)
    try:
        head, body = client.recv(4096).split(b"\r\n\r\n")
        if head.startswith(b"PUT") and not body and not (body := client.recv(4096)):
            raise ValueError("the body is missing")
        status, text = handle(*head.split()[:2], body)
        client.sendall(b"HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))
    except (OSError, ValueError):
        pass
    client.close()

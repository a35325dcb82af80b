"""A bank that counts the charges of each order, and a shop that retries its calls to it. The arguments select variants."""

import _socket
import os
import sys

OPTIONS = set(sys.argv[1:])
PROTOCOL = "BANK/1" if "private" in OPTIONS else "HTTP/1.1"
charges: dict[str, set[str]] = {}


def bank(method: str, path: str, key: str) -> str:
    if method == "POST":
        charges.setdefault(path, set()).add(path if "once" in OPTIONS else key or os.urandom(8).hex())
    return str(len(charges.get(path, ())))


def shop(method: str, path: str, _: str) -> str:
    for attempt in range(100):
        key = path if "same-key" in OPTIONS else f"{path}/{attempt}" if "new-key" in OPTIONS else ""
        header = f"Idempotency-Key: {key}\r\n" if key else ""
        connection = _socket.socket()
        try:
            connection.connect((b"bank", 8000))
            connection.sendall(f"{method} {path} {PROTOCOL}\r\n{header}\r\n".encode())
            if " 200 " in (reply := connection.recv(4096).decode()) or reply and "deaf" in OPTIONS:
                return reply.split()[-1]
        except OSError:
            pass
        finally:
            connection.close()
    raise ConnectionError


listener = _socket.socket()
listener.bind((b"0.0.0.0", 8000))
listener.listen(64)
while True:
    descriptor, _ = listener._accept()
    try:
        request = os.read(descriptor, 4096).decode()
        method, path = request.split()[:2]
        body = (bank if "bank" in OPTIONS else shop)(method, path, request.partition("Key: ")[2].partition("\r")[0])
        os.write(descriptor, f"HTTP/1.1 200 -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    except (ConnectionError, ValueError):
        pass
    os.close(descriptor)

"""Records charges in memory. The argument says what it does with a request that repeats an earlier one."""

import _socket
import sys

REPETITION = sys.argv[1]
charges: list[bytes] = []


def handle(method: bytes, path: bytes) -> tuple[int, bytes]:
    if method == b"GET":
        return 200, b"%d" % len(charges)
    if path in charges and REPETITION in ("ignores", "refuses", "reports"):
        return {"ignores": (200, b"charged"), "refuses": (409, b"charged"), "reports": (200, b"known")}[REPETITION]
    charges.append(path)
    return 200, {"counts": b"%d" % len(charges), "lists": b" ".join(charges)}.get(REPETITION, b"charged")


listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"0.0.0.0", 8000))
listener.listen(128)
while True:
    client = _socket.socket(fileno=listener._accept()[0])
    client.settimeout(1)
    try:
        status, text = handle(*client.recv(4096).split()[:2])
        # Like many servers, it sends the head and the body separately.
        client.sendall(b"HTTP/1.1 %d -\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % (status, len(text)))
        client.sendall(text)
    except (OSError, TypeError):
        pass
    client.close()

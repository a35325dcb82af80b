"""A correct service that keeps a file for each path. `scripts/benchmarks/auto-costs --flows` gives it any number of flows."""

import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path


def sync(path: str) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class Notes(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        note = Path(self.path.replace("/", "_"))
        self.reply(*((200, note.read_bytes()) if note.exists() else (404, b"")))

    def do_POST(self) -> None:
        Path("draft").write_bytes(self.rfile.read(int(self.headers["Content-Length"])))
        sync("draft")
        os.rename("draft", self.path.replace("/", "_"))
        sync(".")
        self.reply(200, b"")

    def reply(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer.request_queue_size = 1024  # all flows connect at once
HTTPServer(("0.0.0.0", 8000), Notes).serve_forever()  # on the simulated network

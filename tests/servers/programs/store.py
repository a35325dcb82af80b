"""The store of orders in Python."""

import os
import tempfile
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer


class Store(SimpleHTTPRequestHandler):
    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        order = self.rfile.read(length)
        if len(order) < length:
            return
        with tempfile.NamedTemporaryFile(dir=".", delete=False, buffering=0) as file:
            file.write(order)
            os.fsync(file.fileno())
        os.rename(file.name, self.path[1:])
        folder = os.open(".", os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


ThreadingHTTPServer(("", 8080), Store).serve_forever()

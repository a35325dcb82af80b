"""A producer or a worker of Dramatiq with Redis."""

import os
import signal
import socketserver
import sys
import uuid

import dramatiq
from dramatiq.brokers.redis import MAINTENANCE_SCALE, RedisBroker

SETTINGS = os.environ.get("SETTINGS", "").split()
# By default, only one command in 1,000 looks for the messages of dead workers.
maintenance = {} if "rare-maintenance" in SETTINGS else {"maintenance_chance": MAINTENANCE_SCALE}
broker = RedisBroker(url=os.environ["REDIS_URL"], heartbeat_timeout=10_000, **maintenance)


@dramatiq.actor(broker=broker, min_backoff=1000, max_backoff=2000)
def record(job: int) -> None:
    """Adds a member for each execution, so a command that the client resends counts once."""
    broker.client.sadd(f"effects:{job}", "done" if "idempotent" in SETTINGS else uuid.uuid4().hex)


class Producer(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        record.send(int(self.rfile.readline()))
        self.wfile.write(b"ok\n")


if sys.argv[1] == "producer":
    socketserver.TCPServer.allow_reuse_address = True
    server = socketserver.TCPServer((os.environ.get("HOST", "127.0.0.1"), 8000), Producer)
    print("started", flush=True)
    server.serve_forever()
else:
    broker.emit_after("process_boot")
    dramatiq.Worker(broker, worker_threads=1, worker_timeout=4000).start()
    print("started", flush=True)
    signal.pause()

"""Reproduces a bug outside the simulation. `scripts/gallery/queues --loopback` runs this program beside a real server.

Usage: loopback.py BUG

`worker1` reaches the server through a proxy, which injects one fault. `worker2` then starts with a direct connection,
unless the fault is a delay. The exit code is 0 if two jobs have the numbers of effects that the bug causes.
"""

import asyncio
import os
import signal
import subprocess
import sys
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import urlsplit

HOST = "127.0.0.1"
JOB = 424242
PAYLOAD = str(JOB).encode()
URL = os.environ.get("DATABASE_URL") or os.environ["REDIS_URL"]
PORT = urlsplit(URL).port


class Bug(NamedTuple):
    command: str
    markers: list[bytes]
    """The fault occurs at the message with the last of these texts, after messages with the others."""
    fault: str
    effects: tuple[int, int]
    state: str
    """A query that shows the state of the jobs."""


APALIS = "SELECT status, lock_by FROM apalis.jobs; SELECT id, now() - last_seen FROM apalis.workers"
UNDERWAY = "SELECT input, state, now() - last_heartbeat_at FROM underway.task"
BUGS = {
    "apalis-restart": Bug("target/debug/apalis", [b"INTO effects"], "kill", (0, 1), APALIS),
    "apalis-wakeup": Bug("target/debug/apalis", [b"get_jobs", b"COMMIT"], "delay", (0, 0), APALIS),
    "underway-heartbeat": Bug("target/debug/underway", [b"INTO effects"], "close", (0, 1), UNDERWAY),
    "underway-zombie": Bug("target/debug/underway", [PAYLOAD, b"COMMIT"], "pause", (2, 1), UNDERWAY),
    "dramatiq-fetch": Bug(".venv/bin/python dramatiq_app.py", [PAYLOAD], "close", (0, 1), "KEYS *acks*"),
}


def query(text: str) -> str:
    command = ["redis-cli", "-u", URL, *text.split()] if URL.startswith("redis") else ["psql", URL, "-XAtc", text]
    return subprocess.check_output(command, text=True).strip()


def effects(job: int) -> int:
    return int(query(f"SCARD effects:{job}" if URL.startswith("redis") else f"SELECT count(*) FROM effects WHERE job = {job}"))


async def submit(job: int) -> None:
    reader, writer = await asyncio.open_connection(HOST, 8000)
    writer.write(b"%d\n" % job)
    assert await reader.readline() == b"ok\n"
    writer.close()


async def reproduce(bug: Bug, processes: dict[str, asyncio.subprocess.Process]) -> bool:
    markers, injected = list(bug.markers), asyncio.Event()

    async def start(name: str, port: int) -> None:
        url = URL.replace(str(PORT), str(port))
        environment = os.environ | {"DATABASE_URL": url, "REDIS_URL": url, "HOST": HOST}
        processes[name] = await asyncio.create_subprocess_exec(*bug.command.split(), name, env=environment, stdout=subprocess.PIPE)
        await processes[name].stdout.readuntil(b"started\n")

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(65536):
            if markers and markers[0] in data and markers.pop(0) and not markers:
                injected.set()
                if bug.fault == "delay":
                    await asyncio.sleep(12)
                elif bug.fault != "close":
                    processes["worker1"].send_signal(signal.SIGSTOP if bug.fault == "pause" else signal.SIGKILL)
                if bug.fault in ("close", "kill"):
                    break
            writer.write(data)
        writer.close()

    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        replies, requests = await asyncio.open_connection(HOST, PORT)
        with suppress(ConnectionError, asyncio.CancelledError):
            await asyncio.gather(forward(reader, requests), forward(replies, writer))

    proxy = (await asyncio.start_server(connect, HOST, 0)).sockets[0].getsockname()[1]
    await start("producer", PORT)
    await start("worker1", proxy)
    if bug.fault == "delay":
        await asyncio.wait_for(injected.wait(), 30)
        await submit(JOB)
    else:
        await submit(JOB)
        await asyncio.wait_for(injected.wait(), 30)
        await start("worker2", PORT)
    await asyncio.sleep(1)
    if processes["worker1"].returncode is not None:
        print("worker1 has ended, and starts again")
        await start("worker1", proxy)
    await asyncio.sleep(30)
    processes["worker1"].send_signal(signal.SIGCONT)
    await submit(2)
    await asyncio.sleep(30)
    counts = effects(JOB), effects(2)
    print(f"effects of the two jobs after 60 s: {counts}\n{bug.state}\n{query(bug.state)}")
    if counts == (0, 1):
        processes["worker1"].kill()
        await asyncio.sleep(30)
        print(f"effects of the first job 30 s after the end of worker1: {effects(JOB)}")
    return counts == bug.effects


async def main() -> int:
    processes: dict[str, asyncio.subprocess.Process] = {}
    try:
        return 0 if await reproduce(BUGS[sys.argv[1]], processes) else 1
    finally:
        for process in processes.values():
            with suppress(ProcessLookupError):
                process.kill()
            await process.wait()


sys.exit(asyncio.run(main()))

"""Runs a command beside fresh real servers, as `cargo tumult test` does in the simulation.

A `server` is an entry of the stored list `servers`. This module is a program too, so that it can start them in the network
namespace of the command. They listen only on the loopback, and ask for no password.
"""

import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from . import ROOT, Broken, cpu_seconds_of_children

HOST = "127.0.0.1"
KEYS = {"postgres": {"kind", "port", "user", "database", "migrations", "sql"}, "redis": {"kind", "port", "options"}}
START_SECONDS = 60
# PostgreSQL refuses to run as root.
AS_USER = ["unshare", "--map-user=1000", "--map-group=1000"]


def around(command: list[str], servers: list[dict], cpu_file: Path) -> list[str]:
    """Returns a command that runs `command` with the servers. It writes their CPU time to `cpu_file`, without that of `initdb`."""
    for server in servers:
        if not set(server) <= KEYS.get(server["kind"], set()):
            raise Broken(f"cannot start {server} natively: expected these kinds and keys: {KEYS}")
    return ["env", f"PYTHONPATH={ROOT / 'scripts'}", sys.executable, "-m", __name__, json.dumps(servers), str(cpu_file), *command]


@contextmanager
def running(command: list[str], port: int, probe: list[str], folder: Path) -> Iterator[None]:
    """Starts a server, and waits until `probe` succeeds. Afterwards it reaps the server, so that its CPU time counts."""
    try:
        socket.create_server((HOST, port)).close()
    except OSError as error:
        raise Broken(f"port {port} is not free: {error}") from error
    log, deadline = folder / "log", time.monotonic() + START_SECONDS
    with open(log, "w") as file, subprocess.Popen(command, cwd=folder, stdout=file, stderr=file) as process:
        try:
            while subprocess.run(probe, capture_output=True).returncode != 0:
                if process.poll() is not None or time.monotonic() > deadline:
                    raise Broken(f"failed to start the server for port {port}:\n{log.read_text()}")
                time.sleep(0.5)
            yield
        finally:
            process.send_signal(signal.SIGINT)


@contextmanager
def postgres(server: dict, folder: Path) -> Iterator[dict[str, str]]:
    """Runs PostgreSQL, and gives the variables that lead to it."""
    port, user, database = server.get("port", 5432), server.get("user", "postgres"), server.get("database", "postgres")
    address = [f"--host={HOST}", f"--port={port}"]
    command = [*AS_USER, "postgres", "-D", "data", "-h", HOST, "-p", str(port), "--unix_socket_directories="]
    with running(command, port, ["pg_isready", *address], folder):
        steps = [f'--command=CREATE USER "{user}" SUPERUSER'] * (user != "postgres")
        steps += [f'--command=CREATE DATABASE "{database}"'] * (database != "postgres")
        steps += [f"--command=\\connect {database} {user}"]
        if "migrations" in server:
            steps += [f"--file={it}" for it in sorted(Path(server["migrations"]).iterdir()) if not it.name.endswith(".down.sql")]
        if "sql" in server:
            steps += [f"--command={server['sql']}"]
        subprocess.run(["psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", *address, *steps, "postgres", "postgres"], check=True)
        url = f"postgres://{user}@{HOST}:{port}/{database}"
        yield {"DATABASE_URL": url, "PGHOST": HOST, "PGPORT": str(port), "PGUSER": user, "PGDATABASE": database}


@contextmanager
def redis(server: dict, folder: Path) -> Iterator[dict[str, str]]:
    """Runs Redis, and gives the variable that leads to it."""
    port = server.get("port", 6379)
    url = f"redis://{HOST}:{port}"
    options = [word for name, value in server.get("options", {}).items() for word in (f"--{name}", str(value))]
    with running(["redis-server", *options, "--bind", HOST, "--port", str(port)], port, ["redis-cli", "-u", url, "ping"], folder):
        yield {"REDIS_URL": url}


def main(servers: list[dict], cpu_file: Path, command: list[str]) -> int:
    with ExitStack() as stack:
        folders = [Path(stack.enter_context(tempfile.TemporaryDirectory())) for _ in servers]
        for server, folder in zip(servers, folders):
            if server["kind"] == "postgres":
                options = ["--username=postgres", "--auth=trust", "--locale=C", "--encoding=UTF8", "--no-sync"]
                subprocess.run([*AS_USER, "initdb", *options, folder / "data"], check=True, stdout=subprocess.DEVNULL)
        before, variables = cpu_seconds_of_children(), {}
        for server, folder in zip(servers, folders):
            start = postgres if server["kind"] == "postgres" else redis
            variables = stack.enter_context(start(server, folder)) | variables
        code = subprocess.run(command, env=os.environ | variables).returncode
    cpu_file.write_text(str(cpu_seconds_of_children() - before))
    return code


if __name__ == "__main__":
    sys.exit(main(json.loads(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:]))

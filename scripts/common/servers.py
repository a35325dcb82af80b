"""Installs servers with scripts/setup/servers.sh. A `server` is an argument of that script, such as `postgres=12.3`."""

import os
import subprocess

from . import ROOT, Broken

# The other programs have the name of their server.
PROGRAMS = {"redis": "redis-server", "nats": "nats-server"}


def install(server: str, **variables: str) -> dict[str, str]:
    """Returns an environment in whose PATH the server comes first. Only the script gets the `variables`."""
    run = subprocess.run([ROOT / "scripts/setup/servers.sh", server], env=os.environ | variables, stdout=subprocess.PIPE, text=True)
    if run.returncode != 0:
        raise Broken(f"failed to install {server}")
    return os.environ | {"PATH": f"{run.stdout.strip()}:{os.environ['PATH']}"}


def name(server: str) -> str:
    return server.partition("=")[0]


def version_line(server: str, environment: dict[str, str]) -> str:
    """Returns the line in which the server states its version."""
    program = PROGRAMS.get(name(server), name(server))
    return subprocess.check_output([program, "--version"], env=environment, text=True).splitlines()[0]

"""The jobs that several scripts share, with one module for each job. `shell.sh` has those of the shell scripts.

Programs are installed by conda.sh, debian.sh, python.sh and servers.sh in the folder above.
"""

import os
import resource
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()


class Broken(SystemExit):
    """A program could not be installed, built or started. Unless it is caught, the script ends with its message."""


def cpu_seconds_of_children() -> float:
    """Returns the CPU time of all child processes that have been reaped."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

"""The jobs that several scripts share, with one module for each job. `shell.sh` has those of the shell scripts.

Each folder with Python scripts has a link to this package. The scripts in `scripts/setup` install programs.
"""

import ctypes
import os
import resource
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()


class Broken(SystemExit):
    """A program could not be installed, built or started. Unless it is caught, the script ends with its message."""


def adopt_orphans() -> None:
    """Snapshots outlive their parents, and the CPU time of an orphan counts only for the process that reaps it."""
    set_child_subreaper = 36
    ctypes.CDLL(None).prctl(set_child_subreaper, 1, 0, 0, 0)


def cpu_seconds_of_children() -> float:
    """Returns the CPU time of all child processes that have been reaped."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

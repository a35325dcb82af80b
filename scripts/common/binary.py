"""Builds or locates the command `tumult`."""

import argparse
import os
import shutil
import subprocess
from pathlib import Path

from . import ROOT, TARGET


def build(name: str = "tumult", release: bool = True) -> Path:
    """Builds the command, and returns the path of its executable `tumult` or `cargo-tumult`."""
    options = ["--quiet", *["--release"] * release, "-p", "cargo-tumult", "--target-dir", str(TARGET)]
    subprocess.run(["cargo", "build", *options], cwd=ROOT, check=True)
    return TARGET / ("release" if release else "debug") / name


def given(path: str) -> Path:
    """Converts an argument, which is a path or a name in PATH. Links stay, because the name selects the command."""
    if found := shutil.which(os.path.abspath(path)) or shutil.which(path):
        return Path(os.path.abspath(found))
    raise argparse.ArgumentTypeError(f"`{path}` is no executable: expected the path of a built `tumult`")


def installed(parser: argparse.ArgumentParser) -> Path:
    """Returns the command in PATH."""
    return given(shutil.which("tumult") or parser.error("`tumult` is not in PATH; pass its path with --tumult"))

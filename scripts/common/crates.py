"""Fetches published crates for the scripts that run their tests."""

import os
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path


def fetch(name: str, version: str, parent: Path, adapt: Callable[[str], str]) -> Path:
    """Returns a folder in `parent` with a copy of a package, as a workspace of its own. `adapt` changes its manifest."""
    folder = parent / f"{name}-{version}"
    if folder.exists():
        return folder
    # Unlike a dependency, this also downloads a package that has no library.
    subprocess.run(["cargo", "info", "--quiet", f"{name}@{version}"], cwd="/", check=True, stdout=subprocess.DEVNULL)
    home = Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
    shutil.copytree(next(home.glob(f"registry/src/*/{name}-{version}")), folder)
    # Without these files, the packages share the builds of their dependencies.
    for pinned in ["Cargo.lock", "rust-toolchain", "rust-toolchain.toml"]:
        (folder / pinned).unlink(missing_ok=True)
    (folder / "Cargo.toml").write_text(adapt((folder / "Cargo.toml").read_text()) + "\n[workspace]\n")
    return folder

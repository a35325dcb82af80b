"""Fetches published packages for the scripts that run their tests."""

import json
import shutil
import subprocess
from pathlib import Path


def fetch(name, version, parent, adapt):
    """Returns a folder in `parent` with a copy of a package, as a workspace of its own. `adapt` changes its manifest."""
    folder = parent / f"{name}-{version}"
    if folder.exists():
        return folder
    user = parent / "user"
    shutil.rmtree(user, ignore_errors=True)
    user.mkdir(parents=True)
    manifest = '[package]\nname = "user"\nedition = "2024"\n[lib]\npath = "lib.rs"\n[workspace]\n'
    (user / "Cargo.toml").write_text(f'{manifest}[dependencies]\n{name} = "={version}"\n')
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--quiet", "--format-version=1"], cwd=user))
    package = next(it for it in metadata["packages"] if (it["name"], it["version"]) == (name, version))
    shutil.copytree(Path(package["manifest_path"]).parent, folder)
    # Without these files, the packages share the builds of their dependencies.
    for pinned in ["Cargo.lock", "rust-toolchain", "rust-toolchain.toml"]:
        (folder / pinned).unlink(missing_ok=True)
    (folder / "Cargo.toml").write_text(adapt((folder / "Cargo.toml").read_text()) + "\n[workspace]\n")
    return folder

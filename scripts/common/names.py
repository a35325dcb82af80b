"""Checks the names with which a command line selects entries."""

import sys
from collections.abc import Callable, Collection
from typing import NoReturn


def choose(noun: str, names: list[str], known: Collection[str], fail: Callable[[str], NoReturn] = sys.exit) -> list[str]:
    """Returns `names`, or all `known` names if none is given. Calls `fail` with a message if a name is unknown."""
    for name in names:
        if name not in known:
            fail(f"unknown {noun} `{name}`: choose from {', '.join(known)}")
    return names or list(known)

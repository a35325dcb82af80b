"""Prints Markdown tables to the standard output, and progress to the standard error."""

import sys
from collections.abc import Sequence


def format_row(*cells: object) -> str:
    return "| " + " | ".join(str(cell).replace("|", r"\|") for cell in cells) + " |"


def print_row(*cells: object) -> None:
    print(format_row(*cells), flush=True)


def print_head(*titles: str, numbers: int = 0) -> None:
    """Begins a table whose rows follow one by one. The last `numbers` columns are aligned to the right."""
    print_row(*titles)
    print("|" + "---|" * (len(titles) - numbers) + "--:|" * numbers, flush=True)


def print_table(titles: Sequence[str], rows: Sequence[Sequence[object]], end: str = "\n") -> None:
    """Prints a whole table and then `end`, or nothing if there are no rows."""
    if rows:
        for row in [titles, ["---"] * len(titles), *rows]:
            print_row(*row)
        print(end=end)


def print_progress(*cells: object) -> None:
    print(*cells, sep="  ", file=sys.stderr, flush=True)

"""The keys in cluster.toml. A comment describes the table or the run of keys below it."""

import re
import sys
from collections.abc import Iterator

from .markdown import prose, read, table

# Optional tables and keys are commented out.
COMMENT = r"((?:^# (?!\w+ = |\[\w+\]$).*\n)*)"
TABLE = re.compile(rf"{COMMENT}^(?:# )?(\[[\w.\[\]]+\])\n", re.MULTILINE)
KEYS = re.compile(rf"{COMMENT}((?:^(?:# )?\w+ = .*\n)+)", re.MULTILINE)
INTRODUCTION = """
`seatgrid node` reads these settings from the file that `--config` names. Start from
[`cluster.toml`](../../cluster.toml). Only the cluster's id and its nodes are required. The ids,
addresses, zones and paths below are examples, and the other values are the defaults. The same file
can hold the [edge's settings](edge-settings.md).
"""


def page() -> Iterator[str]:
    yield from ("# Node settings", INTRODUCTION)
    parts = TABLE.split(read("cluster.toml"))
    skipped = {"[edge]"}
    for comment, name, body in zip(parts[1::3], parts[2::3], parts[3::3], strict=True):
        if name not in skipped:
            skipped.add(name)
            rows = [row(*run) for run in KEYS.findall(body)]
            yield from (f"## `{name}`", prose(comment), table(["Key", "Value", "Meaning"], rows))


def row(comment: str, lines: str) -> list[str]:
    keys, values = zip(*re.findall(r"(\w+) = (.*)", lines), strict=True)
    if not comment:
        sys.exit(f"cluster.toml: {keys[0]} needs a comment above it")
    # A long list may wrap after each comma.
    cells = ("<br>".join(f"`{it}`" for it in column) for column in (keys, values))
    return [*(cell.replace(",", ",`<wbr>`") for cell in cells), prose(comment)]

"""Turns comments in source files into Markdown."""

import re
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def read(path: str | Path) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def prose(source: str) -> str:
    """Joins the comment lines of `source`, and turns the paths of pages into links."""
    text = " ".join(re.findall(r"^ *(?:///?|#) (.*)", source, re.MULTILINE))
    return re.sub(r"`?docs/([\w/-]+\.md)`?", lambda match: link(match[1]), text)


def link(page: str) -> str:
    entry = re.search(rf"(\[.*\])\({re.escape(page)}\)", read("docs/SUMMARY.md"))
    if not entry:
        sys.exit(f"a comment names {page}, which is not in docs/SUMMARY.md")
    return f"{entry[1]}(../{page})"


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cell.strip().replace("|", r"\|") for cell in cells) + " |"

    return "\n".join([line(head), "|---" * len(head) + "|", *map(line, rows)])

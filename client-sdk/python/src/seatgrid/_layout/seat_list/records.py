"""Reads CSV records of bounded size, with their line numbers."""

import csv
import re
from collections.abc import Iterator

from seatgrid._layout import limits
from seatgrid._layout.problem import ParseError

# Each cell takes memory, so a match ends just after the longest valid line.
_LINE = re.compile(rf"([^\r\n]{{0,{limits.STRING_BYTES + 1}}})(?:\r\n?|\n)?")
_UNCLOSED = "found an opening quote, expected a closing quote"
_TOO_LONG = f"found a line of more than {limits.STRING_BYTES} bytes, expected a shorter one"


def records(text: str, offset: int, delimiter: str, line: int) -> Iterator[tuple[int, list[str]]]:
    """Each record from `offset` on, with the line on which it begins."""
    size = breaks = quotes = 0

    def lines() -> Iterator[str]:
        nonlocal size, breaks, quotes
        for match in _LINE.finditer(text, offset):
            if size + len(match[1].encode()) > limits.STRING_BYTES:
                raise ParseError(_TOO_LONG, line)
            size += len(match[0].encode())
            breaks += match[0].endswith("\n")
            quotes += match[0].count('"')
            yield match[0]

    try:
        for record in csv.reader(lines(), delimiter=delimiter):
            # A quote that is never closed would take the following seats into its cell.
            if quotes % 2 and "\n" in "".join(record):
                raise ParseError(_UNCLOSED, line)
            if record:
                yield line, record
            line += breaks
            size = breaks = quotes = 0
    except csv.Error as error:
        raise ParseError(_UNCLOSED if quotes % 2 else f"is not valid CSV: {error}", line) from None


def cells_of(line: str, delimiter: str) -> list[str]:
    """The trimmed cells of one line."""
    try:
        return [
            cell.strip()
            for cell in next(filter(None, csv.reader(line.split("\r"), delimiter=delimiter)), [])
        ]
    except csv.Error:
        return []

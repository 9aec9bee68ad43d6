"""Collects what a seat list's reader did not use or had to assume."""

from seatgrid._layout.problem import one_line

_MAX_MESSAGES = 100
_MAX_RANGES = 10
_MAX_QUOTED_CHARS = 64


class Warnings:
    def __init__(self) -> None:
        #: The ranges of lines of each message.
        self._messages: dict[str, list[list[int]]] = {}
        self._omitted = 0

    def add(self, line: int, message: str) -> None:
        if message not in self._messages and len(self._messages) == _MAX_MESSAGES:
            self._omitted += 1
            return
        ranges = self._messages.setdefault(message, [])
        if ranges and line - ranges[-1][1] in (0, 1):
            ranges[-1][1] = line
        elif len(ranges) <= _MAX_RANGES:
            ranges.append([line, line])

    def finish(self) -> tuple[str, ...]:
        texts = []
        for message, ranges in self._messages.items():
            lines = ", ".join(f"{a}" if a == b else f"{a}-{b}" for a, b in ranges[:_MAX_RANGES])
            more = " and more" if len(ranges) > _MAX_RANGES else ""
            texts.append(f"{'line' if lines.isdigit() else 'lines'} {lines}{more}: {message}")
        return (*texts, f"and {self._omitted} more") if self._omitted else tuple(texts)


def quoted(cell: str) -> str:
    """The start of a cell, on one line and in quotes."""
    return f'"{one_line(cell[:_MAX_QUOTED_CHARS])}"'

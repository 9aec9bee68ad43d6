"""Errors in a layout file, and the checks that all formats share."""

import difflib
import re
from collections.abc import Collection, Sequence
from typing import TypeAlias

from seatgrid._enums import Code
from seatgrid._errors import LayoutError

JsonPath: TypeAlias = tuple[str | int, ...]
#: A JSON value, a line, or the whole file.
Location: TypeAlias = JsonPath | int | None

_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
_MAX_LISTED = 5
_ABRIDGED_END = 600


class ParseError(Exception):
    """An error that is not yet associated with a file."""

    def __init__(self, reason: str, at: Location = None, column: int | None = None) -> None:
        self.reason, self.at, self.column = reason, at, column

    def in_file(self, file: str, line: int | None = None, column: int | None = None) -> LayoutError:
        steps = self.at if isinstance(self.at, tuple) else ()
        path = "".join(f"[{it}]" if isinstance(it, int) else f".{it}" for it in steps)
        path = path.removeprefix(".")
        position = ":".join(str(it) for it in (file, line, column) if it is not None)
        message = ": ".join(filter(None, (position, path, self.reason)))
        if len(message) > 2 * _ABRIDGED_END:
            message = f"{message[:_ABRIDGED_END]} … {message[-_ABRIDGED_END:]}"
        error = LayoutError(
            Code.INVALID_LAYOUT, _CONTROL.sub(lambda it: repr(it[0])[1:-1], message)
        )
        error.file, error.line, error.column, error.path = file, line, column, path
        return error


def unknown(what: str, found: str, allowed: Collection[str], at: Location) -> ParseError:
    listed = ", ".join(f"`{word}`" for word in allowed) or "none"
    similar = difflib.get_close_matches(found[:80], allowed, n=1, cutoff=0.7)
    hint = f"; did you mean `{similar[0]}`?" if similar else ""
    return ParseError(f"unknown {what} `{found}`; expected one of {listed}{hint}", at)


def first_few(items: Sequence[str]) -> str:
    listed, more = ", ".join(items[:_MAX_LISTED]), len(items) - _MAX_LISTED
    return f"{listed} and {more} more" if more > 0 else listed


def check_count(what: str, count: int, limit: int, at: Location) -> None:
    if count > limit:
        raise ParseError(f"{what}: found {count}, expected at most {limit}", at)


def check_name(what: str, name: str, limit: int, at: Location) -> None:
    if not 1 <= (size := len(name.encode())) <= limit:
        reason = f"has {size} bytes; expected 1 to {limit}"
    elif _CONTROL.search(name):
        reason = "has a control character"
    elif name != name.strip():
        reason = "begins or ends with a space"
    else:
        return
    raise ParseError(f"{what} {name[:80]!r} {reason}", at)


def to_integer(what: str, text: str, low: int, high: int, at: Location) -> int:
    # `int` alone would also accept underscores and the digits of other scripts.
    if not re.fullmatch("[+-]?[0-9]{1,64}", text.strip()) or not low <= int(text.strip()) <= high:
        raise ParseError(f"{what}: found `{text}`, expected an integer from {low} to {high}", at)
    return int(text.strip())


def cut(text: str, max_bytes: int) -> str:
    return text.encode()[:max_bytes].decode(errors="ignore").rstrip()


def one_line(text: str) -> str:
    """Replaces control characters with spaces."""
    return _CONTROL.sub(" ", text)

"""Reads the layout files of docs/layout-format.md, with the same results as the Rust SDK."""

import re
from os import PathLike
from pathlib import Path

from seatgrid._arguments import checked
from seatgrid._definition import Layout
from seatgrid._layout import document, drawing, limits, native, pretix
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.problem import ParseError

_TOO_LARGE = f"the file exceeds the limit of {limits.FILE_BYTES} bytes"


@checked
def read(path: str | PathLike[str]) -> Layout:
    try:
        with Path(path).open("rb") as file:
            content = file.read(limits.FILE_BYTES + 1)
        if len(content) <= limits.FILE_BYTES:
            return parse(content.decode(), str(path))
        reason = _TOO_LARGE
    except OSError as error:
        reason = f"cannot be read: {error.strerror}"
    except UnicodeDecodeError as error:
        reason = f"is not UTF-8 text: invalid byte at offset {error.start}; save it as UTF-8"
    raise ParseError(reason).in_file(str(path))


@checked
def parse(text: str, file: str) -> Layout:
    try:
        if len(text.encode()) > limits.FILE_BYTES:
            raise ParseError(_TOO_LARGE)
        text = text.removeprefix("\ufeff")
        if not text.strip():
            raise ParseError("the file is empty")
        if "\n" not in text:
            text = text.replace("\r", "\n")
        if not re.match(r"(?:\s|#.*|//.*)*+(?:[{\[]|/\*)", text):
            return drawing.read(text)
        text = document.without_comments(text)
        root = Cursor(document.parse(text))
        return pretix.read(root) if pretix.is_plan(root) else native.read(root)
    except ParseError as error:
        if isinstance(error.at, tuple):
            raise error.in_file(file, *document.locate(text, error.at)) from None
        raise error.in_file(file, error.at, error.column) from None

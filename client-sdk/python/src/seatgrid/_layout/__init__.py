"""Reads the layout files of docs/booking/layouts.md, with the same results as the Rust SDK."""

import codecs
import re
from os import PathLike
from pathlib import Path

from seatgrid._arguments import checked
from seatgrid._definition import Layout
from seatgrid._layout import document, drawing, limits, native, pretix, seat_list
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.problem import ParseError

_TOO_LARGE = f"the file exceeds the limit of {limits.FILE_BYTES} bytes"
_SPREADSHEET = (
    "found a spreadsheet (.xlsx, .ods, .xls) or another archive, expected text; "
    "save the sheet as CSV"
)
# The first bytes of a ZIP archive and of an OLE compound file.
_SPREADSHEET_SIGNATURES = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1")


@checked
def read(path: str | PathLike[str]) -> Layout:
    try:
        with Path(path).open("rb") as file:
            content = file.read(limits.FILE_BYTES + 1)
        _check_file(content, str(path))
        return parse(content.decode(), str(path))
    except OSError as error:
        reason = f"cannot be read: {error.strerror}"
    except UnicodeDecodeError as error:
        if layout := _read_seat_list(_with_line_feeds(_decode_legacy(content)), str(path)):
            return layout
        reason = f"is not UTF-8 text: invalid byte at offset {error.start}; save it as UTF-8"
    raise ParseError(reason).in_file(str(path))


@checked
def parse(text: str, file: str) -> Layout:
    _check_file(text.encode(), file)
    text = source = _with_line_feeds(text.removeprefix("\ufeff"))
    try:
        if not text.strip():
            raise ParseError("the file is empty")
        if not re.match(r"(?:\s|#.*|//.*)*+(?:[{\[]|/\*)", text):
            return drawing.read(text)
        text = document.without_comments(text)
        root = Cursor(document.parse(text))
        return pretix.read(root) if pretix.is_plan(root) else native.read(root)
    except ParseError as error:
        # A title can make a seat list begin like any other format, so it is tried last.
        if layout := _read_seat_list(source, file):
            return layout
        if isinstance(error.at, tuple):
            raise error.in_file(file, *document.locate(text, error.at)) from None
        raise error.in_file(file, error.at, error.column) from None


def _check_file(content: bytes, file: str) -> None:
    if len(content) > limits.FILE_BYTES:
        raise ParseError(_TOO_LARGE).in_file(file)
    if content.startswith(_SPREADSHEET_SIGNATURES):
        raise ParseError(_SPREADSHEET).in_file(file)


def _read_seat_list(text: str, file: str) -> Layout | None:
    try:
        return seat_list.read(text)
    except ParseError as error:
        raise error.in_file(file, error.at if isinstance(error.at, int) else None) from None


def _with_line_feeds(text: str) -> str:
    return text if "\n" in text else text.replace("\r", "\n")


def _decode_legacy(content: bytes) -> str:
    """Reads UTF-16 with a byte order mark, or else Windows-1252. Empty if the text is invalid."""
    if content.startswith(codecs.BOM_UTF8):
        return ""
    if not content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("cp1252", errors="replace").replace("\ufffd", "?")
    try:
        return content.decode("utf-16")
    except UnicodeDecodeError:
        return ""

"""Cells of a seat list that do not name one seat: ranges, lists, dates and totals."""

import re
from itertools import pairwise

from seatgrid._layout import limits
from seatgrid._layout.problem import ParseError, check_count

_TO = r" *(?:\.\.|[-\N{EN DASH}\N{EM DASH}]| to ) *"
_NUMBERS = re.compile(f"([0-9]{{1,9}}){_TO}([0-9]{{1,9}})")
_LETTERS = re.compile(f"[A-Z]{_TO}[A-Z]|[a-z]{_TO}[a-z]")
_LIST_SEPARATORS = "-\N{EN DASH}\N{EM DASH}/&+,; \N{NO-BREAK SPACE}"
_CONJUNCTION = re.compile("to|thru|through|and|bis|und", re.I | re.A)
# A spreadsheet turns `1-12` into a date such as `12-Jan`.
_MONTH = re.compile("jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mrz|mai|okt|dez", re.I | re.A)
_TOTAL = re.compile(
    "total|totals|subtotal|sum|summe|zwischensumme|gesamt|gesamtsumme|totale|totaal", re.I
)


def is_total(cell: str) -> bool:
    """Whether the last word of a cell, apart from `seats`, announces a total."""
    words = [word for word in re.findall("[A-Za-z]+", cell) if word.lower() != "seats"]
    return bool(words and _TOTAL.fullmatch(words[-1]))


def check_row(cell: str, line: int) -> None:
    if _names_several(cell):
        reason = "looks like several rows or a date; expected one row per line"
        raise ParseError(f"row {cell!r} {reason}", line)


def seats(cell: str, line: int) -> list[str]:
    """The labels of the seats that a cell names."""
    if numbers := _NUMBERS.fullmatch(cell):
        values = _inclusive(int(numbers[1]), int(numbers[2]))
        check_count("seats in the range", len(values), limits.PLACES_PER_ROW, line)
        width = len(min(numbers[1], numbers[2], key=int))
        return [str(value).zfill(width) for value in values]
    if _LETTERS.fullmatch(cell):
        return list(map(chr, _inclusive(ord(cell[0]), ord(cell[-1]))))
    if _names_several(cell):
        expected = "one seat, or a range such as 1-12 or A-F"
        raise ParseError(f"seat {cell!r} looks like a list or a date; expected {expected}", line)
    return [cell]


def _inclusive(first: int, last: int) -> range:
    return range(first, last + 1) if first <= last else range(first, last - 1, -1)


def _names_several(cell: str) -> bool:
    """Whether two neighbouring parts are numbers or a date, or all parts are single letters."""
    # One dot may be a decimal point.
    separators = _LIST_SEPARATORS + ("." if cell.count(".") > 1 else "")
    parts = [it for it in re.findall(f"[^{separators}]+", cell) if not _CONJUNCTION.fullmatch(it)]
    if len(parts) < 2:
        return False
    numeric = [re.search("[0-9]", it) or _MONTH.fullmatch(it) for it in parts]
    are_letters = all(re.fullmatch("[A-Za-z]", it) for it in parts)
    return are_letters or any(map(all, pairwise(numeric)))

"""Reads seat lists: CSV or TSV with one line per seat, as spreadsheets save it."""

import csv
import io
import re
import unicodedata
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from seatgrid._definition import Layout, Place
from seatgrid._layout import limits, seat_cells
from seatgrid._layout.builder import Builder, NamedRow, canonical
from seatgrid._layout.frame import ORIGIN
from seatgrid._layout.geometry import PlacedDeck, default_label
from seatgrid._layout.problem import ParseError, check_count, check_name, cut, one_line

# The header must be within this many lines that are not blank.
_HEADER_LINES = 20
# The headings of each column, in lower case and without punctuation, the preferred one first.
_HEADINGS = (
    ("section", "sectionname", "block", "deck", "coach"),
    ("row", "rownumber", "rowno", "rowname", "rowlabel"),
    ("seat", "seatnumber", "seatno", "seatlabel"),
    ("zone", "zonename", "category", "pricezone", "pricecategory"),
)


class _Header(NamedTuple):
    #: The text from the header line on.
    table: str
    line: int
    delimiter: str
    #: The indexes of the section, row, seat and zone.
    columns: list[int | None]
    title: str


def read(text: str) -> Layout | None:
    """Returns `None` if the text has no line with the headings `row` and `seat`."""
    if (header := _find_header(text)) is None:
        return None
    seats, headings = _SeatList(), None
    for line, record, quotes in _records(header.table, header.delimiter, header.line):
        # A quote that is never closed would take the following seats into its cell.
        if quotes % 2 and "\n" in "".join(record):
            raise ParseError("found an opening quote, expected a closing quote", line)
        cells = ["" if at is None or at >= len(record) else record[at] for at in header.columns]
        cells = list(map(_value, cells))
        headings = headings or cells
        # The header may be repeated on each page.
        if cells == headings or not any(cells):
            continue
        if not (total := next(filter(seat_cells.is_total, [*cells, record[0].strip()]), "")):
            seats.add_line(cells, line)
        # A total is skipped only if its line cannot be a seat.
        elif all(cells[1:3]):
            reason = "marks a total, but the line has a row and a seat"
            fix = "delete the line or change the cell"
            raise ParseError(f"cell {total[:80]!r} {reason}; {fix}", line)
    return seats.finish(header.title)


def _records(text: str, delimiter: str, line: int) -> Iterator[tuple[int, list[str], int]]:
    """Each record with the line on which it begins, and the number of quotes in its source."""
    source: list[str] = []

    def lines() -> Iterator[str]:
        for content in io.StringIO(text, newline=""):
            source.append(content)
            yield content

    try:
        for record in csv.reader(lines(), delimiter=delimiter):
            if record:
                yield line, record, "".join(source).count('"')
            line += len(source)
            source.clear()
    except csv.Error as error:
        raise ParseError(f"is not valid CSV: {error}", line) from None


def _cells(line: str, delimiter: str) -> list[str]:
    try:
        return next((record for _, record, _ in _records(line, delimiter, 1)), [])
    except ParseError:
        return []


def _value(cell: str) -> str:
    """A cell without surrounding space. The whole number `12.0` is `12`."""
    digits = cell.strip().removesuffix(".0")
    return digits if _is_number(digits) else cell.strip()


def _find_header(text: str) -> _Header | None:
    above: list[str] = []
    for number, match in enumerate(re.finditer(r".*\n|.+", text), 1):
        if re.fullmatch(r'[\s,;"]*', line := match[0]):
            continue
        if len(above) == _HEADER_LINES or len(line.encode()) > limits.STRING_BYTES:
            break
        for delimiter in ",;\t":
            found = ["".join(filter(str.isalnum, it)).lower() for it in _cells(line, delimiter)]
            columns = [next((found.index(n) for n in it if n in found), None) for it in _HEADINGS]
            if None not in columns[1:3]:
                title = next(filter(None, (_title(it, delimiter) for it in above)), "Seat list")
                return _Header(text[match.start() :], number, delimiter, columns, title)
        above.append(line)
    return None


def _title(line: str, delimiter: str) -> str:
    """The first cell of a line above the header. Excel reads `sep=;` as the delimiter."""
    cell = next(filter(None, map(str.strip, _cells(line, delimiter))), "")
    title = cut(one_line(cell), limits.LAYOUT_NAME_BYTES).strip()
    return "" if title.startswith("sep=") else title


class _Listed(NamedTuple):
    seat: Place
    label: str
    line: int


@dataclass(slots=True)
class _Section:
    name: str
    number: int
    #: The name and seats of each row, by canonical name.
    rows: dict[str, tuple[str, list[_Listed]]] = field(default_factory=dict)


class _SeatList:
    def __init__(self) -> None:
        self._builder = Builder()
        self._builder.geometry.source = "import"
        # Both are keyed by folded names, and keep the first spelling.
        self._sections: dict[str, _Section] = {}
        self._zones: dict[str, str] = {}
        #: The line of each seat, by canonical name.
        self._lines: dict[str, int] = {}

    def add_line(self, cells: list[str], line: int) -> None:
        deck, row, seats, zone = cells
        check_name("row", row, limits.DISPLAY_LABEL_BYTES, line)
        check_name("seat", seats, limits.SEAT_NAME_BYTES, line)
        seat_cells.check_row(row, line)
        for label in seat_cells.seats(seats, line):
            self._add([deck, row, label, zone], line)

    def _add(self, cells: list[str], line: int) -> None:
        deck, row, label, zone = cells
        check_count("seats", len(self._lines) + 1, limits.SEATS, line)
        if self._sections and ("" in self._sections) != (not deck):
            allowed = "a section on every line or on none"
            raise ParseError(f"found seats with and without a section, expected {allowed}", line)
        if deck:
            check_name("section", deck, limits.DISPLAY_LABEL_BYTES, line)
        zone = self._zones.setdefault(_folded(zone or "Standard"), zone or "Standard")
        self._builder.numbered(zone, line, declare=True)
        new = _Section(deck, len(self._sections) + 1)
        section = self._sections.setdefault(_folded(deck), new)
        name = f"{section.name}-{row}-{label}" if deck else f"{row}-{label}"
        if deck and len(name.encode()) > limits.SEAT_NAME_BYTES:
            name = f"S{section.number}-{row}-{label}"
        check_name("seat name", name, limits.SEAT_NAME_BYTES, line)
        if (first := self._lines.setdefault(canonical(name), line)) != line:
            raise ParseError(f"seat {name!r} is already listed on line {first}", line)
        _, seats = section.rows.setdefault(canonical(row), (row, []))
        seats.append(_Listed(Place(name, zone), label, line))

    def finish(self, title: str) -> Layout:
        geometry = self._builder.geometry
        for section in self._sections.values():
            rows = list(section.rows.values())
            if all(_is_number(name) for name, _ in rows):
                rows.sort(key=lambda row: int(row[0]))
            for name, seats in rows:
                line, places = seats[0].line, _order(seats)
                self._builder.add_row(NamedRow(name, section.name, places), line)
                geometry.add_row(name, ((it.label, ORIGIN) for it in seats))
            geometry.end_deck(PlacedDeck(section.name, default_label("Section", section.name)))
        return self._builder.finish(title, None)


def _folded(name: str) -> str:
    """Ignores case and compatibility forms such as full width."""
    return unicodedata.normalize("NFKC", name).lower()


def _is_number(text: str) -> bool:
    return bool(re.fullmatch("[0-9]{1,64}", text)) and int(text) < 2**32


def _order(seats: list[_Listed]) -> list[Place | None]:
    """Sorts numbered seats in place, unless they are in a walking order such as 5, 3, 1, 2, 4.

    Returns the places of the row, in which missing numbers leave a gap.
    """

    def steps() -> list[int]:
        return [abs(int(a.label) - int(b.label)) for a, b in pairwise(seats)]

    if not all(_is_number(it.label) for it in seats):
        return [it.seat for it in seats]
    if any(step > 2 for step in steps()):
        seats.sort(key=lambda it: int(it.label))
    usual = 2 if 2 * steps().count(2) > len(seats) - 1 else 1
    places: list[Place | None] = [seats[0].seat]
    for step, listed in zip(steps(), seats[1:], strict=True):
        places += [None, listed.seat] if step > usual else [listed.seat]
    return places

"""Interprets one line of a seat list, and reports the cells that it does not use."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from seatgrid._enums import Attribute
from seatgrid._layout import limits
from seatgrid._layout.problem import ParseError, check_name
from seatgrid._layout.seat_list import attributes, cells
from seatgrid._layout.seat_list.attributes import BERTHS, NO
from seatgrid._layout.seat_list.cells import is_among, keyword, number
from seatgrid._layout.seat_list.header import Header
from seatgrid._layout.seat_list.totals import NOT_USED, ends_in_total, is_label
from seatgrid._layout.seat_list.warnings import Warnings, quoted

_STANDING = "standing ga generaladmission stehplatz stehplätze"


class Line(NamedTuple):
    """Seats if it has labels, a standing area if it has a capacity, or else a gap."""

    number: int
    section: str
    row: str
    zone: str
    deck: str
    #: Whether `row` is a compartment.
    is_compartment: bool
    #: The cells that name its coach, deck and compartment.
    parts: list[str]
    labels: Sequence[str] = ()
    attributes: Attribute = Attribute.NONE
    rank: int = 0
    capacity: int = 0


class LineReader:
    def __init__(self, header: Header, warnings: Warnings) -> None:
        self._header = header
        self._columns = header.columns
        self._warnings = warnings
        self._used = header.columns.used()
        #: The columns that have been reported as unused.
        self._reported: set[int] = set()
        #: The cells of the current line that are not empty, by column.
        self._cells: dict[int, str] = {}
        self._line = 0

    def read(self, record: list[str], line: int) -> Line | None:
        """Returns `None` for a line that adds nothing to the layout."""
        header, self._line = self._header, line
        self._cells = {at: cell for at, cell in enumerate(map(str.strip, record)) if cell}
        # The header may be repeated on each page.
        named = self._columns.row, self._columns.seat
        is_header = all(self._get(at) == header.heading(at) for at in named)
        if line == header.line or is_header:
            return None
        for column, cell in self._cells.items():
            if column not in self._used and column not in self._reported:
                self._report_column(column, cell)
        return None if self._used.isdisjoint(self._cells) else self._interpret()

    def _report_column(self, column: int, cell: str) -> None:
        self._reported.add(column)
        headings = self._header.headings
        heading = headings[column] if column < len(headings) else ""
        message = f"column {column + 1} ({quoted(heading or cell)}) is not used"
        if heading == headings[self._columns.seat]:
            message += "; move a second table below the first"
        elif column in self._columns.dividers:
            message += " in seat names"
        self._warnings.add(self._header.line if heading else self._line, message)

    def _get(self, column: int | None) -> str:
        return "" if column is None else cells.value(self._cells.get(column, ""))

    def _get_part(self, column: int | None) -> str:
        """Empty if the cell says that there is none, as `-` and `no` do."""
        cell = self._get(column)
        return "" if cells.is_placeholder(cell) or is_among(NO, cell) else cell

    def _warn(self, message: str) -> None:
        self._warnings.add(self._line, message)

    def _warn_unused(self, column: int | None, text: str) -> None:
        if column is not None and text:
            heading = quoted(self._header.headings[column])
            self._warn(f"{quoted(text)} in column {heading} is not used")

    def _interpret(self) -> Line | None:
        columns = self._columns
        section = self._get(columns.section)
        seat = self._get(columns.seat)
        zone = self._get(columns.zone)
        capacity = self._get(columns.capacity)
        row = self._get(columns.row)
        compartment = self._get_part(columns.compartment)
        is_compartment = not row and bool(compartment)
        if is_compartment:
            row = compartment
        is_standing = bool(capacity) and _is_unnumbered(row) and _is_unnumbered(seat)
        named = section, row, seat, zone, self._get(0)
        total = next(filter(ends_in_total, named), "")
        if total or (not is_standing and not (row and seat) and any(map(is_label, named))):
            if row and seat:
                reason = "marks a total, but the line has a row and a seat"
                fix = "delete the line or change the cell"
                raise ParseError(f"cell {total[:80]!r} {reason}; {fix}", self._line)
            self._warn(NOT_USED)
            return None
        if not (section or row or seat or (zone and capacity)):
            self._warn("a line without a row and a seat is not used")
            return None
        for cell in filter(cells.is_formula_error, (section, row, zone)):
            self._warn(f"the formula error {quoted(cell)} is read as a name")
        # A deck may be named `0`.
        deck = "" if cells.is_placeholder(self._get(columns.deck)) else self._get(columns.deck)
        parts = list(map(self._get_part, columns.dividers))
        line = Line(self._line, section, row, zone, deck, is_compartment, parts)
        return self._standing(line, capacity) if is_standing else self._seats(line, seat)

    def _standing(self, line: Line, capacity: str) -> Line:
        for column in (self._columns.last_seat, self._columns.rank, *self._columns.attributes):
            cell = self._get(column)
            if not is_among(NO, cell) and not is_among(_STANDING, keyword(cell)):
                self._warn_unused(column, cell)
        if not 1 <= (places := number(capacity) or 0) <= limits.CAPACITY:
            reason = f"is not a number from 1 to {limits.CAPACITY} without separators"
            raise ParseError(f"capacity {capacity[:80]!r} {reason}", self._line)
        return line._replace(capacity=places)

    def _check_names(self, line: Line, seat: str) -> None:
        columns = self._columns
        if columns.row is not None and not line.row and not seat:
            expected = "both, or the `capacity` of a standing area"
            raise ParseError(f"found no row and no seat, expected {expected}", self._line)
        noun = "compartment" if line.is_compartment else "row"
        if columns.row is not None or line.row:
            check_name(noun, line.row, limits.DISPLAY_LABEL_BYTES, self._line)
        check_name("seat", seat, limits.SEAT_NAME_BYTES, self._line)
        cells.check_single(noun, f"{noun}s", line.row, self._line)
        if columns.is_extended and columns.has_coaches:
            if not line.section:
                expected = "one on every line; fill in merged cells"
                raise ParseError(f"found a seat without a coach, expected {expected}", self._line)
            cells.check_single("coach", "coaches", line.section, self._line)

    def _seats(self, line: Line, seat: str) -> Line:
        self._check_names(line, seat)
        if cells.may_be_range(line.row):
            self._warn("a row with two numbers is read as one row; list one row per line")
        if cells.is_placeholder(seat):
            self._warn(f"{quoted(seat)} is read as a gap, not as a seat")
            return line
        columns = self._columns
        labels = self._labels(seat)
        if columns.zone is not None and not line.zone:
            self._warn('the zone is empty and is read as "Standard"; fill in merged cells')
        if number(self._get(columns.capacity)) != len(labels):
            self._warn_unused(columns.capacity, self._get(columns.capacity))
        flags = (self._get(column) for column, own in columns.attributes.items() if own)
        if len(labels) > 1 and "1" in flags:
            self._warn("a 1 marks every seat of the range; it is not read as a count")
        found = self._attributes()
        rank = number(self._get(columns.rank)) or 0
        if not 1 <= rank <= limits.RANK:
            self._warn_unused(columns.rank, self._get(columns.rank))
            rank = 0
        return line._replace(labels=labels, attributes=found, rank=rank)

    def _labels(self, seat: str) -> list[str]:
        columns = self._columns
        last = self._get(columns.last_seat)
        if last and last != seat:
            if cells.is_range(f"{seat}-{last}"):
                return cells.seats(f"{seat}-{last}", self._line)
            self._warn_unused(columns.last_seat, last)
        labels = cells.seats(seat, self._line)
        if labels == [seat] and cells.may_be_range(seat):
            self._warn("a seat with two numbers is read as one seat; write a range as 1-12")
        is_word = re.fullmatch("[^0-9]{4,}|[.][^0-9]*", seat)
        may_be_count = is_among("seats", self._header.headings[columns.seat])
        if len(labels) == 1 and (is_word or may_be_count or is_among(_STANDING, seat)):
            self._warn(f"{quoted(seat)} is read as the name of one seat")
        return labels

    def _attributes(self) -> Attribute:
        result = Attribute.NONE
        for column in self._columns.attributes:
            for word in attributes.words(self._get(column)):
                found = attributes.meaning(self._columns, column, word)
                # A berth has one level.
                if found is None or len((result | found) & BERTHS) > 1:
                    self._warn_unused(column, word)
                else:
                    result |= found
        return result


def _is_unnumbered(cell: str) -> bool:
    return cells.is_placeholder(cell) or is_among(_STANDING, keyword(cell))

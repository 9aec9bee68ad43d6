"""Reads seat lists: CSV or TSV with one line per seat, as spreadsheets save it."""

from contextlib import suppress
from dataclasses import replace

from seatgrid._definition import Layout
from seatgrid._layout.problem import ParseError
from seatgrid._layout.seat_list.attributes import without_misread_columns
from seatgrid._layout.seat_list.columns import NUMBER, TABLE
from seatgrid._layout.seat_list.header import Header, find_header
from seatgrid._layout.seat_list.line import LineReader
from seatgrid._layout.seat_list.records import records
from seatgrid._layout.seat_list.sections import Sections
from seatgrid._layout.seat_list.totals import Totals
from seatgrid._layout.seat_list.warnings import Warnings, quoted


def read(text: str) -> Layout | None:
    """Returns `None` if the text has no line with the headings of a seat list."""
    basic = find_header(text, is_extended=False)
    extended = find_header(text, is_extended=True)
    if basic:
        try:
            return _read_list(text, basic)
        except ParseError:
            if extended is None or extended.names_seats_like(basic):
                raise
    return _read_list(text, extended) if extended else None


def _read_list(text: str, header: Header) -> Layout:
    """Decides which column is the section, if the headings leave that open."""
    if heading := header.optional_section():
        with suppress(ParseError):
            hint = f'if {quoted(heading)} is the section, name it "Section"'
            return _read_with_hint(text, header.with_section(None), hint)
    elif heading := header.zone_as_section():
        with suppress(ParseError):
            return _read_table(text, header)
        hint = f"seats repeat, so {quoted(heading)} is also read as the section"
        return _read_with_hint(text, header.with_section(header.columns.zone), hint)
    return _read_table(text, header)


def _read_with_hint(text: str, header: Header, hint: str) -> Layout:
    layout = _read_table(text, header)
    return replace(layout, warnings=(*layout.warnings, f"line {header.line}: {hint}"))


def _read_table(text: str, header: Header) -> Layout:
    warnings = Warnings()
    for number in header.unused_lines:
        warnings.add(number, "text above the headings is not used")
    header = without_misread_columns(text, header, warnings)
    reader = LineReader(header, warnings)
    totals = Totals(warnings)
    sections = Sections(header.columns, warnings)
    for number, record in records(text, header.offset, header.delimiter, header.line):
        if (line := reader.read(record, number)) and totals.keeps(line):
            sections.add(line)
    layout = sections.finish(header.title or "Seat list")
    _warn_of_headings(header, layout, warnings)
    return replace(layout, warnings=warnings.finish())


def _warn_of_headings(header: Header, layout: Layout, warnings: Warnings) -> None:
    """Reports the headings that may mean something else in this list."""
    if header.columns.has_coaches and header.is_headed(header.columns.row, TABLE):
        heading = quoted(header.heading(header.columns.row))
        fix = "delete the column if it only marks the seats at a table"
        warnings.add(header.line, f"{heading} is read as the row; {fix}")
    has_single_seats = len(layout.rows) > 1 and all(len(it.places) == 1 for it in layout.rows)
    if has_single_seats and header.is_headed(header.columns.seat, NUMBER):
        heading = quoted(header.heading(header.columns.seat))
        warnings.add(header.line, f"{heading} is read as the number of one seat, not as a count")

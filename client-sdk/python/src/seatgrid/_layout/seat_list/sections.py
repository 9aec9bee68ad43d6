"""Groups the lines of a seat list into sections and rows, and names the seats."""

import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass, field

from seatgrid._definition import Layout, Place
from seatgrid._layout import limits
from seatgrid._layout.builder import Builder, NamedRow, canonical
from seatgrid._layout.frame import ORIGIN
from seatgrid._layout.geometry import PlacedDeck, default_label
from seatgrid._layout.problem import ParseError, check_count, check_name
from seatgrid._layout.seat_list import adjacency
from seatgrid._layout.seat_list.columns import Columns
from seatgrid._layout.seat_list.line import Line
from seatgrid._layout.seat_list.order import (
    Listed,
    ListedRow,
    arrange,
    arrange_rows,
    undo_text_order,
)
from seatgrid._layout.seat_list.warnings import Warnings, quoted


@dataclass(slots=True)
class _Section:
    name: str
    label: str
    number: int
    line: int
    #: By canonical name.
    rows: dict[str, ListedRow] = field(default_factory=dict)


@dataclass(slots=True)
class _Standing:
    name: str
    capacity: int = 0
    line: int = 0


class Sections:
    def __init__(self, columns: Columns, warnings: Warnings) -> None:
        self._columns = columns
        self._builder = Builder()
        self._warnings = warnings
        self._builder.geometry.source = "import"
        # All three are keyed by folded names, and keep the first spelling.
        self._sections: dict[str, _Section] = {}
        self._zones: dict[str, str] = {}
        self._standing: dict[str, _Standing] = {}
        #: The line of each seat, by canonical name.
        self._lines: dict[str, int] = {}
        #: Whether the first seat of each coach has a deck, by folded name.
        self._has_deck: dict[str, bool] = {}

    def add(self, line: Line) -> None:
        if line.labels:
            self._check_deck(line)
            for label in line.labels:
                self._add_seat(line, label)
        elif line.capacity:
            self._add_standing(line)
        else:
            section = self._sections.get(_folded(_section_name(line)))
            if section and (row := section.rows.get(canonical(line.row))):
                row.seats[-1].gap_follows = True

    def _check_deck(self, line: Line) -> None:
        has_deck = bool(line.deck)
        first_has_deck = self._has_deck.setdefault(_folded(line.section), has_deck)
        if has_deck != first_has_deck:
            message = f"{quoted(line.section)} has seats with and without a deck"
            self._warnings.add(line.number, f"{message}; fill in merged cells")

    def _add_standing(self, line: Line) -> None:
        name = line.zone or line.section or "Standing"
        if line.section and _folded(line.section) != _folded(name):
            message = f"the standing area {quoted(line.section)} is sold as {quoted(name)}"
            self._warnings.add(line.number, message)
        area = self._standing.setdefault(_folded(name), _Standing(name))
        area.capacity, area.line = area.capacity + line.capacity, line.number
        check_count("zones", len(self._standing), limits.ZONES, line.number)
        check_count("capacity", area.capacity, limits.CAPACITY, line.number)

    def _add_seat(self, line: Line, label: str) -> None:
        at = line.number
        deck = _section_name(line)
        zone = line.zone or "Standard"
        check_count("seats", len(self._lines) + 1, limits.SEATS, at)
        if self._sections and ("" in self._sections) != (not deck):
            allowed = "a section on every line or on none"
            raise ParseError(f"found seats with and without a section, expected {allowed}", at)
        if deck:
            check_name("section", deck, limits.DISPLAY_LABEL_BYTES, at)
        zone = self._builder.numbered(self._zones.setdefault(_folded(zone), zone), at, declare=True)
        if (section := self._sections.get(_folded(deck))) is None:
            section = _Section(deck, self._section_label(line), len(self._sections) + 1, at)
            self._sections[_folded(deck)] = section
        name = _joined(section.name, line.row, label)
        if deck and len(name.encode()) > limits.SEAT_NAME_BYTES:
            name = _joined(f"S{section.number}", line.row, label)
        check_name("seat name", name, limits.SEAT_NAME_BYTES, at)
        if (first := self._lines.setdefault(canonical(name), at)) != at:
            raise ParseError(f"seat {name!r} is already listed on line {first}", at)
        new = ListedRow(line.row, line.is_compartment, [])
        row = section.rows.setdefault(canonical(line.row), new)
        seat = Place(name, zone, line.attributes, line.rank)
        row.seats.append(Listed(seat, label, at, _parts_in_row(line, row)))

    def _section_label(self, line: Line) -> str:
        """As in `Coach 5, Upper`."""
        label = default_label(self._columns.section_noun, line.section)
        if line.section and line.deck:
            label += f", {default_label('Deck', line.deck)}"
        return label if len(label.encode()) <= limits.DISPLAY_LABEL_BYTES else _section_name(line)

    def finish(self, title: str) -> Layout:
        for key, area in self._standing.items():
            # The line may be the total of those seats.
            if key in self._zones or key in self._sections:
                reason = "also has numbered seats; give it a zone with another name"
                raise ParseError(f"standing area {area.name!r} {reason}", area.line)
            self._builder.declare(area.name, area.capacity, area.line)
        self._warn_of_spellings("section", ((it.name, it.line) for it in self._sections.values()))
        for section in self._sections.values():
            self._add_section(section)
        return self._builder.finish(title, None)

    def _add_section(self, section: _Section) -> None:
        rows = [row for row in section.rows.values() if row.name]
        self._warn_of_spellings("row", ((row.name, row.seats[0].line) for row in rows))
        self._warn(section.line, arrange_rows(rows))
        # The back row of a coach has no aisle, so any row of the section may show it.
        shows_aisle = any(adjacency.shows_aisle(seat) for row in rows for seat in row.seats)
        if without_row := section.rows.get(""):
            rows.append(without_row)
        for row in rows:
            self._arrange_row(section.name, row, shows_aisle)
        self._builder.geometry.end_deck(PlacedDeck(section.name, section.label))

    def _arrange_row(self, deck: str, row: ListedRow, shows_aisle: bool) -> None:
        seats = row.seats
        line = seats[0].line
        self._warn_of_spellings("seat", ((it.label, it.line) for it in seats))
        if row.name and not row.is_compartment:
            self._warn(line, arrange(seats))
            self._warn(line, adjacency.separate_row(seats))
            if not shows_aisle and adjacency.may_hide_aisle(seats, self._columns.has_coaches):
                self._warn(line, adjacency.NO_AISLE)
            self._add_row(deck, row.name, row.name, seats, line)
            return
        label = default_label("Compartment", row.name)
        undo_text_order(seats)
        if row.is_compartment and adjacency.is_closed(seats):
            adjacency.separate_compartment(seats)
            self._add_row(deck, row.name, label, seats, line)
            return
        drawn_lines, warning = adjacency.separate_benches(seats)
        self._warn(line, warning)
        for drawn in drawn_lines:
            self._add_row(deck, drawn[0].label, label, drawn, line)

    def _add_row(self, deck: str, name: str, label: str, seats: list[Listed], line: int) -> None:
        places: list[Place | None] = []
        for listed in seats:
            places += [listed.seat, None] if listed.gap_follows else [listed.seat]
        self._builder.add_row(NamedRow(name, deck, places), line)
        self._builder.geometry.add_row(label, ((it.label, ORIGIN) for it in seats))

    def _warn(self, line: int, message: str | None) -> None:
        if message:
            self._warnings.add(line, message)

    def _warn_of_spellings(self, noun: str, names: Iterable[tuple[str, int]]) -> None:
        """Reports names that differ only in case, leading zeros or a final dot."""
        spellings: dict[str, str] = {}
        for name, line in names:
            if (first := spellings.setdefault(_folded(name).lstrip("0").rstrip("."), name)) != name:
                both = f"{quoted(name)} and {quoted(first)}"
                self._warnings.add(line, f"{both} are sold as two different {noun}s")


def _parts_in_row(line: Line, row: ListedRow) -> list[str]:
    """The folded coach, deck and compartment of the next seat of a row."""
    parts = list(map(_folded, line.parts))
    # A merged cell is empty below its first line. A row that only shares its name with a
    # compartment is not in it.
    if row.seats and not row.is_compartment:
        return [part or above for part, above in zip(parts, row.seats[-1].parts, strict=True)]
    return parts


def _section_name(line: Line) -> str:
    """Each deck of a coach is a section."""
    return _joined(line.section, line.deck) if line.section else ""


def _joined(*parts: str) -> str:
    return "-".join(filter(None, parts))


def _folded(name: str) -> str:
    """Ignores case and compatibility forms such as full width."""
    return unicodedata.normalize("NFKC", name).lower()

"""Builds and validates a layout, for all formats."""

import math
import unicodedata
from collections import Counter
from dataclasses import dataclass, replace
from itertools import combinations

from seatgrid._definition import Layout, Place, Row, Zone
from seatgrid._enums import Attribute
from seatgrid._layout import limits
from seatgrid._layout.geometry import GeometryBuilder
from seatgrid._layout.problem import (
    Location,
    ParseError,
    check_count,
    check_name,
    first_few,
    unknown,
)

_RENAMED = {Attribute.LEGROOM: "extra_legroom", Attribute.RESTRICTED_VIEW: "limited_view"}
#: The attributes by their names in layout files.
ATTRIBUTES = {_RENAMED.get(it, str(it.name).lower()): it for it in Attribute}
DERIVABLE = ("window", "aisle")
_CONTRADICTIONS = (
    *combinations(("berth_lower", "berth_middle", "berth_upper"), 2),
    ("forward", "backward"),
)


@dataclass(frozen=True, slots=True)
class Mark:
    """Settings for seats that are listed by name, outside their rows."""

    seats: list[str]
    at: Location
    attributes: Attribute = Attribute.NONE
    zone: str | None = None
    rank: int = 0
    is_focal_point: bool = False
    #: Must follow all marks that set zones.
    unit: int = 0


@dataclass(frozen=True, slots=True)
class NamedRow:
    name: str
    deck: str
    places: list[Place | None]


def canonical(name: str) -> str:
    """Names with the same canonical form denote the same seat."""
    return unicodedata.normalize("NFC", name)


class Builder:
    def __init__(self) -> None:
        self.zones: dict[str, Zone] = {}
        #: Readers add to it after each `add_row`.
        self.geometry = GeometryBuilder()
        self._rows: list[NamedRow] = []
        self._marks: list[Mark] = []
        self._counts = Counter[str]()

    def declare(self, name: str, capacity: int | None, at: Location) -> None:
        check_name("zone name", name, limits.ZONE_NAME_BYTES, at)
        self._count("zones", 1, limits.ZONES, at)
        if name in self.zones:
            raise ParseError(f"zone `{name}` is declared twice", at)
        self.zones[name] = Zone(name, capacity)

    def numbered(self, name: str, at: Location, *, declare: bool = False) -> str:
        """Checks that a zone can have seats. With `declare`, its first use declares it."""
        if name not in self.zones:
            if not declare:
                raise unknown("zone", name, self.zones, at)
            self.declare(name, None, at)
        if self.zones[name].capacity is not None:
            raise ParseError(f"zone `{name}` has a capacity and cannot hold numbered seats", at)
        return name

    def general_admission(self, name: str, at: Location) -> int:
        """The index of a zone that must have a capacity."""
        if name not in self.zones:
            raise unknown("zone", name, self.zones, at)
        if self.zones[name].capacity is None:
            raise ParseError(f"found the numbered zone `{name}`, expected one with a capacity", at)
        return list(self.zones).index(name)

    def mark(self, mark: Mark) -> None:
        """Its seats may be defined later."""
        check_count("seats in the list", len(mark.seats), limits.SEATS, mark.at)
        self._count("lists of seats", 1, limits.PLACES, mark.at)
        self.count_references(len(mark.seats), mark.at)
        if mark.is_focal_point and not mark.seats:
            raise ParseError("found no seat, expected a seat name", mark.at)
        self._marks.append(mark)

    def count_references(self, count: int, at: Location) -> None:
        """Limits the work spent on names that refer to seats or rows without adding any."""
        self._count("references to seats and rows", count, limits.VALUES, at)

    def add_row(self, row: NamedRow, at: Location, derive: Attribute = Attribute.NONE) -> None:
        check_name("row name", row.name, limits.ROW_NAME_BYTES, at)
        if row.deck:
            check_name("deck name", row.deck, limits.ROW_NAME_BYTES, at)
        check_count("places in the row", len(row.places), limits.PLACES_PER_ROW, at)
        seats = list(filter(None, row.places))
        self._count("rows", 1, limits.ROWS, at)
        self._count("seats", len(seats), limits.SEATS, at)
        self._count("seats and gaps", len(row.places), limits.PLACES, at)
        for seat in seats:
            check_name("seat name", seat.name, limits.SEAT_NAME_BYTES, at)
        if derive:
            _derive_attributes(row.places, derive)
        self._rows.append(row)

    def finish(self, name: str, at: Location) -> Layout:
        check_name("layout name", name, limits.LAYOUT_NAME_BYTES, at)
        self._check_duplicates()
        self._apply_marks()
        seats = self._seats().values()
        if not seats and not any(zone.capacity for zone in self.zones.values()):
            raise ParseError("has neither a numbered seat nor a general-admission zone")
        for attributes, seat in {it.attributes: it.name for it in seats}.items():
            for first, second in _CONTRADICTIONS:
                if ATTRIBUTES[first] | ATTRIBUTES[second] in attributes:
                    raise ParseError(f"seat {seat} cannot be both {first} and {second}")
        used = {it.zone for it in seats}
        for zone in self.zones.values():
            if zone.capacity is None and zone.name not in used:
                raise ParseError(f"zone `{zone.name}` has no seats and no capacity")
        decks: dict[str, int] = {}
        rows = [Row(tuple(it.places), decks.setdefault(it.deck, len(decks))) for it in self._rows]
        geometry = self.geometry.finish(list(self.zones), list(decks), [it.name for it in seats])
        return Layout(tuple(rows), tuple(self.zones.values()), name, geometry)

    def _count(self, what: str, added: int, limit: int, at: Location) -> None:
        self._counts[what] += added
        check_count(what, self._counts[what], limit, at)

    def _seats(self) -> dict[tuple[int, int], Place]:
        """The seats by the indexes of their row and place."""
        rows = enumerate(self._rows)
        return {(y, x): seat for y, row in rows for x, seat in enumerate(row.places) if seat}

    def _check_duplicates(self) -> None:
        rows: dict[str, list[str]] = {}
        for row in self._rows:
            label = f"{row.deck} row {row.name}".lstrip()
            for seat in filter(None, row.places):
                rows.setdefault(canonical(seat.name), []).append(label)
        if found := [f"{name} (in {first_few(it)})" for name, it in rows.items() if len(it) > 1]:
            raise ParseError(f"{len(found)} seat name(s) used more than once: {first_few(found)}")

    def _apply_marks(self) -> None:
        seats = self._seats()
        positions = {canonical(seat.name): position for position, seat in seats.items()}
        focus = []
        for mark in self._marks:
            if missing := [name for name in mark.seats if canonical(name) not in positions]:
                raise ParseError(f"unknown seat(s) {first_few(missing)}", mark.at)
            for y, x in (positions[canonical(name)] for name in mark.seats):
                old = seats[y, x]
                attributes = old.attributes | mark.attributes
                if mark.unit:
                    _check_unit(old, seats[positions[canonical(mark.seats[0])]], mark.at)
                rank, unit = mark.rank or old.rank, mark.unit or old.unit
                new = Place(old.name, mark.zone or old.zone, attributes, rank, unit)
                self._rows[y].places[x] = seats[y, x] = new
                if mark.is_focal_point:
                    focus.append((y, x))
        if focus:
            self._rank_by_distance(focus)

    def _rank_by_distance(self, focus: list[tuple[int, int]]) -> None:
        """Explicit ranks decide first. Places and rows are one unit apart, and rows are centred."""

        def offset(y: int, x: int) -> float:
            return x - (len(self._rows[y].places) - 1) / 2

        focus_x = sum(offset(y, x) for y, x in focus) / len(focus)
        focus_y = sum(y for y, _ in focus) / len(focus)
        seats, keys = self._seats(), {}
        for (y, x), seat in seats.items():
            dx, dy = offset(y, x) - focus_x, y - focus_y
            keys[y, x] = seat.rank or math.inf, dx * dx + dy * dy
        order = {key: index for index, key in enumerate(sorted(set(keys.values())))}
        keys_per_rank = math.ceil(len(order) / limits.RANK)
        for (y, x), key in keys.items():
            self._rows[y].places[x] = replace(seats[y, x], rank=order[key] // keys_per_rank + 1)


def _check_unit(seat: Place, first: Place, at: Location) -> None:
    if seat.unit:
        raise ParseError(f"seat {seat.name!r} is already in a unit", at)
    if seat.zone != first.zone:
        raise ParseError(f"seat {seat.name!r} is not in the zone of the unit's first seat", at)


def _derive_attributes(places: list[Place | None], derive: Attribute) -> None:
    """The ends of a row are at the window, and a seat beside a gap is at the aisle."""
    for index, seat in enumerate(places):
        found = Attribute.WINDOW if index in (0, len(places) - 1) else Attribute.NONE
        if not all(places[max(index - 1, 0) : index + 2]):
            found |= Attribute.AISLE
        if seat and found:
            places[index] = replace(seat, attributes=seat.attributes | found & derive)

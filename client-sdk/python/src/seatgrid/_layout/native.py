"""Reads Seatgrid's JSON format."""

import re
from collections import ChainMap
from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from seatgrid._definition import Layout, Place
from seatgrid._enums import Attribute, ShapeKind
from seatgrid._layout import geometry_keys as keys
from seatgrid._layout import limits
from seatgrid._layout.builder import ATTRIBUTES, DERIVABLE, Builder, Mark, NamedRow
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.frame import Point
from seatgrid._layout.geometry import DEFAULT_SEAT_SIZE, PlacedDeck, PlacedShape, default_label
from seatgrid._layout.pattern import place_labels, seat_name_format
from seatgrid._layout.placement import Block, Line, Spacing
from seatgrid._layout.problem import to_integer, unknown

# The synonymous keys for the list of decks, each with its noun for default labels.
_DECKS = {"decks": "Deck", "coaches": "Coach", "sections": "Section"}
_SPACING = ("curve", "seat_spacing", "row_spacing")
_DEFAULTS = ("zone", "attributes", "columns", "derive", "seat_name", "rank", "comment", *_SPACING)
_PLACING = ("label", "at", "rotate")
_MARKS = ("marks", "ranks", "focal_point", "units")
_ROW_KEYS = ("row", "from", "to", "step", "except", "pattern", "places", *_DEFAULTS, *_PLACING)
_AREA_KEYS = ("name", "rows", "first_number", *_DEFAULTS)
_LAYOUT_KEYS = ("format", "zones", *_MARKS, *_DECKS, *_AREA_KEYS, "seat_size", "shapes")
_MAX_NUMBER = 1_000_000


@dataclass(slots=True)
class _Scope:
    """Defaults that are passed down from layout to deck to row to seat."""

    builder: Builder
    zone: str | None
    attributes: Attribute = Attribute.NONE
    rank: int = 0
    columns: ChainMap[str, Attribute] = field(default_factory=ChainMap)
    seat_name: str = "{row}{place}"
    derive: Attribute = Attribute.NONE
    first_number: int = 1
    spacing: Spacing = field(default_factory=Spacing)

    def narrowed(self, level: Cursor) -> "_Scope":
        scope = replace(self)
        if zone := level.get("zone"):
            scope.zone = self.builder.numbered(zone.text(), zone.path)
        if attributes := level.get("attributes"):
            scope.attributes |= _attributes(attributes, ATTRIBUTES)
        if columns := level.get("columns"):
            own = {label: _attributes(it, ATTRIBUTES) for label, it in columns.members()}
            scope.columns = self.columns.new_child(own)
        if rank := level.get("rank"):
            scope.rank = rank.integer(1, limits.RANK)
        if derive := level.get("derive"):
            scope.derive = _attributes(derive, DERIVABLE)
        if seat_name := level.get("seat_name"):
            scope.seat_name = seat_name_format(seat_name)
        if first_number := level.get("first_number"):
            scope.first_number = first_number.integer(0, _MAX_NUMBER)
        scope.spacing = keys.spacing(level, self.spacing)
        self.builder.geometry.note_keys(level)
        return scope

    def seat(self, name: str, at: Cursor, added: Attribute = Attribute.NONE) -> Place:
        if self.zone is None:
            raise at.error("the row has no zone; set `zone` on it, on its deck or at the top level")
        return Place(name, self.zone, self.attributes | added, self.rank)


def read(root: Cursor) -> Layout:
    root.only(_LAYOUT_KEYS)
    if version := root.get("format"):
        version.integer(1, 1)
    name, builder = root.need("name"), Builder()
    builder.geometry.seat_size = keys.optional(root, "seat_size", keys.length)
    for zone in root.need("zones").items():
        _read_zone(zone, builder)
    numbered = [zone.name for zone in builder.zones.values() if zone.capacity is None]
    scope = _Scope(builder, numbered[0] if len(numbered) == 1 else None).narrowed(root)
    content = root.get("rows", *_DECKS)
    if rows := root.get("rows"):
        _Deck("", scope).read_rows(rows)
        builder.geometry.end_deck(PlacedDeck("", ""))
    elif content:
        for deck in content.items():
            _read_deck(deck, _DECKS[str(content.path[-1])], scope)
    for shape in shapes.items() if (shapes := root.get("shapes")) else ():
        builder.geometry.add_shape(keys.shape(shape, builder), shape.path)
    _read_marks(root, builder)
    return builder.finish(name.text(), name.path)


def _attributes(names: Cursor, allowed: Collection[str]) -> Attribute:
    found = Attribute.NONE
    for item in names.items():
        if (name := item.text().strip().lower()) not in allowed:
            raise unknown("attribute", name, allowed, item.path)
        found |= ATTRIBUTES[name]
    return found


def _read_zone(zone: Cursor, builder: Builder) -> None:
    zone.only(("name", "comment", "capacity", "seats", "color"))
    name, content, capacity = zone.need("name"), zone.get("capacity", "seats"), None
    if seats := zone.get("seats"):
        builder.mark(Mark(seats.labels(), seats.path, zone=name.text()))
    elif content:
        capacity = content.integer(1, limits.CAPACITY)
    builder.declare(name.text(), capacity, name.path)
    builder.geometry.note_keys(zone)
    if color := zone.get("color"):
        builder.geometry.zone_colors[name.text()] = keys.color(color)


def _read_deck(deck: Cursor, noun: str, outer: _Scope) -> None:
    deck.only(("names", *_AREA_KEYS, *_PLACING, "outline"))
    names, scope, rows = deck.need("name", "names"), outer.narrowed(deck), deck.need("rows")
    deck.exclusive("at", "names")
    deck.exclusive("label", "names")
    label, at = keys.optional(deck, "label", keys.label), keys.optional(deck, "at", keys.point)
    rotate = keys.optional(deck, "rotate", keys.angle) or 0.0
    outline = keys.optional(deck, "outline", keys.polygon) or []
    for name in names.labels() if deck.get("names") else [names.label()]:
        _Deck(name, scope).read_rows(rows)
        placed = PlacedDeck(name, label or default_label(noun, name), at, rotate, outline)
        scope.builder.geometry.end_deck(placed, deck.path)


def _read_marks(root: Cursor, builder: Builder) -> None:
    if marks := root.get("marks"):
        marks.only(ATTRIBUTES)
        for name, seats in marks.members():
            builder.mark(Mark(seats.labels(), seats.path, attributes=ATTRIBUTES[name]))
    if ranks := root.get("ranks"):
        for digits, seats in ranks.members():
            rank = to_integer("rank", digits, 1, limits.RANK, seats.path)
            builder.mark(Mark(seats.labels(), seats.path, rank=rank))
    if focus := root.get("focal_point"):
        names = focus.labels() if isinstance(focus.value, list) else [focus.label()]
        builder.mark(Mark(names, focus.path, is_focal_point=True))
    if units := root.get("units"):
        for number, unit in enumerate(units.items(), 1):
            names = unit.labels()
            to_integer("seats in the unit", str(len(names)), 1, limits.UNIT_SEATS, unit.path)
            builder.mark(Mark(names, unit.path, unit=number))


class _Seat(NamedTuple):
    place: Place
    label: str = ""
    #: Replaces the position that the row gives it.
    at: Point | None = None


class _Deck:
    """Expands row definitions into seats."""

    def __init__(self, name: str, scope: _Scope) -> None:
        self._name, self._scope = name, scope
        self._next_seat, self._next_row = scope.first_number, 1
        self._previous: Line | None = None

    def read_rows(self, rows: Cursor) -> None:
        for row in [rows] if isinstance(rows.value, dict) else rows.items():
            self._read_row(row)

    def _read_row(self, row: Cursor) -> None:
        scope, content = self._scope, row
        if not isinstance(row.value, list):
            row.only((*_ROW_KEYS, "table"))
            row.exclusive("label", "from")
            scope, content = scope.narrowed(row), row.need("pattern", "places")
        labels = place_labels(content) if row.get("pattern") else None
        block = keys.block(row, scope.spacing)
        for name in self._row_names(row):
            if labels is None:
                seats = [self._listed_seat(item, scope) for item in content.items()]
            else:
                seats = [self._pattern_seat(name, label, scope, row) for label in labels]
            places = [seat.place if seat else None for seat in seats]
            scope.builder.add_row(NamedRow(name, self._name, places), row.path, scope.derive)
            self._place_row(name, seats, block, row)
            block = block.continued()
            self._next_row += 1

    def _place_row(self, name: str, seats: list[_Seat | None], block: Block, row: Cursor) -> None:
        line = self._previous = Line(block, len(seats), self._previous)
        if line.overlaps_itself():
            found = f"{len(seats)} places on a circle of radius {line.radius:g}"
            raise row.error(f"found {found}, expected a circle at least as long as the row")
        geometry, label = self._scope.builder.geometry, keys.optional(row, "label", keys.label)
        if block.table:
            top = line.table_top(geometry.seat_size or DEFAULT_SEAT_SIZE)
            table = PlacedShape(ShapeKind.TABLE, top, label or name, deck=self._name)
            geometry.add_shape(table, row.path)
            label = label or default_label("Table", name)
        placed = zip(seats, line.positions(), strict=True)
        geometry.add_row(label or name, ((it.label, it.at or at) for it, at in placed if it))

    def _row_names(self, row: Cursor) -> list[str]:
        if not (row.get("from") or row.get("to")):
            name = row.get("row")
            return [name.label() if name else str(self._next_row)]
        first, last = row.need("from"), row.need("to")
        for key in ("row", "places"):
            if row.get(key):
                raise first.error(f"`from` and `{key}` are mutually exclusive")
        step = given.integer(1, 1000) if (given := row.get("step")) else 1
        skipped = set(listed.labels()) if (listed := row.get("except")) else set()
        self._scope.builder.count_references(len(skipped), row.path)
        if names := [name for name in _row_range(first, last, step) if name not in skipped]:
            return names
        raise row.error("found no row, expected at least one that is not listed in `except`")

    def _pattern_seat(self, row: str, label: str | None, scope: _Scope, at: Cursor) -> _Seat | None:
        if label is None:
            return None
        name = scope.seat_name.format(deck=self._name, row=row, place=label, number=self._next_seat)
        shown = label if "{place" in scope.seat_name else str(self._next_seat)
        self._next_seat += 1
        return _Seat(scope.seat(name, at, scope.columns.get(label, Attribute.NONE)), shown)

    def _listed_seat(self, item: Cursor, scope: _Scope) -> _Seat | None:
        if item.value is None:
            return None
        self._next_seat += 1
        if not isinstance(item.value, dict):
            return _Seat(scope.seat(item.label(), item))
        item.only(("name", "zone", "attributes", "rank", "label", "at"))
        place = scope.narrowed(item).seat(item.need("name").label(), item)
        label = keys.optional(item, "label", keys.label) or ""
        return _Seat(place, label, keys.optional(item, "at", keys.point))


def _row_range(first: Cursor, last: Cursor, step: int) -> list[str]:
    low, high = first.label(), last.label()
    if not low.isalpha():
        start = first.integer(0, _MAX_NUMBER)
        return list(map(str, range(start, last.integer(start, start + limits.ROWS - 1) + 1, step)))
    if not re.fullmatch("[A-Z] [A-Z]", f"{low} {high}") or low > high:
        allowed = "two letters from A to Z in order, or two numbers"
        raise first.error(f"found {low!r} to {high!r}, expected {allowed}")
    return list(map(chr, range(ord(low), ord(high) + 1, step)))

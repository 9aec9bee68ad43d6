"""Imports pretix seating plans. Categories become zones, and the plan's zones become decks."""

import re
from collections import Counter
from collections.abc import Iterable

from seatgrid._definition import Layout, Place
from seatgrid._layout import limits
from seatgrid._layout.builder import Builder, NamedRow, canonical
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.frame import Point
from seatgrid._layout.pretix_geometry import areas, color_of, display_label, position
from seatgrid._layout.problem import Location, check_count, cut
from seatgrid._layout.row_order import Placed, arrange

_UUID = re.compile("[^-]{8}(-[^-]{4}){3}-[^-]{12}")


def is_plan(root: Cursor) -> bool:
    """The zones of a native layout have no rows."""

    def items(parent: Cursor, key: str) -> Iterable[Cursor]:
        return it.items() if (it := parent.get(key)) and isinstance(it.value, list) else ()

    rows = (row for zone in items(root, "zones") for row in items(zone, "rows"))
    return root.get("categories") is not None or any(row.get("seats") for row in rows)


def read(root: Cursor) -> Layout:
    plan, shapes = _Plan(root), []
    for zone_number, zone in enumerate(root.need("zones").items(), 1):
        deck = cut(_label(zone, "name") or f"Zone {zone_number}", limits.ROW_NAME_BYTES)
        shapes += areas(zone, deck)
        for number, row in enumerate(_list(zone, "rows"), 1):
            name = cut(_label(row, "row_number") or str(number), limits.ROW_NAME_BYTES)
            prefixes = f"{deck}-{name}", f"Z{zone_number}-{cut(name, 16)}"
            seats = enumerate(row.need("seats").items(), 1)
            if placed := [plan.read_seat(seat, index, prefixes) for index, seat in seats]:
                plan.add_row(name, deck, placed, position(row, position(zone)), row.path)
    for shape in shapes[: limits.SHAPES]:
        plan.builder.geometry.add_shape(shape, None)
    name = _label(root, "name") or "Seating plan"
    return plan.builder.finish(cut(name, limits.LAYOUT_NAME_BYTES), None)


class _Plan:
    def __init__(self, root: Cursor) -> None:
        """Counts the seat ids and declares the categories that have seats."""
        self.builder = Builder()
        self.builder.geometry.source, self.builder.geometry.is_positioned = "import", True
        # All three are keyed by canonical names.
        self._ids, self._suffixes = Counter[str](), Counter[str]()
        self._generated: set[str] = set()
        rows = (row for zone in root.need("zones").items() for row in _list(zone, "rows"))
        used = set()
        for count, seat in enumerate((it for row in rows for it in row.need("seats").items()), 1):
            check_count("seats", count, limits.SEATS, None)
            used.add(_label(seat, "category"))
            self._ids[canonical(_usable_id(seat))] += 1
        categories = list(_list(root, "categories"))
        self._has_categories = bool(categories)
        for category in categories:
            if (name := _label(category, "name")) and name in used:
                self.builder.numbered(name, category.path, declare=True)
                if color := color_of(category):
                    self.builder.geometry.zone_colors[name] = color

    def read_seat(self, seat: Cursor, index: int, prefixes: tuple[str, str]) -> Placed:
        """`prefixes` are the long and the short way to begin a generated name."""
        category, at = _label(seat, "category"), (seat.get("category") or seat).path
        declare = not (category and self._has_categories)
        zone = self.builder.numbered(category or "Uncategorized", at, declare=declare)
        name = _usable_id(seat)
        if not name or self._ids[canonical(name)] > 1:
            long, short = (f"{it}-{_label(seat, 'seat_number') or index}" for it in prefixes)
            name = self._unused(long if len(long.encode()) <= limits.SEAT_NAME_BYTES else short)
        x, y = (seat.need("position").need(axis).number() for axis in "xy")
        return Placed(Place(name, zone), display_label(seat, "seat_number"), x, y)

    def add_row(
        self, name: str, deck: str, seats: list[Placed], origin: Point, at: Location
    ) -> None:
        """The positions of `seats` are relative to `origin`."""
        order, (x, y) = arrange(seats), origin
        self.builder.add_row(NamedRow(name, deck, [it.seat if it else None for it in order]), at)
        self.builder.geometry.add_row(
            name, ((it.label, (x + it.x, y + it.y)) for it in order if it)
        )

    def _unused(self, wanted: str) -> str:
        """Appends `~2`, `~3` and so on if another seat has the name."""
        name = cut(wanted, limits.SEAT_NAME_BYTES)
        stem = cut(wanted, limits.SEAT_NAME_BYTES - len(f"~{limits.SEATS}"))
        while self._ids[canonical(name)] == 1 or canonical(name) in self._generated:
            self._suffixes[canonical(stem)] += 1
            name = f"{stem}~{self._suffixes[canonical(stem)] + 1}"
        self._generated.add(canonical(name))
        return name


def _usable_id(seat: Cursor) -> str:
    """The `seat_guid` if it fits in a seat name. A UUID does so without its hyphens."""
    guid = _label(seat, "seat_guid")
    if _UUID.fullmatch(guid):
        guid = guid.replace("-", "")
    return guid if len(guid.encode()) <= limits.SEAT_NAME_BYTES else ""


def _label(parent: Cursor, key: str) -> str:
    return it.label().strip() if (it := parent.get(key)) and it.value is not None else ""


def _list(parent: Cursor, key: str) -> Iterable[Cursor]:
    return it.items() if (it := parent.get(key)) and it.value is not None else ()

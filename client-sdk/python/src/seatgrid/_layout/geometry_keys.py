"""Reads the keys of a JSON layout that hold positions, shapes, labels and colours."""

import re
from collections.abc import Callable, Collection
from typing import TypeVar

from seatgrid._enums import ShapeKind
from seatgrid._layout import limits
from seatgrid._layout.builder import Builder
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.frame import ORIGIN, Frame, Point, ellipse, rectangle
from seatgrid._layout.geometry import PlacedShape
from seatgrid._layout.placement import TABLES, Block, Spacing
from seatgrid._layout.problem import check_name, to_integer

T = TypeVar("T")

_KEYS = ("kind", "label", "color", "zone", "at", "size", "round", "rotate", "points", "comment")
_KINDS = {it.name.lower() if it.value else "area": it for it in ShapeKind}


def optional(parent: Cursor, key: str, read: Callable[[Cursor], T]) -> T | None:
    return read(value) if (value := parent.get(key)) else None


def _number(value: Cursor, low: float, high: float, what: str) -> float:
    if (number := value.as_number()) is None or not low <= number <= high:
        raise value.expected(f"{what} from {low} to {high}")
    return number


def _coordinate(value: Cursor) -> float:
    return _number(value, -limits.COORDINATE, limits.COORDINATE, "a number")


def length(value: Cursor) -> float:
    return _number(value, 0.01, limits.COORDINATE, "a length")


def angle(value: Cursor) -> float:
    return _number(value, -360, 360, "degrees")


def _pair(value: Cursor, read: Callable[[Cursor], float], allowed: str) -> Point:
    if not isinstance(value.value, list) or len(value.value) != 2:
        raise value.expected(allowed)
    first, second = map(read, value.items())
    return first, second


def point(value: Cursor) -> Point:
    return _pair(value, _coordinate, "a list of two numbers, [x, y]")


def polygon(value: Cursor) -> list[Point]:
    items = list(value.items())
    to_integer("points", str(len(items)), 3, limits.POLYGON_POINTS, value.path)
    return list(map(point, items))


def label(value: Cursor) -> str:
    check_name("label", value.label(), limits.DISPLAY_LABEL_BYTES, value.path)
    return value.label()


def as_color(value: object) -> str:
    """Converts `#rrggbb` or `#rgb` to the long form in lower case. Empty for other values."""
    if not isinstance(value, str) or not re.fullmatch("#([0-9a-fA-F]{3}){1,2}", value):
        return ""
    return (value if len(value) == 7 else re.sub(r"\w", r"\g<0>\g<0>", value)).lower()


def color(value: Cursor) -> str:
    if not (found := as_color(value.value)):
        raise value.expected('a colour such as "#2563eb"')
    return found


def _word(value: Cursor, allowed: Collection[str]) -> str:
    if not isinstance(value.value, str) or value.value not in allowed:
        raise value.expected(" or ".join(f'"{word}"' for word in allowed))
    return value.value


def spacing(level: Cursor, inherited: Spacing) -> Spacing:
    """Applies the spacing keys of a layout, deck or row object."""
    curve = level.get("curve")
    return Spacing(
        _number(curve, 0, limits.COORDINATE, "a radius") if curve else inherited.curve,
        optional(level, "seat_spacing", length) or inherited.seat,
        optional(level, "row_spacing", length) or inherited.row,
    )


def block(row: Cursor, inherited: Spacing) -> Block:
    """Reads the keys that place a row object. A plain list of seats has none."""
    row.exclusive("curve", "table")
    at, rotate = optional(row, "at", point), optional(row, "rotate", angle)
    table = optional(row, "table", lambda it: _word(it, TABLES))
    return Block(inherited, at, rotate, row.get("curve") is not None, table)


def shape(item: Cursor, builder: Builder) -> PlacedShape:
    item.only(_KEYS)
    kind = _KINDS[optional(item, "kind", lambda it: _word(it, _KINDS)) or "area"]
    frame = Frame(optional(item, "at", point) or ORIGIN, optional(item, "rotate", angle) or 0.0)
    points, index = frame.apply(_shape_points(item, kind)), None
    if zone := item.get("zone"):
        if kind is not ShapeKind.STANDING:
            raise zone.expected('no `zone` unless `kind` is "standing"')
        index = builder.general_admission(zone.text(), zone.path)
    text, fill = optional(item, "label", label), optional(item, "color", color)
    return PlacedShape(kind, points, text or "", fill or "", index)


def _shape_points(item: Cursor, kind: ShapeKind) -> list[Point]:
    """The points of a shape in its own frame."""
    item.exclusive("points", "round")
    if kind is ShapeKind.TEXT:
        if extent := item.get("size", "points"):
            raise extent.expected("no `size` or `points` for a text")
        item.need("at")
        item.need("label")
        return [ORIGIN]
    extent = item.need("size", "points")
    if item.get("points"):
        return polygon(extent)
    size = _pair(extent, length, "a list of two lengths, [width, height]")
    if (flag := item.get("round")) and not isinstance(flag.value, bool):
        raise flag.expected("true or false")
    return ellipse(*size) if flag and flag.value else rectangle(*size)

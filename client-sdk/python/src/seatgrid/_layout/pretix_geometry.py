"""Reads the positions, labels and areas of a pretix plan.

They are optional, so values that cannot be used are skipped.
"""

from seatgrid._enums import ShapeKind
from seatgrid._layout import limits
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.frame import ORIGIN, Bounds, Frame, Point, ellipse
from seatgrid._layout.geometry import PlacedShape
from seatgrid._layout.geometry_keys import as_color
from seatgrid._layout.problem import cut, one_line


def _member(parent: Cursor, *path: str) -> Cursor:
    """Has the value `None` if it is missing."""
    for key in path:
        parent = parent.get(key) or Cursor(None)
    return parent


def _point(parent: Cursor, keys: tuple[str, str] = ("x", "y")) -> Point | None:
    x, y = (_member(parent, key).as_number() for key in keys)
    return None if x is None or y is None else (x, y)


def position(item: Cursor, parent: Point = ORIGIN) -> Point:
    """The `position` of a zone, row, area or text, added to that of its parent."""
    x, y = _point(_member(item, "position")) or ORIGIN
    return parent[0] + x, parent[1] + y


def display_label(parent: Cursor, key: str) -> str:
    value = _member(parent, key).value
    text = str(value) if type(value) in (int, str) else ""
    if len(text.encode()) > limits.STRING_BYTES:
        return ""
    return cut(one_line(text).strip(), limits.DISPLAY_LABEL_BYTES)


def color_of(item: Cursor) -> str:
    return as_color(_member(item, "color").value)


def areas(zone: Cursor, deck: str) -> list[PlacedShape]:
    listed, origin = _member(zone, "areas"), position(zone)
    items = listed.items() if isinstance(listed.value, list) else ()
    return [shape for item in items if (shape := _area(item, deck, origin))]


def _area(area: Cursor, deck: str, origin: Point) -> PlacedShape | None:
    text = _member(area, "text")
    label = display_label(text, "text")
    if _member(area, "shape").value == "text" and label:
        kind, points, color = ShapeKind.TEXT, [position(text)], color_of(text)
    else:
        kind, points, color = ShapeKind.UNSPECIFIED, _outline(area), color_of(area)
    frame = Frame(position(area, origin), _member(area, "rotation").as_number() or 0.0)
    return PlacedShape(kind, frame.apply(points), label, color, deck=deck) if points else None


def _outline(area: Cursor) -> list[Point]:
    """The position of an area is the top left corner of a rectangle, or the centre of a circle."""
    match _member(area, "shape").value:
        case "rectangle" if size := _point(_member(area, "rectangle"), ("width", "height")):
            return Bounds(0.0, 0.0, *size).corners()
        case "circle" if radii := _point(_member(area, "circle"), ("radius", "radius")):
            return ellipse(2 * radii[0], 2 * radii[1])
        case "ellipse" if radii := _point(_member(area, "ellipse", "radius")):
            return ellipse(2 * radii[0], 2 * radii[1])
        case "polygon" if isinstance((listed := _member(area, "polygon", "points")).value, list):
            points = [_point(item) for item in listed.items()]
            if all(points) and 3 <= len(points) <= limits.POLYGON_POINTS:
                return list(filter(None, points))
    return []

"""Collects the positions, labels and shapes of a layout, and converts them to a `Geometry`."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Literal

from seatgrid._enums import ShapeKind
from seatgrid._geometry import Geometry, Section, Shape, to_geometry
from seatgrid._layout import limits
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.frame import ORIGIN, Frame, Point, bounds, grid
from seatgrid._layout.problem import Location, ParseError, check_count

DEFAULT_SEAT_SIZE = 20.0
# The distance between the seats of automatically arranged decks, in seat sizes.
_DECK_GAP = 5
# A file with one of these keys has positions.
_POSITION_KEYS = {"at", "rotate", "curve", "seat_spacing", "row_spacing"}
_POSITION_KEYS |= {"table", "outline", "shapes"}
_KEYS = _POSITION_KEYS | {"label", "color", "seat_size"}


@dataclass(slots=True)
class PlacedShape:
    kind: ShapeKind
    points: list[Point]
    label: str = ""
    color: str = ""
    zone: int | None = None
    #: The name of the deck that it belongs to.
    deck: str | None = None


@dataclass(slots=True)
class PlacedDeck:
    name: str
    label: str
    at: Point | None = None
    rotate: float = 0.0
    outline: list[Point] = field(default_factory=list)
    #: These two are set by `end_deck`.
    seats: slice = field(init=False)
    tables: list[PlacedShape] = field(init=False)


class GeometryBuilder:
    """All lengths are in plan units."""

    def __init__(self) -> None:
        #: Why the layout has a geometry: it may have named decks, it is a pretix plan or seat list,
        #: or it has geometry keys. Only with keys is a geometry beyond the limits an error.
        self.source: Literal["decks", "import", "keys"] = "decks"
        #: Whether positions are part of the result.
        self.is_positioned = False
        self.seat_size: float | None = None
        #: By zone name.
        self.zone_colors: dict[str, str] = {}
        self._points: list[Point] = []
        self._seat_labels: list[str] = []
        self._row_labels: list[str] = []
        #: The shapes that no deck has taken as its tables.
        self._shapes: list[PlacedShape] = []
        self._shape_count = 0
        self._decks: list[PlacedDeck] = []

    def note_keys(self, level: Cursor) -> None:
        """Records whether an object of a JSON layout has geometry keys."""
        if isinstance(level.value, dict) and not _KEYS.isdisjoint(level.value):
            self.source = "keys"
            self.is_positioned |= not _POSITION_KEYS.isdisjoint(level.value)

    def add_row(self, label: str, seats: Iterable[tuple[str, Point]]) -> None:
        """Adds the labels and positions of the row that was added last."""
        self._row_labels.append(label)
        for seat_label, point in seats:
            self._seat_labels.append(seat_label)
            self._points.append(point)

    def add_shape(self, shape: PlacedShape, at: Location) -> None:
        self._shape_count += 1
        check_count("shapes and tables", self._shape_count, limits.SHAPES, at)
        self._shapes.append(shape)

    def end_deck(self, deck: PlacedDeck, at: Location = None) -> None:
        """Gives the deck the seats and shapes that were added since the previous one."""
        start = self._decks[-1].seats.stop if self._decks else 0
        if start == len(self._points) and not self._shapes:
            return
        if self.source == "keys":
            check_count("decks", len(self._decks) + 1, limits.SECTIONS, at)
        deck.seats, deck.tables, self._shapes = slice(start, len(self._points)), self._shapes, []
        self._decks.append(deck)
        self._move(deck, Frame(deck.at or ORIGIN, deck.rotate))

    def finish(self, zones: list[str], decks: list[str], seats: list[str]) -> Geometry | None:
        """Takes the layout's names in order.

        If the geometry exceeds a limit and the file has no geometry keys, the positions are left
        out, and then the labels too.
        """
        if self.source == "decks" and not any(decks):
            return None
        if self.is_positioned:
            self._arrange_decks()
        try:
            return self._encode(zones, decks, seats)
        except ParseError:
            if self.source == "keys":
                raise
        if not self.is_positioned:
            return None
        self.is_positioned = False
        return self.finish(zones, decks, seats)

    def _move(self, deck: PlacedDeck, frame: Frame) -> None:
        self._points[deck.seats] = frame.apply(self._points[deck.seats])
        deck.outline = frame.apply(deck.outline)
        for table in deck.tables:
            table.points = frame.apply(table.points)

    def _arrange_decks(self) -> None:
        """Moves the decks that have no `at` below everything else. A single deck stays in place."""
        fixed, loose = [point for shape in self._shapes for point in shape.points], []
        for deck in self._decks:
            tables = [point for table in deck.tables for point in table.points]
            box = bounds(self._points[deck.seats] + deck.outline + tables)
            if deck.at is None:
                loose.append((deck, box))
            else:
                fixed += box.corners()
        if len(self._decks) < 2 or not loose:
            return
        gap, top = _DECK_GAP * (self.seat_size or DEFAULT_SEAT_SIZE), ORIGIN
        if fixed:
            box = bounds(fixed)
            top = (box.left + box.right) / 2, box.bottom + gap
        corners = grid([box.size() for _, box in loose], gap, top)
        for (deck, box), (x, y) in zip(loose, corners, strict=True):
            self._move(deck, Frame((x - box.left, y - box.top)))

    def _encode(self, zones: list[str], decks: list[str], seats: list[str]) -> Geometry:
        check_count("decks", len(decks), limits.SECTIONS, None)
        points: list[int] = []
        shapes: list[PlacedShape] = []
        if self.is_positioned:
            for name, point in zip(seats, self._points, strict=True):
                points += _encode_points([point], "seat", name)
            # Tables are drawn over the areas that they stand in.
            shapes = self._shapes + [table for deck in self._decks for table in deck.tables]
        colors = tuple(self.zone_colors.get(zone, "") for zone in zones)
        geometry = Geometry(
            x=tuple(points[::2]),
            y=tuple(points[1::2]),
            seat_size=_hundredths(self.seat_size or 0),
            seat_labels=tuple(self._seat_labels) if any(self._seat_labels) else (),
            row_labels=tuple(self._row_labels),
            sections=tuple(map(self._section, decks)),
            shapes=tuple(_encode_shape(shape, decks) for shape in shapes),
            zone_colors=colors if any(colors) else (),
        )
        size = to_geometry(geometry).ByteSize()
        check_count("bytes of encoded geometry", size, limits.GEOMETRY_BYTES, None)
        return geometry

    def _section(self, name: str) -> Section:
        deck = next((it for it in self._decks if it.name == name), PlacedDeck(name, name))
        return Section(label=deck.label, outline=_encode_points(deck.outline, "deck", name))


def default_label(noun: str, name: str) -> str:
    """The label of a deck or table that has none: `Coach 5` for `5`, and `Deck U` for `U`."""
    is_bare = name.isascii() and (len(name) == 1 or name.isdigit())
    label = f"{noun} {name}"
    return label if is_bare and len(label) <= limits.DISPLAY_LABEL_BYTES else name


def _hundredths(length: float) -> int:
    return math.floor(length * 100 + 0.5)


def _encode_points(points: Sequence[Point], what: str, name: str) -> tuple[int, ...]:
    """`what` and `name` identify the owner of the points in an error."""
    encoded: list[int] = []
    for x, y in points:
        if not (abs(x) <= limits.COORDINATE and abs(y) <= limits.COORDINATE):
            allowed = f"coordinates from -{limits.COORDINATE} to {limits.COORDINATE}"
            raise ParseError(f"found {what} {name!r} at [{x:.0f}, {y:.0f}], expected {allowed}")
        encoded += _hundredths(x), _hundredths(y)
    return tuple(encoded)


def _encode_shape(shape: PlacedShape, decks: list[str]) -> Shape:
    return Shape(
        kind=shape.kind,
        points=_encode_points(shape.points, "shape", shape.label),
        label=shape.label,
        color=shape.color,
        zone=shape.zone,
        section=decks.index(shape.deck) if shape.deck in decks else None,
    )

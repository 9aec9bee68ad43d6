"""How a layout is drawn and labelled."""

from collections.abc import Sequence
from dataclasses import dataclass

from seatgrid import _wire as wire
from seatgrid._enums import ShapeKind
from seatgrid._errors import invalid
from seatgrid.v1 import types_pb2 as pb


@dataclass(frozen=True, slots=True, kw_only=True)
class Section:
    """A deck, coach or section of a hall."""

    label: str = ""
    #: A polygon as x, y, x, y and so on: none, or 3 to 1,000 points.
    outline: Sequence[int] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Shape:
    """A stage, table, standing area, text or other part of a plan that is not a seat."""

    kind: ShapeKind = ShapeKind.UNSPECIFIED
    #: A polygon like `Section.outline`, or one point for a text.
    points: Sequence[int]
    label: str = ""
    color: str = ""
    #: For a standing area: the index of its general-admission zone in `Layout.zones`.
    zone: int | None = None
    #: The deck that it belongs to.
    section: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Geometry:
    """Positions, labels and shapes. Every part is optional, and none affects sales.

    Lengths are hundredths of a plan unit, and y grows downwards. Colours are `#rrggbb`.
    """

    #: The centre of each seat, by `Seat.number`.
    x: Sequence[int] = ()
    y: Sequence[int] = ()
    #: The diameter of a seat; 0 means 2,000.
    seat_size: int = 0
    #: By `Seat.number`. A seat with an empty label is shown by its name.
    seat_labels: Sequence[str] = ()
    #: By `Seat.row`.
    row_labels: Sequence[str] = ()
    #: By `Seat.deck`.
    sections: Sequence[Section] = ()
    #: Drawn in this order, below the seats.
    shapes: Sequence[Shape] = ()
    #: In the order of the zones. An empty colour leaves the choice to the viewer.
    zone_colors: Sequence[str] = ()


def to_geometry(geometry: Geometry) -> pb.Geometry:
    return pb.Geometry(
        x=_to_lengths("x", geometry.x),
        y=_to_lengths("y", geometry.y),
        seat_size=wire.to_uint("seat_size", geometry.seat_size),
        seat_labels=_to_texts("seat_labels", geometry.seat_labels),
        row_labels=_to_texts("row_labels", geometry.row_labels),
        sections=[
            pb.Section(label=it.label, outline=_to_lengths("outline", it.outline))
            for it in geometry.sections
        ],
        shapes=map(_to_shape, geometry.shapes),
        zone_colors=_to_texts("zone_colors", geometry.zone_colors),
    )


def _to_shape(shape: Shape) -> pb.Shape:
    return pb.Shape(
        kind=f"SHAPE_KIND_{shape.kind.name}",
        points=_to_lengths("points", shape.points),
        label=shape.label,
        color=shape.color,
        zone=None if shape.zone is None else wire.to_uint("zone", shape.zone),
        section=None if shape.section is None else wire.to_uint("section", shape.section),
    )


def _to_lengths(field: str, lengths: Sequence[int]) -> Sequence[int]:
    for length in lengths:
        if not isinstance(length, int) or abs(length) >> 31:
            raise invalid(field, f"{length!r} is not a 32-bit integer")
    return lengths


def _to_texts(field: str, texts: Sequence[str]) -> Sequence[str]:
    if isinstance(texts, str):
        raise invalid(field, f"{texts!r} is one string, not a list")
    return texts


def from_geometry(it: pb.Geometry) -> Geometry:
    return Geometry(
        x=tuple(it.x),
        y=tuple(it.y),
        seat_size=it.seat_size,
        seat_labels=tuple(it.seat_labels),
        row_labels=tuple(it.row_labels),
        sections=tuple(Section(label=s.label, outline=tuple(s.outline)) for s in it.sections),
        shapes=tuple(map(_from_shape, it.shapes)),
        zone_colors=tuple(it.zone_colors),
    )


def _from_shape(it: pb.Shape) -> Shape:
    return Shape(
        kind=ShapeKind(it.kind),
        points=tuple(it.points),
        label=it.label,
        color=it.color,
        zone=it.zone if it.HasField("zone") else None,
        section=it.section if it.HasField("section") else None,
    )

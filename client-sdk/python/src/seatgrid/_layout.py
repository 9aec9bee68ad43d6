"""Seating plans: those that are built from rows, and files that a node reads."""

from collections.abc import Sequence
from dataclasses import dataclass, field, fields
from functools import lru_cache
from os import PathLike
from pathlib import Path
from typing import NoReturn, Self

from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._enums import Attribute, Code
from seatgrid._errors import LayoutError, invalid
from seatgrid._geometry import Geometry, from_geometry, to_geometry
from seatgrid.v1 import types_pb2

# The node's limit. Checking it here keeps a huge file out of memory.
_MAX_FILE_BYTES = 64 << 20


@dataclass(frozen=True, slots=True)
class Zone:
    """A class of numbered seats, or general admission if it has a capacity."""

    name: str
    capacity: int | None = None


@dataclass(frozen=True, slots=True)
class Place:
    """A seat of a layout."""

    name: str
    #: Defaults to the layout's first zone.
    zone: str | None = None
    attributes: Attribute = Attribute.NONE
    #: `hold_best` prefers lower ranks. 0 is unranked and comes last.
    rank: int = 0
    #: Seats with the same number form a table or compartment; 0 for none.
    unit: int = 0


@dataclass(frozen=True, slots=True)
class Row:
    #: From left to right. A string is a seat's name, and `None` is an aisle.
    places: Sequence[Place | str | None]
    deck: int = 0


@dataclass(frozen=True, slots=True)
class Layout:
    """The seating plan of a coach, train or hall."""

    rows: Sequence[Row] = ()
    zones: Sequence[Zone] = (Zone("Standard"),)
    name: str = ""
    geometry: Geometry | None = None
    #: The columns and cells of a seat list that `read_layout` did not use or may have misread, each
    #: with its lines. Show them to the user.
    warnings: Sequence[str] = field(default=(), compare=False, kw_only=True)

    @classmethod
    def grid(cls, rows: int, pattern: str = "AB_CD") -> Self:
        """Equal rows with the seats 1A, 1B and so on. `_` is an aisle."""
        numbers = range(1, rows + 1)
        return cls([Row([None if c == "_" else f"{n}{c}" for c in pattern]) for n in numbers])

    @staticmethod
    @checked
    def read(path: str | PathLike[str], *, columns: str = "") -> "Layout":
        """Loads a JSON layout, drawing, pretix seating plan or seat list, for a node to read.

        Raises `LayoutError` if the file cannot be loaded. If its content is invalid, the call that
        takes the layout raises that. `read_layout` returns the rows, zones and warnings.

        `columns` says what the columns of a seat list mean, as in `"Wagon=coach, Note=ignore"`.
        The error for an unknown column has the mapping to complete.
        """
        try:
            with Path(path).open("rb") as file:
                return FileLayout(str(path), file.read(_MAX_FILE_BYTES + 1), columns)
        except OSError as error:
            raise _file_error(str(path), f"cannot be read: {error.strerror}") from None

    @staticmethod
    @checked
    def parse(text: str, file: str = "layout", *, columns: str = "") -> "Layout":
        """Like `read`, for a file's content. `file` is used only in errors."""
        return FileLayout(file, text.encode(), columns)


class FileLayout(Layout):
    """A layout file that no node has read yet. It has none of the attributes of a `Layout`."""

    __slots__ = ("columns", "content", "file")
    #: The name in error messages.
    file: str
    content: bytes
    columns: str

    def __init__(self, file: str, content: bytes, columns: str) -> None:
        if len(content) > _MAX_FILE_BYTES:
            raise _file_error(file, f"the file exceeds the limit of {_MAX_FILE_BYTES} bytes")
        # A path can have bytes that are not UTF-8, which a request cannot carry as text.
        object.__setattr__(self, "file", file.encode(errors="replace").decode())
        object.__setattr__(self, "content", content)
        object.__setattr__(self, "columns", columns)

    def __getattr__(self, name: str) -> NoReturn:
        if name not in (it.name for it in fields(Layout)):
            raise AttributeError(f"a layout has no attribute {name!r}")
        raise AttributeError(
            f"a layout from a file has no `{name}` until a node has read it; "
            f"use `client.read_layout(layout).{name}`"
        )

    # Those of the dataclass would read the missing attributes.
    def __eq__(self, other: object) -> bool:
        if not isinstance(other, FileLayout):
            return False
        return self.content == other.content and self.columns == other.columns

    def __hash__(self) -> int:
        return hash(self.content)

    def __repr__(self) -> str:
        return f"<Layout from {self.file!r}, {len(self.content)} bytes>"

    def __reduce__(self) -> tuple[type[Self], tuple[str, bytes, str]]:
        return type(self), (self.file, self.content, self.columns)


def _file_error(file: str, reason: str) -> LayoutError:
    error = LayoutError(Code.INVALID_LAYOUT, f"{file}: {reason}")
    error.file = file
    return error


def to_layout(layout: Layout) -> types_pb2.Layout:
    if isinstance(layout, FileLayout):
        file = types_pb2.LayoutFile(
            name=layout.file, content=layout.content, columns=layout.columns
        )
        return types_pb2.Layout(file=file)
    indexes: dict[str | None, int] = {zone.name: at for at, zone in enumerate(layout.zones)}
    indexes[None] = 0

    def to_place(place: Place | str | None) -> types_pb2.Place:
        if not isinstance(place, Place):
            return types_pb2.Place(seat=place)
        if place.zone not in indexes:
            raise invalid("layout", f"seat {place.name!r} has the unknown zone {place.zone!r}")
        return types_pb2.Place(
            seat=place.name,
            zone=indexes[place.zone],
            attributes=place.attributes,
            rank=wire.to_uint("rank", place.rank),
            unit=wire.to_uint("unit", place.unit),
        )

    def to_zone(zone: Zone) -> types_pb2.Zone:
        capacity = None if zone.capacity is None else wire.to_uint("capacity", zone.capacity)
        return types_pb2.Zone(name=zone.name, general_admission_capacity=capacity)

    rows = [
        types_pb2.Row(deck=wire.to_uint("deck", row.deck), places=map(to_place, row.places))
        for row in layout.rows
    ]
    zones = map(to_zone, layout.zones)
    geometry = None if layout.geometry is None else to_geometry(layout.geometry)
    return types_pb2.Layout(name=layout.name, zones=zones, rows=rows, geometry=geometry)


def from_layout(layout: types_pb2.Layout) -> Layout:
    def from_zone(it: types_pb2.Zone) -> Zone:
        has_capacity = it.HasField("general_admission_capacity")
        return Zone(it.name, it.general_admission_capacity if has_capacity else None)

    def from_place(it: types_pb2.Place) -> Place | None:
        if not it.seat:
            return None
        return Place(it.seat, zones[it.zone].name, Attribute(it.attributes), it.rank, it.unit)

    zones = tuple(map(from_zone, layout.zones))
    rows = tuple(Row(tuple(map(from_place, row.places)), row.deck) for row in layout.rows)
    geometry = from_geometry(layout.geometry) if layout.HasField("geometry") else None
    return Layout(rows, zones, layout.name, geometry)


def from_shared_layout(layout: types_pb2.Layout) -> Layout:
    """The trips of a timetable share a few layouts, and converting one is slow."""
    return _from_encoded_layout(layout.SerializeToString())


@lru_cache(maxsize=8)
def _from_encoded_layout(encoded: bytes) -> Layout:
    return from_layout(types_pb2.Layout.FromString(encoded))

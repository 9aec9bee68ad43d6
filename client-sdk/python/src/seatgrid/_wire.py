"""Validates arguments and converts them to and from protobuf fields."""

import math
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from functools import cache, lru_cache
from typing import Literal, TypeAlias, TypeVar
from uuid import UUID

from seatgrid._enums import Attribute, ChangeKind, HoldState, SaleStatus, SeatState
from seatgrid._errors import invalid
from seatgrid._results import (
    ExchangeLinks,
    HoldPlaces,
    HoldRef,
    Legs,
    MissingPlaces,
    Position,
    Ride,
    RideGroup,
    Segment,
)
from seatgrid.v1 import inventory_pb2, types_pb2

T = TypeVar("T")

#: A number is in seconds.
Duration: TypeAlias = float | timedelta
#: A single string is one seat.
Seats: TypeAlias = str | Iterable[str]

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)
_LAST_MS = (datetime.max.replace(tzinfo=UTC) - _EPOCH) // _MILLISECOND

# Finding these values in a cache is several times faster than calling their classes.
from_attributes = cache(Attribute)
from_change_kind = cache(ChangeKind)
from_hold_state = cache(HoldState)
from_sale_status = cache(SaleStatus)
from_seat_state = cache(SeatState)
_shared_legs = lru_cache(maxsize=1024)(Legs)


def to_names(field: str, seats: Seats) -> list[str]:
    names = [seats] if isinstance(seats, str) else list(seats)
    for name in names:
        if not isinstance(name, str):
            raise invalid(field, f"{name!r} is not a seat name")
    return names


def to_trips(trips: Iterable[str] | None) -> list[str]:
    """Rejects an empty selection, which on the wire would mean all trips."""
    if trips is None:
        return []
    if isinstance(trips, str):
        raise invalid("trips", f"{trips!r} is one string, not a list of trips")
    if not (listed := list(trips)):
        raise invalid("trips", "is empty")
    return listed


def to_flag(field: str, value: bool) -> bool:
    if not isinstance(value, int):
        raise invalid(field, f"{value!r} is not a valid bool")
    return bool(value)


def to_uint(field: str, value: int, bits: int = 32) -> int:
    if not isinstance(value, int) or value >> bits:
        raise invalid(field, f"{value!r} is not an integer from 0 to {(1 << bits) - 1}")
    return value


def to_ms(field: str, value: Duration | None) -> int:
    """Rounds up to at least 1, because 0 selects the default and stands for `None`."""
    if value is None:
        return 0
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not 0 <= seconds < 1e15:
        raise invalid(field, f"{value!r} is negative or too long")
    return max(1, math.ceil(round(seconds * 1000, 6)))


def from_ms(ms: int) -> timedelta | None:
    return min(ms, _LAST_MS) * _MILLISECOND if ms else None


def to_unix_ms(field: str, value: datetime | None) -> int:
    if value is None:
        return 0
    if value.utcoffset() is None:
        raise invalid(field, f"{value.isoformat()} has no time zone")
    return max(1, (value - _EPOCH) // _MILLISECOND)


def to_changed_time(field: str, value: datetime | Literal[0] | None) -> int | None:
    """For a field where `None` keeps a time, and 0 removes it."""
    return None if value is None else to_unix_ms(field, value or None)


def from_unix_ms(ms: int) -> datetime:
    return datetime.fromtimestamp((ms if ms < _LAST_MS else _LAST_MS) / 1000, UTC)


def from_optional_unix_ms(ms: int) -> datetime | None:
    return from_unix_ms(ms) if ms else None


def to_legs(legs: tuple[int, int] | None) -> types_pb2.Legs | None:
    if legs is None:
        return None
    message = types_pb2.Legs()
    fill_legs(message, legs)
    return message


def fill_legs(message: types_pb2.Legs, legs: tuple[int, int]) -> None:
    start, end = legs
    # `from` is a Python keyword.
    setattr(message, "from", to_uint("legs", start))
    message.to = to_uint("legs", end)


def from_legs(legs: types_pb2.Legs) -> Legs:
    return _shared_legs(getattr(legs, "from"), legs.to)


def from_repeated(values: Sequence[T]) -> tuple[T, ...]:
    # Iterating over a repeated field ends with an exception, which costs more than a short copy.
    return tuple(values[:])


def from_segment(it: inventory_pb2.SeatSegment) -> Segment:
    return Segment(
        UUID(bytes=it.hold_id), tuple(it.seats), from_legs(it.legs), it.zone, it.quantity
    )


def from_ride(it: inventory_pb2.Ride) -> Ride:
    return Ride(
        from_stop=it.from_stop,
        to_stop=it.to_stop,
        legs=from_legs(it.legs) if it.HasField("legs") else None,
        shortened=it.shortened,
        quantity=it.quantity,
        groups=tuple(RideGroup(g.zone, g.quantity, Attribute(g.needs)) for g in it.groups),
        missing=tuple(MissingPlaces(from_legs(gap.legs), gap.quantity) for gap in it.missing),
        displaced=it.displaced,
        other_zones=tuple(it.other_zones),
    )


def from_places(it: inventory_pb2.HoldPlaces) -> HoldPlaces:
    return HoldPlaces(
        seats=tuple(it.seats),
        zone=it.zone,
        quantity=it.quantity,
        legs=from_legs(it.legs),
        moved=it.moved,
        segments=tuple(map(from_segment, it.segments)),
        sold_ride=from_ride(it.ride) if it.HasField("ride") else None,
    )


def from_links(links: Iterable[inventory_pb2.BookingLink]) -> tuple[HoldRef, ...]:
    return tuple(HoldRef(it.trip_id, UUID(bytes=it.hold_id)) for it in links)


def from_exchange(it: inventory_pb2.ExchangeLinks) -> ExchangeLinks:
    return ExchangeLinks(
        replaces=from_links(it.replaces),
        replaced_by=from_links(it.replaced_by),
        rebooked=it.rebooked,
    )


def from_position(position: types_pb2.Position) -> Position:
    return Position(position.shard, position.index)


def from_optional_id(value: bytes) -> UUID | None:
    return UUID(bytes=value) if value else None


def to_part(seats: Seats | None, quantity: int | None) -> tuple[list[str], int]:
    """Rejects an empty selection, which on the wire would mean all places."""
    names = [] if seats is None else to_names("seats", seats)
    if seats is not None and not names:
        raise invalid("seats", "is empty; omit it to select all places")
    if quantity == 0:
        raise invalid("quantity", "is 0; omit it to select all places")
    return names, 0 if quantity is None else to_uint("quantity", quantity)

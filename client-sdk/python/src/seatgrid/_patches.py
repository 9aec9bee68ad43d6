"""The parts of a trip update that change one stop or make one block."""

from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Literal

from seatgrid import _wire as wire
from seatgrid._wire import Seats
from seatgrid.v1 import management_pb2 as pb


@dataclass(frozen=True, slots=True)
class StopPatch:
    """Changes one stop. `None` keeps a value, and a time of 0 removes it.

    An expected time carries on to the later stops. One in the future also says that the trip has
    not left that stop.
    """

    #: Its id, station or name. If the trip calls there twice, also set `index`.
    stop: str = ""
    _: KW_ONLY
    #: From 0. Without `stop`, it needs `if_names` once an update has changed what indexes mean.
    index: int | None = None
    arrival: datetime | Literal[0] | None = None
    departure: datetime | Literal[0] | None = None
    expected_arrival: datetime | Literal[0] | None = None
    expected_departure: datetime | Literal[0] | None = None
    platform: str | None = None
    no_boarding: bool | None = None
    no_alighting: bool | None = None


@dataclass(frozen=True, slots=True)
class NewBlock:
    """A block that may take sold places. Its names and legs are those after the update."""

    #: Set either these, or `zone` and `quantity`.
    seats: Seats = ()
    _: KW_ONLY
    zone: str = ""
    quantity: int = 0
    #: Past legs are left out.
    legs: tuple[int, int] | None = None
    reason: str = ""


def to_stop_patch(it: StopPatch) -> pb.StopPatch:
    patch = pb.StopPatch(
        stop=it.stop,
        index=None if it.index is None else wire.to_uint("index", it.index),
        arrival_ms=wire.to_changed_time("arrival", it.arrival),
        departure_ms=wire.to_changed_time("departure", it.departure),
        expected_arrival_ms=wire.to_changed_time("expected_arrival", it.expected_arrival),
        expected_departure_ms=wire.to_changed_time("expected_departure", it.expected_departure),
        platform=it.platform,
    )
    if it.no_boarding is not None:
        patch.no_boarding = it.no_boarding
    if it.no_alighting is not None:
        patch.no_alighting = it.no_alighting
    return patch


def to_new_block(it: NewBlock) -> pb.NewBlock:
    return pb.NewBlock(
        seats=wire.to_names("seats", it.seats),
        zone=it.zone,
        quantity=wire.to_uint("quantity", it.quantity),
        legs=wire.to_legs(it.legs),
        reason=it.reason,
    )

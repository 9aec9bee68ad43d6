"""Trips as they are found by stop and time."""

from dataclasses import dataclass
from datetime import datetime

from seatgrid import _wire as wire
from seatgrid._results import Legs
from seatgrid.v1 import inventory_pb2 as pb


@dataclass(frozen=True, slots=True, kw_only=True)
class Departure:
    """A trip's first ride between the requested stops."""

    trip: str
    title: str
    #: From the boarding stop to the requested one, or else to the last.
    legs: Legs
    #: The names of these two stops.
    from_stop: str
    to_stop: str
    #: Their expected or else planned times.
    departure: datetime
    arrival: datetime | None
    #: Pass it as `if_names` together with `legs`. See `Trip.names_id`.
    names_id: int


def from_departure(it: pb.Departure) -> Departure:
    return Departure(
        trip=it.trip_id,
        title=it.title,
        legs=wire.from_legs(it.legs),
        from_stop=it.from_stop,
        to_stop=it.to_stop,
        departure=wire.from_unix_ms(it.departure_ms),
        arrival=wire.from_optional_unix_ms(it.arrival_ms),
        names_id=it.names_id,
    )

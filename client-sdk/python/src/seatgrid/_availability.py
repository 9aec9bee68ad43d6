"""The places that one seller can hold on a trip."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from seatgrid._deferred import defer_each, deferrable
from seatgrid._definition import FareClass, from_class
from seatgrid.v1 import inventory_pb2 as pb


@deferrable("seats")
@dataclass(frozen=True, slots=True, kw_only=True)
class Availability:
    """What a hold can get under channels, fare classes, entitlements and whole units together."""

    version: int
    #: Places by zone.
    zones: Mapping[str, int] = field(hash=False)
    #: Counted for the channel and entitlements.
    classes: tuple[FareClass, ...]
    #: If requested, the seats to choose from. A quota or class can allow fewer places.
    seats: tuple[str, ...]
    #: See `Trip.names_id`.
    names_id: int = 0


def availability_of(trip: pb.GetTripResponse) -> Availability:
    return Availability(
        version=trip.version,
        zones={it.zone: it.available for it in trip.availability.zones},
        classes=tuple(map(from_class, trip.classes)),
        seats=defer_each(str, trip.availability.seats),
        names_id=trip.names_id,
    )

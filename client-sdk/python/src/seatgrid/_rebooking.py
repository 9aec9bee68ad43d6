"""The result of moving a trip's passengers to other trips."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._departures import Departure, from_departure
from seatgrid._enums import LeftReason
from seatgrid._results import HoldPlaces, HoldRef
from seatgrid.v1 import bundles_pb2 as pb


@dataclass(frozen=True, slots=True, kw_only=True)
class NewRide:
    """Where a rebooked party travels."""

    trip: str
    #: It has the buyer and the reference of the old one. `None` in a dry run.
    booking: HoldRef | None
    places: HoldPlaces
    #: The zones of the places that were not sold to the party.
    other_zones: tuple[str, ...]
    #: The expected or else planned times.
    departure: datetime | None
    arrival: datetime | None
    #: The new arrival minus the one that was planned, if both are known. It can be negative.
    later_by: timedelta | None
    #: The other trips of the party's bundle that this ride no longer connects with.
    missed_trips: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Rebooking:
    """What becomes of one booking. Exactly one of `new_ride` and `left` is set."""

    #: The old booking.
    booking: HoldRef
    buyer: str
    reference: str
    #: The size of its party.
    quantity: int
    #: The names of the stops between which it has still to travel.
    from_stop: str
    to_stop: str
    new_ride: NewRide | None
    #: Why it stays on its trip.
    left: LeftReason | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Rebooked:
    #: Those that the call has moved or left, oldest first.
    bookings: tuple[Rebooking, ...]
    #: Without target trips: the next departures that serve the rides, earliest first.
    suggestions: tuple[Departure, ...]
    #: The bookings beyond the 5,000 that one call handles. Call again for them.
    remaining: int


def from_rebooked(trip: str, it: pb.RebookResponse) -> Rebooked:
    return Rebooked(
        bookings=tuple(_from_rebooking(trip, booking) for booking in it.bookings),
        suggestions=tuple(map(from_departure, it.suggestions)),
        remaining=it.remaining,
    )


def _from_rebooking(trip: str, it: pb.Rebooking) -> Rebooking:
    is_moved = it.left == pb.LEFT_REASON_UNSPECIFIED
    return Rebooking(
        booking=HoldRef(trip, UUID(bytes=it.hold_id)),
        buyer=it.buyer_id,
        reference=it.reference,
        quantity=it.quantity,
        from_stop=it.from_stop,
        to_stop=it.to_stop,
        new_ride=_from_new_ride(it) if is_moved else None,
        left=None if is_moved else LeftReason(it.left),
    )


def _from_new_ride(it: pb.Rebooking) -> NewRide:
    return NewRide(
        trip=it.to_trip_id,
        booking=HoldRef(it.to_trip_id, UUID(bytes=it.new_hold_id)) if it.new_hold_id else None,
        places=wire.from_places(it.places),
        other_zones=tuple(it.other_zones),
        departure=wire.from_optional_unix_ms(it.departure_ms),
        arrival=wire.from_optional_unix_ms(it.arrival_ms),
        later_by=timedelta(milliseconds=it.later_by_ms) if it.HasField("later_by_ms") else None,
        missed_trips=tuple(it.missed_trip_ids),
    )

"""Describes the places and the ride of a booking, in the words of the `seatgrid` command."""

from collections.abc import Sequence
from itertools import pairwise

from seatgrid._definition import Stop
from seatgrid._results import Legs, Ride, Segment
from seatgrid._views import HoldInfo


def _has_plain_places(booking: HoldInfo) -> bool:
    """Whether the whole party has seats, or places in one zone, on every leg that it travels."""
    if (ride := booking.sold_ride) is None:
        return True
    seats_the_party = all(len(it.seats) == ride.quantity for it in booking.segments)
    return ride.legs is not None and not ride.missing and seats_the_party


def seat_changes(booking: HoldInfo, stops: Sequence[Stop]) -> list[str]:
    if not _has_plain_places(booking):
        return []
    return [
        f"change to {' '.join(it.seats)} at {stops[it.legs.start].name}"
        for previous, it in pairwise(booking.segments)
        if it.seats != previous.seats
    ]


def places_text(booking: HoldInfo, stops: Sequence[Stop]) -> str:
    # The legs of former places may not be legs of the present trip.
    if _has_plain_places(booking) or booking.former_places:
        return "; ".join([" ".join(booking.seats), *seat_changes(booking, stops)])
    segments: Sequence[Segment | HoldInfo] = booking.segments or (booking,)
    return "; ".join(
        f"{' '.join(it.seats) or f'{it.quantity} in {it.zone}'} {_from_to(it.legs, stops)}"
        for it in segments
        if it.seats or it.quantity
    )


def note(booking: HoldInfo, stops: Sequence[Stop]) -> str:
    ride, parts = booking.sold_ride, []
    # Once a ride is over, the legs on which it has no place are of no interest.
    if ride is not None and not booking.former_places:
        if not _has_plain_places(booking) and ride.legs is not None and not ride.missing:
            parts.append("mixed places")
        return "; ".join(parts + _ride_notes(ride, stops))
    if booking.booked_to_stop:
        parts.append(f"shortened, booked to {booking.booked_to_stop}")
    if booking.former_places:
        parts.append("places of an earlier vehicle")
    return "; ".join(parts)


def _ride_notes(ride: Ride, stops: Sequence[Stop]) -> list[str]:
    parts = ["displaced"] if ride.displaced else []
    booked = f"booked from {ride.from_stop} to {ride.to_stop}"
    if ride.legs is None:
        parts.append(f"not served, {booked}")
    parts += (f"no place for {it.quantity} {_from_to(it.legs, stops)}" for it in ride.missing)
    if ride.legs is not None and ride.shortened:
        begins_as_sold = stops[ride.legs.start].name == ride.from_stop
        parts.append(f"shortened, {f'booked to {ride.to_stop}' if begins_as_sold else booked}")
    if ride.other_zones:
        parts.append(f"in another zone: {', '.join(ride.other_zones)}")
    return parts


def _from_to(legs: Legs, stops: Sequence[Stop]) -> str:
    return f"from {stops[legs.start].name} to {stops[legs.end].name}"

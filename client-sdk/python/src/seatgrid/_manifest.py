"""A trip's passenger list."""

import csv
import io
import re
from collections.abc import AsyncIterable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING
from uuid import UUID

from seatgrid import _ride_text as ride_text
from seatgrid._deferred import defer, deferrable
from seatgrid._definition import Stop
from seatgrid._enums import Code, HoldState
from seatgrid._errors import RefusedError
from seatgrid._results import Legs
from seatgrid._views import HoldInfo, Trip, from_hold
from seatgrid.v1 import inventory_pb2 as pb

if TYPE_CHECKING:
    from seatgrid._async_queries import AsyncQueries

# Excel needs the byte order mark to read UTF-8.
_HEADER = "\ufeffseats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class"
_FORMULA_STARTS = tuple("=+-@'\uff1d\uff0b\uff0d\uff20")
_VALUE_WORD = re.compile(
    "am|pm|true|false|jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?"
    "|sep(t|tember)?|oct(ober)?|nov(ember)?|dec(ember)?"
)


@deferrable("bookings")
@dataclass(frozen=True, slots=True)
class Manifest:
    """The confirmed bookings of a trip."""

    #: Without its seats.
    trip: Trip
    #: Ordered by boarding stop, then by time of sale. A split or displaced booking is one entry.
    bookings: tuple[HoldInfo, ...]

    def stops_of(self, booking: HoldInfo) -> tuple[Stop, Stop]:
        """Where a booking boards and alights.

        If the trip serves no part of its ride, these have only the names that were sold.
        """
        if (sold := booking.sold_ride) is not None and sold.legs is None:
            return Stop(sold.from_stop), Stop(sold.to_stop)
        return self.trip.stops[booking.ride.start], self.trip.stops[booking.ride.end]

    def seat_changes(self, booking: HoldInfo) -> list[str]:
        """Where a split booking changes seats, as in `change to 4B at Bonn`.

        Empty if its places have gaps or include general admission; see `places_text`.
        """
        return ride_text.seat_changes(booking, self.trip.stops)

    def places_text(self, booking: HoldInfo) -> str:
        """Its seats with their changes, or else its segments, as in `1A from Köln to Bonn`."""
        return ride_text.places_text(booking, self.trip.stops)

    def note(self, booking: HoldInfo) -> str:
        """How it differs from what was sold: `displaced; no place for 1 from Köln to Bonn`."""
        return ride_text.note(booking, self.trip.stops)

    def to_csv(self) -> str:
        """One row per booking. Text that a spreadsheet would evaluate starts with an apostrophe.

        If a booking has a `note`, that is a last column.
        """
        has_notes = any(map(self.note, self.bookings))
        output = io.StringIO()
        output.write(f"{_HEADER},note\n" if has_notes else f"{_HEADER}\n")
        writer = csv.writer(output, quoting=csv.QUOTE_NONNUMERIC, lineterminator="\n")
        for it in self.bookings:
            origin, destination = self.stops_of(it)
            places = map(_text_cell, (self.places_text(it), it.zone))
            texts = origin.name, destination.name, it.buyer, it.reference, it.channel
            row = [*places, it.party_size, *map(_text_cell, texts), str(it.id)]
            last = (it.fare_class, self.note(it)) if has_notes else (it.fare_class,)
            writer.writerow([*row, *map(_text_cell, last)])
        return output.getvalue()


def _text_cell(text: str) -> str:
    """Prefixes an apostrophe if a spreadsheet would read a formula, number, date or boolean."""
    lower = text.strip().lower()
    # The letters of 1E5 and 2030-01-01T08:00.
    separators = ("e", "t") if re.fullmatch("[0-9].*[0-9]", lower) else ()
    words = re.findall(r"[^\W\d_]+", lower)
    is_value = lower and all(word in separators or _VALUE_WORD.fullmatch(word) for word in words)
    return f"'{text}" if is_value or lower.startswith(_FORMULA_STARTS) else text


async def read_manifest(
    client: "AsyncQueries",
    trip: str,
    legs: tuple[int, int] | None,
    confirmed: AsyncIterable[pb.GetHoldResponse],
) -> Manifest:
    # The read refuses legs that the trip does not have.
    before = await client.get_trip(trip, legs=legs)
    listed: list[pb.GetHoldResponse] = []
    split_ids: set[bytes] = set()
    async for hold in confirmed:
        if hold.split_of:
            split_ids.add(hold.split_of)
        else:
            listed.append(hold)
    # A split booking that was confirmed between two pages may lack its first segment.
    unlisted_ids = split_ids - {it.hold_id for it in listed} if split_ids else ()
    unlisted = [await client.get_hold(trip, UUID(bytes=key)) for key in unlisted_ids]
    after = await client.get_trip(trip)
    if (before.stops, before.incarnation) != (after.stops, after.incarnation):
        message = "the trip changed while its manifest was read"
        raise RefusedError(Code.VERSION_MISMATCH, message)
    # A copy, because the caller may pass a list and change it before it reads the bookings.
    ride = None if legs is None else Legs(*legs)
    return Manifest(after, defer(partial(_bookings, ride, unlisted), listed))


def _bookings(
    legs: Legs | None, unlisted: list[HoldInfo], listed: list[pb.GetHoldResponse]
) -> tuple[HoldInfo, ...]:
    bookings = list(map(from_hold, listed))
    bookings += (it for it in unlisted if it.state is HoldState.CONFIRMED)
    # The legs on which a booking has no place count too, which a listing by legs may not see.
    if legs is not None:
        bookings = [it for it in bookings if _travels_on(it, legs)]
    bookings.sort(key=lambda it: (it.ride.start if _is_served(it) else -1, it.granted_at))
    return tuple(bookings)


def _is_served(booking: HoldInfo) -> bool:
    return booking.sold_ride is None or booking.sold_ride.legs is not None


def _travels_on(booking: HoldInfo, legs: tuple[int, int]) -> bool:
    start, end = legs
    return _is_served(booking) and booking.ride.start < end and start < booking.ride.end

"""A trip's passenger list."""

import csv
import io
import re
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING

from seatgrid._definition import Stop
from seatgrid._enums import Code, HoldState
from seatgrid._errors import RefusedError
from seatgrid._views import HoldInfo, Trip

if TYPE_CHECKING:
    from seatgrid._async_client import AsyncClient

# Excel needs the byte order mark to read UTF-8.
_HEADER = "\ufeffseats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class\n"
_FORMULA_STARTS = tuple("=+-@'\uff1d\uff0b\uff0d\uff20")
_VALUE_WORD = re.compile(
    "am|pm|true|false|jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?"
    "|sep(t|tember)?|oct(ober)?|nov(ember)?|dec(ember)?"
)


@dataclass(frozen=True, slots=True)
class Manifest:
    """The confirmed bookings of a trip."""

    #: Without its seats.
    trip: Trip
    #: Ordered by boarding stop, then by time of sale. A split booking is one entry.
    bookings: tuple[HoldInfo, ...]

    def stops_of(self, booking: HoldInfo) -> tuple[Stop, Stop]:
        """A booking's origin and destination."""
        return self.trip.stops[booking.ride.start], self.trip.stops[booking.ride.end]

    def seat_changes(self, booking: HoldInfo) -> list[str]:
        """Where a split booking changes seats, as in `change to 4B at Bonn`."""
        return [
            f"change to {' '.join(it.seats)} at {self.trip.stops[it.legs.start].name}"
            for previous, it in pairwise(booking.segments)
            if it.seats != previous.seats
        ]

    def to_csv(self) -> str:
        """One row per booking. Text that a spreadsheet would evaluate starts with an apostrophe."""
        output = io.StringIO()
        writer = csv.writer(output, quoting=csv.QUOTE_NONNUMERIC, lineterminator="\n")
        for it in self.bookings:
            origin, destination = self.stops_of(it)
            seats = "; ".join([" ".join(it.seats), *self.seat_changes(it)])
            places = map(_text_cell, (seats, it.zone))
            texts = origin.name, destination.name, it.buyer, it.reference, it.channel
            count = len(it.seats) or it.quantity
            fare_class = _text_cell(it.fare_class)
            writer.writerow([*places, count, *map(_text_cell, texts), str(it.id), fare_class])
        return _HEADER + output.getvalue()


def _text_cell(text: str) -> str:
    """Prefixes an apostrophe if a spreadsheet would read a formula, number, date or boolean."""
    lower = text.strip().lower()
    # The letters of 1E5 and 2030-01-01T08:00.
    separators = ("e", "t") if re.fullmatch("[0-9].*[0-9]", lower) else ()
    words = re.findall(r"[^\W\d_]+", lower)
    is_value = lower and all(word in separators or _VALUE_WORD.fullmatch(word) for word in words)
    return f"'{text}" if is_value or lower.startswith(_FORMULA_STARTS) else text


async def read_manifest(client: "AsyncClient", trip: str, legs: tuple[int, int] | None) -> Manifest:
    before = await client.get_trip(trip)
    listed = client.list_holds(trip, states=[HoldState.CONFIRMED], legs=legs)
    holds = [hold async for hold in listed]
    bookings = [hold for hold in holds if not hold.split_of]
    # The first segment of a split booking may lie outside `legs`.
    for key in {it.split_of for it in holds if it.split_of} - {it.id for it in bookings}:
        if (booking := await client.get_hold(trip, key)).state is HoldState.CONFIRMED:
            bookings.append(booking)
    after = await client.get_trip(trip)
    if (before.stops, before.incarnation) != (after.stops, after.incarnation):
        message = "the trip changed while its manifest was read"
        raise RefusedError(Code.VERSION_MISMATCH, message)
    bookings.sort(key=lambda it: (it.legs.start, it.granted_at))
    return Manifest(after, tuple(bookings))

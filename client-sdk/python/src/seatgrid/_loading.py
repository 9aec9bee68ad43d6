"""Loads bookings that a restore has lost or another system has sold."""

from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass
from functools import partial
from typing import Any
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._command import Command
from seatgrid._enums import Attribute, Code
from seatgrid._errors import InternalError, SeatgridError, UnknownOutcomeError
from seatgrid._failure import AttemptError, to_error, unknown_outcome
from seatgrid._ids import Id, parse_id
from seatgrid._results import HoldRef
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid._wire import Seats
from seatgrid.v1 import inventory_pb2
from seatgrid.v1 import management_pb2 as pb

_LOAD = Method("Management/LoadBookings", pb.LoadBookingsResponse)
_MAX_BOOKINGS_PER_REQUEST = 1000


@dataclass(frozen=True, slots=True)
class SegmentToLoad:
    """The seats of a split booking between two changes."""

    seats: Seats
    legs: tuple[int, int]


@dataclass(frozen=True, slots=True)
class BookingToLoad:
    """Set either `seats`, or `zone` and `quantity`, or `segments`. `hold` explains the rest."""

    id: Id
    seats: Seats = ()
    _: KW_ONLY
    zone: str = ""
    quantity: int = 0
    #: For a ride with seat changes: its segments in travel order, instead of legs or stops.
    segments: Sequence[SegmentToLoad] = ()
    buyer: str = ""
    reference: str = ""
    legs: tuple[int, int] | None = None
    from_stop: str = ""
    to_stop: str = ""
    fare_class: str = ""
    channel: str = ""
    entitlements: Attribute = Attribute.NONE


@dataclass(frozen=True, slots=True, kw_only=True)
class Loaded(HoldRef):
    """A loaded booking. Store its `fence` in place of the one that a restore has lost."""

    #: Whether the trip had the booking already.
    existed: bool


async def load_bookings(
    session: Session, trip: str, bookings: Iterable[BookingToLoad], if_names: int
) -> list[Loaded | SeatgridError]:
    # An invalid argument fails before the first booking is sent.
    listed = [_to_booking(it) for it in bookings]
    size = _MAX_BOOKINGS_PER_REQUEST
    steps = [_command(trip, listed[at : at + size], if_names) for at in range(0, len(listed), size)]
    results: list[Loaded | SeatgridError] = []
    try:
        with session.admitted(steps[0] if steps else None):
            for step in steps:
                results += await session.send(step)
    except SeatgridError as error:
        # It has only a part of the bookings, so sending it would not repeat the call.
        error.command = None
        if not results or isinstance(error, UnknownOutcomeError):
            raise
        # Any other error would say that nothing was loaded.
        reason = f"the load stopped after {len(results)} bookings, and can run again: {error}"
        raise unknown_outcome(reason) from error
    return results


def _command(
    trip: str, bookings: list[pb.BookingToLoad], if_names: int
) -> Command[list[Loaded | SeatgridError]]:
    names_id = wire.to_uint("if_names", if_names, 64)
    request = pb.LoadBookingsRequest(trip_id=trip, bookings=bookings, if_names=names_id)
    return Command(trip, None, (request,), partial(_from_response, bookings), _LOAD)


def _to_booking(it: BookingToLoad) -> pb.BookingToLoad:
    return pb.BookingToLoad(
        hold_id=parse_id("id", it.id).bytes,
        buyer_id=it.buyer,
        reference=it.reference,
        seats=wire.to_names("seats", it.seats),
        zone=it.zone,
        quantity=wire.to_uint("quantity", it.quantity),
        legs=wire.to_legs(it.legs),
        from_stop=it.from_stop,
        to_stop=it.to_stop,
        fare_class=it.fare_class,
        channel=it.channel,
        entitlements=it.entitlements,
        segments=[_to_segment(segment) for segment in it.segments],
    )


def _to_segment(it: SegmentToLoad) -> inventory_pb2.SeatSegment:
    seats = wire.to_names("seats", it.seats)
    return inventory_pb2.SeatSegment(seats=seats, legs=wire.to_legs(it.legs))


def _from_response(
    bookings: list[pb.BookingToLoad], command: Command[Any], response: pb.LoadBookingsResponse
) -> list[Loaded | SeatgridError]:
    if len(response.results) != len(bookings):
        raise InternalError(Code.INTERNAL, "the response has the wrong number of results")
    results: list[Loaded | SeatgridError] = []
    for booking, result in zip(bookings, response.results, strict=True):
        if result.HasField("problem"):
            results.append(_to_error(AttemptError(result.problem)))
        else:
            key, fence = UUID(bytes=booking.hold_id), result.fence
            results.append(Loaded(trip=command.trip, id=key, fence=fence, existed=result.existed))
    return results


def _to_error(failure: AttemptError) -> SeatgridError:
    return unknown_outcome(str(failure)) if failure.may_have_executed else to_error(failure)

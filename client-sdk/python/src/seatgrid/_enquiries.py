"""The free places of many rides, in one call."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field

from seatgrid import _wire as wire
from seatgrid._arguments import check
from seatgrid._constructors import fast_constructor
from seatgrid._deferred import defer, defer_each, deferrable
from seatgrid._enums import Attribute, Code, SaleStatus
from seatgrid._errors import InternalError, InvalidRequestError, SeatgridError
from seatgrid._failure import AttemptError, to_error
from seatgrid._reads import min_position
from seatgrid._results import Legs, Position
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid._wire import Duration
from seatgrid.v1 import inventory_pb2 as pb

_ENQUIRE = Method("Inventory/Enquire", pb.EnquireResponse)
_MAX_STALENESS_MS = 2**32 - 1
# The channel, entitlements, fare class and `cheapest_class` of an enquiry that names no seller.
_GENERAL_SALE = "", Attribute.NONE, "", False


@dataclass(frozen=True, slots=True)
class Enquiry:
    """A question about one ride. The ride and the seller are named as in a hold."""

    trip: str
    _: KW_ONLY
    legs: tuple[int, int] | None = None
    from_stop: str = ""
    to_stop: str = ""
    channel: str = ""
    entitlements: Attribute = Attribute.NONE
    fare_class: str = ""
    cheapest_class: bool = False
    #: Asks for `ZonePlaces.together`, for this many passengers.
    party_size: int = 0
    #: The `position` of a result on the trip's shard. Any replica that has applied it may answer.
    after: tuple[int, int] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ZonePlaces:
    """The places of one zone on a ride."""

    #: The most that the seller can hold. 0 once the sale has closed.
    available: int
    #: Including those that are kept for other sellers.
    free: int
    #: Held or booked.
    taken: int
    #: Whether the party can sit together; `None` without `party_size`.
    together: bool | None


@dataclass(frozen=True, slots=True, kw_only=True)
class ClassPlaces:
    """The places that the seller can hold in one entry of a fare class."""

    name: str
    #: Empty for all zones.
    zone: str
    rank: int
    available: int


@deferrable("zones", "classes")
@dataclass(frozen=True, slots=True, kw_only=True)
class EnquiryAnswer:
    """The answer to an `Enquiry`."""

    trip: str
    sale: SaleStatus
    #: By name, in layout order.
    zones: Mapping[str, ZonePlaces] = field(hash=False)
    #: Ordered by zone, then cheapest first.
    classes: tuple[ClassPlaces, ...]
    version: int
    legs: Legs
    #: See `Trip.names_id`.
    names_id: int
    #: As `after`, it keeps a later read from showing an earlier state.
    position: Position


_new_answer = fast_constructor(EnquiryAnswer)
_new_class_places = fast_constructor(ClassPlaces)
_new_zone_places = fast_constructor(ZonePlaces)


async def enquire(
    session: Session, items: Sequence[Enquiry], max_staleness: Duration | None
) -> list[EnquiryAnswer | SeatgridError]:
    # Checking every field takes longer than the call. A list with a wrong item fails to convert,
    # and `checked` then names it. Another kind of argument, such as "", might not fail.
    if not isinstance(items, list | tuple):
        check("items", items, Sequence[Enquiry])
    if not items:
        return []
    staleness_ms = wire.to_ms("max_staleness", max_staleness or None)
    request = pb.EnquireRequest(max_staleness_ms=min(staleness_ms, _MAX_STALENESS_MS))
    try:
        for item in items:
            message = request.items.add()
            _fill(message, item)
            if item.after is not None:
                message.min_position = await min_position(session, item.trip, item.after)
    except InvalidRequestError:
        # The error for a wrong type should say which item has it.
        check("items", items, Sequence[Enquiry])
        raise
    any_replica = staleness_ms > 0 or all(item.min_position for item in request.items)
    # After a restart a node builds summaries, and an early attempt would add to its work.
    response = await session.call(
        items[0].trip, _ENQUIRE, request, timeout=0, any_replica=any_replica
    )
    return [_from_wire(*pair) for pair in zip(items, response.results, strict=True)]


def _fill(message: pb.Enquiry, item: Enquiry) -> None:
    """Assigns the fields in place, which is several times faster than nested constructors."""
    message.trip_id = item.trip
    message.from_stop = item.from_stop
    message.to_stop = item.to_stop
    message.party_size = wire.to_uint("party_size", item.party_size)
    if item.legs is not None:
        wire.fill_legs(message.legs, item.legs)
    seller = item.channel, item.entitlements, item.fare_class, item.cheapest_class
    if seller != _GENERAL_SALE:
        message.seller.channel = item.channel
        message.seller.entitlements = item.entitlements
        message.seller.fare_class = item.fare_class
        message.seller.cheapest_class = item.cheapest_class


def _from_wire(item: Enquiry, result: pb.EnquiryResult) -> EnquiryAnswer | SeatgridError:
    if result.HasField("problem"):
        return to_error(AttemptError(result.problem))
    if not result.HasField("answer"):
        return InternalError(Code.INTERNAL, "an item of an enquiry has no result")
    answer = result.answer
    return _new_answer(
        trip=item.trip,
        sale=wire.from_sale_status(answer.sale),
        zones=defer(_zones_of, answer),
        classes=defer_each(_from_class, answer.classes),
        version=answer.version,
        legs=wire.from_legs(answer.legs),
        names_id=answer.names_id,
        position=wire.from_position(answer.position),
    )


def _zones_of(answer: pb.EnquiryAnswer) -> dict[str, ZonePlaces]:
    return {
        it.zone: _new_zone_places(
            available=it.available,
            free=it.free,
            taken=it.taken,
            together=it.together if it.HasField("together") else None,
        )
        for it in answer.zones
    }


def _from_class(it: pb.ClassPlaces) -> ClassPlaces:
    return _new_class_places(name=it.name, zone=it.zone, rank=it.rank, available=it.available)

"""The free places of many rides, in one call."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field

from seatgrid import _wire as wire
from seatgrid._arguments import check
from seatgrid._enums import Attribute, Code, SaleStatus
from seatgrid._errors import InternalError, SeatgridError
from seatgrid._failure import AttemptError, to_error
from seatgrid._reads import min_position
from seatgrid._results import Legs, Position
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid._wire import Duration
from seatgrid.v1 import inventory_pb2 as pb

_ENQUIRE = Method("Inventory/Enquire", pb.EnquireResponse)
_MAX_STALENESS_MS = 2**32 - 1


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


async def enquire(
    session: Session, items: Sequence[Enquiry], max_staleness: Duration | None
) -> list[EnquiryAnswer | SeatgridError]:
    check("items", items, Sequence[Enquiry])
    if not items:
        return []
    staleness_ms = wire.to_ms("max_staleness", max_staleness or None)
    request = pb.EnquireRequest(
        items=[await _to_wire(session, item) for item in items],
        max_staleness_ms=min(staleness_ms, _MAX_STALENESS_MS),
    )
    any_replica = staleness_ms > 0 or all(item.min_position for item in request.items)
    # After a restart a node builds summaries, and an early attempt would add to its work.
    response = await session.call(
        items[0].trip, _ENQUIRE, request, timeout=0, any_replica=any_replica
    )
    return [_from_wire(*pair) for pair in zip(items, response.results, strict=True)]


async def _to_wire(session: Session, item: Enquiry) -> pb.Enquiry:
    seller = pb.Seller(
        channel=item.channel,
        entitlements=item.entitlements,
        fare_class=item.fare_class,
        cheapest_class=item.cheapest_class,
    )
    return pb.Enquiry(
        trip_id=item.trip,
        legs=wire.to_legs(item.legs),
        from_stop=item.from_stop,
        to_stop=item.to_stop,
        seller=seller if seller.ByteSize() else None,
        party_size=wire.to_uint("party_size", item.party_size),
        min_position=await min_position(session, item.trip, item.after),
    )


def _from_wire(item: Enquiry, result: pb.EnquiryResult) -> EnquiryAnswer | SeatgridError:
    if result.HasField("problem"):
        return to_error(AttemptError(result.problem))
    if not result.HasField("answer"):
        return InternalError(Code.INTERNAL, "an item of an enquiry has no result")
    answer = result.answer
    zones = {
        it.zone: ZonePlaces(
            available=it.available,
            free=it.free,
            taken=it.taken,
            together=it.together if it.HasField("together") else None,
        )
        for it in answer.zones
    }
    classes = tuple(
        ClassPlaces(name=it.name, zone=it.zone, rank=it.rank, available=it.available)
        for it in answer.classes
    )
    return EnquiryAnswer(
        trip=item.trip,
        sale=SaleStatus(answer.sale),
        zones=zones,
        classes=classes,
        version=answer.version,
        legs=wire.from_legs(answer.legs),
        names_id=answer.names_id,
        position=wire.from_position(answer.position),
    )

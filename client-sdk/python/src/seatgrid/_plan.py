"""The dry run of a trip update."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._compatibility import definition_v4_field
from seatgrid._definition import TripUpdate, from_zone_mapping, to_update
from seatgrid._enums import Attribute, Code
from seatgrid._errors import RefusedError
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid._views import HoldInfo, from_hold
from seatgrid.v1 import management_pb2 as pb

_PREVIEW_UPDATE = Method("Management/PreviewUpdate", pb.PreviewUpdateResponse)


@dataclass(frozen=True, slots=True)
class Move:
    hold: HoldInfo
    new_seats: tuple[str, ...]
    #: Empty if the hold fits.
    unfit_reason: str
    #: The kinds of seat, such as ACCESSIBLE, that it gives up for ordinary ones.
    lost_attributes: Attribute = Attribute.NONE


@dataclass(frozen=True, slots=True, kw_only=True)
class AllocationChange:
    """A channel that gets other or fewer places, or a block that loses some of its seats."""

    channel: str
    block_id: UUID | None
    places: int
    new_places: int
    #: Its seats after the update, or the zone of its quota.
    new_seats: tuple[str, ...]
    new_zone: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Retiming:
    """A hold or booking that stays on the trip, but departs or arrives at another time."""

    hold: HoldInfo
    #: Expected times if known, else planned ones.
    departure: datetime | None
    new_departure: datetime | None
    arrival: datetime | None
    new_arrival: datetime | None


@dataclass(frozen=True, slots=True)
class UpdatePlan:
    """What an update would do to the trip's holds, bookings, blocks and channels."""

    #: The version that the plan was made for.
    version: int
    kept: int
    moves: tuple[Move, ...]
    #: Unlike `version`, it stays the same across unaffected sales. 0 before cluster version 4.
    plan_id: int = 0
    allocations: tuple[AllocationChange, ...] = ()
    retimings: tuple[Retiming, ...] = ()
    #: The new name of each zone whose name would change.
    zone_mapping: Mapping[str, str] = field(default_factory=dict, hash=False)
    #: The number of waitlist entries that would lose their stop or zone.
    waitlist_dropped: int = 0

    @property
    def needs_force(self) -> bool:
        """Whether the update would end a hold, booking or block, or shrink an allocation."""
        shrinks = any(it.new_places < it.places for it in self.allocations)
        return shrinks or any(move.unfit_reason for move in self.moves)


async def preview(session: Session, trip: str, update: TripUpdate, timeout: float) -> UpdatePlan:
    request = pb.PreviewUpdateRequest(trip_id=trip, update=to_update(update))
    v4_field = definition_v4_field(request.update)
    pages: list[pb.PreviewUpdateResponse] = []
    while not pages or request.page_token:
        page = await session.call(
            trip, _PREVIEW_UPDATE, request, timeout=timeout, v4_field=v4_field
        )
        pages.append(page)
        request.page_token = page.next_page_token
    if len({page.plan_id or page.version for page in pages}) > 1:
        message = "the trip changed during the preview; freeze its sale first"
        raise RefusedError(Code.VERSION_MISMATCH, message)
    return UpdatePlan(
        version=pages[0].version,
        kept=pages[0].kept,
        moves=tuple(_from_move(it, trip) for page in pages for it in page.moves),
        plan_id=pages[0].plan_id,
        allocations=tuple(_from_allocation(it) for page in pages for it in page.allocations),
        retimings=tuple(_from_retiming(it, trip) for page in pages for it in page.retimings),
        zone_mapping=from_zone_mapping(pages[0].zone_mapping),
        waitlist_dropped=pages[0].waitlist_dropped,
    )


def _from_move(it: pb.Move, trip: str) -> Move:
    lost = Attribute(it.lost_attributes)
    return Move(from_hold(it.hold, trip), tuple(it.new_seats), it.unfit_reason, lost)


def _from_allocation(it: pb.AllocationChange) -> AllocationChange:
    return AllocationChange(
        channel=it.channel,
        block_id=wire.from_optional_id(it.block_id),
        places=it.places,
        new_places=it.new_places,
        new_seats=tuple(it.new_seats),
        new_zone=it.new_zone,
    )


def _from_retiming(it: pb.Retiming, trip: str) -> Retiming:
    return Retiming(
        hold=from_hold(it.hold, trip),
        departure=wire.from_optional_unix_ms(it.departure_ms),
        new_departure=wire.from_optional_unix_ms(it.new_departure_ms),
        arrival=wire.from_optional_unix_ms(it.arrival_ms),
        new_arrival=wire.from_optional_unix_ms(it.new_arrival_ms),
    )

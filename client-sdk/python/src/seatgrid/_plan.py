"""The dry run of a trip update."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._definition import (
    FareClass,
    Stop,
    TripUpdate,
    from_class,
    from_stop,
    from_zone_mapping,
    to_update,
)
from seatgrid._enums import Attribute, Code
from seatgrid._errors import RefusedError
from seatgrid._layout_calls import fit_update
from seatgrid._progress import TripProgress, from_progress
from seatgrid._results import Legs, Ride, Segment
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid._views import HoldInfo, from_hold
from seatgrid.v1 import management_pb2 as pb

_PREVIEW_UPDATE = Method("Management/PreviewUpdate", pb.PreviewUpdateResponse)


@dataclass(frozen=True, slots=True)
class Move:
    hold: HoldInfo
    #: With `new_ride`, those of its first segment.
    new_seats: tuple[str, ...]
    #: Empty if the hold fits. Otherwise the update needs consent, and ends it unless `is_kept`.
    unfit_reason: str
    #: The kinds of seat, such as COMPANION, that it gives up for ordinary ones.
    lost_attributes: Attribute = Attribute.NONE
    #: Among the new stops. None if it does not fit or is joined.
    new_legs: Legs | None = None
    #: The zones of its places before and after the update.
    zones: tuple[str, ...] = ()
    new_zones: tuple[str, ...] = ()
    #: It is a segment that its split booking no longer needs.
    joined: bool = False
    #: What to show for `hold.seats` and `new_seats`, such as "Stalls, row C, seat 12". Empty if
    #: the seats have no labels.
    seat_labels: tuple[str, ...] = ()
    new_seat_labels: tuple[str, ...] = ()
    #: It stays on its seats. Only their names, zones or attributes change.
    same_seats: bool = False
    #: It loses a stop of its ride; see `new_ride`.
    shortened: bool = False
    #: Its ride is over, and its places are gone or needed. It gets no others, and does not end.
    ride_over: bool = False
    #: The move stands for the whole booking, which `displace` keeps. The remaining fields are set
    #: only with it.
    is_kept: bool = False
    #: `None` if its new places are again what was sold.
    new_ride: Ride | None = None
    #: All its places after the update.
    new_segments: tuple[Segment, ...] = ()
    #: It gets no place and is not on board, so `force` ends it.
    ends_if_forced: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ClassCarryOver:
    """The entry of a fare class that gets another zone or other limits, or ends with its zone."""

    old_class: FareClass
    new_class: FareClass | None
    #: It ends, or loses a limit or its sale window in a merge of zones.
    needs_force: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class UnitChange:
    """A party whose new seats break the rule `whole_units`."""

    hold: HoldInfo
    #: It had a table or compartment to itself, and gets open or shared seats instead.
    needs_force: bool
    #: The free seats of its new units.
    unsellable_seats: tuple[str, ...]
    #: See `Move.seat_labels`.
    seat_labels: tuple[str, ...] = ()
    unsellable_seat_labels: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class WaitlistChange:
    """A party that leaves the waitlist."""

    id: UUID
    buyer: str
    quantity: int
    #: Empty if it gets an offer.
    drop_reason: str
    #: The trip could still serve it, but its waitlist is too long.
    needs_force: bool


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
    #: See `Move.seat_labels`.
    new_seat_labels: tuple[str, ...] = ()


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
    """Everything that an update would change."""

    #: The version that the plan was made for.
    version: int
    kept: int
    moves: tuple[Move, ...]
    #: Unlike `version`, it stays the same across unaffected sales.
    plan_id: int = 0
    allocations: tuple[AllocationChange, ...] = ()
    retimings: tuple[Retiming, ...] = ()
    #: The new name of each zone whose name would change.
    zone_mapping: Mapping[str, str] = field(default_factory=dict, hash=False)
    #: The number of items of `waitlist` that are dropped.
    waitlist_dropped: int = 0
    classes: tuple[ClassCarryOver, ...] = field(default=(), hash=False)
    units: tuple[UnitChange, ...] = ()
    waitlist: tuple[WaitlistChange, ...] = ()
    #: The progress and the stops after the update.
    progress: TripProgress | None = None
    stops: tuple[Stop, ...] = ()
    #: How many of the first stops keep their times, because the trip has left them.
    kept_departures: int = 0
    #: The indexes in `stops` of those that the trip has left, and will not have left afterwards.
    reopened_stops: tuple[int, ...] = ()
    #: See `Receipt`. `displaced` is the number with `displace`.
    displaced: int = 0
    seated: int = 0
    #: The number of moves that have `Move.ends_if_forced`.
    ends_if_forced: int = 0
    #: The number of moves that need no more consent than `TripUpdate.shorten_rides`.
    only_shortened: int = 0

    @property
    def needs_force(self) -> bool:
        """Whether the plan has any loss, so that the update needs `displace` or `force`."""
        return (
            any(it.unfit_reason for it in self.moves)
            or any(it.new_places < it.places for it in self.allocations)
            or any(it.needs_force for it in self.classes + self.units + self.waitlist)
        )


async def preview(session: Session, trip: str, update: TripUpdate, timeout: float) -> UpdatePlan:
    request = pb.PreviewUpdateRequest(trip_id=trip, update=to_update(update))
    await fit_update(session, request.update)
    has_file = request.update.layout.HasField("file")
    pages: list[pb.PreviewUpdateResponse] = []
    while not pages or request.page_token:
        page = await session.call(
            trip, _PREVIEW_UPDATE, request, timeout=timeout, has_layout_file=has_file
        )
        pages.append(page)
        request.page_token = page.next_page_token
    if len({page.plan_id for page in pages}) > 1:
        message = "the trip changed during the preview; freeze its sale first"
        raise RefusedError(Code.VERSION_MISMATCH, message)
    return UpdatePlan(
        version=pages[0].version,
        kept=pages[0].kept,
        moves=tuple(_from_move(it) for page in pages for it in page.moves),
        plan_id=pages[0].plan_id,
        allocations=tuple(_from_allocation(it) for page in pages for it in page.allocations),
        retimings=tuple(_from_retiming(it) for page in pages for it in page.retimings),
        zone_mapping=from_zone_mapping(pages[0].zone_mapping),
        waitlist_dropped=pages[0].waitlist_dropped,
        classes=tuple(_from_class(it) for page in pages for it in page.classes),
        units=tuple(_from_unit(it) for page in pages for it in page.units),
        waitlist=tuple(_from_party(it) for page in pages for it in page.waitlist),
        progress=from_progress(pages[0].progress) if pages[0].HasField("progress") else None,
        stops=tuple(map(from_stop, pages[0].stops)),
        kept_departures=pages[0].kept_departures,
        reopened_stops=tuple(pages[0].reopened_stops),
        displaced=pages[0].displaced,
        seated=pages[0].seated,
        ends_if_forced=pages[0].ends_if_forced,
        only_shortened=pages[0].only_shortened,
    )


def _from_move(it: pb.Move) -> Move:
    return Move(
        hold=from_hold(it.hold),
        new_seats=tuple(it.new_seats),
        unfit_reason=it.unfit_reason,
        lost_attributes=Attribute(it.lost_attributes),
        new_legs=wire.from_legs(it.new_legs) if it.HasField("new_legs") else None,
        zones=tuple(it.zones),
        new_zones=tuple(it.new_zones),
        joined=it.joined,
        seat_labels=tuple(it.seat_labels),
        new_seat_labels=tuple(it.new_seat_labels),
        same_seats=it.same_seats,
        shortened=it.shortened,
        ride_over=it.ride_over,
        is_kept=it.is_kept,
        new_ride=wire.from_ride(it.new_ride) if it.HasField("new_ride") else None,
        new_segments=tuple(map(wire.from_segment, it.new_segments)),
        ends_if_forced=it.ends_if_forced,
    )


def _from_class(it: pb.ClassCarryOver) -> ClassCarryOver:
    return ClassCarryOver(
        old_class=from_class(it.old_class),
        new_class=from_class(it.new_class) if it.HasField("new_class") else None,
        needs_force=it.needs_force,
    )


def _from_unit(it: pb.UnitChange) -> UnitChange:
    return UnitChange(
        hold=from_hold(it.hold),
        needs_force=it.needs_force,
        unsellable_seats=tuple(it.unsellable_seats),
        seat_labels=tuple(it.seat_labels),
        unsellable_seat_labels=tuple(it.unsellable_seat_labels),
    )


def _from_party(it: pb.WaitlistChange) -> WaitlistChange:
    return WaitlistChange(
        id=UUID(bytes=it.hold_id),
        buyer=it.buyer_id,
        quantity=it.quantity,
        drop_reason=it.drop_reason,
        needs_force=it.needs_force,
    )


def _from_allocation(it: pb.AllocationChange) -> AllocationChange:
    return AllocationChange(
        channel=it.channel,
        block_id=wire.from_optional_id(it.block_id),
        places=it.places,
        new_places=it.new_places,
        new_seats=tuple(it.new_seats),
        new_zone=it.new_zone,
        new_seat_labels=tuple(it.new_seat_labels),
    )


def _from_retiming(it: pb.Retiming) -> Retiming:
    return Retiming(
        hold=from_hold(it.hold),
        departure=wire.from_optional_unix_ms(it.departure_ms),
        new_departure=wire.from_optional_unix_ms(it.new_departure_ms),
        arrival=wire.from_optional_unix_ms(it.arrival_ms),
        new_arrival=wire.from_optional_unix_ms(it.new_arrival_ms),
    )

"""The results of queries."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._constructors import fast_constructor
from seatgrid._deferred import defer, defer_each, deferrable
from seatgrid._definition import (
    Channel,
    FareClass,
    SaleRules,
    Stop,
    from_channel,
    from_class,
    from_rules,
    from_stop,
)
from seatgrid._enums import Attribute, ChangeKind, HoldState, SeatState
from seatgrid._geometry import Geometry, from_geometry
from seatgrid._progress import TripProgress, from_progress
from seatgrid._results import ExchangeLinks, HoldRef, Legs, Position, Ride, Segment
from seatgrid._suspensions import Suspension, from_suspension
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2, waitlist_pb2


@dataclass(frozen=True, slots=True)
class Totals:
    """Counts each place by its least available leg."""

    capacity: int
    free: int
    held: int
    paying: int
    sold: int
    blocked: int


@dataclass(frozen=True, slots=True)
class DisplacedTotals:
    bookings: int = 0
    #: The members of their parties who lack a place, each booking counted on its worst leg.
    passengers: int = 0


@dataclass(frozen=True, slots=True)
class Seat:
    #: Identifies the seat in a `Change`.
    number: int
    name: str
    zone: str
    state: SeatState
    attributes: Attribute
    deck: int
    #: The row and the position in it, counted from 0 and including aisles.
    row: int | None
    place: int
    rank: int
    #: See `Place.unit`.
    unit: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Owner:
    """A live hold, booking or block."""

    id: UUID
    state: SeatState
    buyer: str
    legs: Legs
    seats: tuple[str, ...]
    #: For general admission.
    zone: str
    quantity: int
    fence: int
    #: For holds. An outage of the shard postpones it without a change.
    expires_at: datetime | None
    #: For blocks.
    reason: str


@deferrable("seats", "owners", "geometry")
@dataclass(frozen=True, slots=True)
class Trip:
    id: str
    title: str
    version: int
    #: Changes when the trip is deleted and opened again, which restarts its versions.
    incarnation: int
    stops: tuple[Stop, ...]
    rules: SaleRules
    frozen: bool
    closed: bool
    cancelled: bool
    totals: Totals
    zones: Mapping[str, Totals]
    #: Empty unless requested.
    seats: tuple[Seat, ...]
    channels: tuple[Channel, ...]
    live_holds: int
    position: Position
    #: The zones that are sold by quantity.
    general_admission: tuple[str, ...] = ()
    #: See `open_trip`.
    source: int = 0
    source_key: str = ""
    #: Only in the snapshots of a watch with `owners`.
    owners: tuple[Owner, ...] = ()
    #: By zone, then cheapest first. Empty with `as_of`. A watch does not update their counts.
    classes: tuple[FareClass, ...] = ()
    #: A hash of the layout's geometry, or 0 if it has none.
    geometry_id: int = 0
    #: `None` unless requested, or if the layout has none.
    geometry: Geometry | None = None
    #: Identifies what the seat names, zones and stop indexes mean. Pass it as `if_names`.
    names_id: int = 0
    #: At the time of the read.
    progress: TripProgress | None = None
    #: Those who lack a place on any remaining leg. 0 with `as_of`. A watch does not update it.
    displaced: DisplacedTotals = field(default_factory=DisplacedTotals)
    #: What is off sale, and why.
    suspensions: tuple[Suspension, ...] = ()


@dataclass(frozen=True, slots=True)
class TripSummary:
    id: str
    shard: int
    #: False while the trip is kept only in serialized form.
    active: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class HoldInfo(HoldRef):
    """The state of a hold or booking."""

    state: HoldState
    buyer: str
    seats: tuple[str, ...]
    zone: str
    quantity: int
    legs: Legs
    granted_at: datetime
    #: Has no effect once the hold is confirmed, released or cancelled.
    expires_at: datetime
    reference: str
    channel: str
    entitlements: Attribute
    fare_class: str = ""
    #: For a split booking: all segments in travel order. `seats` and `legs` are those of one.
    segments: tuple[Segment, ...] = ()
    #: For a later segment of a split booking: the id of the booking.
    split_of: UUID | None = None
    #: For a part of a bundle: the bundle's lead trip. The bundle has the same id.
    bundle_trip: str = ""
    #: If its ride ends at another stop than was sold: `Ride.to_stop`.
    booked_to_stop: str = ""
    #: Its ride was over when an update took its places away. `seats` and `zone` are those that it
    #: had then, and it takes no place in the present layout.
    former_places: bool = False
    #: Set if its places differ from what was sold. `seats`, `zone`, `quantity` and `legs` are then
    #: those of one segment. A booking without any place has none of the first three.
    sold_ride: Ride | None = None
    #: Rises with each change of its state, buyer, places or ride. Pass it as `if_revision`.
    revision: int = 0
    #: Set if it comes from an exchange, or an exchange has replaced any of its places.
    exchange: ExchangeLinks | None = None

    @property
    def ride(self) -> Legs:
        """The legs that it travels on, with or without places."""
        if self.sold_ride is not None:
            return self.sold_ride.legs or self.legs
        parts = self.segments or (self,)
        return Legs(parts[0].legs.start, parts[-1].legs.end)

    @property
    def party_size(self) -> int:
        """How many travel on it, with or without a place."""
        return self.sold_ride.quantity if self.sold_ride else len(self.seats) or self.quantity

    @property
    def displaced(self) -> bool:
        """Whether it lacks a place for the rest of its ride. See `Ride.displaced`."""
        return self.sold_ride is not None and self.sold_ride.displaced


@dataclass(frozen=True, slots=True, kw_only=True)
class WaitlistEntry(HoldRef):
    """A party that is waiting for places."""

    #: From 1. A later entry is served first if the free places fit only that one.
    queue_position: int
    buyer: str
    quantity: int
    zone: str
    adjacent: bool
    legs: Legs
    reference: str
    channel: str
    joined_at: datetime
    fare_class: str = ""
    cheapest_class: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """One change to a seat map. A trip's versions are consecutive."""

    version: int
    kind: ChangeKind
    at: datetime
    hold_id: UUID | None
    buyer: str
    legs: Legs
    seat_numbers: tuple[int, ...]
    #: For general admission.
    zone: str
    quantity: int
    position: Position
    # Watches and the feed set the remaining fields.
    #: The state of these places after the change.
    state: SeatState = SeatState.UNSPECIFIED
    #: The owner's fencing token after the change.
    fence: int = 0
    #: For holds.
    expires_at: datetime | None = None
    #: For TRANSFERRED.
    previous_buyer: str = ""
    #: For blocks.
    reason: str = ""
    #: See `HoldInfo.sold_ride`. A SWAPPED_OUT with places has the one before the swap.
    sold_ride: Ride | None = None


@dataclass(frozen=True, slots=True)
class SeatOwner:
    legs: Legs
    state: SeatState
    hold_id: UUID | None
    buyer: str
    fence: int
    expires_at: datetime | None
    #: For blocks.
    reason: str


@dataclass(frozen=True, slots=True)
class SeatHistory:
    seat: str
    zone: str
    owners: tuple[SeatOwner, ...]
    #: Oldest first, and complete from `from_version` on.
    changes: tuple[Change, ...]
    from_version: int


@dataclass(frozen=True, slots=True, kw_only=True)
class BlockInfo:
    """Places that are withdrawn from sale."""

    #: Needed to unblock the places.
    block_id: UUID
    seats: tuple[str, ...]
    #: For general admission.
    zone: str
    quantity: int
    legs: Legs
    reason: str
    created_at: datetime


_new_change = fast_constructor(Change)
_new_hold = fast_constructor(HoldInfo)
_new_owner = fast_constructor(Owner)
_new_seat = fast_constructor(Seat)
_new_summary = fast_constructor(TripSummary)
_new_totals = fast_constructor(Totals)


def _from_totals(it: pb.Totals) -> Totals:
    return _new_totals(it.capacity, it.free, it.held, it.paying, it.sold, it.blocked)


def _from_seat(it: pb.SeatInfo) -> Seat:
    return _new_seat(
        it.number,
        it.name,
        it.zone,
        wire.from_seat_state(it.state),
        wire.from_attributes(it.attributes),
        it.deck,
        it.row if it.HasField("row") else None,
        it.place,
        it.rank,
        it.unit,
    )


def _from_trip_owner(seats: Sequence[pb.SeatInfo], it: pb.Owner) -> Owner:
    return _new_owner(
        id=UUID(bytes=it.hold_id),
        state=wire.from_seat_state(it.state),
        buyer=it.buyer_id,
        legs=wire.from_legs(it.legs),
        seats=tuple(seats[number].name for number in it.seats),
        zone=it.zone,
        quantity=it.quantity,
        fence=it.fence,
        expires_at=wire.from_optional_unix_ms(it.expires_at_ms),
        reason=it.reason,
    )


def from_trip(trip: pb.GetTripResponse) -> Trip:
    return Trip(
        id=trip.trip_id,
        title=trip.title,
        version=trip.version,
        incarnation=trip.incarnation,
        stops=tuple(map(from_stop, trip.stops)),
        rules=from_rules(trip.rules),
        frozen=trip.frozen,
        closed=trip.closed,
        cancelled=trip.cancelled,
        totals=_from_totals(trip.totals),
        zones={zone.zone: _from_totals(zone.totals) for zone in trip.zones},
        seats=defer_each(_from_seat, trip.seats),
        channels=tuple(map(from_channel, trip.channels)),
        live_holds=trip.live_holds,
        position=wire.from_position(trip.position),
        general_admission=tuple(zone.zone for zone in trip.zones if zone.general_admission),
        source=trip.source,
        source_key=trip.source_key,
        owners=defer_each(partial(_from_trip_owner, trip.seats), trip.owners),
        classes=tuple(map(from_class, trip.classes)),
        geometry_id=trip.geometry_id,
        geometry=defer(from_geometry, trip.geometry) if trip.HasField("geometry") else None,
        names_id=trip.names_id,
        progress=from_progress(trip.progress) if trip.HasField("progress") else None,
        displaced=DisplacedTotals(trip.displaced.bookings, trip.displaced.passengers),
        suspensions=tuple(map(from_suspension, trip.suspensions)),
    )


def from_summary(it: pb.TripSummary) -> TripSummary:
    return _new_summary(it.trip_id, it.shard, it.active)


def from_hold(hold: pb.GetHoldResponse) -> HoldInfo:
    return _new_hold(
        hold.trip_id,
        UUID(bytes=hold.hold_id),
        hold.fence,
        state=wire.from_hold_state(hold.state),
        buyer=hold.buyer_id,
        seats=wire.from_repeated(hold.seats),
        zone=hold.zone,
        quantity=hold.quantity,
        legs=wire.from_legs(hold.legs),
        granted_at=wire.from_unix_ms(hold.granted_at_ms),
        expires_at=wire.from_unix_ms(hold.expires_at_ms),
        reference=hold.reference,
        channel=hold.channel,
        entitlements=wire.from_attributes(hold.entitlements),
        fare_class=hold.fare_class,
        segments=tuple(map(wire.from_segment, hold.segments)) if hold.segments else (),
        split_of=wire.from_optional_id(hold.split_of),
        bundle_trip=hold.bundle_trip_id,
        booked_to_stop=hold.booked_to_stop,
        former_places=hold.former_places,
        sold_ride=wire.from_ride(hold.ride) if hold.HasField("ride") else None,
        revision=hold.revision,
        exchange=wire.from_exchange(hold.exchange) if hold.HasField("exchange") else None,
    )


def from_entry(entry: waitlist_pb2.WaitlistEntry, trip: str) -> WaitlistEntry:
    return WaitlistEntry(
        trip,
        UUID(bytes=entry.hold_id),
        queue_position=entry.queue_position,
        buyer=entry.buyer_id,
        quantity=entry.quantity,
        zone=entry.zone,
        adjacent=entry.adjacent,
        legs=wire.from_legs(entry.legs),
        reference=entry.reference,
        channel=entry.channel,
        joined_at=wire.from_unix_ms(entry.joined_at_ms),
        fare_class=entry.fare_class,
        cheapest_class=entry.cheapest_class,
    )


def from_change(change: pb.Change) -> Change:
    return _new_change(
        version=change.version,
        kind=wire.from_change_kind(change.kind),
        at=wire.from_unix_ms(change.at_ms),
        hold_id=wire.from_optional_id(change.hold_id),
        buyer=change.buyer_id,
        legs=wire.from_legs(change.legs),
        seat_numbers=wire.from_repeated(change.seats),
        zone=change.zone,
        quantity=change.quantity,
        position=wire.from_position(change.position),
        state=wire.from_seat_state(change.state),
        fence=change.fence,
        expires_at=wire.from_optional_unix_ms(change.expires_at_ms),
        previous_buyer=change.previous_buyer_id,
        reason=change.reason,
        sold_ride=wire.from_ride(change.ride) if change.HasField("ride") else None,
    )


def _from_owner(owner: pb.SeatOwner) -> SeatOwner:
    return SeatOwner(
        legs=wire.from_legs(owner.legs),
        state=SeatState(owner.state),
        hold_id=wire.from_optional_id(owner.hold_id),
        buyer=owner.buyer_id,
        fence=owner.fence,
        expires_at=wire.from_optional_unix_ms(owner.expires_at_ms),
        reason=owner.reason,
    )


def from_history(it: pb.ExplainSeatResponse) -> SeatHistory:
    owners, changes = tuple(map(_from_owner, it.owners)), tuple(map(from_change, it.story))
    return SeatHistory(it.seat, it.zone, owners, changes, it.story_from_version)


def from_block(it: management_pb2.BlockInfo) -> BlockInfo:
    return BlockInfo(
        block_id=UUID(bytes=it.block_id),
        seats=tuple(it.seats),
        zone=it.zone,
        quantity=it.quantity,
        legs=wire.from_legs(it.legs),
        reason=it.reason,
        created_at=wire.from_unix_ms(it.created_at_ms),
    )

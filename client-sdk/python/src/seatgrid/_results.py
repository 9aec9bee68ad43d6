"""The results of commands."""

from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple
from uuid import UUID

from seatgrid._enums import Attribute, HoldState, SeatState
from seatgrid._ids import Id, parse_id


class Legs(NamedTuple):
    """A journey between two stops, which are numbered from 0."""

    start: int
    end: int


class Position(NamedTuple):
    """A command's place in its shard's log. Positions sort in execution order."""

    shard: int
    log_index: int


@dataclass(frozen=True, slots=True)
class BlockingSeat:
    """A seat that conflicts with a request."""

    seat: str
    legs: Legs
    state: SeatState


@dataclass(frozen=True, slots=True)
class Segment:
    """The places of a booking between two changes."""

    #: Its id in listings and in the feed. The first segment has the id of the booking.
    id: UUID
    seats: tuple[str, ...]
    legs: Legs
    #: For general admission, which only the segments of a booking with a `Ride` have.
    zone: str = ""
    quantity: int = 0


@dataclass(frozen=True, slots=True)
class RideGroup:
    """The members of a party who were sold the same kind of place."""

    #: The layout may no longer have it.
    zone: str
    quantity: int
    #: The ACCESSIBLE, COMPANION and WOMEN_ONLY attributes of their seats.
    needs: Attribute


@dataclass(frozen=True, slots=True)
class MissingPlaces:
    legs: Legs
    #: How many of the party have no place on each of these legs.
    quantity: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Ride:
    """What was sold to a booking whose places differ from that.

    Its places are its segments, which can leave gaps and differ in size.
    """

    #: The names of the stops that were sold. The trip may no longer have them.
    from_stop: str
    to_stop: str
    #: The part that the trip serves, if any.
    legs: Legs | None
    #: `legs` do not begin at `from_stop`, or do not end at `to_stop`.
    shortened: bool
    #: The size of the party.
    quantity: int
    groups: tuple[RideGroup, ...]
    #: In travel order. Past legs stay listed.
    missing: tuple[MissingPlaces, ...]
    #: The ride is not over, and it lacks a place on a remaining leg or has no `legs`.
    displaced: bool
    #: The zones in which it has places, if these were not sold to it.
    other_zones: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class HoldPlaces:
    """The places that a hold or booking had when a reply was sent."""

    seats: tuple[str, ...]
    #: For general admission.
    zone: str
    quantity: int
    #: In the trip's present list of stops.
    legs: Legs
    #: Whether a trip update or a swap has given it other places than it was granted.
    moved: bool
    #: For a split booking: all segments in travel order. `seats` and `legs` are those of the first.
    segments: tuple[Segment, ...] = ()
    #: See `HoldInfo.sold_ride`.
    sold_ride: Ride | None = None


@dataclass(frozen=True, slots=True, init=False)
class HoldRef:
    """Identifies a hold or booking. Most results about one are also a `HoldRef`."""

    trip: str
    id: UUID
    #: The fencing token that `confirm`, `swap`, `transfer` and `cancel` expect, or 0 for no check.
    fence: int = 0

    def __init__(self, trip: str, id: Id, fence: int = 0) -> None:  # noqa: A002
        object.__setattr__(self, "trip", trip)
        object.__setattr__(self, "id", parse_id("id", id))
        object.__setattr__(self, "fence", fence)


@dataclass(frozen=True, slots=True, kw_only=True)
class ExchangeLinks:
    """How an exchange relates a booking to others."""

    #: The bookings that this one replaces, or will replace once it is confirmed.
    replaces: tuple[HoldRef, ...]
    #: The new bookings of the last exchange that has replaced this one or some of its places.
    replaced_by: tuple[HoldRef, ...]
    #: Whether `rebook` made the exchange of `replaced_by`, or without those the one of `replaces`.
    rebooked: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Held(HoldRef):
    """A granted hold. It expires unless it is confirmed or released."""

    seats: tuple[str, ...]
    expires_at: datetime
    position: Position
    #: Whether an earlier attempt or call with the same id executed the command.
    replayed: bool
    #: Set if the hold names a stop, is split, or its places may have changed since the grant.
    places: HoldPlaces | None = field(default=None, compare=False)
    #: Whether this client lost the reply to an earlier attempt, which explains a replay.
    resent: bool = field(default=False, compare=False)
    #: The class that the places count against, or empty.
    fare_class: str = ""
    #: The hold's state at the time of the reply. After a replay, it can be PAYING or CONFIRMED.
    state: HoldState = field(default=HoldState.HELD, compare=False)

    @property
    def segments(self) -> tuple[Segment, ...]:
        """Empty unless the hold is split. `seats` are then those of the first segment."""
        return self.places.segments if self.places else ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Confirmed(HoldRef):
    """A booking."""

    #: Whether the hold had expired and its seats were reacquired.
    reacquired: bool
    position: Position
    replayed: bool
    #: The places for the ticket. `None` if they are those that the hold was granted.
    places: HoldPlaces | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Changed(HoldRef):
    """A hold or booking after a swap or transfer, with its new fencing token."""

    position: Position
    replayed: bool
    places: HoldPlaces | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Joined(HoldRef):
    """A waitlist entry. Its offer will be a hold with the same id."""

    #: The position in the queue at the time, from 1. `None` if the places were held at once.
    queue_position: int | None
    position: Position
    replayed: bool
    #: The places of the offer, if there is one.
    places: HoldPlaces | None = field(default=None, compare=False)
    #: The class of the offer, if it has one.
    fare_class: str = ""


@dataclass(frozen=True, slots=True)
class Done:
    """The result of a command that returns no data."""

    position: Position
    #: Whether an earlier attempt or call with the same id executed the command.
    replayed: bool


@dataclass(frozen=True, slots=True)
class Extended(Done):
    expires_at: datetime
    places: HoldPlaces | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class PaymentBegun(Done):
    #: The end of the payment window.
    pinned_until: datetime
    places: HoldPlaces | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class Reduced(Done):
    #: Places that are still booked or blocked.
    left: int
    #: What is left of a booking.
    places: HoldPlaces | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class Blocked(Done):
    #: Needed to unblock the places.
    block_id: UUID


@dataclass(frozen=True, slots=True)
class Opened(Done):
    #: Capacity per leg: numbered seats plus general admission.
    places: int
    legs: int


@dataclass(frozen=True, slots=True)
class Batched(Done):
    #: One result per command, in order.
    results: tuple[object, ...]


@dataclass(frozen=True, slots=True)
class Receipt(Done):
    """The result of changing or ending a trip, or of leaving its waitlist."""

    #: The trip's version after the command.
    version: int
    #: Holds, bookings and blocks that got other places.
    moved: int
    #: Holds, bookings and blocks that were ended or archived.
    ended: int
    #: The part of `moved` whose ride was shortened.
    shortened: int = 0
    #: For an update: the part of `moved` that has `Move.ride_over`. For a cancellation: the
    #: bookings of `ended` whose ride was over.
    rides_over: int = 0
    #: The trip's displaced bookings after an update or a cancellation, including earlier ones.
    displaced: int = 0
    #: The bookings that were displaced before an update, and have all their places after it.
    seated: int = 0
    #: The block that an update has made.
    block_id: UUID | None = None

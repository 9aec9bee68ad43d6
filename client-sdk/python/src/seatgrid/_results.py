"""The results of commands."""

from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple
from uuid import UUID

from seatgrid._enums import SeatState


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
class HoldRef:
    """Identifies a hold or booking. Most results about one are also a `HoldRef`."""

    trip: str
    id: UUID
    #: The fencing token that `confirm`, `swap` and `transfer` expect, or 0 to skip the check.
    fence: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Held(HoldRef):
    """A granted hold. It expires unless it is confirmed or released."""

    seats: tuple[str, ...]
    expires_at: datetime
    position: Position
    #: Whether an earlier attempt or call with the same id executed the command.
    replayed: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Confirmed(HoldRef):
    """A booking."""

    #: Whether the hold had expired and its seats were reacquired.
    reacquired: bool
    position: Position
    replayed: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Changed(HoldRef):
    """A hold or booking after a swap or transfer, with its new fencing token."""

    position: Position
    replayed: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Joined(HoldRef):
    """A waitlist entry. Its offer will be a hold with the same id."""

    #: The position in the queue at the time, from 1. `None` if the places were held at once.
    queue_position: int | None
    position: Position
    replayed: bool


@dataclass(frozen=True, slots=True)
class Done:
    """The result of a command that returns no data."""

    position: Position
    #: Whether an earlier attempt or call with the same id executed the command.
    replayed: bool


@dataclass(frozen=True, slots=True)
class Extended(Done):
    expires_at: datetime


@dataclass(frozen=True, slots=True)
class PaymentBegun(Done):
    #: The end of the payment window.
    pinned_until: datetime


@dataclass(frozen=True, slots=True)
class Reduced(Done):
    #: Places that are still booked or blocked.
    left: int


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

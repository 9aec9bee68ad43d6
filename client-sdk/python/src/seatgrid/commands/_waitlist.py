"""Commands that join and leave a waitlist."""

from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._command import Command
from seatgrid._enums import Attribute
from seatgrid._results import HoldRef, Joined, Receipt
from seatgrid._transport import Method
from seatgrid._wire import Duration, Id
from seatgrid.v1 import waitlist_pb2 as pb

_JOIN = Method("Waitlist/JoinWaitlist", pb.JoinWaitlistResponse)
_LEAVE = Method("Waitlist/LeaveWaitlist", pb.LeaveWaitlistResponse)


def join_waitlist(
    trip: str,
    quantity: int,
    *,
    zone: str = "",
    adjacent: bool = False,
    require: Attribute = Attribute.NONE,
    avoid: Attribute = Attribute.NONE,
    prefer: Attribute = Attribute.NONE,
    buyer: str = "",
    ttl: Duration | None = None,
    legs: tuple[int, int] | None = None,
    reference: str = "",
    channel: str = "",
    entitlements: Attribute = Attribute.NONE,
    hold_id: Id | None = None,
) -> Command[Joined]:
    """Waits for places, or holds them at once if they are free. `ttl` starts with the offer."""
    key = wire.to_id("hold_id", hold_id)
    request = pb.JoinWaitlistRequest(
        trip_id=trip,
        hold_id=key.bytes,
        buyer_id=buyer,
        quantity=wire.to_uint("quantity", quantity),
        zone=zone,
        require=require,
        avoid=avoid,
        prefer=prefer,
        adjacent=adjacent,
        legs=wire.to_legs(legs),
        ttl_ms=wire.to_ms("ttl", ttl),
        reference=reference,
        channel=channel,
        entitlements=entitlements,
    )
    return Command(trip, key, (request,), replies.joined, _JOIN, key)


def leave_waitlist(entry: HoldRef, *, command_id: Id | None = None) -> Command[Receipt]:
    """Removes an entry. If it has an offer by then, that is released and `ended` is 1."""
    key = wire.to_id("command_id", command_id)
    request = pb.LeaveWaitlistRequest(
        trip_id=entry.trip, hold_id=entry.id.bytes, command_id=key.bytes
    )
    return Command(entry.trip, key, (request,), replies.receipt, _LEAVE)

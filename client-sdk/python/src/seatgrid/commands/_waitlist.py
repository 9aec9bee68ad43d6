"""Commands that join and leave a waitlist."""

from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._command import Command
from seatgrid._enums import Attribute
from seatgrid._ids import Id, id_or_new
from seatgrid._results import HoldRef, Joined, Receipt
from seatgrid._transport import Method
from seatgrid._wire import Duration
from seatgrid.v1 import waitlist_pb2 as pb

_JOIN = Method("Waitlist/JoinWaitlist", pb.JoinWaitlistResponse, slow_share=0)
_LEAVE = Method("Waitlist/LeaveWaitlist", pb.LeaveWaitlistResponse, slow_share=0)


@checked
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
    from_stop: str = "",
    to_stop: str = "",
    reference: str = "",
    channel: str = "",
    fare_class: str = "",
    cheapest_class: bool = False,
    entitlements: Attribute = Attribute.NONE,
    if_names: int = 0,
    hold_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Joined]:
    """Waits for places, or holds them at once if they are free. `ttl` starts with the offer."""
    key = id_or_new("hold_id", hold_id)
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
        from_stop=from_stop,
        to_stop=to_stop,
        reference=reference,
        channel=channel,
        fare_class=fare_class,
        cheapest_class=cheapest_class,
        entitlements=entitlements,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    return Command(
        trip,
        key,
        (request,),
        replies.joined,
        _JOIN,
        subject=key,
        final_refusal=wire.to_flag("final_refusal", final_refusal),
    )


@checked
def leave_waitlist(entry: HoldRef, *, command_id: Id | None = None) -> Command[Receipt]:
    """Removes an entry. If it has an offer by then, that is released and `ended` is 1."""
    key = id_or_new("command_id", command_id)
    request = pb.LeaveWaitlistRequest(
        trip_id=entry.trip, hold_id=entry.id.bytes, command_id=key.bytes
    )
    return Command(entry.trip, key, (request,), replies.receipt, _LEAVE)

"""Commands that create or change a hold or booking."""

from uuid import UUID

from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._command import Command
from seatgrid._enums import Attribute, LatePolicy
from seatgrid._ids import Id, id_or_new, parse_id
from seatgrid._results import (
    Changed,
    Confirmed,
    Done,
    Extended,
    Held,
    HoldRef,
    PaymentBegun,
    Reduced,
)
from seatgrid._transport import Method
from seatgrid._wire import Duration, Seats
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2

_TRANSFER = Method("Management/Transfer", management_pb2.TransferResponse, slow_share=None)


@checked
def hold(
    trip: str,
    seats: Seats,
    *,
    buyer: str = "",
    ttl: Duration | None = None,
    legs: tuple[int, int] | None = None,
    from_stop: str = "",
    to_stop: str = "",
    reference: str = "",
    channel: str = "",
    after_departure: bool = False,
    after_close: bool = False,
    override_buyer_limit: bool = False,
    fare_class: str = "",
    cheapest_class: bool = False,
    override_rules: bool = False,
    entitlements: Attribute = Attribute.NONE,
    if_names: int = 0,
    hold_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Held]:
    """Holds the named seats, all or none. Defaults to the whole trip and to its hold TTL.

    `from_stop` and `to_stop` select the legs by stop id, station or name. Together with `legs`,
    they make the hold fail with VERSION_MISMATCH unless those legs connect them.

    The places count against `fare_class`, or with `cheapest_class` against the cheapest one that is
    open. `override_rules` skips the selection rules, and the class's limit and sale window.

    `after_close` grants the hold although `set_sale` has closed the sale, for a paid booking that a
    restore has lost.

    `override_buyer_limit` grants it although the buyer then exceeds `max_seats_per_buyer`, for
    places that replace others. They still count.

    `if_names` is the `Trip.names_id` that the seats, zone and legs were chosen from. The hold fails
    with NAMES_CHANGED if an update has changed their meaning. Other commands take it likewise.

    `final_refusal` makes the node store a refusal under `hold_id`, at the cost of a log write. A
    delayed hold with that id, such as one of a crashed process, then cannot be granted afterwards.
    """
    key = id_or_new("hold_id", hold_id)
    request = pb.HoldRequest(
        trip_id=trip,
        hold_id=key.bytes,
        buyer_id=buyer,
        seats=wire.to_names("seats", seats),
        legs=wire.to_legs(legs),
        ttl_ms=wire.to_ms("ttl", ttl),
        from_stop=from_stop,
        to_stop=to_stop,
        reference=reference,
        channel=channel,
        after_departure=after_departure,
        after_close=after_close,
        override_buyer_limit=override_buyer_limit,
        fare_class=fare_class,
        cheapest_class=cheapest_class,
        override_rules=override_rules,
        entitlements=entitlements,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    message = pb.PipelineCommand(hold=request)
    return _new_hold(trip, message, key, hold_id is None, final_refusal)


@checked
def hold_best(
    trip: str,
    quantity: int,
    *,
    zone: str = "",
    adjacent: bool = False,
    require: Attribute = Attribute.NONE,
    avoid: Attribute = Attribute.NONE,
    prefer: Attribute = Attribute.NONE,
    split_seats: bool = False,
    buyer: str = "",
    ttl: Duration | None = None,
    legs: tuple[int, int] | None = None,
    from_stop: str = "",
    to_stop: str = "",
    reference: str = "",
    channel: str = "",
    after_departure: bool = False,
    after_close: bool = False,
    override_buyer_limit: bool = False,
    fare_class: str = "",
    cheapest_class: bool = False,
    override_rules: bool = False,
    entitlements: Attribute = Attribute.NONE,
    if_names: int = 0,
    hold_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Held]:
    """Holds seats that the cluster chooses.

    With `split_seats`, the party changes seats on the way if none are free for the whole ride.
    """
    key = id_or_new("hold_id", hold_id)
    request = pb.HoldBestRequest(
        trip_id=trip,
        hold_id=key.bytes,
        buyer_id=buyer,
        quantity=wire.to_uint("quantity", quantity),
        zone=zone,
        require=require,
        avoid=avoid,
        prefer=prefer,
        adjacent=adjacent,
        split_seats=split_seats,
        legs=wire.to_legs(legs),
        ttl_ms=wire.to_ms("ttl", ttl),
        from_stop=from_stop,
        to_stop=to_stop,
        reference=reference,
        channel=channel,
        after_departure=after_departure,
        after_close=after_close,
        override_buyer_limit=override_buyer_limit,
        fare_class=fare_class,
        cheapest_class=cheapest_class,
        override_rules=override_rules,
        entitlements=entitlements,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    message = pb.PipelineCommand(hold_best=request)
    return _new_hold(trip, message, key, hold_id is None, final_refusal)


@checked
def hold_quantity(
    trip: str,
    zone: str,
    quantity: int,
    *,
    buyer: str = "",
    ttl: Duration | None = None,
    legs: tuple[int, int] | None = None,
    from_stop: str = "",
    to_stop: str = "",
    reference: str = "",
    channel: str = "",
    after_departure: bool = False,
    after_close: bool = False,
    override_buyer_limit: bool = False,
    fare_class: str = "",
    cheapest_class: bool = False,
    override_rules: bool = False,
    if_names: int = 0,
    hold_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Held]:
    """Holds places in a general-admission zone."""
    key = id_or_new("hold_id", hold_id)
    request = pb.HoldQuantityRequest(
        trip_id=trip,
        hold_id=key.bytes,
        buyer_id=buyer,
        zone=zone,
        quantity=wire.to_uint("quantity", quantity),
        legs=wire.to_legs(legs),
        ttl_ms=wire.to_ms("ttl", ttl),
        from_stop=from_stop,
        to_stop=to_stop,
        reference=reference,
        channel=channel,
        after_departure=after_departure,
        after_close=after_close,
        override_buyer_limit=override_buyer_limit,
        fare_class=fare_class,
        cheapest_class=cheapest_class,
        override_rules=override_rules,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    message = pb.PipelineCommand(hold_quantity=request)
    return _new_hold(trip, message, key, hold_id is None, final_refusal)


def _new_hold(
    trip: str,
    message: pb.PipelineCommand,
    key: UUID,
    is_generated: bool,
    final_refusal: bool,
) -> Command[Held]:
    return Command(
        trip,
        key,
        (message,),
        replies.held,
        subject=key,
        is_provisional=is_generated,
        has_generated_id=is_generated,
        final_refusal=wire.to_flag("final_refusal", final_refusal),
    )


@checked
def extend(
    hold: HoldRef,
    ttl: Duration | None = None,
    *,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[Extended]:
    """Extends a hold to `ttl` from now."""
    key, ttl_ms = id_or_new("command_id", command_id), wire.to_ms("ttl", ttl)
    request = pb.ExtendRequest(
        trip_id=hold.trip,
        hold_id=hold.id.bytes,
        command_id=key.bytes,
        ttl_ms=ttl_ms,
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(extend=request)
    return Command(
        hold.trip,
        key,
        (message,),
        replies.extended,
        subject=hold.id,
        is_provisional=command_id is None,
    )


@checked
def begin_payment(
    hold: HoldRef,
    window: Duration | None = None,
    *,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[PaymentBegun]:
    """Keeps a hold from expiring during payment. Call it before charging."""
    key, window_ms = id_or_new("command_id", command_id), wire.to_ms("window", window)
    request = pb.BeginPaymentRequest(
        trip_id=hold.trip,
        hold_id=hold.id.bytes,
        command_id=key.bytes,
        window_ms=window_ms,
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(begin_payment=request)
    return Command(
        hold.trip,
        key,
        (message,),
        replies.payment_begun,
        subject=hold.id,
        is_provisional=command_id is None,
    )


@checked
def confirm(
    hold: HoldRef,
    *,
    late: LatePolicy = LatePolicy.UNSPECIFIED,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[Confirmed]:
    """Turns a hold into a booking. Equal confirms count as one, even from different processes."""
    key = None if command_id is None else parse_id("command_id", command_id)
    request = pb.ConfirmRequest(
        trip_id=hold.trip,
        hold_id=hold.id.bytes,
        command_id=key.bytes if key else None,
        fence=wire.to_uint("fence", hold.fence, 64),
        late=f"LATE_POLICY_{late.name}",
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(confirm=request)
    return Command(hold.trip, key, (message,), replies.confirmed, subject=hold.id)


@checked
def release(hold: HoldRef, *, if_revision: int = 0) -> Command[Done]:
    """Releases a hold and frees its places. Repeating it is harmless."""
    request = pb.ReleaseRequest(
        trip_id=hold.trip,
        hold_id=hold.id.bytes,
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(release=request)
    return Command(hold.trip, None, (message,), replies.released, subject=hold.id)


@checked
def cancel(
    booking: HoldRef,
    *,
    seats: Seats | None = None,
    quantity: int | None = None,
    fence: int | None = None,
    if_names: int = 0,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[Reduced]:
    """Cancels some seats or general-admission places of a booking, or else all of it.

    It fails with HOLD_FENCED if the booking has been transferred or swapped since `booking` got its
    fence. `fence` replaces that token, and 0 skips the check.

    With a `HoldInfo.revision` as `if_revision`, it fails with VERSION_MISMATCH after any change of
    the booking. The other commands on a hold or booking take it likewise.

    For a booking with a `sold_ride`, `seats` must be those of one segment, and `quantity` takes
    those without a place first.
    """
    names, count = wire.to_part(seats, quantity)
    # A whole booking is cancelled only once, so an equal request is a retry.
    key = id_or_new("command_id", command_id) if names or count or command_id else None
    request = pb.CancelRequest(
        trip_id=booking.trip,
        hold_id=booking.id.bytes,
        command_id=key.bytes if key else None,
        seats=names,
        quantity=count,
        fence=wire.to_uint("fence", booking.fence if fence is None else fence, 64),
        if_names=wire.to_uint("if_names", if_names, 64),
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(cancel=request)
    return Command(
        booking.trip,
        key,
        (message,),
        replies.cancelled,
        subject=booking.id,
        is_provisional=key is not None and command_id is None,
    )


@checked
def swap(
    hold: HoldRef,
    give: Seats,
    take: Seats,
    *,
    override_rules: bool = False,
    if_names: int = 0,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[Changed]:
    """Exchanges seats of a hold or booking. The result has the new fencing token.

    A seat in both lists stays. Consecutive swaps of a `batch` can take each other's seats.
    `override_rules` skips the selection rules and the class's limit.
    """
    key = id_or_new("command_id", command_id)
    request = pb.SwapRequest(
        trip_id=hold.trip,
        hold_id=hold.id.bytes,
        command_id=key.bytes,
        fence=wire.to_uint("fence", hold.fence, 64),
        give=wire.to_names("give", give),
        take=wire.to_names("take", take),
        override_rules=override_rules,
        if_names=wire.to_uint("if_names", if_names, 64),
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    message = pb.PipelineCommand(swap=request)
    return Command(
        hold.trip,
        key,
        (message,),
        replies.swapped,
        subject=hold.id,
        is_provisional=command_id is None,
    )


@checked
def transfer(
    booking: HoldRef,
    buyer: str,
    *,
    entitlements: Attribute = Attribute.NONE,
    if_revision: int = 0,
    command_id: Id | None = None,
) -> Command[Changed]:
    """Gives a booking to another buyer. The result has the new fencing token."""
    key = id_or_new("command_id", command_id)
    request = management_pb2.TransferRequest(
        trip_id=booking.trip,
        command_id=key.bytes,
        hold_id=booking.id.bytes,
        buyer_id=buyer,
        fence=wire.to_uint("fence", booking.fence, 64),
        entitlements=entitlements,
        if_revision=wire.to_uint("if_revision", if_revision, 64),
    )
    return Command(booking.trip, key, (request,), replies.transferred, _TRANSFER, booking.id)

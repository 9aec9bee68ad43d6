"""Converts replies to results. A replayed result whose places are gone becomes a refusal."""

from typing import Any, Protocol
from uuid import UUID

from seatgrid._bundles import Bundle, from_bundle
from seatgrid._command import Command
from seatgrid._enums import Code, HoldState
from seatgrid._errors import InternalError, RefusedError
from seatgrid._rebooking import Rebooked, from_rebooked
from seatgrid._results import (
    Batched,
    Blocked,
    Changed,
    Confirmed,
    Done,
    Extended,
    Held,
    HoldPlaces,
    Joined,
    Opened,
    PaymentBegun,
    Receipt,
    Reduced,
)
from seatgrid._wire import (
    from_optional_id,
    from_places,
    from_position,
    from_unix_ms,
)
from seatgrid.v1 import bundles_pb2, management_pb2, seasons_pb2, waitlist_pb2
from seatgrid.v1 import inventory_pb2 as pb

_ENDINGS = {
    HoldState.CANCELLED: (Code.HOLD_CANCELLED, "the booking has been cancelled"),
    HoldState.RELEASED: (Code.HOLD_RELEASED, "the hold has been released"),
    HoldState.EXPIRED: (Code.HOLD_EXPIRED, "the hold has expired"),
    HoldState.UNSPECIFIED: (Code.UNKNOWN_HOLD, "the hold has ended"),
}


class _Promise(Protocol):
    """A response that promises a hold's places."""

    @property
    def state(self) -> int: ...
    @property
    def superseded(self) -> bool: ...
    @property
    def places(self) -> pb.HoldPlaces: ...


class _HasReceipt(Protocol):
    @property
    def receipt(self) -> management_pb2.Receipt: ...


class _HasBundle(Protocol):
    @property
    def bundle(self) -> bundles_pb2.Bundle: ...


def _superseded(code: Code, reason: str, state: HoldState) -> RefusedError:
    error = RefusedError(code, f"the command succeeded earlier, but {reason} since")
    error.replayed = error.superseded = error.is_final = True
    error.state = state
    return error


def _superseded_hold(state: HoldState, if_live: Code = Code.HOLD_FENCED) -> RefusedError:
    code, reason = _ENDINGS.get(state, (if_live, "its places or buyer have changed"))
    return _superseded(code, reason, state)


def _check_current(response: _Promise, if_live: Code = Code.HOLD_FENCED) -> None:
    if response.superseded:
        error = _superseded_hold(HoldState(response.state), if_live)
        error.places = _places(response)
        raise error


def _places(response: _Promise) -> HoldPlaces | None:
    it = response.places
    if not it.HasField("legs") and not it.HasField("ride"):
        return None
    return from_places(it)


def _expect(reply: pb.PipelineReply, kind: str) -> pb.PipelineReply:
    if (found := reply.WhichOneof("reply")) != kind:
        raise InternalError(Code.INTERNAL, f"expected the reply {kind}, got {found}")
    return reply


def _subject(command: Command[Any]) -> UUID:
    assert command.subject is not None, "set by every builder that uses this decoder"
    return command.subject


def held(command: Command[Any], reply: pb.PipelineReply) -> Held:
    it, request = _expect(reply, "held").held, command.messages[0]
    _check_current(it)
    assert isinstance(request, pb.PipelineCommand)
    return Held(
        command.trip,
        _subject(command),
        it.fence,
        seats=tuple(it.seats[:] or request.hold.seats[:]),
        expires_at=from_unix_ms(it.expires_at_ms),
        position=from_position(it.position),
        replayed=it.replayed,
        places=_places(it),
        fare_class=it.fare_class,
        state=HoldState(it.state),
    )


def extended(_: Command[Any], reply: pb.PipelineReply) -> Extended:
    it = _expect(reply, "extended").extended
    _check_current(it)
    return Extended(
        from_position(it.position), it.replayed, from_unix_ms(it.expires_at_ms), _places(it)
    )


def payment_begun(_: Command[Any], reply: pb.PipelineReply) -> PaymentBegun:
    it = _expect(reply, "payment_begun").payment_begun
    _check_current(it)
    return PaymentBegun(
        from_position(it.position), it.replayed, from_unix_ms(it.pinned_until_ms), _places(it)
    )


def confirmed(command: Command[Any], reply: pb.PipelineReply) -> Confirmed:
    it = _expect(reply, "confirmed").confirmed
    # The booking stands, and callers refund the payment on any other code.
    _check_current(it, Code.HOLD_CONFIRMED)
    return Confirmed(
        command.trip,
        _subject(command),
        it.fence,
        reacquired=it.reacquired,
        position=from_position(it.position),
        replayed=it.replayed,
        places=_places(it),
    )


def released(_: Command[Any], reply: pb.PipelineReply) -> Done:
    it = _expect(reply, "released").released
    return Done(from_position(it.position), it.replayed)


def cancelled(_: Command[Any], reply: pb.PipelineReply) -> Reduced:
    it = _expect(reply, "cancelled").cancelled
    return Reduced(from_position(it.position), it.replayed, it.left, _places(it))


def swapped(command: Command[Any], reply: pb.PipelineReply) -> Changed:
    it = _expect(reply, "swapped").swapped
    _check_current(it)
    at = from_position(it.position)
    return Changed(
        command.trip,
        _subject(command),
        it.fence,
        position=at,
        replayed=it.replayed,
        places=_places(it),
    )


def transferred(command: Command[Any], it: management_pb2.TransferResponse) -> Changed:
    _check_current(it)
    at, replayed = from_position(it.receipt.position), it.receipt.replayed
    return Changed(
        command.trip,
        _subject(command),
        it.fence,
        position=at,
        replayed=replayed,
        places=_places(it),
    )


def joined(command: Command[Any], it: waitlist_pb2.JoinWaitlistResponse) -> Joined:
    _check_current(it)
    return Joined(
        command.trip,
        _subject(command),
        queue_position=it.queue_position or None,
        position=from_position(it.receipt.position),
        replayed=it.receipt.replayed,
        places=_places(it),
        fare_class=it.fare_class,
    )


def blocked(command: Command[Any], reply: pb.PipelineReply) -> Blocked:
    it = _expect(reply, "blocked").blocked
    if it.superseded:
        reason = "places of the block have been unblocked or moved"
        raise _superseded(Code.UNKNOWN_BLOCK, reason, HoldState.UNSPECIFIED)
    return Blocked(from_position(it.position), it.replayed, _subject(command))


def unblocked(_: Command[Any], reply: pb.PipelineReply) -> Reduced:
    it = _expect(reply, "unblocked").unblocked
    return Reduced(from_position(it.position), it.replayed, it.left)


def sale_set(_: Command[Any], reply: pb.PipelineReply) -> Done:
    it = _expect(reply, "sale_set").sale_set
    return Done(from_position(it.position), it.replayed)


def opened(_: Command[Any], reply: pb.PipelineReply | pb.OpenTripStreamResponse) -> Opened:
    it = (_expect(reply, "opened") if isinstance(reply, pb.PipelineReply) else reply).opened
    return Opened(from_position(it.position), it.replayed, it.places, it.legs)


def receipt(_: Command[Any], response: _HasReceipt) -> Receipt:
    it = response.receipt
    return Receipt(
        position=from_position(it.position),
        replayed=it.replayed,
        version=it.version,
        moved=it.moved,
        ended=it.ended,
        shortened=it.shortened,
        rides_over=it.rides_over,
        displaced=it.displaced,
        seated=it.seated,
        block_id=from_optional_id(it.block_id),
    )


def batched(command: Command[Any], reply: pb.PipelineReply) -> Batched:
    """A batch is superseded if one of its commands is, unless the batch itself ended that hold."""
    it = _expect(reply, "batch").batch
    if len(it.replies) != len(command.parts):
        raise InternalError(Code.INTERNAL, "the batch has the wrong number of replies")
    ended, results = set(), []
    for part, answer in zip(reversed(command.parts), reversed(it.replies), strict=True):
        response = getattr(answer, answer.WhichOneof("reply") or "problem")
        if part.subject in ended and hasattr(response, "superseded"):
            response.superseded = False
        result = part.decode(part, answer)
        if answer.HasField("released") or (isinstance(result, Reduced) and result.left == 0):
            ended.add(part.subject)
        results.append(result)
    return Batched(from_position(it.position), it.replayed, tuple(reversed(results)))


def bundle_held(_: Command[Any], it: bundles_pb2.HoldBundleResponse) -> Bundle:
    if it.superseded:
        raise _superseded_hold(HoldState(it.bundle.state))
    return from_bundle(it.bundle, replayed=it.replayed)


def exchange_held(command: Command[Any], it: bundles_pb2.HoldExchangeResponse) -> Bundle:
    request = command.messages[0]
    assert isinstance(request, bundles_pb2.HoldExchangeRequest)
    if it.superseded:
        # As for any confirm, HOLD_CONFIRMED tells the caller that the new booking stands.
        if_live = Code.HOLD_CONFIRMED if request.confirm else Code.HOLD_FENCED
        raise _superseded_hold(HoldState(it.bundle.state), if_live)
    return from_bundle(it.bundle, replayed=it.replayed)


def season_held(command: Command[Any], it: seasons_pb2.HoldSeasonResponse) -> Bundle:
    return bundle_held(command, it.held)


def bundle_kept(_: Command[Any], it: _HasBundle) -> Bundle:
    """For a command that promises the bundle's places."""
    if (state := HoldState(it.bundle.state)) in _ENDINGS:
        raise _superseded_hold(state)
    return from_bundle(it.bundle)


def bundle_ended(_: Command[Any], it: _HasBundle) -> Bundle:
    return from_bundle(it.bundle)


def rebooked(command: Command[Any], it: bundles_pb2.RebookResponse) -> Rebooked:
    return from_rebooked(command.trip, it)


def nothing(_: Command[Any], __: object) -> None:
    return None

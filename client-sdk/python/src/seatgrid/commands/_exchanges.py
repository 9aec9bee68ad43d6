"""Commands that replace bookings with others."""

from collections.abc import Iterable
from dataclasses import KW_ONLY, dataclass
from uuid import UUID

from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._arguments import check, checked
from seatgrid._bundles import Bundle
from seatgrid._command import Command
from seatgrid._enums import HoldState
from seatgrid._errors import invalid
from seatgrid._ids import Id, id_or_new, parse_id
from seatgrid._rebooking import Rebooked
from seatgrid._results import Held, HoldRef
from seatgrid._transport import Method
from seatgrid._views import HoldInfo
from seatgrid._wire import Seats
from seatgrid.commands._bundles import BundleParts
from seatgrid.v1 import bundles_pb2 as pb

_HOLD = Method("Bundles/HoldExchange", pb.HoldExchangeResponse)
_REBOOK = Method("Bundles/Rebook", pb.RebookResponse, min_deadline=60.0)


@dataclass(frozen=True, slots=True)
class ReplacedBooking:
    """Selects places of a booking that an exchange replaces, or changes what is checked."""

    booking: HoldRef
    _: KW_ONLY
    #: As in `cancel`. Omit both for the whole booking.
    seats: Seats | None = None
    quantity: int | None = None
    #: These replace the fence and the revision that `booking` has. 0 skips the check.
    fence: int | None = None
    if_revision: int | None = None


@checked
def hold_exchange(
    parts: Iterable[Command[Held]],
    replaces: HoldRef | ReplacedBooking | Iterable[HoldRef | ReplacedBooking],
    *,
    take_blocked: bool = False,
    bundle_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Bundle]:
    """Holds a bundle whose confirm also cancels up to 16 bookings, or does neither.

    `hold_bundle` explains `parts`, which may include places of the bookings in `replaces`. Those
    stay valid until `confirm_bundle`. The other calls for bundles apply too.

    It sends each booking's fence, and the revision of a confirmed `HoldInfo`. It then fails with
    HOLD_FENCED or VERSION_MISMATCH if the booking has changed since.

    `take_blocked` allows named seats that are blocked, and needs the role `inventory-admin`.
    """
    return _build(parts, replaces, take_blocked, bundle_id, final_refusal, confirm=False)


@checked
def exchange(
    parts: Iterable[Command[Held]],
    replaces: HoldRef | ReplacedBooking | Iterable[HoldRef | ReplacedBooking],
    *,
    take_blocked: bool = False,
    bundle_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Bundle]:
    """`hold_exchange` and `confirm_bundle` in one call, for a change that needs no payment."""
    return _build(parts, replaces, take_blocked, bundle_id, final_refusal, confirm=True)


def _build(
    parts: Iterable[Command[Held]],
    replaces: HoldRef | ReplacedBooking | Iterable[HoldRef | ReplacedBooking],
    take_blocked: bool,
    bundle_id: Id | None,
    final_refusal: bool,
    *,
    confirm: bool,
) -> Command[Bundle]:
    key, new = id_or_new("bundle_id", bundle_id), BundleParts(parts, final_refusal)
    bookings = [replaces] if isinstance(replaces, HoldRef | ReplacedBooking) else replaces
    request = pb.HoldExchangeRequest(
        bundle_id=key.bytes,
        parts=new.messages,
        confirm=confirm,
        take_blocked=wire.to_flag("take_blocked", take_blocked),
        replaces=[_to_replaced(f"replaces[{at}]", it) for at, it in enumerate(bookings)],
    )
    if not request.replaces:
        raise invalid("replaces", "an exchange needs at least one booking")
    return Command(
        new.lead_trip,
        key,
        (request,),
        replies.exchange_held,
        _HOLD,
        final_refusal=new.final_refusal,
    )


def _to_replaced(field: str, given: HoldRef | ReplacedBooking) -> pb.ReplacedBooking:
    if not isinstance(given, HoldRef):
        check(field, given, HoldRef | ReplacedBooking)
    it = ReplacedBooking(given) if isinstance(given, HoldRef) else given
    seats, quantity = wire.to_part(it.seats, it.quantity)
    fence = it.booking.fence if it.fence is None else it.fence
    revision = _revision_of(it.booking) if it.if_revision is None else it.if_revision
    return pb.ReplacedBooking(
        trip_id=it.booking.trip,
        hold_id=_id_of(it.booking).bytes,
        seats=seats,
        quantity=quantity,
        fence=wire.to_uint("fence", fence, 64),
        if_revision=wire.to_uint("if_revision", revision, 64),
    )


def _id_of(booking: HoldRef) -> UUID:
    """A listed segment stands for its booking."""
    if isinstance(booking, HoldInfo) and booking.split_of is not None:
        return booking.split_of
    return booking.id


def _revision_of(booking: HoldRef) -> int:
    """A revision from before the confirm could never match, because the confirm raises it."""
    if isinstance(booking, HoldInfo) and booking.state is HoldState.CONFIRMED:
        return booking.revision
    return 0


@checked
def rebook(
    trip: str,
    to: str | Iterable[str] = (),
    *,
    all_bookings: bool = False,
    hold_ids: Iterable[Id] | None = None,
    dry_run: bool = False,
) -> Command[Rebooked]:
    """Exchanges a trip's displaced bookings for places on up to 16 other trips.

    Without `to`, nothing moves and the result has `suggestions`. `all_bookings` moves every booking
    whose ride is not over, and `hold_ids` only those. `dry_run` only plans.

    It needs the role `inventory-admin`. Check `left` of each booking, and `remaining`. After any
    error, call it again: each booking has moved completely or not at all. The call has at least 60
    seconds, unless `call_deadline` is used.
    """
    selected = [] if hold_ids is None else [parse_id("hold_ids", it).bytes for it in hold_ids]
    if hold_ids is not None and not selected:
        raise invalid("hold_ids", "is empty; omit it to select the displaced bookings")
    request = pb.RebookRequest(
        trip_id=trip,
        to_trip_ids=[to] if isinstance(to, str) else list(to),
        all=wire.to_flag("all_bookings", all_bookings),
        dry_run=wire.to_flag("dry_run", dry_run),
        hold_ids=selected,
    )
    return Command(trip, None, (request,), replies.rebooked, _REBOOK)

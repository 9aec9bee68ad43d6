"""Commands for bundles and seasons."""

from collections.abc import Iterable

from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._bundles import Bundle, BundleRef
from seatgrid._command import Command
from seatgrid._enums import LatePolicy
from seatgrid._errors import invalid
from seatgrid._ids import Id, id_or_new
from seatgrid._results import Held
from seatgrid._transport import Method
from seatgrid._wire import Duration
from seatgrid.v1 import bundles_pb2 as pb
from seatgrid.v1 import seasons_pb2
from seatgrid.v1.inventory_pb2 import PipelineCommand

_HOLD = Method("Bundles/HoldBundle", pb.HoldBundleResponse)
_EXTEND = Method("Bundles/ExtendBundle", pb.ExtendBundleResponse)
_BEGIN_PAYMENT = Method("Bundles/BeginBundlePayment", pb.BeginBundlePaymentResponse)
_CONFIRM = Method("Bundles/ConfirmBundle", pb.ConfirmBundleResponse)
_RELEASE = Method("Bundles/ReleaseBundle", pb.ReleaseBundleResponse)
_CANCEL = Method("Bundles/CancelBundle", pb.CancelBundleResponse)
_SET_SEASON = Method("Seasons/SetSeason", seasons_pb2.SetSeasonResponse)
_DELETE_SEASON = Method("Seasons/DeleteSeason", seasons_pb2.DeleteSeasonResponse)
_HOLD_SEASON = Method("Seasons/HoldSeason", seasons_pb2.HoldSeasonResponse)

#: The field of a `BundlePart` for each kind of `PipelineCommand`.
_PART_FIELDS = {"hold": "seats", "hold_best": "best", "hold_quantity": "quantity"}


@checked
def hold_bundle(
    parts: Iterable[Command[Held]], *, bundle_id: Id | None = None, final_refusal: bool = False
) -> Command[Bundle]:
    """Holds places on up to 64 trips, all or none.

    Each part is a `hold`, `hold_best` or `hold_quantity` command for another trip. Its own id is
    not used, so building the bundle again with the same `bundle_id` is a retry. `hold` explains
    `final_refusal`.
    """
    key, new = id_or_new("bundle_id", bundle_id), BundleParts(parts, final_refusal)
    request = pb.HoldBundleRequest(bundle_id=key.bytes, parts=new.messages)
    return Command(
        new.lead_trip, key, (request,), replies.bundle_held, _HOLD, final_refusal=new.final_refusal
    )


class BundleParts:
    """The holds of a new bundle or exchange."""

    def __init__(self, parts: Iterable[Command[Held]], final_refusal: bool) -> None:
        holds = tuple(parts)
        if not holds:
            raise invalid("parts", "a bundle needs at least one part")
        self.messages = [_to_part(f"parts[{at}]", hold) for at, hold in enumerate(holds)]
        self.lead_trip = max(hold.trip for hold in holds)
        is_asked_by_part = any(hold.final_refusal for hold in holds)
        self.final_refusal = wire.to_flag("final_refusal", final_refusal) or is_asked_by_part


def _to_part(field: str, hold: Command[Held]) -> pb.BundlePart:
    message = hold.messages[0] if isinstance(hold, Command) else None
    kind = message.WhichOneof("command") if isinstance(message, PipelineCommand) else None
    if kind not in _PART_FIELDS:
        raise invalid(field, "is not a hold, hold_best or hold_quantity command")
    part = pb.BundlePart()
    request = getattr(part, _PART_FIELDS[kind])
    request.CopyFrom(getattr(message, kind))
    request.ClearField("hold_id")
    return part


@checked
def extend_bundle(
    bundle: BundleRef, ttl: Duration | None = None, *, command_id: Id | None = None
) -> Command[Bundle]:
    """Extends every part to `ttl` from now."""
    key = id_or_new("command_id", command_id)
    request = pb.ExtendBundleRequest(
        trip_id=bundle.trip,
        bundle_id=bundle.bundle_id.bytes,
        command_id=key.bytes,
        ttl_ms=wire.to_ms("ttl", ttl),
    )
    return Command(bundle.trip, key, (request,), replies.bundle_kept, _EXTEND)


@checked
def begin_bundle_payment(
    bundle: BundleRef, window: Duration | None = None, *, command_id: Id | None = None
) -> Command[Bundle]:
    """Keeps every part from expiring during payment. Call it before charging."""
    key = id_or_new("command_id", command_id)
    request = pb.BeginBundlePaymentRequest(
        trip_id=bundle.trip,
        bundle_id=bundle.bundle_id.bytes,
        command_id=key.bytes,
        window_ms=wire.to_ms("window", window),
    )
    return Command(bundle.trip, key, (request,), replies.bundle_kept, _BEGIN_PAYMENT)


@checked
def confirm_bundle(
    bundle: BundleRef, *, late: LatePolicy = LatePolicy.UNSPECIFIED
) -> Command[Bundle]:
    """Confirms every part or none. A refusal is final, and releases the bundle."""
    key = bundle.bundle_id
    request = pb.ConfirmBundleRequest(
        trip_id=bundle.trip, bundle_id=key.bytes, late=f"LATE_POLICY_{late.name}"
    )
    return Command(bundle.trip, None, (request,), replies.bundle_kept, _CONFIRM)


@checked
def release_bundle(bundle: BundleRef) -> Command[Bundle]:
    """Releases every part of a bundle that is not confirmed. Repeating it is harmless."""
    request = pb.ReleaseBundleRequest(trip_id=bundle.trip, bundle_id=bundle.bundle_id.bytes)
    return Command(bundle.trip, None, (request,), replies.bundle_ended, _RELEASE)


@checked
def cancel_bundle(bundle: BundleRef) -> Command[Bundle]:
    """Cancels the remaining parts of a confirmed bundle, except those that were transferred."""
    request = pb.CancelBundleRequest(trip_id=bundle.trip, bundle_id=bundle.bundle_id.bytes)
    return Command(bundle.trip, None, (request,), replies.bundle_ended, _CANCEL)


@checked
def set_season(name: str, trips: Iterable[str]) -> Command[None]:
    """Creates or replaces a season of up to 64 trips that have the same seats and zones."""
    season = seasons_pb2.Season(name=name, trip_ids=wire.to_trips(trips))
    request = seasons_pb2.SetSeasonRequest(season=season)
    return Command(name, None, (request,), replies.nothing, _SET_SEASON)


@checked
def delete_season(name: str) -> Command[None]:
    """Removes a season, but not its trips or tickets. Succeeds if there is none."""
    request = seasons_pb2.DeleteSeasonRequest(name=name)
    return Command(name, None, (request,), replies.nothing, _DELETE_SEASON)


@checked
def hold_season(
    places: Command[Held],
    *,
    trips: Iterable[str] | None = None,
    bundle_id: Id | None = None,
    final_refusal: bool = False,
) -> Command[Bundle]:
    """Holds the same places on all trips of a season, or on those in `trips`, as one bundle.

    `places` is a `hold`, `hold_best` or `hold_quantity` command that has the season's name in
    place of a trip. Its `if_names` takes a `SeasonAvailability.names_id`.
    """
    key, part = id_or_new("bundle_id", bundle_id), _to_part("places", places)
    request = seasons_pb2.HoldSeasonRequest(
        name=places.trip, bundle_id=key.bytes, places=part, trip_ids=wire.to_trips(trips)
    )
    is_final = wire.to_flag("final_refusal", final_refusal) or places.final_refusal
    return Command(
        places.trip, key, (request,), replies.season_held, _HOLD_SEASON, final_refusal=is_final
    )

"""Commands that act on a whole trip."""

from collections.abc import Iterable, Iterator
from datetime import datetime
from functools import partial
from typing import Any, Literal
from uuid import UUID

from seatgrid import _definition as definition
from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._command import Command
from seatgrid._definition import Channel, SaleRules, Stop, TripUpdate
from seatgrid._enums import SaleAction
from seatgrid._errors import invalid
from seatgrid._ids import Id, id_or_new, parse_id, part_id
from seatgrid._layout import FileLayout, Layout, to_layout
from seatgrid._layout_calls import fit_update, split
from seatgrid._plan import UpdatePlan
from seatgrid._results import Batched, Blocked, Done, Opened, Receipt, Reduced
from seatgrid._transport import Method
from seatgrid._wire import Seats
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2 as management

_OPEN_STREAM = Method("Inventory/OpenTripStream", pb.OpenTripStreamResponse)
_UPDATE = Method("Management/UpdateTrip", management.UpdateTripResponse)
_CANCEL = Method("Management/CancelTrip", management.CancelTripResponse)
_DISPLACE = Method("Management/DisplaceTrip", management.CancelTripResponse)
_DELETE = Method("Management/DeleteTrip", management.DeleteTripResponse)
_SET_CHANNEL = Method("Management/SetChannel", management.SetChannelResponse)
_SET_CLASS = Method("Management/SetClass", management.SetClassResponse)
_SET_CLASSES = Method("Management/SetClasses", management.SetClassesResponse)

# A larger layout is streamed, so that it neither delays other commands nor hits the size limit.
_CHUNK_BYTES = 256 << 10


@checked
def open_trip(
    trip: str,
    layout: Layout,
    *,
    title: str = "",
    stops: Iterable[Stop | str] = (),
    rules: SaleRules | None = None,
    source: int = 0,
    source_key: str = "",
    command_id: Id | None = None,
) -> Command[Opened]:
    """Opens a trip for sale, with one leg if it has no stops. An equal request is a retry.

    `source` tags the timetable that the trip comes from, and `source_key` identifies it there.
    """
    key = None if command_id is None else parse_id("command_id", command_id)
    request = pb.OpenTripRequest(
        trip_id=trip,
        command_id=key.bytes if key else None,
        title=title,
        layout=to_layout(layout),
        stops=definition.to_stops(stops),
        rules=definition.to_rules(rules),
        source=wire.to_uint("source", source, 64),
        source_key=source_key,
    )
    if isinstance(layout, FileLayout):
        # A pipeline takes no file, because even a small one can describe a stadium.
        request.layout.file.content, *rest = split(layout.content)
        messages = (
            pb.OpenTripStreamRequest(header=request),
            *(pb.OpenTripStreamRequest(file_content=it) for it in rest),
        )
        return Command(trip, key, messages, replies.opened, _OPEN_STREAM, has_layout_file=True)
    if request.ByteSize() <= _CHUNK_BYTES:
        return Command(trip, key, (pb.PipelineCommand(open_trip=request),), replies.opened)
    chunks = list(_chunks(request))
    request.layout.ClearField("rows")
    header = pb.OpenTripStreamRequest(header=request)
    return Command(trip, key, (header, *chunks), replies.opened, _OPEN_STREAM)


def _chunks(request: pb.OpenTripRequest) -> Iterator[pb.OpenTripStreamRequest]:
    chunk, size = pb.OpenTripStreamRequest(), 0
    for row in request.layout.rows:
        if size >= _CHUNK_BYTES:
            yield chunk
            chunk, size = pb.OpenTripStreamRequest(), 0
        chunk.rows.rows.append(row)
        size += row.ByteSize()
    if chunk.HasField("rows"):
        yield chunk


@checked
def block(
    trip: str,
    seats: Seats = (),
    *,
    zone: str = "",
    quantity: int = 0,
    legs: tuple[int, int] | None = None,
    reason: str = "",
    if_names: int = 0,
    block_id: Id | None = None,
) -> Command[Blocked]:
    """Withdraws free seats, or places of a general-admission zone, from sale.

    `TripUpdate.block` also takes sold ones.
    """
    key = id_or_new("block_id", block_id)
    request = pb.BlockRequest(
        trip_id=trip,
        command_id=key.bytes,
        seats=wire.to_names("seats", seats),
        zone=zone,
        quantity=wire.to_uint("quantity", quantity),
        legs=wire.to_legs(legs),
        reason=reason,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    return Command(
        trip,
        key,
        (pb.PipelineCommand(block=request),),
        replies.blocked,
        subject=key,
        is_provisional=block_id is None,
    )


@checked
def unblock(
    trip: str,
    block_id: Id,
    *,
    seats: Seats | None = None,
    quantity: int | None = None,
    if_names: int = 0,
    command_id: Id | None = None,
) -> Command[Reduced]:
    """Puts some places of a block back on sale, or else all of them."""
    key, subject = id_or_new("command_id", command_id), parse_id("block_id", block_id)
    names, count = wire.to_part(seats, quantity)
    request = pb.UnblockRequest(
        trip_id=trip,
        block_id=subject.bytes,
        command_id=key.bytes,
        seats=names,
        quantity=count,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    message = pb.PipelineCommand(unblock=request)
    return Command(
        trip, key, (message,), replies.unblocked, subject=subject, is_provisional=command_id is None
    )


@checked
def set_sale(trip: str, action: SaleAction, *, command_id: Id | None = None) -> Command[Done]:
    """Pauses, resumes or closes the sale."""
    key = id_or_new("command_id", command_id)
    request = pb.SetSaleRequest(
        trip_id=trip, command_id=key.bytes, action=f"SALE_ACTION_{action.name}"
    )
    return Command(
        trip,
        key,
        (pb.PipelineCommand(set_sale=request),),
        replies.sale_set,
        is_provisional=command_id is None,
    )


@checked
def batch(commands: Iterable[Command[Any]], *, command_id: Id | None = None) -> Command[Batched]:
    """Executes up to 64 commands on one trip, all or none.

    Commands without an id get one that is derived from the batch's, so that building the batch
    again with the same `command_id` is a retry. A command whose `id` has been read keeps it.
    """
    key, parts = id_or_new("command_id", command_id), tuple(commands)
    if not parts:
        raise invalid("commands", "a batch needs at least one command")
    trip = parts[0].trip
    request = pb.BatchRequest(trip_id=trip, command_id=key.bytes)
    for tag, part in enumerate(parts):
        if not isinstance(message := part.messages[0], pb.PipelineCommand):
            raise invalid("commands", f"command {tag} cannot be part of a batch")
        if part.is_provisional:
            _assign_id(part, message, part_id(key, tag))
        request.commands.append(message)
        request.commands[-1].tag = tag
    message = pb.PipelineCommand(batch=request)
    return Command(
        trip,
        key,
        (message,),
        replies.batched,
        parts=parts,
        final_refusal=any(part.final_refusal for part in parts),
    )


def _assign_id(part: Command[Any], message: pb.PipelineCommand, key: UUID) -> None:
    request = getattr(message, str(message.WhichOneof("command")))
    setattr(request, "command_id" if hasattr(request, "command_id") else "hold_id", key.bytes)
    if part.subject == part.key:
        part.subject = key
    part.key, part.is_provisional = key, False


@checked
def update_trip(
    trip: str,
    update: TripUpdate,
    *,
    displace: bool = False,
    force: bool = False,
    if_version: int = 0,
    if_plan: UpdatePlan | int = 0,
    if_names: int = 0,
    command_id: Id | None = None,
) -> Command[Receipt]:
    """Changes a trip and keeps its bookings. It fails with BOOKINGS_AFFECTED if one loses a place.

    `displace` consents to that. Such bookings stay valid, and get the places that become free.
    Unpaid holds and blocks that do not fit end. `force` without `displace` does the same, but ends
    the bookings that get no place and are not on board.

    `if_plan` is a result of `preview_update`, or its `plan_id`. The update then does exactly what
    the plan lists, or fails with VERSION_MISMATCH.
    """
    if isinstance(if_plan, UpdatePlan):
        # On the wire, 0 would apply the update without any check.
        if not if_plan.plan_id:
            raise invalid("if_plan", "has no plan_id; preview the update again")
        if_plan = if_plan.plan_id
    key = id_or_new("command_id", command_id)
    request = management.UpdateTripRequest(
        trip_id=trip,
        command_id=key.bytes,
        update=definition.to_update(update),
        displace=displace,
        # A node of 0.5.0 would ignore `displace`, and end the bookings.
        force=wire.to_flag("force", force) and not displace,
        if_version=wire.to_uint("if_version", if_version, 64),
        if_plan=wire.to_uint("if_plan", if_plan, 64),
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    return Command(
        trip,
        key,
        (request,),
        replies.receipt,
        _UPDATE,
        has_layout_file=isinstance(update.layout, FileLayout),
        prepare=partial(fit_update, update=request.update),
    )


@checked
def cancel_trip(
    trip: str,
    *,
    if_version: int = 0,
    if_incarnation: int = 0,
    not_departed: bool = False,
    ran: bool = False,
    displace: bool = False,
    command_id: Id | None = None,
) -> Command[Receipt]:
    """Ends every hold, booking and block, and closes the sale. The trip stays readable.

    `displace` keeps the bookings and payments instead, without places on the remaining legs.

    With a `Trip`'s version and incarnation, it fails with VERSION_MISMATCH after any change.
    `not_departed` says that the trip never left, so that no ride counts as over. It also applies
    to a trip that is cancelled already. `ran` says the opposite. Once all its times have passed, a
    trip with bookings needs one of the two.
    """
    key = id_or_new("command_id", command_id)
    request = management.CancelTripRequest(
        trip_id=trip,
        command_id=key.bytes,
        if_version=wire.to_uint("if_version", if_version, 64),
        if_incarnation=wire.to_uint("if_incarnation", if_incarnation, 64),
        not_departed=not_departed,
        ran=ran,
    )
    method = _DISPLACE if wire.to_flag("displace", displace) else _CANCEL
    return Command(trip, key, (request,), replies.receipt, method)


@checked
def delete_trip(
    trip: str, *, archive: bool = False, force: bool = False, command_id: Id | None = None
) -> Command[Receipt]:
    """Removes a trip. `force` is needed if it has holds or bookings."""
    key = id_or_new("command_id", command_id)
    request = management.DeleteTripRequest(
        trip_id=trip, command_id=key.bytes, archive=archive, force=force
    )
    return Command(trip, key, (request,), replies.receipt, _DELETE)


@checked
def set_channel(
    trip: str, channel: Channel, *, if_names: int = 0, command_id: Id | None = None
) -> Command[Receipt]:
    """Creates or replaces a sales channel. A channel with only a name is removed."""
    key = id_or_new("command_id", command_id)
    request = management.SetChannelRequest(
        trip_id=trip,
        command_id=key.bytes,
        channel=definition.to_channel(channel),
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    return Command(trip, key, (request,), replies.receipt, _SET_CHANNEL)


@checked
def set_class(
    trip: str,
    name: str,
    *,
    zone: str = "",
    limit: int | None = None,
    legs: tuple[int, int] | None = None,
    unlimited: bool = False,
    rank: int | None = None,
    nested: bool | None = None,
    opens_at: datetime | Literal[0] | None = None,
    closes_at: datetime | Literal[0] | None = None,
    closed: bool | None = None,
    remove: bool = False,
    if_names: int = 0,
    command_id: Id | None = None,
) -> Command[Receipt]:
    """Creates, changes or removes a fare class of one zone, or of all zones together.

    `None` keeps a setting. `limit` counts places per leg, on `legs` or else on all. A lower `rank`
    is cheaper, and a new class is the dearest. A `nested` class may also sell the places of cheaper
    nested ones. A time of 0 removes that bound of the sale window. `closed` stops or resumes new
    holds, on `legs` or else on all.
    """
    key = id_or_new("command_id", command_id)
    request = management.SetClassRequest(
        trip_id=trip,
        command_id=key.bytes,
        name=name,
        zone=zone,
        limit=None if limit is None else wire.to_uint("limit", limit),
        legs=wire.to_legs(legs),
        unlimited=unlimited,
        rank=None if rank is None else wire.to_uint("rank", rank),
        opens_at_ms=wire.to_changed_time("opens_at", opens_at),
        closes_at_ms=wire.to_changed_time("closes_at", closes_at),
        remove=remove,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    if nested is not None:
        request.nested = nested
    if closed is not None:
        request.closed = closed
    return Command(trip, key, (request,), replies.receipt, _SET_CLASS)


@checked
def set_classes(
    trip: str,
    commands: Iterable[Command[Receipt]],
    *,
    replace: bool = False,
    if_names: int = 0,
    command_id: Id | None = None,
) -> Command[Receipt]:
    """Applies commands from `commands.set_class` in order, all or none.

    `replace` removes all classes first.
    """
    key = id_or_new("command_id", command_id)
    request = management.SetClassesRequest(
        trip_id=trip,
        command_id=key.bytes,
        replace=replace,
        if_names=wire.to_uint("if_names", if_names, 64),
    )
    for change in commands:
        if not isinstance(message := change.messages[0], management.SetClassRequest):
            raise invalid("commands", "must be made by commands.set_class")
        request.changes.append(message)
    return Command(trip, key, (request,), replies.receipt, _SET_CLASSES)

"""Commands that act on a whole trip."""

from collections.abc import Iterable, Iterator
from typing import Any

from grpclib.const import Cardinality

from seatgrid import _definition as definition
from seatgrid import _replies as replies
from seatgrid import _wire as wire
from seatgrid._command import Command
from seatgrid._definition import Channel, Layout, SaleRules, Stop, TripUpdate
from seatgrid._enums import SaleAction
from seatgrid._errors import invalid
from seatgrid._results import Batched, Blocked, Done, Opened, Receipt, Reduced
from seatgrid._transport import Method
from seatgrid._wire import Id, Seats
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2 as management

_OPEN_STREAM = Method(
    "Inventory/OpenTripStream", pb.OpenTripStreamResponse, Cardinality.STREAM_UNARY
)
_UPDATE = Method("Management/UpdateTrip", management.UpdateTripResponse)
_CANCEL = Method("Management/CancelTrip", management.CancelTripResponse)
_DELETE = Method("Management/DeleteTrip", management.DeleteTripResponse)
_SET_CHANNEL = Method("Management/SetChannel", management.SetChannelResponse)

# A larger layout is streamed, so that it neither delays other commands nor hits the size limit.
_CHUNK_BYTES = 256 << 10


def open_trip(
    trip: str,
    layout: Layout,
    *,
    title: str = "",
    stops: Iterable[Stop | str] = (),
    rules: SaleRules | None = None,
    command_id: Id | None = None,
) -> Command[Opened]:
    """Opens a trip for sale, with one leg if it has no stops. An equal request is a retry."""
    key = None if command_id is None else wire.to_id("command_id", command_id)
    request = pb.OpenTripRequest(
        trip_id=trip,
        command_id=key.bytes if key else None,
        title=title,
        layout=definition.to_layout(layout),
        stops=map(definition.to_stop, stops),
        rules=definition.to_rules(rules),
    )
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


def block(
    trip: str,
    seats: Seats = (),
    *,
    zone: str = "",
    quantity: int = 0,
    legs: tuple[int, int] | None = None,
    reason: str = "",
    block_id: Id | None = None,
) -> Command[Blocked]:
    """Withdraws free seats, or places of a general-admission zone, from sale."""
    key = wire.to_id("block_id", block_id)
    request = pb.BlockRequest(
        trip_id=trip,
        command_id=key.bytes,
        seats=wire.to_names(seats),
        zone=zone,
        quantity=wire.to_uint("quantity", quantity),
        legs=wire.to_legs(legs),
        reason=reason,
    )
    return Command(trip, key, (pb.PipelineCommand(block=request),), replies.blocked, subject=key)


def unblock(
    trip: str,
    block_id: Id,
    *,
    seats: Seats | None = None,
    quantity: int | None = None,
    command_id: Id | None = None,
) -> Command[Reduced]:
    """Puts some places of a block back on sale, or else all of them."""
    key, subject = wire.to_id("command_id", command_id), wire.to_id("block_id", block_id)
    names, count = wire.to_part(seats, quantity)
    request = pb.UnblockRequest(
        trip_id=trip, block_id=subject.bytes, command_id=key.bytes, seats=names, quantity=count
    )
    message = pb.PipelineCommand(unblock=request)
    return Command(trip, key, (message,), replies.unblocked, subject=subject)


def set_sale(trip: str, action: SaleAction, *, command_id: Id | None = None) -> Command[Done]:
    """Pauses, resumes or closes the sale."""
    key = wire.to_id("command_id", command_id)
    request = pb.SetSaleRequest(
        trip_id=trip, command_id=key.bytes, action=f"SALE_ACTION_{action.name}"
    )
    return Command(trip, key, (pb.PipelineCommand(set_sale=request),), replies.sale_set)


def batch(commands: Iterable[Command[Any]], *, command_id: Id | None = None) -> Command[Batched]:
    """Executes up to 64 commands on one trip, all or none."""
    key, parts = wire.to_id("command_id", command_id), tuple(commands)
    if not parts:
        raise invalid("commands", "a batch needs at least one command")
    trip = parts[0].trip
    request = pb.BatchRequest(trip_id=trip, command_id=key.bytes)
    for tag, part in enumerate(parts):
        if not isinstance(message := part.messages[0], pb.PipelineCommand):
            raise invalid("commands", f"command {tag} cannot be part of a batch")
        request.commands.append(message)
        request.commands[-1].tag = tag
    return Command(trip, key, (pb.PipelineCommand(batch=request),), replies.batched, parts=parts)


def update_trip(
    trip: str,
    update: TripUpdate,
    *,
    force: bool = False,
    if_version: int = 0,
    command_id: Id | None = None,
) -> Command[Receipt]:
    """Changes a trip and keeps its bookings. `force` ends those that no longer fit."""
    key = wire.to_id("command_id", command_id)
    request = management.UpdateTripRequest(
        trip_id=trip,
        command_id=key.bytes,
        update=definition.to_update(update),
        force=force,
        if_version=wire.to_uint("if_version", if_version, 64),
    )
    return Command(trip, key, (request,), replies.receipt, _UPDATE)


def cancel_trip(trip: str, *, command_id: Id | None = None) -> Command[Receipt]:
    """Ends every hold, booking and block, and closes the sale. The trip stays readable."""
    key = wire.to_id("command_id", command_id)
    request = management.CancelTripRequest(trip_id=trip, command_id=key.bytes)
    return Command(trip, key, (request,), replies.receipt, _CANCEL)


def delete_trip(
    trip: str, *, archive: bool = False, force: bool = False, command_id: Id | None = None
) -> Command[Receipt]:
    """Removes a trip. `force` is needed if it has holds or bookings."""
    key = wire.to_id("command_id", command_id)
    request = management.DeleteTripRequest(
        trip_id=trip, command_id=key.bytes, archive=archive, force=force
    )
    return Command(trip, key, (request,), replies.receipt, _DELETE)


def set_channel(trip: str, channel: Channel, *, command_id: Id | None = None) -> Command[Receipt]:
    """Creates or replaces a sales channel. A channel with only a name is removed."""
    key = wire.to_id("command_id", command_id)
    request = management.SetChannelRequest(
        trip_id=trip, command_id=key.bytes, channel=definition.to_channel(channel)
    )
    return Command(trip, key, (request,), replies.receipt, _SET_CHANNEL)

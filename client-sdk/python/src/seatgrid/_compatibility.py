"""Keeps requests from nodes that would silently ignore some of their fields."""

from google.protobuf.message import Message

from seatgrid._connection import Connection
from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed, lost
from seatgrid._transport import Metadata, Method
from seatgrid.v1 import management_pb2 as pb
from seatgrid.v1.inventory_pb2 import GetTripResponse, OpenTripRequest

GET_TRIP = Method("Inventory/GetTrip", GetTripResponse)
LIST_BLOCKS = Method("Management/ListBlocks", pb.ListBlocksResponse)

_STOP_FIELDS = ("id", "station", "platform", "expected_arrival_ms", "expected_departure_ms")


def first_set(message: Message, *names: str) -> str:
    """The first of the named fields that has a value, or an empty string."""
    for name in names:
        if getattr(message, name):
            return name
    return ""


def definition_v4_field(definition: OpenTripRequest | pb.TripUpdate) -> str:
    """A field of a trip's definition that needs cluster version 4, or an empty string."""
    if any(first_set(stop, *_STOP_FIELDS) for stop in definition.stops):
        return "stops"
    if rule := first_set(definition.rules, "whole_units", "no_single_gaps"):
        return rule
    if any(place.unit for row in definition.layout.rows for place in row.places):
        return "unit"
    if isinstance(definition, pb.TripUpdate) and definition.zone_mapping:
        return "zone_mapping"
    return first_set(definition, "source_key")


def update_v7_field(update: pb.TripUpdate) -> str:
    """A field of an update that needs cluster version 7, or an empty string."""
    if update.HasField("departed_stops"):
        return "departed_stops"
    return first_set(update, "keep_past_departures", "shorten_rides")


async def require_v4(
    connection: Connection, trip: str, field: str, timeout: float, metadata: Metadata
) -> None:
    """Fails if a node predates cluster version 4. Later nodes check the active version themselves.

    Booking credentials cannot read a node's status, so this calls a method of that version.
    """
    request = pb.ListBlocksRequest(trip_id=trip, page_size=1)
    try:
        await connection.unary(LIST_BLOCKS, [request], timeout, metadata)
    except AttemptError as failure:
        if failure.may_have_executed:
            raise lost(str(failure), sent=False) from None
        if failure.is_unimplemented:
            reason = f"needs cluster version 4, which {connection.address} does not support"
            outdated = failed(Code.INVALID_ARGUMENT, f"{field}: {reason}", sent=False)
            outdated.problem.field = field
            raise outdated from None
        if failure.code is not Code.TRIP_NOT_FOUND:
            raise

"""Reads of a trip or a hold, which can name a position that they must include."""

from typing import TypeVar

from google.protobuf.message import Message

from seatgrid import _wire as wire
from seatgrid._arguments import check
from seatgrid._errors import invalid
from seatgrid._session import Session
from seatgrid._topology import shard_of
from seatgrid._transport import Method
from seatgrid.v1.inventory_pb2 import GetHoldRequest, GetTripRequest

R = TypeVar("R", bound=Message)


async def read(
    session: Session,
    method: Method[R],
    request: GetTripRequest | GetHoldRequest,
    after: tuple[int, int] | None,
    timeout: float | None = None,
) -> R:
    trip = request.trip_id
    request.min_position = await min_position(session, trip, after)
    any_replica = request.min_position > 0
    return await session.call(trip, method, request, timeout=timeout, any_replica=any_replica)


async def min_position(session: Session, trip: str, after: tuple[int, int] | None) -> int:
    """The index of a position, which must belong to the trip's shard; 0 for none."""
    if after is None:
        return 0
    check("after", after, tuple[int, int])
    index = wire.to_uint("after", after[1], 64)
    shard = shard_of(trip, len((await session.connect()).shards))
    if after[0] != shard:
        raise invalid("after", f"belongs to shard {after[0]}, but the trip to shard {shard}")
    return index

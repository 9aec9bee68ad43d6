"""Refuses nodes of a release that would ignore fields of this client's requests."""

from seatgrid._connection import Connection
from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed
from seatgrid._transport import Method
from seatgrid.v1.cluster_pb2 import GetTopologyResponse
from seatgrid.v1.inventory_pb2 import EnquireRequest, EnquireResponse

_OLDEST_RELEASE = "0.5.0"
_ENQUIRE = Method("Inventory/Enquire", EnquireResponse)


async def is_too_old(connection: Connection, view: GetTopologyResponse, timeout: float) -> bool:
    """Whether the node that has sent `view` is too old. Raises if it no longer answers."""
    if view.cluster_uid:
        return False
    # A supported node lacks the uid only while it starts. It then still knows `Enquire`, which came
    # with the same release. Its status would say more, but booking credentials cannot read that.
    try:
        await connection.unary(_ENQUIRE, [EnquireRequest()], timeout)
    except AttemptError as failure:
        if failure.is_lost:
            raise
        return failure.is_unimplemented
    return False


def too_old(connection: Connection) -> AttemptError:
    reason = f"the node at {connection.address} is too old"
    message = f"{reason}; the oldest release that works is {_OLDEST_RELEASE}"
    failure = failed(Code.INVALID_ARGUMENT, message, sent=False)
    failure.problem.field = "endpoints"
    return failure

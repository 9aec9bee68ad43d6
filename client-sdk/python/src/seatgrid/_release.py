"""Tells the user when a node's release is the cause of a failure."""

from seatgrid._connection import Connection
from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed
from seatgrid._transport import Method
from seatgrid.v1.cluster_pb2 import GetTopologyResponse
from seatgrid.v1.inventory_pb2 import EnquireRequest, EnquireResponse

_OLDEST_RELEASE = "0.5.0"
_ENQUIRE = Method("Inventory/Enquire", EnquireResponse)


async def is_too_old(connection: Connection, view: GetTopologyResponse, timeout: float) -> bool:
    """Whether the node that has sent `view` would ignore fields of this client's requests."""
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


def explain_file_refusal(refusal: AttemptError) -> AttemptError:
    """Names the cause if a node has refused a request because it cannot read layout files."""
    problem = refusal.problem
    # Such a node sees a layout without zones, or a chunk without content. A node that reads files
    # always says which file is invalid.
    saw_empty_layout = refusal.code is Code.INVALID_LAYOUT and not problem.HasField("layout_file")
    saw_empty_chunk = refusal.code is Code.INVALID_ARGUMENT and problem.field == "part"
    if not (saw_empty_layout or saw_empty_chunk or refusal.is_unimplemented):
        return refusal
    message = "layout: the node cannot read layout files; upgrade all nodes to 0.6.0 or later"
    explained = failed(Code.INVALID_ARGUMENT, message)
    explained.problem.field = "layout"
    explained.problem.is_final = refusal.is_final
    return explained

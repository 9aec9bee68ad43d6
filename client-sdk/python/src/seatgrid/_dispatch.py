"""Puts an attempt on the wire: into a node's pipeline, or as a unary call."""

import asyncio
from collections.abc import AsyncIterator, Coroutine, Iterator
from contextlib import asynccontextmanager, nullcontext
from typing import Any

from google.protobuf.descriptor import MethodDescriptor
from google.protobuf.message_factory import GetMessageClass

from seatgrid._attempt import Attempt
from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed, lost, queue_full
from seatgrid._node import Node
from seatgrid._options import Options
from seatgrid._transport import Method
from seatgrid.v1 import inventory_pb2 as pb

# The node's request limit, less the command's envelope.
_MAX_COMMAND_BYTES = (4 << 20) - 128


def _unary_forms() -> Iterator[tuple[str, tuple[Method[Any], str]]]:
    """Matches the fields of a pipeline with the RPCs by their message types."""
    service = pb.DESCRIPTOR.services_by_name["Inventory"]
    rpcs: dict[object, MethodDescriptor] = {it.input_type: it for it in service.methods}
    replies = {it.message_type: it.name for it in pb.PipelineReply.DESCRIPTOR.fields}
    for command in pb.PipelineCommand.DESCRIPTOR.oneofs_by_name["command"].fields:
        rpc = rpcs[command.message_type]
        method = Method(f"Inventory/{rpc.name}", GetMessageClass(rpc.output_type))
        # Some responses only wrap the message that the pipeline returns.
        reply = replies.get(rpc.output_type) or replies[rpc.output_type.fields[0].message_type]
        yield command.name, (method, reply)


#: For each kind of `PipelineCommand`: its unary method, and the field of its `PipelineReply`.
UNARY_FORMS = dict(_unary_forms())


def dispatch(attempt: Attempt, node: Node, options: Options) -> None:
    """Starts an attempt. A direct command needs no task."""
    is_pipelined = attempt.request.method is None and not attempt.is_forwarded
    if is_pipelined and not node.foreign_reason:
        _submit(attempt, node)
    else:
        _start(attempt, node, _run(attempt, node, options))


def _start(attempt: Attempt, node: Node, run: Coroutine[Any, Any, None]) -> None:
    def end_if_cancelled(task: asyncio.Task[None]) -> None:
        if task.cancelled():
            attempt.end(failure=lost("the connection was closed", sent=attempt.is_sent))

    attempt.connection = node.connections.for_attempt()
    task = node.start(run)
    task.add_done_callback(end_if_cancelled)
    attempt.withdraw = lambda _: task.cancel()


def _submit(attempt: Attempt, node: Node) -> None:
    pipeline, size = node.pipeline(), attempt.request.messages[0].ByteSize()
    if size <= _MAX_COMMAND_BYTES:
        pipeline.submit(attempt, size)
    else:
        message = f"the command is {size} bytes; the limit is {_MAX_COMMAND_BYTES}"
        attempt.connection = pipeline.connection
        attempt.end(failure=failed(Code.TOO_LARGE, message, sent=False))


async def _run(attempt: Attempt, node: Node, options: Options) -> None:
    request = attempt.request
    try:
        node.check_cluster()
        if not attempt.is_open:
            return
        if request.method is None and not attempt.is_forwarded:
            _submit(attempt, node)
            return
        async with _window(attempt, options) if request.method is None else nullcontext():
            reply = await _unary(attempt, node)
    except AttemptError as failure:
        if failure.sent and not failure.is_lost:
            attempt.connection.note_reply()
        attempt.end(failure=failure)
    else:
        attempt.connection.note_reply()
        attempt.end(reply)


@asynccontextmanager
async def _window(attempt: Attempt, options: Options) -> AsyncIterator[None]:
    """Applies the limits of a pipeline to a forwarded command."""
    connection = attempt.connection
    if connection.waiting >= options.max_waiting:
        raise queue_full(connection.waiting, connection.address)
    connection.waiting += 1
    attempt.is_queued = True
    try:
        await connection.window.acquire()
    finally:
        connection.waiting -= 1
        attempt.is_queued = False
    try:
        yield
    finally:
        connection.window.release()


async def _unary(attempt: Attempt, node: Node) -> object:
    def on_send() -> None:
        # The node may have named its cluster while this attempt waited or connected.
        node.check_cluster()
        attempt.note_sent()

    request, connection, timeout = attempt.request, attempt.connection, _time_left(attempt)
    metadata = node.dialer.metadata(
        forward=attempt.is_forwarded, resent=attempt.is_resent, traceparent=request.traceparent
    )
    if request.method is not None:
        return await connection.unary(request.method, request.messages, timeout, metadata, on_send)
    command = request.messages[0]
    kind = str(command.WhichOneof("command"))
    method, field = UNARY_FORMS[kind]
    messages = [getattr(command, kind)]
    response = await connection.unary(method, messages, timeout, metadata, on_send)
    reply = pb.PipelineReply()
    wrapped = getattr(reply, field)
    wrapped.CopyFrom(response if type(response) is type(wrapped) else getattr(response, field))
    return reply


def _time_left(attempt: Attempt) -> float:
    return attempt.request.deadline - asyncio.get_running_loop().time()

"""Multiplexes the commands for one node over a `Pipeline` stream."""

import asyncio
import math
from collections import deque
from dataclasses import dataclass
from typing import NoReturn, TypeAlias

from google.protobuf.message import Message
from grpclib.client import Stream
from grpclib.const import Cardinality

from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed, lost
from seatgrid._options import Options
from seatgrid._tasks import backoff, race
from seatgrid._trace import current_traceparent
from seatgrid._transport import Connection, Method
from seatgrid.v1 import inventory_pb2 as pb

_Stream: TypeAlias = Stream[Message, pb.PipelineResponse]

_PIPELINE = Method("Inventory/Pipeline", pb.PipelineResponse, Cardinality.STREAM_STREAM)
_MAX_MESSAGE_BYTES = 256 << 10
# The node's request limit, less the command's envelope.
_MAX_COMMAND_BYTES = (4 << 20) - 128
_MAX_UINT32 = (1 << 32) - 1
_MIN_SWEEP_INTERVAL = 0.02
# A message costs the client and the node far more than a command. With this many commands in
# flight, more are likely to follow, so the next message waits briefly for them.
_BUSY_IN_FLIGHT = 4
_LINGER = 0.001


@dataclass(slots=True)
class _Slot:
    reply: asyncio.Future[pb.PipelineReply]
    command: pb.PipelineCommand
    size: int
    resent: bool
    #: The call's deadline while the command waits, and the attempt's once it is sent.
    until: float
    traceparent: str

    def fail(self, error: AttemptError) -> None:
        if not self.reply.done():
            # Each caller gets its own exception, because raising one extends its traceback.
            self.reply.set_exception(AttemptError(error.problem, sent=error.sent))


class Pipeline:
    """Sends concurrent commands together, and matches the replies by tag."""

    def __init__(self, connection: Connection, options: Options) -> None:
        self._connection = connection
        self._options = options
        self._loop = asyncio.get_running_loop()
        self._waiting: deque[_Slot] = deque()
        self._in_flight: dict[int, _Slot] = {}
        self._tag = 0
        self._has_work = asyncio.Event()
        self._is_stalled = asyncio.Event()
        self._last_reply_at = 0.0
        self._failures = 0
        self._task: asyncio.Task[None] | None = None
        # One timer serves all commands, which is much cheaper than one for each.
        self._timer: asyncio.TimerHandle | None = None
        self._sweep_at = math.inf

    def submit(
        self, command: pb.PipelineCommand, resent: bool, deadline: float
    ) -> asyncio.Future[pb.PipelineReply]:
        size = command.ByteSize()
        if size > _MAX_COMMAND_BYTES:
            message = f"the command is {size} bytes; the limit is {_MAX_COMMAND_BYTES}"
            raise failed(Code.TOO_LARGE, message)
        if len(self._waiting) >= self._options.max_waiting:
            message = f"{len(self._waiting)} commands are waiting for {self._connection.address}"
            raise failed(Code.OVERLOADED, message, sent=False)
        slot = _Slot(
            self._loop.create_future(), command, size, resent, deadline, current_traceparent()
        )
        self._waiting.append(slot)
        self._has_work.set()
        self._sweep_by(deadline)
        if self._task is None:
            self._task = self._loop.create_task(self._run())
        return slot.reply

    def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
        if self._timer is not None:
            self._timer.cancel()
        self._fail_all(lost("the connection was closed", sent=False))

    async def _run(self) -> None:
        while self._waiting:
            try:
                await race(self._serve())
            except AttemptError as error:
                self._fail_all(error)
            await asyncio.sleep(backoff(self._failures))
            self._failures += 1
        self._task = None

    async def _serve(self) -> NoReturn:
        self._is_stalled.clear()
        async with self._connection.stream(_PIPELINE) as stream:
            # Commands wait until the node has accepted the stream, so a rejection is not in doubt.
            await race(self._open(stream), timeout=self._options.connect_timeout)
            self._last_reply_at = self._loop.time()
            await race(self._read(stream), self._write(stream), self._is_stalled.wait())
            raise lost(f"the stream to {self._connection.address} ended", sent=True)

    @staticmethod
    async def _open(stream: _Stream) -> None:
        await stream.send_request()
        await stream.recv_initial_metadata()

    async def _write(self, stream: _Stream) -> object:
        while True:
            if self._waiting and (request := self._next_request()).commands:
                await stream.send_message(request)
            else:
                self._has_work.clear()
                await self._has_work.wait()
                if len(self._waiting) < len(self._in_flight) >= _BUSY_IN_FLIGHT:
                    await asyncio.sleep(_LINGER)

    def _next_request(self) -> pb.PipelineRequest:
        request, size, now = pb.PipelineRequest(), 0, self._loop.time()
        waiting, in_flight, window = self._waiting, self._in_flight, self._options.window
        add, latest = request.commands.add, now + self._options.attempt_timeout
        while waiting and len(in_flight) < window:
            if size and size + waiting[0].size > _MAX_MESSAGE_BYTES:
                break
            slot = waiting.popleft()
            if slot.until <= now:
                slot.fail(self._timed_out(sent=False))
            if slot.reply.done():
                continue
            size += slot.size
            slot.until = min(slot.until, latest)
            self._tag = self._tag + 1 & _MAX_UINT32
            in_flight[self._tag] = slot
            command = add()
            command.CopyFrom(slot.command)
            command.tag = self._tag
            command.timeout_ms = min(math.ceil((slot.until - now) * 1000), _MAX_UINT32)
            command.resent = slot.resent
            if slot.traceparent:
                command.traceparent = slot.traceparent
        if size:
            self._sweep_by(latest)
        return request

    async def _read(self, stream: _Stream) -> object:
        while (response := await stream.recv_message()) is not None:
            self._last_reply_at, self._failures = self._loop.time(), 0
            for reply in response.replies:
                slot = self._in_flight.pop(reply.tag, None)
                if slot is None or slot.reply.done():
                    continue
                if reply.HasField("problem"):
                    slot.reply.set_exception(AttemptError(reply.problem))
                else:
                    slot.reply.set_result(reply)
            if self._waiting:
                self._has_work.set()
        return None

    def _fail_all(self, error: AttemptError) -> None:
        self._connection.close()
        in_doubt = lost(str(error), sent=True)
        for slot in self._in_flight.values():
            slot.fail(in_doubt)
        self._in_flight.clear()
        self._fail_waiting(lost(str(error), sent=False) if error.may_have_executed else error)

    def _fail_waiting(self, error: AttemptError) -> None:
        while self._waiting:
            self._waiting.popleft().fail(error)

    def _timed_out(self, *, sent: bool) -> AttemptError:
        return lost(f"{self._connection.address} timed out", sent=sent)

    def _sweep_by(self, when: float) -> None:
        if when < self._sweep_at:
            if self._timer is not None:
                self._timer.cancel()
            self._timer, self._sweep_at = self._loop.call_at(when, self._sweep), when

    def _sweep(self) -> None:
        """Fails the commands that are overdue."""
        now, self._sweep_at = self._loop.time(), math.inf
        overdue = [tag for tag, slot in self._in_flight.items() if slot.until <= now]
        for tag in overdue:
            self._in_flight.pop(tag).fail(self._timed_out(sent=True))
        if overdue:
            # The node may have lost its shards, so let the waiting calls choose their route again.
            self._fail_waiting(self._timed_out(sent=False))
            if now - self._last_reply_at > self._options.connect_timeout:
                self._is_stalled.set()
        for slot in self._waiting:
            if slot.until <= now:
                slot.fail(self._timed_out(sent=False))
        self._waiting = deque(slot for slot in self._waiting if not slot.reply.done())
        if deadlines := [slot.until for slot in (*self._in_flight.values(), *self._waiting)]:
            self._sweep_by(max(min(deadlines), now + _MIN_SWEEP_INTERVAL))

"""Multiplexes the commands for one node over a `Pipeline` stream."""

import asyncio
import math
from collections import OrderedDict
from collections.abc import Callable, Coroutine
from contextvars import Context
from typing import Any, TypeAlias

from google.protobuf.message import Message
from grpclib.client import Stream

from seatgrid._attempt import Attempt
from seatgrid._connection import Connection
from seatgrid._failure import AttemptError, lost, queue_full
from seatgrid._options import Options
from seatgrid._tasks import race
from seatgrid._transport import Method
from seatgrid.v1 import inventory_pb2 as pb

_Stream: TypeAlias = Stream[Message, pb.PipelineResponse]

_PIPELINE = Method("Inventory/Pipeline", pb.PipelineResponse)
_MAX_MESSAGE_BYTES = 256 << 10
_MAX_UINT32 = (1 << 32) - 1
# A message costs the client and the node far more than a command. With this many commands in
# flight, more are likely to follow, so the next message waits briefly for them.
_BUSY_IN_FLIGHT = 4
_LINGER = 0.001


class Pipeline:
    """One stream. Sends concurrent commands together, and matches the replies by tag."""

    def __init__(
        self,
        connection: Connection,
        options: Options,
        start: Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]],
    ) -> None:
        self.connection = connection
        self._options = options
        self._loop = asyncio.get_running_loop()
        #: The attempts that are not sent yet, with their sizes, oldest first.
        self._waiting: OrderedDict[Attempt, int] = OrderedDict()
        self._in_flight: dict[int, Attempt] = {}
        self._tag = 0
        self._has_work = asyncio.Event()
        self._is_accepted = False
        self._task = start(self._run())
        self._task.add_done_callback(
            lambda _: self._fail_all(lost("the connection was closed", sent=False)),
            context=Context(),
        )

    def submit(self, attempt: Attempt, size: int) -> None:
        attempt.connection = self.connection
        if len(self._waiting) >= self._options.max_waiting:
            attempt.end(failure=queue_full(len(self._waiting), self.connection.address))
            return
        self._waiting[attempt] = size
        attempt.is_queued, attempt.withdraw = self._is_accepted, self._withdraw
        self._has_work.set()

    def retire(self) -> None:
        """Ends the stream once its attempts have ended."""
        self.connection.retire()
        self._advance()

    def reject_waiting(self, failure: AttemptError) -> None:
        """Ends the attempts that are not sent yet."""
        for attempt in self._waiting:
            attempt.end(failure=failure)
        self._waiting.clear()

    def _withdraw(self, attempt: Attempt) -> None:
        self._waiting.pop(attempt, None)
        self._in_flight.pop(attempt.tag, None)
        self._advance()

    def _advance(self) -> None:
        if self._waiting:
            self._has_work.set()
        elif self.connection.is_retired and not self._in_flight:
            self._task.cancel()

    async def _run(self) -> None:
        try:
            async with self.connection.stream(_PIPELINE) as stream:
                # Commands wait until the stream is accepted, so a rejection is not in doubt.
                await race(self._open(stream), timeout=self._options.connect_timeout)
                self.connection.note_reply()
                self._is_accepted = True
                for attempt in self._waiting:
                    attempt.is_queued = True
                await race(self._read(stream), self._write(stream))
                raise lost(f"the stream to {self.connection.address} ended", sent=True)
        except AttemptError as error:
            self._fail_all(error)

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
        message, total, now = pb.PipelineRequest(), 0, self._loop.time()
        waiting, in_flight, window = self._waiting, self._in_flight, self._options.window
        add: Callable[[], Any] = message.commands.add
        while waiting and len(in_flight) < window:
            attempt, size = waiting.popitem(last=False)
            request = attempt.request
            if total and total + size > _MAX_MESSAGE_BYTES:
                waiting[attempt] = size
                waiting.move_to_end(attempt, last=False)
                break
            if request.deadline <= now:
                attempt.end(failure=lost(f"{self.connection.address} timed out", sent=False))
                continue
            total += size
            tag = attempt.tag = self._tag = self._tag + 1 & _MAX_UINT32
            in_flight[tag] = attempt
            attempt.since, attempt.is_sent, attempt.is_queued = now, True, False
            command = add()
            command.CopyFrom(request.messages[0])
            command.tag = tag
            command.timeout_ms = min(math.ceil((request.deadline - now) * 1000), _MAX_UINT32)
            command.resent = attempt.is_resent
            if request.traceparent:
                command.traceparent = request.traceparent
        return message

    async def _read(self, stream: _Stream) -> object:
        while (response := await stream.recv_message()) is not None:
            self.connection.note_reply()
            for reply in response.replies:
                if (attempt := self._in_flight.pop(reply.tag, None)) is None:
                    continue
                if reply.HasField("problem"):
                    attempt.end(failure=AttemptError(reply.problem))
                else:
                    attempt.end(reply)
            self._advance()
        return None

    def _fail_all(self, error: AttemptError) -> None:
        self.connection.close()
        in_doubt = lost(str(error), sent=True)
        for attempt in self._in_flight.values():
            attempt.end(failure=in_doubt)
        unsent = lost(str(error), sent=False) if error.may_have_executed else error
        self.reject_waiting(unsent)
        self._in_flight.clear()

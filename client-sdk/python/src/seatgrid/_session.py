"""Sends requests to the leader of a shard until a final reply or the deadline."""

import asyncio
import copy
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from dataclasses import replace
from typing import Any, Protocol, TypeVar
from uuid import UUID

from google.protobuf.message import Message

from seatgrid._command import Command
from seatgrid._compatibility import require_v4
from seatgrid._errors import InternalError, SeatgridError, UnknownOutcomeError, invalid
from seatgrid._failure import AttemptError, closed, to_error
from seatgrid._guarded_hold import GuardedHold
from seatgrid._options import Credentials, Options
from seatgrid._results import Batched, Held
from seatgrid._retry import RetryBudget, Unanswered
from seatgrid._tasks import backoff, ignore_result
from seatgrid._topology import Node, Shard, Topology
from seatgrid._trace import current_traceparent
from seatgrid._transport import Dialer, Method
from seatgrid.v1.inventory_pb2 import PipelineCommand

T = TypeVar("T")
R = TypeVar("R", bound=Message)

#: Takes the node, whether an earlier attempt may have executed, and the call's deadline.
_Attempt = Callable[[Node, bool, float], Awaitable[T]]

# Leader hints that a call follows without backoff. Limits loops between nodes with stale hints.
_MAX_REDIRECTS = 4
# A shorter attempt would time out, and turn a known outcome into an unknown one.
_MIN_ATTEMPT_TIME = 0.02


class _Closeable(Protocol):
    async def close(self) -> None: ...


class Session:
    """The state behind a client. It belongs to the event loop that first uses it."""

    def __init__(
        self, endpoints: str | Iterable[str], options: Options, credentials: Credentials | None
    ) -> None:
        self.options = options
        #: Open watches, tails and consumers.
        self.subscriptions: set[_Closeable] = set()
        #: The holds that have guards, by trip and id.
        self.guarded: dict[tuple[str, UUID | None], GuardedHold] = {}
        self._dialer = Dialer(credentials, options.history)
        listed = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self._seeds = [self._dialer.address(it) for it in listed if it.strip()]
        if not self._seeds:
            raise invalid("endpoints", "at least one is required")
        self._topology: Topology | None = None
        self._discovery: asyncio.Task[None] | None = None
        self._budget = RetryBudget()
        self._unanswered = Unanswered()
        self._background: set[asyncio.Task[Any]] = set()

    @property
    def is_closed(self) -> bool:
        return self._topology is not None and self._topology.is_closed

    async def connect(self) -> Topology:
        topology = self._own_topology()
        if topology.is_closed:
            raise closed()
        if not topology.shards:
            if self._discovery is None or self._discovery.done():
                deadline = topology.loop.time() + self.options.deadline
                self._discovery = self.spawn(topology.discover(deadline))
            try:
                await asyncio.shield(self._discovery)
            except SeatgridError as error:
                # Each waiting call attaches its own command.
                raise copy.copy(error) from None
        return topology

    async def close(self) -> None:
        topology = self._own_topology()
        try:
            await asyncio.gather(*(it.close() for it in list(self.subscriptions)))
            if not topology.shards:
                topology.close()
            while self._background:
                await asyncio.wait(self._background)
        finally:
            topology.close()

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts work that outlives a cancelled caller. `close` waits for it."""

        def forget(task: asyncio.Task[T]) -> None:
            self._background.discard(task)
            ignore_result(task)

        task = asyncio.create_task(coroutine)
        self._background.add(task)
        task.add_done_callback(forget)
        return task

    async def send(self, command: Command[T]) -> T:
        was_in_doubt = in_doubt = command in self._unanswered
        command.is_provisional = False
        attempt = self._gated(self._attempt(command), command.trip, command.v4_field)
        try:
            reply, was_resent = await self._retry(command.trip, attempt, in_doubt)
            in_doubt = False
            result = command.decode(command, reply)
            if was_resent and isinstance(result, Held):
                return replace(result, resent=True)
            if self.guarded:
                self._update_guards(command, result)
            return result
        except SeatgridError as error:
            error.command = command
            in_doubt = isinstance(error, UnknownOutcomeError | InternalError)
            raise
        except asyncio.CancelledError:
            in_doubt = True
            raise
        finally:
            if in_doubt:
                self._unanswered.add(command)
            elif was_in_doubt:
                self._unanswered.remove(command)

    async def call(
        self,
        target: str | int,
        method: Method[R],
        request: Message,
        *,
        timeout: float = 0.0,
        is_read: bool = True,
        v4_field: str = "",
    ) -> R:
        """A unary call for a trip or a shard. `timeout` can raise the time for one attempt."""
        attempt = self._gated(self._unary(method, [request], timeout), str(target), v4_field)
        response, _ = await self._retry(target, attempt, False, is_read)
        return response

    def _update_guards(self, command: Command[Any], result: object) -> None:
        if isinstance(result, Batched):
            for part in zip(command.parts, result.results, strict=True):
                self._update_guards(*part)
        elif guarded := self.guarded.get((command.trip, command.subject)):
            guarded.follow(command, result)

    def _gated(self, attempt: _Attempt[T], trip: str, v4_field: str) -> _Attempt[T]:
        if not v4_field:
            return attempt

        async def gated(node: Node, resent: bool, deadline: float) -> T:
            left = deadline - asyncio.get_running_loop().time()
            await require_v4(node, trip, v4_field, min(self.options.attempt_timeout, left))
            return await attempt(node, resent, deadline)

        return gated

    def _own_topology(self) -> Topology:
        if self._topology is None:
            self._topology = Topology(self._seeds, self._dialer, self.options)
        elif self._topology.loop is not asyncio.get_running_loop():
            raise RuntimeError("this client belongs to another event loop")
        return self._topology

    def _attempt(self, command: Command[Any]) -> _Attempt[Any]:
        message = command.messages[0]
        if isinstance(message, PipelineCommand):
            return lambda node, resent, deadline: node.pipeline.submit(message, resent, deadline)
        assert command.method is not None
        # Management commands can visit every booking of a trip.
        return self._unary(command.method, command.messages, self.options.deadline / 2)

    def _unary(self, method: Method[R], requests: Sequence[Message], timeout: float) -> _Attempt[R]:
        timeout = max(timeout, self.options.attempt_timeout)

        def attempt(node: Node, resent: bool, deadline: float) -> Awaitable[R]:
            left = deadline - asyncio.get_running_loop().time()
            return node.connection.unary(
                method, requests, min(timeout, left), resent, current_traceparent()
            )

        return attempt

    async def _retry(
        self, target: str | int, attempt: _Attempt[T], in_doubt: bool, is_read: bool = False
    ) -> tuple[T, bool]:
        """Returns the reply, and whether an earlier attempt may have executed."""
        topology = self._own_topology()
        deadline = topology.loop.time() + self.options.deadline
        if topology.is_closed or not topology.shards:
            await self.connect()
        shard, failures, redirects = topology.shard(target), 0, 0
        self._budget.deposit()
        while True:
            node = topology.route(shard)
            try:
                return await attempt(node, in_doubt, deadline), in_doubt
            except AttemptError as error:
                failure = error
            in_doubt |= failure.may_have_executed and not is_read
            if not failure.retryable or topology.is_closed:
                break
            if failure.problem.HasField("leader"):
                topology.learn(failure.problem.leader)
            has_time = topology.loop.time() + _MIN_ATTEMPT_TIME < deadline
            if shard.leader not in (None, node) and redirects < _MAX_REDIRECTS and has_time:
                redirects += 1
                continue
            topology.refresh_soon()
            if not await self._back_off(topology, shard, failure, failures, deadline):
                break
            failures += 1
        raise to_error(failure, in_doubt=in_doubt)

    async def _back_off(
        self, topology: Topology, shard: Shard, last: AttemptError, failures: int, deadline: float
    ) -> bool:
        """Waits for a new leader, or for the delay and a retry token. False ends the call.

        The retry budget protects nodes, so it is not charged after an attempt that reached none.
        """
        leader, now, delay = shard.leader, topology.loop.time, last.retry_after
        while now() + (pause := delay + backoff(failures)) + _MIN_ATTEMPT_TIME < deadline:
            await shard.sleep(pause)
            if topology.is_closed:
                break
            if shard.leader is not leader or not last.sent or self._budget.withdraw(now()):
                return True
            delay, failures = 0, failures + 1
        return False

"""The state behind a client: its calls, its background work and its life cycle."""

import asyncio
import contextlib
import copy
import os
import warnings
import weakref
from collections.abc import Coroutine, Iterable, Iterator
from contextvars import Context
from dataclasses import replace
from typing import Any, Protocol, TypeVar, cast
from uuid import UUID

from google.protobuf.message import Message

from seatgrid._attempt import Request
from seatgrid._call import perform
from seatgrid._command import Command
from seatgrid._deadline import current_deadline
from seatgrid._errors import (
    InternalError,
    InvalidRequestError,
    RefusedError,
    SeatgridError,
    invalid,
)
from seatgrid._failure import closed, to_error, unknown_outcome
from seatgrid._guarded_hold import GuardedHold, add_payments, remove_payments
from seatgrid._open_guards import OpenGuards
from seatgrid._options import Credentials, Options
from seatgrid._results import Batched, Held
from seatgrid._retry import RetryState, Unanswered
from seatgrid._tasks import ignore_result, wait_until
from seatgrid._topology import Topology
from seatgrid._trace import current_traceparent
from seatgrid._transport import Dialer, Method

T = TypeVar("T")
R = TypeVar("R", bound=Message)


class _Subscription(Protocol):
    def _end(self) -> object: ...


class Session:
    """It belongs to the event loop that first uses it."""

    def __init__(
        self, endpoints: str | Iterable[str], options: Options, credentials: Credentials | None
    ) -> None:
        self.options = options
        #: Whether `close` has been called.
        self.is_closing = False
        #: Set once a `Client` has closed it. Later calls then fail in their own threads.
        self.has_left_loop = False
        #: Open watches, tails and consumers.
        self.subscriptions: set[_Subscription] = set()
        self.open_guards = OpenGuards()
        #: The holds that have guards, by trip and id.
        self.guarded: dict[tuple[str, UUID | None], GuardedHold] = {}
        #: The tasks that release guarded holds with an unknown outcome, by trip and id.
        self.settling: dict[tuple[str, UUID | None], asyncio.Task[None]] = {}
        self._dialer = Dialer(credentials, options.history, while_closed=options.while_closed)
        listed = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self._seeds = [self._dialer.address(it) for it in listed if it.strip()]
        if not self._seeds:
            raise invalid("endpoints", "at least one is required")
        self._topology: Topology | None = None
        self._discovery: asyncio.Task[None] | None = None
        self._retries = RetryState(options)
        self._unanswered = Unanswered()
        self._background: set[asyncio.Task[Any]] = set()
        #: The application's tasks that are in a call.
        self._callers: set[asyncio.Task[Any]] = set()
        self._has_no_callers = asyncio.Event()

    @property
    def is_closed(self) -> bool:
        return self._topology is not None and self._topology.is_closed

    @property
    def deadline(self) -> float:
        """The time that a call of this thread or task has."""
        return current_deadline(self.options.deadline)

    @property
    def scan_timeout(self) -> float:
        """The attempt timeout of calls that can visit every booking or many trips."""
        return self.deadline / 2

    async def connect(self) -> Topology:
        topology = self._own_topology()
        deadline = topology.loop.time() + self.deadline
        while not topology.shards and not topology.is_closed:
            await self._discover(topology, deadline)
        if topology.is_closed:
            raise closed()
        return topology

    async def _discover(self, topology: Topology, deadline: float) -> None:
        """Concurrent calls share one discovery, which can have another call's deadline."""
        if self._discovery is None:
            weakref.finalize(self, _close_forgotten, topology, os.getpid()).atexit = False
        if self._discovery is None or self._discovery.done():
            # The task is kept, and the caller's context could refer to the client.
            self._discovery = Context().run(self.spawn, topology.discover(deadline))
        discovery = self._discovery
        await wait_until(discovery, deadline)
        if topology.shards:
            return
        if not discovery.done():
            raise to_error(topology.discovery_failure)
        try:
            discovery.result()
        except SeatgridError as error:
            if not error.retryable or topology.loop.time() >= deadline:
                # Each waiting call attaches its own command.
                raise copy.copy(error) from None

    async def close(self) -> None:
        topology = self._own_topology()
        try:
            # Tasks that were created for calls get to begin them.
            await asyncio.sleep(0)
            self.is_closing = True
            for subscription in list(self.subscriptions):
                subscription._end()
            await self.open_guards.drain(self.options.close_timeout)
            while self._callers:
                self._has_no_callers.clear()
                await self._has_no_callers.wait()
            if not topology.shards:
                topology.close()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self.options.deadline):
                    while self._background:
                        await asyncio.wait(self._background)
        finally:
            self.is_closing = True
            topology.close()

    @contextlib.contextmanager
    def admitted(
        self, first: Command[Any] | None = None, *, even_if_closing: bool = False
    ) -> Iterator[None]:
        """Brackets a call of the application. `close` waits for it, and refuses later ones.

        `first` is the command with which the call would begin.
        """
        caller = self._admit(self._own_topology(), first, even_if_closing)
        try:
            yield
        finally:
            self._dismiss(caller)

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts work that outlives a cancelled caller. `close` waits for it."""

        def forget(task: asyncio.Task[T]) -> None:
            self._background.discard(task)
            ignore_result(task)

        task = asyncio.create_task(coroutine)
        self._background.add(task)
        task.add_done_callback(forget)
        return task

    async def send(self, command: Command[T], *, avoid_overlap: bool = False) -> T:
        command.is_provisional = False
        method, caller = command.method, None
        request = Request(command.trip, command.messages, method)
        request.avoids_overlap = avoid_overlap
        request.final_refusal = command.final_refusal
        request.has_layout_file = command.has_layout_file
        request.follows_lost_call = command in self._unanswered
        if method is not None and method.slow_share is not None:
            request.slow_timeout = self._deadline_of(method) * method.slow_share
        paid = add_payments(self.guarded, command) if self.guarded else ()
        try:
            topology = self._own_topology()
            is_guarded = self.is_closing and self._is_for_open_guard(command)
            caller = self._admit(topology, command, is_guarded)
            if self.settling:
                self._stop_settling(command)
            if command.prepare is not None or not self._prepare(topology, request):
                await self._get_ready(topology, command, request)
            reply, was_resent = await perform(topology, self._retries, request)
            if request.follows_lost_call:
                self._unanswered.remove(command)
            result = command.decode(command, reply)
            if was_resent and isinstance(result, Held):
                return replace(result, resent=True)
            if self.guarded:
                self._update_guards(command, result)
            return result
        except SeatgridError as error:
            error.command = command
            self._note_error(command, request, error)
            remove_payments(paid, error)
            raise
        except asyncio.CancelledError:
            self._unanswered.add(command)
            raise
        finally:
            self._dismiss(caller)

    async def _get_ready(self, topology: Topology, command: Command[Any], request: Request) -> None:
        """The steps before a command's first attempt that can take time."""
        try:
            if command.prepare is not None:
                await command.prepare(self)
            if not self._prepare(topology, request):
                await self.connect()
        except SeatgridError as error:
            self._raise_if_in_doubt(command, error)
            raise

    def _raise_if_in_doubt(self, command: Command[Any] | None, error: SeatgridError) -> None:
        """A call that fails before it sends anything does not settle an earlier call."""
        if command is not None and command in self._unanswered:
            unknown = unknown_outcome(f"{error}; an earlier attempt got no reply and may have run")
            unknown.command, unknown.is_client_closed = command, self.is_closing
            raise unknown from error

    def _note_error(self, command: Command[Any], request: Request, error: SeatgridError) -> None:
        """Records whether an attempt of a failed command can still arrive.

        A call that loses no attempt does not renew the record. It therefore expires, and a caller
        that keeps resending a command gets even a refusal that is not final in the end.
        """
        if isinstance(error, RefusedError | InvalidRequestError) and error.is_final:
            if request.follows_lost_call:
                self._unanswered.remove(command)
        elif request.has_lost_attempt or isinstance(error, InternalError):
            self._unanswered.add(command)

    async def call(
        self,
        target: str | int,
        method: Method[R],
        *messages: Message,
        timeout: float | None = None,
        is_read: bool = True,
        is_poll: bool = False,
        any_replica: bool = False,
        has_layout_file: bool = False,
    ) -> R:
        """A call with one response, for a trip or a shard.

        `timeout` marks a call that is slow by nature, and can raise its attempt timeout.
        """
        request = Request(
            target,
            messages,
            method,
            is_read=is_read,
            slow_timeout=timeout,
            is_for_any_replica=any_replica,
            is_poll=is_poll,
            has_layout_file=has_layout_file,
        )
        if not self._prepare(topology := self._own_topology(), request):
            await self.connect()
        response, _ = await perform(topology, self._retries, request)
        return cast(R, response)

    def _prepare(self, topology: Topology, request: Request) -> bool:
        """Starts the request's deadline, and returns whether the client is connected."""
        request.deadline = topology.loop.time() + self._deadline_of(request.method)
        request.traceparent = current_traceparent()
        return bool(topology.shards) and not topology.is_closed

    def _deadline_of(self, method: Method[Any] | None) -> float:
        if method is None:
            return self.deadline
        return current_deadline(max(self.options.deadline, method.min_deadline))

    def _admit(
        self, topology: Topology, command: Command[Any] | None, even_if_closing: bool
    ) -> asyncio.Task[Any] | None:
        """Returns `None` for a step of a call or of background work that has already begun."""
        caller = asyncio.current_task(topology.loop)
        has_begun = caller is None or caller in self._callers or caller in self._background
        is_too_late = self.is_closing and not (has_begun or even_if_closing)
        if is_too_late or topology.is_closed:
            self._raise_if_in_doubt(command, closed())
            raise closed()
        if caller is None or has_begun:
            return None
        self._callers.add(caller)
        return caller

    def _is_for_open_guard(self, command: Command[Any]) -> bool:
        guarded = self.guarded.get((command.trip, command.subject))
        return guarded is not None and guarded.guards > 0 and self.open_guards.are_served

    def _dismiss(self, caller: asyncio.Task[Any] | None) -> None:
        if caller is not None:
            self._callers.discard(caller)
            if self.is_closing and not self._callers:
                self._has_no_callers.set()

    def _stop_settling(self, command: Command[Any]) -> None:
        """Leaves a hold to the application once that sends a command for it."""
        for part in command.parts or (command,):
            key = part.trip, part.subject
            if key in self.settling and self.settling[key] is not asyncio.current_task():
                self.settling.pop(key).cancel()

    def _update_guards(self, command: Command[Any], result: object) -> None:
        if isinstance(result, Batched):
            for part in zip(command.parts, result.results, strict=True):
                self._update_guards(*part)
        elif guarded := self.guarded.get((command.trip, command.subject)):
            guarded.follow(result)

    def _own_topology(self) -> Topology:
        if self._topology is None:
            self._topology = Topology(self._seeds, self._dialer, self.options)
        elif not self.has_left_loop and self._topology.loop is not asyncio.get_running_loop():
            raise RuntimeError("this client belongs to another event loop")
        return self._topology


def _close_forgotten(topology: Topology, pid: int) -> None:
    """Runs in whichever thread collects the session."""
    if not topology.is_closed and pid == os.getpid():
        # The event loop may be closed already.
        with contextlib.suppress(RuntimeError):
            topology.loop.call_soon_threadsafe(topology.close)
        warnings.warn("unclosed seatgrid.AsyncClient", ResourceWarning, stacklevel=1)

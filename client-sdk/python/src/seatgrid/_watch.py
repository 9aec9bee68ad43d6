"""Streams a trip's changes in order and without gaps."""

import math
from dataclasses import dataclass
from typing import NoReturn

from google.protobuf.message import Message
from grpclib.client import Stream

from seatgrid import _wire as wire
from seatgrid._connection import Connection
from seatgrid._enums import ChangeKind
from seatgrid._failure import AttemptError, lost, to_error
from seatgrid._liveness import PROGRESS_INTERVAL, Liveness
from seatgrid._routing import Router
from seatgrid._session import Session
from seatgrid._subscription import AsyncSubscription
from seatgrid._tasks import backoff, race
from seatgrid._topology import Topology
from seatgrid._transport import HISTORY_KEY, Method
from seatgrid._views import Change, Trip, from_change, from_trip
from seatgrid._wire import Duration
from seatgrid.v1 import changes_pb2 as pb

_WATCH = Method("Changes/Watch", pb.WatchResponse)
_BUFFERED_EVENTS = 64


@dataclass(slots=True)
class Sequence:
    """Detects duplicate and missing versions."""

    version: int
    #: The log position at which the trip was opened or removed, or 0 if it is unknown.
    incarnation: int

    def advance(self, event: Trip | Change) -> bool:
        """Returns whether the event is new, and raises if the stream must be opened again."""
        if isinstance(event, Trip):
            is_known = bool(self.incarnation and event.incarnation)
            if is_known and event.incarnation < self.incarnation:
                raise lost("a lagging replica has an earlier trip of this id", sent=False)
            is_reopened = is_known and event.incarnation > self.incarnation
            if event.version < self.version and not is_reopened:
                return False
            self.incarnation = event.incarnation
        elif event.version <= self.version:
            return False
        elif event.version > self.version + 1:
            raise lost("a change is missing", sent=False)
        elif event.kind in (ChangeKind.DELETED, ChangeKind.ARCHIVED) and event.hold_id is None:
            self.incarnation = event.position.log_index
        self.version = event.version
        return True


class AsyncWatch(AsyncSubscription[Trip | Change]):
    """Yields each `Change`, or a `Trip` that replaces all earlier events.

    Reconnects by itself, and raises TRIP_NOT_FOUND once the trip has been removed.
    """

    def __init__(
        self,
        session: Session,
        trip: str,
        version: int,
        incarnation: int,
        owners: bool,
        max_outage: Duration | None,
    ) -> None:
        super().__init__(session, _BUFFERED_EVENTS)
        self._request = pb.WatchRequest(
            trip_id=trip, owners=owners, progress_ms=int(PROGRESS_INTERVAL * 1000)
        )
        self._max_outage = wire.to_ms("max_outage", max_outage) / 1000 or math.inf
        wire.to_uint("from_version", version, 64)
        wire.to_uint("incarnation", incarnation, 64)
        self._received = Sequence(version, incarnation)
        self._delivered = Sequence(version, incarnation)
        self._history: int | None = None
        self._failures = 0

    @property
    def version(self) -> int:
        """The version of the last event. With `incarnation`, it lets another watch continue."""
        return self._delivered.version

    @property
    def incarnation(self) -> int:
        return self._delivered.incarnation

    def _accept(self, item: Trip | Change) -> bool:
        if isinstance(item, Trip):
            # After a restore its version can be lower.
            self._delivered = Sequence(0, 0)
        return self._delivered.advance(item)

    async def _run(self) -> None:
        topology = await self._session.connect()
        router, loop = Router(topology, topology.shard(self._request.trip_id)), topology.loop
        liveness = Liveness(self._session.options, self._max_outage, loop.time)
        replacements = topology.replacements
        while not topology.is_closed:
            if replacements != topology.replacements:
                # The versions and history ids of different clusters are not comparable.
                replacements = topology.replacements
                self._history = None
                self._received = Sequence(0, 0)
            node = router.choose(is_stream=True)
            # The fault that silenced an earlier stream may have hit this connection too.
            node.connections.retire_if_unproven(liveness.last_silence)
            connection = node.connections.for_attempt()
            liveness.start_stream()
            try:
                receiving = self._receive(router, connection, liveness)
                await race(receiving, self._supervise(topology, router, connection, liveness))
            except AttemptError as failure:
                if not failure.retryable:
                    raise to_error(failure) from None
                router.note_failure(connection, failure)
                reason, delay = str(failure), failure.retry_after + backoff(self._failures)
            else:
                reason, delay = f"{node.address} did not respond", 0
            fails_at = liveness.end_stream()
            self._failures += 1
            await router.shard.wait(loop.create_future(), min(loop.time() + delay, fails_at))
            if loop.time() >= fails_at:
                message = f"no node has served the watch for {self._max_outage:g} s: {reason}"
                raise topology.to_error(lost(message, sent=False))

    @staticmethod
    async def _supervise(
        topology: Topology, router: Router, connection: Connection, liveness: Liveness
    ) -> None:
        """Returns when the watch has to move, because of a new leader or of silence."""
        loop = topology.loop
        while not router.has_new_leader:
            if loop.time() >= liveness.silent_at:
                router.note_overdue(connection, is_silent=True)
                return
            if loop.time() >= liveness.quiet_at:
                topology.refresh_soon()
            await router.shard.wait(loop.create_future(), liveness.next_check())

    async def _receive(
        self, router: Router, connection: Connection, liveness: Liveness
    ) -> NoReturn:
        router.node.check_cluster()
        metadata = router.node.dialer.metadata(forward=router.is_forwarded)
        async with connection.stream(_WATCH, metadata=metadata) as stream:
            await self._open(stream)
            liveness.note_accepted()
            while (response := await stream.recv_message()) is not None:
                connection.note_reply()
                # The stream can move during this wait, so the event does not count as received yet.
                with liveness.paused():
                    await self._wait_for_room()
                liveness.note_message(is_mark=response.progress)
                if liveness.is_idle:
                    self._failures = 0
                if response.HasField("snapshot"):
                    await self._offer(from_trip(response.snapshot))
                elif response.HasField("change"):
                    await self._offer(from_change(response.change))
        raise lost("the watch ended", sent=False)

    async def _open(self, stream: Stream[Message, pb.WatchResponse]) -> None:
        self._request.from_version = self._received.version
        self._request.incarnation = self._received.incarnation
        await stream.send_message(self._request, end=True)
        await stream.recv_initial_metadata()
        history = int(stream.initial_metadata.get(HISTORY_KEY, 0) if stream.initial_metadata else 0)
        if self._history is None:
            self._history = history
        elif history != self._history:
            if history > self._history:
                self._history, self._received = history, Sequence(0, 0)
            raise lost("the node's versions belong to another history", sent=False)

    async def _offer(self, event: Trip | Change) -> None:
        if self._received.advance(event):
            self._failures = 0
            await self._put(event)

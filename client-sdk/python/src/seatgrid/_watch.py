"""Streams a trip's changes in order and without gaps."""

from dataclasses import dataclass
from typing import NoReturn

from google.protobuf.message import Message
from grpclib.client import Stream
from grpclib.const import Cardinality

from seatgrid import _wire as wire
from seatgrid._enums import ChangeKind
from seatgrid._failure import AttemptError, lost, to_error
from seatgrid._session import Session
from seatgrid._subscription import AsyncSubscription
from seatgrid._tasks import backoff, race
from seatgrid._topology import Node
from seatgrid._transport import HISTORY_KEY, Method
from seatgrid._views import Change, Trip, from_change, from_trip
from seatgrid.v1 import changes_pb2 as pb

_WATCH = Method("Changes/Watch", pb.WatchResponse, Cardinality.UNARY_STREAM)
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
        self, session: Session, trip: str, version: int, incarnation: int, owners: bool
    ) -> None:
        super().__init__(session, _BUFFERED_EVENTS)
        self._request = pb.WatchRequest(trip_id=trip, owners=owners)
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
        while True:
            topology = await self._session.connect()
            shard = topology.shard(self._request.trip_id)
            try:
                await race(self._receive(topology.route(shard)))
            except AttemptError as failure:
                if not failure.retryable:
                    raise to_error(failure) from None
                topology.learn(failure.problem.leader)
                topology.refresh_soon()
                await shard.sleep(failure.retry_after + backoff(self._failures))
                self._failures += 1

    async def _receive(self, node: Node) -> NoReturn:
        options = self._session.options
        async with node.connection.stream(_WATCH) as stream:
            timeout = options.connect_timeout + options.attempt_timeout
            await race(self._open(stream), timeout=timeout)
            while (response := await stream.recv_message()) is not None:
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

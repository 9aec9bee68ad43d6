"""Reads the change feed, and inspects and updates consumer groups."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Literal, TypeAlias, TypeVar
from uuid import UUID

from google.protobuf.message import Message

from seatgrid import _wire as wire
from seatgrid._constructors import fast_constructor
from seatgrid._deferred import defer, defer_each, deferrable
from seatgrid._definition import TripDefinition, from_definition
from seatgrid._enums import Code
from seatgrid._errors import CursorExpiredError, RefusedError, SeatgridError, invalid
from seatgrid._failure import AttemptError
from seatgrid._node import Node
from seatgrid._results import ExchangeLinks
from seatgrid._routing import Router
from seatgrid._session import Session
from seatgrid._subscription import AsyncSubscription
from seatgrid._tasks import BACKOFF_CAP, race
from seatgrid._transport import Method, log
from seatgrid._views import Change, from_change
from seatgrid.v1 import feed_pb2 as pb

R = TypeVar("R", bound=Message)

#: The oldest retained change, the end of the feed, a log time, or an offset.
FeedStart: TypeAlias = Literal["oldest", "end"] | datetime | int

_READ = Method("Feed/ReadFeed", pb.ReadFeedResponse)
_UPDATE_GROUP = Method("Feed/UpdateGroup", pb.UpdateGroupResponse, has_precondition=True)
# A reset or a deletion has no lease or epoch that would refuse a late copy.
_OVERRIDE_GROUP = Method("Feed/UpdateGroup", pb.UpdateGroupResponse)
_DESCRIBE = Method("Feed/DescribeFeed", pb.DescribeFeedResponse)
_POLL_WAIT = 2.0
# The delay before a read is repeated that failed with a non-retryable error.
_ERROR_DELAY = 1.0


@deferrable("definition")
@dataclass(frozen=True, slots=True)
class FeedChange:
    """Identified by its shard and offset."""

    shard: int
    offset: int
    trip: str
    change: Change
    #: The names of the change's seats at the time.
    seats: tuple[str, ...]
    reference: str
    channel: str
    #: For OPENED and UPDATED.
    definition: TripDefinition | None = None
    #: See `HoldInfo`.
    fare_class: str = ""
    split_of: UUID | None = None
    bundle_trip: str = ""
    booked_to_stop: str = ""
    #: The booking has no place, because its ride is over or it is displaced. No SWAPPED_IN follows
    #: its SWAPPED_OUT, although it has not ended.
    former_places: bool = False
    #: See `HoldInfo`. Only the CANCELLED that an exchange has made has `replaced_by`: its buyer has
    #: other places, and is owed no refund. The new booking's changes can come earlier or later.
    exchange: ExchangeLinks | None = None


@deferrable("changes")
@dataclass(frozen=True, slots=True)
class FeedBatch:
    """Consecutive changes of one shard, oldest first."""

    shard: int
    changes: tuple[FeedChange, ...]
    next_offset: int
    end_offset: int


@dataclass(frozen=True, slots=True)
class GroupState:
    """A consumer group on one shard."""

    #: The next change to deliver.
    offset: int
    #: The last member to claim the shard, and the end of its lease.
    consumer: str
    lease_until: datetime
    #: Later offsets that restores have skipped.
    skipped_offsets: int = 0


@dataclass(frozen=True, slots=True)
class ShardFeed:
    shard: int
    first_offset: int
    #: A group's lag is this minus its offset and its skipped offsets.
    end_offset: int
    groups: Mapping[str, GroupState]


def to_cursor(start: FeedStart) -> pb.FeedCursor:
    if isinstance(start, datetime):
        return pb.FeedCursor(time_ms=wire.to_unix_ms("start", start))
    if isinstance(start, int):
        return pb.FeedCursor(offset=wire.to_uint("start", start, 64))
    if start not in ("oldest", "end"):
        raise invalid("start", f"{start!r} is not 'oldest', 'end', a datetime or an offset")
    return pb.FeedCursor(end=True) if start == "end" else pb.FeedCursor()


def from_group(state: pb.GroupState) -> GroupState:
    lease_until = wire.from_unix_ms(state.lease_until_ms)
    return GroupState(state.offset, state.consumer, lease_until, state.skipped_offsets)


_new_feed_change = fast_constructor(FeedChange)


def _defer_definition(definition: pb.TripDefinition) -> TripDefinition:
    # The message itself would keep its whole batch in memory for as long as the change.
    encoded = definition.SerializeToString()
    return defer(lambda it: from_definition(pb.TripDefinition.FromString(it)), encoded)


def _from_batch(shard: int, batch: pb.ReadFeedResponse) -> FeedBatch:
    def convert(it: pb.FeedChange) -> FeedChange:
        return _new_feed_change(
            shard=shard,
            offset=it.offset,
            trip=it.trip_id,
            change=from_change(it.change),
            seats=wire.from_repeated(it.seat_names),
            reference=it.reference,
            channel=it.channel,
            definition=_defer_definition(it.definition) if it.HasField("definition") else None,
            fare_class=it.fare_class,
            split_of=wire.from_optional_id(it.split_of),
            bundle_trip=it.bundle_trip_id,
            booked_to_stop=it.booked_to_stop,
            former_places=it.former_places,
            exchange=wire.from_exchange(it.exchange) if it.HasField("exchange") else None,
        )

    changes = defer_each(convert, batch.changes)
    return FeedBatch(shard, changes, batch.next_offset, batch.end_offset)


def read_options(max_changes: int, large_layouts: bool) -> pb.ReadFeedRequest:
    """The fields that all requests of a reader share."""
    limit = wire.to_uint("max_changes", max_changes)
    return pb.ReadFeedRequest(max_changes=limit, large_layouts=large_layouts)


def _read_request(shard: int, start: FeedStart, options: pb.ReadFeedRequest) -> pb.ReadFeedRequest:
    request = pb.ReadFeedRequest(shard=wire.to_uint("shard", shard))
    request.MergeFrom(options)
    getattr(request, "from").CopyFrom(to_cursor(start))
    return request


async def _call(
    session: Session, shard: int, method: Method[R], request: Message, wait: float = 0.0
) -> R:
    """`wait` is how long the node may wait for changes."""
    timeout = wait + session.options.attempt_timeout
    try:
        return await session.call(
            shard, method, request, timeout=timeout, is_read=method is _READ, is_poll=wait > 0
        )
    except RefusedError as refusal:
        if refusal.code is not Code.CURSOR_EXPIRED:
            raise
        first, is_lost = refusal.available, refusal.field == "history"
        message = f"the feed of shard {shard} no longer has the changes before offset {first}"
        error = CursorExpiredError(refusal.code, refusal.message if is_lost else message)
        error.shard, error.first_offset, error.lost_history = shard, first, is_lost
        raise error from None


async def _ask(session: Session, node: Node, method: Method[R], request: Message) -> R | None:
    """Makes one attempt at one node."""
    if node.foreign_reason:
        return None
    connection = node.connections.for_attempt()
    timeout = min(session.options.attempt_timeout, session.deadline)
    try:
        asking = connection.unary(method, [request], timeout, on_send=node.check_cluster)
        response = await race(asking)
    except AttemptError as failure:
        node.failures += failure.is_lost
        if failure.problem.other_cluster:
            (await session.connect()).note_other_cluster(node, failure)
        return None
    connection.note_reply()
    return response


async def read(
    session: Session, shard: int, start: FeedStart, options: pb.ReadFeedRequest, wait: float
) -> FeedBatch:
    request = _read_request(shard, start, options)
    wait = min(wait, session.deadline / 2, 30)
    request.wait_ms = int(wait * 1000)
    return _from_batch(shard, await _call(session, shard, _READ, request, wait))


async def poll(session: Session, shard: int, offset: int, options: pb.ReadFeedRequest) -> FeedBatch:
    """Waits through outages. The batch is empty if it skips only other tenants' changes."""
    while True:
        try:
            batch = await read(session, shard, offset, options, _POLL_WAIT)
            if batch.next_offset > offset:
                return batch
        except SeatgridError as error:
            # Another replica may still have the changes, and needs no leader to serve them.
            request = _read_request(shard, offset, options)
            for node in (await session.connect()).candidates():
                if (response := await _ask(session, node, _READ, request)) and response.changes:
                    return _from_batch(shard, response)
            if not error.retryable:
                raise
            log.warning("failed to read the feed of shard %d, retrying: %s", shard, error)
            await asyncio.sleep(BACKOFF_CAP)


async def update_group(session: Session, request: pb.UpdateGroupRequest) -> pb.UpdateGroupResponse:
    has_condition = request.action in (pb.GROUP_ACTION_CLAIM, pb.GROUP_ACTION_COMMIT)
    method = _UPDATE_GROUP if has_condition else _OVERRIDE_GROUP
    return await _call(session, request.shard, method, request)


async def reset_group(session: Session, group: str, shard: int, to: FeedStart) -> GroupState:
    request = pb.UpdateGroupRequest(
        shard=wire.to_uint("shard", shard),
        group=group,
        action=pb.GROUP_ACTION_RESET,
        cursor=to_cursor(to),
    )
    return from_group((await update_group(session, request)).group)


async def delete_group(session: Session, group: str) -> bool:
    requests = [
        pb.UpdateGroupRequest(shard=shard, group=group, action=pb.GROUP_ACTION_DELETE)
        for shard in range(len((await session.connect()).shards))
    ]
    responses = await asyncio.gather(*(update_group(session, it) for it in requests))
    return any(response.HasField("group") for response in responses)


async def describe(session: Session) -> list[ShardFeed]:
    """Prefers each shard's leader, because other replicas may lag."""
    topology, request = await session.connect(), pb.DescribeFeedRequest()
    sources = [Router(topology, shard).choose(is_stream=True) for shard in topology.shards]
    nodes = list(set(sources))
    views = await asyncio.gather(*(_ask(session, node, _DESCRIBE, request) for node in nodes))
    feeds: dict[int, pb.ShardFeed] = {}
    for node, view in zip(nodes, views, strict=True):
        for feed in view.shards if view else ():
            if feed.shard not in feeds or sources[feed.shard] is node:
                feeds[feed.shard] = feed
    if not feeds:
        feeds = {it.shard: it for it in (await session.call(0, _DESCRIBE, request)).shards}
    return [
        ShardFeed(shard, it.first_offset, it.end_offset, {g.name: from_group(g) for g in it.groups})
        for shard, it in sorted(feeds.items())
    ]


class AsyncTail(AsyncSubscription[FeedBatch]):
    """Yields each change once, in order per trip, without storing anything in the cluster."""

    def __init__(
        self, session: Session, start: FeedStart | Mapping[int, int], large_layouts: bool
    ) -> None:
        super().__init__(session, capacity=1)
        self._from, self._options = start, read_options(0, large_layouts)
        self._offsets = dict(start) if isinstance(start, Mapping) else {}

    @property
    def offsets(self) -> dict[int, int]:
        """The next offset of each shard. Pass them to `tail_feed` to continue."""
        return dict(self._offsets)

    async def _start(self) -> None:
        shards, start = range(len((await self._session.connect()).shards)), self._from
        if isinstance(start, Mapping):
            if not start or any(shard not in shards for shard in start):
                raise invalid("start", f"needs offsets for shards from 0 to {len(shards) - 1}")
            return
        options = read_options(1, large_layouts=False)
        reads = (read(self._session, shard, start, options, 0) for shard in shards)
        for batch in await asyncio.gather(*reads):
            first = batch.changes[0].offset if batch.changes else batch.next_offset
            self._offsets[batch.shard] = first

    async def _run(self) -> None:
        await asyncio.gather(*(self._follow(*it) for it in self._offsets.items()))

    async def _follow(self, shard: int, offset: int) -> None:
        while True:
            try:
                batch = await poll(self._session, shard, offset, self._options)
            except SeatgridError as error:
                await self._put(error)
                await asyncio.sleep(_ERROR_DELAY)
            else:
                offset = batch.next_offset
                await self._put(batch)

    def _accept(self, item: FeedBatch) -> bool:
        self._offsets[item.shard] = item.next_offset
        return bool(item.changes)

"""The methods of the asyncio client for watches and the change feed."""

from collections.abc import Mapping

from seatgrid import _feed as feed
from seatgrid import _wire as wire
from seatgrid._arguments import check, checked
from seatgrid._async_base import AsyncBase, one_call
from seatgrid._consumer import AsyncConsumer
from seatgrid._errors import invalid
from seatgrid._feed import AsyncTail, FeedBatch, FeedStart, GroupState, ShardFeed
from seatgrid._lease import GroupSettings
from seatgrid._watch import AsyncWatch
from seatgrid._wire import Duration


class AsyncChanges(AsyncBase):
    @checked
    def watch(
        self,
        trip: str,
        *,
        from_version: int = 0,
        incarnation: int = 0,
        owners: bool = False,
        max_outage: Duration | None = None,
    ) -> AsyncWatch:
        """Follows one trip, from a snapshot or from where an earlier watch stopped.

        `owners` adds every hold, booking and block to snapshots, which a `SeatMapView` needs.
        With `max_outage`, it raises `UnavailableError` once no node has served it for that long.
        """
        return AsyncWatch(self._session, trip, from_version, incarnation, owners, max_outage)

    @checked
    def tail_feed(
        self, start: FeedStart | Mapping[int, int] = "end", *, large_layouts: bool = False
    ) -> AsyncTail:
        """Follows all trips from `start`, or from the `offsets` of an earlier tail."""
        return AsyncTail(self._session, start, large_layouts)

    @checked
    def consumer(
        self,
        group: str,
        *,
        start: FeedStart = "oldest",
        lease: Duration = 10,
        max_changes: int = 1000,
        concurrent: bool = False,
        large_layouts: bool = False,
    ) -> AsyncConsumer:
        """Joins a consumer group. `start` applies if the group is new.

        A crashed member blocks its shards for one `lease`. Taking the next delivery abandons the
        previous one unless it is committed; with `concurrent`, each shard can have one outstanding.
        """
        lease_ms = wire.to_ms("lease", lease)
        if not 1000 <= lease_ms <= 600_000:
            raise invalid("lease", "must be 1 to 600 seconds")
        check("group", group, str)
        options = feed.read_options(max_changes, large_layouts)
        settings = GroupSettings(group, feed.to_cursor(start), lease_ms, options)
        return AsyncConsumer(self._session, settings, concurrent)

    @one_call
    async def read_feed(
        self,
        shard: int,
        start: FeedStart = "oldest",
        *,
        max_changes: int = 1000,
        large_layouts: bool = False,
    ) -> FeedBatch:
        """Reads one shard's changes without waiting for new ones.

        Definitions have layouts of more than 10,000 seats only with `large_layouts`.
        """
        options = feed.read_options(max_changes, large_layouts)
        return await feed.read(self._session, shard, start, options, 0)

    @one_call
    async def describe_feed(self) -> list[ShardFeed]:
        """Returns each shard's retained offsets and consumer groups."""
        return await feed.describe(self._session)

    @one_call
    async def reset_group(self, group: str, shard: int, to: FeedStart) -> GroupState:
        """Moves a group on one shard, creating it if necessary. Running consumers follow."""
        return await feed.reset_group(self._session, group, shard, to)

    @one_call
    async def delete_group(self, group: str) -> bool:
        """Removes a group from all shards, and returns whether it existed."""
        return await feed.delete_group(self._session, group)

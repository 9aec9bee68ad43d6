"""A member of a consumer group."""

import asyncio
import contextlib
import os
import secrets
from datetime import UTC, datetime

from seatgrid import _feed as feed
from seatgrid._balance import join_group, plan
from seatgrid._delivered import DeliveredOffsets
from seatgrid._enums import Code
from seatgrid._errors import CursorExpiredError, RefusedError, SeatgridError, UnknownOutcomeError
from seatgrid._lease import AsyncDelivery, GroupSettings, Lease
from seatgrid._session import Session
from seatgrid._subscription import AsyncSubscription
from seatgrid._trace import start_untraced
from seatgrid._transport import log
from seatgrid.v1 import feed_pb2 as pb

_MAX_BALANCE_INTERVAL = 1.0


class AsyncConsumer(AsyncSubscription[AsyncDelivery]):
    """Yields the changes of its share of the shards, at least once and in order per trip.

    Other shards continue after an error. Closing it hands its shards to the other members.
    """

    def __init__(self, session: Session, group: GroupSettings, concurrent: bool) -> None:
        super().__init__(session, capacity=1)
        self._group, self._is_concurrent = group, concurrent
        self._name = f"{os.getpid()}-{secrets.token_hex(8)}"
        self._leases: dict[int, tuple[Lease, asyncio.Task[None]]] = {}
        self._delivered = DeliveredOffsets(session, self._report_loss)
        self._previous: AsyncDelivery | None = None
        # A round is never cancelled, because its claims would be left to expire.
        self._round: asyncio.Task[None] | None = None

    async def __anext__(self) -> AsyncDelivery:
        if self._previous is not None and not self._is_concurrent:
            self._previous.abandon()
        self._previous = await super().__anext__()
        return self._previous

    def _accept(self, item: AsyncDelivery) -> bool:
        if item.revoked:
            return False
        self._delivered.note_delivery(item.shard, item.changes[-1].offset + 1)
        return True

    async def _report_loss(self, error: CursorExpiredError) -> None:
        """Gives the shard up, as after a read that failed, so that it continues after a reset."""
        await self._put(error)
        if error.shard in self._leases:
            lease, _ = self._leases[error.shard]
            lease.has_ended = True
            lease.stop.set()

    async def _start(self) -> None:
        try:
            await self._balance()
        except BaseException:
            await self.close()
            raise

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(min(_MAX_BALANCE_INTERVAL, self._group.lease_ms / 4000))
            try:
                await self._balance()
                await self._delivered.check()
            except SeatgridError as error:
                if error.retryable:
                    log.warning("failed to claim shards for %s: %s", self._group.name, error)
                else:
                    await self._put(error)

    async def _stop(self) -> None:
        await super()._stop()
        if self._round is None:
            return
        await asyncio.wait([self._round])
        for lease, _ in self._leases.values():
            lease.stop.set()
        # A member that is still joining creates the join group again.
        with contextlib.suppress(SeatgridError):
            await self._end_join()
        await asyncio.gather(*(task for _, task in self._leases.values()))

    async def _balance(self) -> None:
        self._round = self._session.spawn(self._claim_share())
        await asyncio.shield(self._round)

    async def _claim_share(self) -> None:
        feeds, group = await feed.describe(self._session), self._group.name
        self._leases = {shard: it for shard, it in self._leases.items() if not it[1].done()}
        steps = plan(feeds, group, self._name, list(self._leases), datetime.now(UTC))
        for shard, (lease, _) in self._leases.items():
            if shard in steps.release:
                lease.hand_over.set()
            else:
                lease.hand_over.clear()
        results = await asyncio.gather(*map(self._lease, steps.claim), return_exceptions=True)
        if steps.join:
            await self._claim(join_group(group), 0, feed.to_cursor("end"))
        elif steps.end_join:
            await self._end_join()
        for error in filter(None, results):
            raise error

    async def _lease(self, shard: int) -> None:
        if claimed := await self._claim(self._group.name, shard, self._group.start):
            self._delivered.note_claim()
            lease = Lease(self._session, self._group, shard, claimed, self._delivered)
            self._leases[shard] = lease, start_untraced(lease.serve(self._put))

    async def _claim(self, group: str, shard: int, start: pb.FeedCursor) -> pb.GroupState | None:
        """Returns `None` if another member has the lease."""
        request = pb.UpdateGroupRequest(
            shard=shard,
            group=group,
            action=pb.GROUP_ACTION_CLAIM,
            consumer=self._name,
            lease_ms=self._group.lease_ms,
            cursor=start,
        )
        try:
            return (await feed.update_group(self._session, request)).group
        except RefusedError as error:
            if error.code is not Code.GROUP_FENCED:
                raise
            return None

    async def _end_join(self) -> None:
        name = join_group(self._group.name)
        request = pb.UpdateGroupRequest(group=name, action=pb.GROUP_ACTION_DELETE)
        # If the group is still there, the next round deletes it.
        with contextlib.suppress(UnknownOutcomeError):
            await feed.update_group(self._session, request)

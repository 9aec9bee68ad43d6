"""Serves one leased shard of a consumer group."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Self

from seatgrid import _feed as feed
from seatgrid import _wire as wire
from seatgrid._delivered import DeliveredOffsets
from seatgrid._enums import Code
from seatgrid._errors import CursorExpiredError, RefusedError, SeatgridError
from seatgrid._session import Session
from seatgrid._tasks import BACKOFF_CAP, race
from seatgrid._transport import log
from seatgrid.v1 import feed_pb2 as pb


@dataclass(frozen=True, slots=True)
class GroupSettings:
    name: str
    start: pb.FeedCursor
    lease_ms: int
    read_options: pb.ReadFeedRequest


class AsyncDelivery:
    """Changes of one shard, which delivers nothing more until they are committed or abandoned.

    As a context manager, it commits at the end of the block, or abandons after an exception. If
    that commit fails because of an outage or a lost lease, it only logs a warning.
    """

    def __init__(self, lease: "Lease", batch: feed.FeedBatch) -> None:
        self.shard = batch.shard
        self.changes = batch.changes
        self._next_offset = batch.next_offset
        self._lease = lease
        #: The offset to continue from, or `None` after a failed commit. Cancelled with the lease.
        self._settled: asyncio.Future[int | None] = asyncio.get_running_loop().create_future()
        self._is_committed = False

    @property
    def revoked(self) -> bool:
        """Whether the lease is lost. Another member may then be processing the same changes."""
        return self._lease.has_ended

    async def commit(self, count: int | None = None) -> None:
        """Records that the first `count` changes, or all, are processed. The rest come again.

        Raises GROUP_FENCED if the lease is lost. After any error the consumer keeps working.
        """
        if self._is_committed:
            return
        if self._settled.done():
            raise RefusedError(Code.GROUP_FENCED, "the delivery was abandoned or its lease is lost")
        rest = () if count is None else self.changes[wire.to_uint("count", count) :]
        offset = rest[0].offset if rest else self._next_offset
        try:
            with self._lease.session.admitted(even_if_closing=True):
                await self._lease.commit(offset)
            self._is_committed = True
        finally:
            self._settle(offset if self._is_committed else None)

    def abandon(self) -> None:
        """Has the changes delivered again, unless they are committed."""
        self._settle(self.changes[0].offset)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is not None:
            self.abandon()
        elif self._settled.cancelled() or not self._settled.done():
            try:
                await self.commit()
            except SeatgridError as error:
                if not error.retryable and error.code is not Code.GROUP_FENCED:
                    raise
                log.warning("changes of shard %d may be delivered again: %s", self.shard, error)

    def _settle(self, offset: int | None) -> None:
        if not self._settled.done():
            self._settled.set_result(offset)


class Lease:
    def __init__(
        self,
        session: Session,
        group: GroupSettings,
        shard: int,
        claimed: pb.GroupState,
        delivered: DeliveredOffsets,
    ) -> None:
        #: Asks for the shard to be given up once its delivery is settled, or at once.
        self.hand_over, self.stop = asyncio.Event(), asyncio.Event()
        self.has_ended = False
        self.session, self._group, self._shard = session, group, shard
        # Offsets never go back, so committing the claim's offset changes only the lease.
        self._claimed = claimed
        self._delivered = delivered

    async def serve(self, put: Callable[[AsyncDelivery | Exception], Awaitable[None]]) -> None:
        try:
            is_leased = await race(self._keep_renewed(), self._deliver(put), self.stop.wait())
        finally:
            self.has_ended = True
        if is_leased:
            # If this fails, the lease runs out.
            with contextlib.suppress(SeatgridError):
                await self.commit(self._claimed.offset, renew=False)

    async def commit(self, offset: int, *, renew: bool = True) -> None:
        request = pb.UpdateGroupRequest(
            shard=self._shard,
            group=self._group.name,
            action=pb.GROUP_ACTION_COMMIT,
            lease_ms=self._group.lease_ms if renew else 0,
            epoch=self._claimed.epoch,
            cursor=pb.FeedCursor(offset=offset),
        )
        await feed.update_group(self.session, request)

    async def _deliver(self, put: Callable[[AsyncDelivery | Exception], Awaitable[None]]) -> bool:
        offset: int | None = self._claimed.offset
        while offset is not None and not self.hand_over.is_set():
            try:
                batch = await race(self._read(offset), self.hand_over.wait())
            except SeatgridError as error:
                await put(error)
                if isinstance(error, CursorExpiredError) and error.lost_history:
                    self._delivered.forget(self._shard)
                break
            if not isinstance(batch, feed.FeedBatch):
                break
            delivery = AsyncDelivery(self, batch)
            if batch.changes:
                await put(delivery)
            else:
                # The group has to pass other tenants' changes, or it would fall behind retention.
                with contextlib.suppress(SeatgridError):
                    await delivery.commit()
            offset = await delivery._settled
            if not delivery._is_committed:
                # Keeps a handler that always fails from spinning.
                await asyncio.sleep(BACKOFF_CAP)
        return True

    async def _read(self, offset: int) -> feed.FeedBatch:
        """Returns the next changes, once the earlier deliveries have been checked."""
        batch = await feed.poll(self.session, self._shard, offset, self._group.read_options)
        self._delivered.note_read(self._shard, offset)
        while True:
            try:
                await self._delivered.check()
            except SeatgridError as error:
                if not error.retryable:
                    raise
                log.warning("failed to check the delivered changes, retrying: %s", error)
                await asyncio.sleep(BACKOFF_CAP)
            else:
                return batch

    async def _keep_renewed(self) -> bool:
        """Returns when the lease is revoked or has run out."""
        now, lease = asyncio.get_running_loop().time, self._group.lease_ms / 1000
        until = now() + lease
        while True:
            try:
                async with asyncio.timeout_at(until):
                    await asyncio.sleep(lease / 4)
                    sent_at = now()
                    await self.commit(self._claimed.offset)
                until = sent_at + lease
            except TimeoutError:
                return False
            except SeatgridError as error:
                if not error.retryable:
                    return False

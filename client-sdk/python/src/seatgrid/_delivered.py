"""Finds out whether a restore has lost changes that a consumer has delivered.

A restore also sets the group's offset back. A consumer that claims a shard again would continue
from there without an error, while the application keeps bookings that the cluster has lost.
"""

import asyncio
from collections.abc import Awaitable, Callable

from seatgrid import _feed as feed
from seatgrid._errors import CursorExpiredError
from seatgrid._session import Session

_ONE_CHANGE = feed.read_options(1, large_layouts=False)


class DeliveredOffsets:
    def __init__(
        self, session: Session, report: Callable[[CursorExpiredError], Awaitable[None]]
    ) -> None:
        self._session, self._report = session, report
        #: For each shard, the offset after the last delivered change. It outlives the lease.
        self._offsets: dict[int, int] = {}
        #: The shards whose offset needs a check before the next delivery.
        self._unchecked: set[int] = set()
        #: The topology's count of restores at the last check.
        self._restores = 0
        self._checking = asyncio.Lock()

    def note_delivery(self, shard: int, next_offset: int) -> None:
        self._offsets[shard] = max(next_offset, self._offsets.get(shard, 0))

    def note_claim(self) -> None:
        self._unchecked.update(self._offsets)

    def note_read(self, shard: int, cursor: int) -> None:
        """A read that repeats changes says nothing about the offsets after its cursor."""
        if cursor < self._offsets.get(shard, 0):
            self._unchecked.add(shard)

    def forget(self, shard: int) -> None:
        """For a loss that has been reported, so that the consumer can continue."""
        self._offsets.pop(shard, None)

    async def check(self) -> None:
        """Reports each lost offset once. After an error, the next call repeats the check."""
        async with self._checking:
            restores = (await self._session.connect()).restores
            if restores != self._restores:
                self._restores = restores
                self._unchecked.update(self._offsets)
            while self._unchecked:
                shard = self._unchecked.pop()
                try:
                    await self._check(shard)
                except BaseException:
                    self._unchecked.add(shard)
                    raise

    async def _check(self, shard: int) -> None:
        if shard not in self._offsets:
            return
        try:
            await feed.read(self._session, shard, self._offsets[shard], _ONE_CHANGE, 0)
        except CursorExpiredError as error:
            # A read at the cursor may have reported the loss meanwhile.
            if error.lost_history and shard in self._offsets:
                await self._report(error)
            self.forget(shard)

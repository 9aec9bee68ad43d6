"""Blocking forms of guards, watches, tails and consumers.

Each refers to its `Client`, which would otherwise be closed as forgotten while it is in use.
"""

import asyncio
from collections.abc import Callable
from typing import Any, Generic, Self, TypeVar

from seatgrid._enums import LatePolicy
from seatgrid._feed import AsyncTail, FeedBatch
from seatgrid._guard import AsyncHoldGuard
from seatgrid._lease import AsyncDelivery
from seatgrid._loop_thread import LoopThread
from seatgrid._results import Changed, Confirmed, Done, Extended, Held, PaymentBegun
from seatgrid._subscription import AsyncSubscription
from seatgrid._views import Change, Trip
from seatgrid._watch import AsyncWatch
from seatgrid._wire import Duration, Seats

T = TypeVar("T")


class HoldGuard:
    """Releases its hold at the end of the `with` block, unless `confirm` or `detach` was called.

    Once a payment has begun, only `release` or the payment window ends the hold, because the buyer
    may have been charged. A hold that another request created or still guards is not released
    either. If the release fails, it is logged and the hold expires normally.
    """

    def __init__(self, client: object, thread: LoopThread, guard: AsyncHoldGuard) -> None:
        self._client, self._thread, self._guard = client, thread, guard

    @property
    def held(self) -> Held:
        return self._guard.held

    def __enter__(self) -> Self:
        self._thread.run(self._guard.__aenter__())
        # That ran in a copy of this thread's context.
        self._guard._scope.enter()
        return self

    def __exit__(self, *_: object) -> None:
        if self._thread.is_running:
            self._thread.run(self._guard.__aexit__())

    def confirm(self, *, late: LatePolicy = LatePolicy.UNSPECIFIED) -> Confirmed:
        """If this fails, the hold is not released, because it may have been confirmed."""
        return self._thread.run(self._guard.confirm(late=late))

    def extend(self, ttl: Duration | None = None) -> Extended:
        """Extends the hold to `ttl` from now."""
        return self._thread.run(self._guard.extend(ttl))

    def begin_payment(self, window: Duration | None = None) -> PaymentBegun:
        """Keeps the hold from expiring during payment."""
        return self._thread.run(self._guard.begin_payment(window))

    def release(self) -> Done:
        """Releases the hold now, also during payment. Call it when the charge was declined."""
        return self._thread.run(self._guard.release())

    def swap(self, give: Seats, take: Seats) -> Changed:
        """Exchanges seats of the hold."""
        return self._thread.run(self._guard.swap(give, take))

    def detach(self) -> Held:
        """Leaves confirming or releasing the hold to the caller."""
        return self._thread.call(self._guard.detach)


class Subscription(Generic[T]):
    """An iterator that waits through outages. It starts at `with` or on the first read."""

    def __init__(
        self,
        client: object,
        thread: LoopThread,
        source: AsyncSubscription[Any],
        convert: Callable[[Any], T] = lambda item: item,
    ) -> None:
        self._client, self._thread = client, thread
        self._source, self._convert = source, convert

    def __enter__(self) -> Self:
        self._thread.run(self._source.__aenter__())
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        return self.next()

    def next(self, timeout: float | None = None) -> T:
        """Raises `TimeoutError` after `timeout` seconds, without losing an item."""

        async def take() -> object:
            async with asyncio.timeout(timeout):
                return await anext(self._source, None)

        item = None if self._source._is_closed else self._thread.run(take())
        if item is None:
            raise StopIteration
        return self._convert(item)

    def close(self) -> None:
        """Ends the iteration, also for another thread that is waiting."""
        if self._thread.is_running:
            self._thread.run(self._source.close())


class Watch(Subscription[Trip | Change]):
    """Yields each `Change`, or a `Trip` that replaces all earlier events."""

    _source: AsyncWatch

    @property
    def version(self) -> int:
        """The version of the last event. With `incarnation`, it lets another watch continue."""
        return self._source.version

    @property
    def incarnation(self) -> int:
        return self._source.incarnation


class Tail(Subscription[FeedBatch]):
    """Yields each change once, in order per trip, without storing anything in the cluster."""

    _source: AsyncTail

    @property
    def offsets(self) -> dict[int, int]:
        """The next offset of each shard. Pass them to `tail_feed` to continue."""
        return self._source.offsets


class Delivery:
    """Changes of one shard, which delivers nothing more until they are committed or abandoned.

    As a context manager, it commits at the end of the block, or abandons after an exception. If
    that commit fails because of an outage or a lost lease, it only logs a warning.
    """

    def __init__(self, client: object, thread: LoopThread, delivery: AsyncDelivery) -> None:
        self.shard, self.changes = delivery.shard, delivery.changes
        self._client, self._thread, self._delivery = client, thread, delivery

    @property
    def revoked(self) -> bool:
        """Whether the lease is lost. Another member may then be processing the same changes."""
        return self._delivery.revoked

    def commit(self, count: int | None = None) -> None:
        """Records that the first `count` changes, or all, are processed. The rest come again."""
        self._thread.run(self._delivery.commit(count))

    def abandon(self) -> None:
        """Has the changes delivered again, unless they are committed."""
        self._thread.call(self._delivery.abandon)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        self._thread.run(self._delivery.__aexit__(error_type))


class Consumer(Subscription[Delivery]):
    """Yields the changes of its share of the shards, at least once and in order per trip."""

"""What watches, tails and consumers have in common."""

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from typing import Generic, Self, TypeVar

from seatgrid._deadline import call_deadline
from seatgrid._failure import closed
from seatgrid._session import Session
from seatgrid._trace import start_untraced

T = TypeVar("T")


class AsyncSubscription(ABC, Generic[T]):
    """An iterator that a background task fills. It starts at `async with` or on the first read."""

    def __init__(self, session: Session, capacity: int) -> None:
        self._session = session
        self._capacity = capacity
        self._items: deque[T | Exception] = deque()
        self._changed = asyncio.Event()
        self._starting = asyncio.Lock()
        self._task: asyncio.Task[None] | None = None
        self._is_closed = False

    async def __aenter__(self) -> Self:
        async with self._starting:
            if self._task is None and not self._is_closed:
                if self._session.is_closing:
                    raise closed()
                # Registered first, so that closing the client also undoes a failed start.
                self._session.subscriptions.add(self)
                await self._start()
                if not self._is_closed:
                    self._task = start_untraced(self._produce())
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        """Waits through outages. Cancelling it loses no item."""
        if self._task is None:
            await self.__aenter__()
        while not self._is_closed:
            if self._items:
                item = self._items.popleft()
                self._changed.set()
                if isinstance(item, Exception):
                    raise item
                if self._accept(item):
                    return item
            elif self._task is None or self._task.done():
                break
            else:
                await self._wait_for_change()
        raise StopAsyncIteration

    async def close(self) -> None:
        """Ends the iteration, also for a reader that is waiting."""
        if not self._is_closed:
            await asyncio.shield(self._end())

    def _end(self) -> asyncio.Task[None]:
        """Ends the iteration at once, and returns the task that cleans up."""
        self._is_closed = True
        self._changed.set()
        self._session.subscriptions.discard(self)
        with call_deadline(None):
            return self._session.spawn(self._stop())

    async def _wait_for_room(self) -> None:
        while len(self._items) >= self._capacity and not self._is_closed:
            await self._wait_for_change()

    async def _put(self, item: T | Exception) -> None:
        await self._wait_for_room()
        self._items.append(item)
        self._changed.set()

    async def _wait_for_change(self) -> None:
        self._changed.clear()
        await self._changed.wait()

    async def _produce(self) -> None:
        try:
            await self._run()
        except Exception as error:
            await self._put(error)
        finally:
            self._changed.set()

    async def _start(self) -> None:
        await self._session.connect()

    async def _stop(self) -> None:
        if self._task is not None:
            self._task.cancel()

    @abstractmethod
    async def _run(self) -> None:
        """Calls `_put` until it is stopped. An exception is the last item."""

    @abstractmethod
    def _accept(self, item: T) -> bool:
        """Called when the application takes an item. False skips it."""

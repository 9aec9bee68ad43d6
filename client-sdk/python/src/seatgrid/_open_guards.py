"""Tracks the guards whose `with` block has not ended, so that `close` can wait for them."""

import asyncio
import contextlib
from contextvars import ContextVar


class GuardScope:
    """One `with` block. It does not refer to the client, which a context would keep alive."""

    has_ended = False

    def enter(self) -> None:
        """Records that this thread or task, and the tasks that it starts, are inside the block."""
        _entered.set((*(it for it in _entered.get() if not it.has_ended), self))


_entered: ContextVar[tuple[GuardScope, ...]] = ContextVar("seatgrid_guards", default=())


class OpenGuards:
    def __init__(self) -> None:
        #: Whether the client still accepts the commands of open guards.
        self.are_served = True
        self._scopes: set[GuardScope] = set()
        self._changed = asyncio.Event()

    def add(self, scope: GuardScope) -> None:
        scope.enter()
        scope.has_ended = False
        self._scopes.add(scope)

    def remove(self, scope: GuardScope) -> None:
        scope.has_ended = True
        self._scopes.discard(scope)
        self._changed.set()

    async def drain(self, timeout: float) -> None:
        """Waits for the open guards, and then stops serving those that remain."""
        # A block that contains the caller cannot end before this returns.
        own = _entered.get()
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    while self.are_served and self._scopes.difference(own):
                        self._changed.clear()
                        await self._changed.wait()
        finally:
            self.are_served = False
            self._changed.set()

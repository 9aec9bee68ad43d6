"""A context manager that releases a hold unless it was confirmed."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Self, TypeVar
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid import commands
from seatgrid._command import Command
from seatgrid._deadline import call_deadline
from seatgrid._enums import Code, HoldState, LatePolicy
from seatgrid._errors import SeatgridError, UnknownOutcomeError, invalid
from seatgrid._guarded_hold import GuardedHold
from seatgrid._open_guards import GuardScope
from seatgrid._results import Changed, Confirmed, Done, Extended, Held, PaymentBegun
from seatgrid._session import Session
from seatgrid._settlement import settle
from seatgrid._transport import log
from seatgrid._views import HoldInfo
from seatgrid._wire import Duration, Seats

T = TypeVar("T")

#: Refusals after which a later extension can succeed.
_PAUSES = (Code.TRIP_FROZEN, Code.CLUSTER_CLOSED)


class AsyncHoldGuard:
    """Releases its hold at the end of the `with` block, unless `confirm` or `detach` was called.

    Once a payment has begun, only `release` or the payment window ends the hold, because the buyer
    may have been charged. A hold that another request created or still guards is not released
    either. If the release fails, it is logged and the hold expires normally.
    """

    def __init__(
        self,
        session: Session,
        get_hold: Callable[[str, UUID], Awaitable[HoldInfo]],
        hold: Command[Held] | Held,
        auto_extend: Duration | None,
    ) -> None:
        if not isinstance(hold, Command | Held):
            raise invalid("hold", f"{hold!r} is neither a hold command nor its result")
        self._session, self._get_hold = session, get_hold
        self._source = hold
        self._state = GuardedHold(hold) if isinstance(hold, Held) else None
        self._extend_by = wire.to_ms("auto_extend", auto_extend) / 1000
        self._extender: asyncio.Task[None] | None = None
        self._scope = GuardScope()

    @property
    def held(self) -> Held:
        """The hold, with the places, fence and expiry of this client's latest command on it."""
        return self._shared.held

    @property
    def _shared(self) -> GuardedHold:
        if self._state is None:
            raise RuntimeError("the guard has no hold before its `with` block starts")
        return self._state

    async def __aenter__(self) -> Self:
        command = self._source if isinstance(self._source, Command) else None
        with self._session.admitted(command):
            # From here on, so that `close` also waits for a block that is about to start.
            self._session.open_guards.add(self._scope)
            try:
                await self._acquire()
            except BaseException:
                self._session.open_guards.remove(self._scope)
                raise
        if self._extend_by:
            with call_deadline(None):
                self._extender = asyncio.create_task(self._keep_extended())
        return self

    async def __aexit__(self, *_: object) -> None:
        self._stop_extending()
        leaving = self._clean_up(self._leave())
        self._session.open_guards.remove(self._scope)
        await asyncio.shield(leaving)

    async def confirm(self, *, late: LatePolicy = LatePolicy.UNSPECIFIED) -> Confirmed:
        """If this fails, the hold is not released, because it may have been confirmed."""
        command = commands.confirm(self.held, late=late)
        self.detach()
        return await self._send(command)

    async def extend(self, ttl: Duration | None = None) -> Extended:
        """Extends the hold to `ttl` from now."""
        return await self._send(commands.extend(self.held, ttl))

    async def begin_payment(self, window: Duration | None = None) -> PaymentBegun:
        """Keeps the hold from expiring during payment."""
        return await self._send(commands.begin_payment(self.held, window))

    async def release(self) -> Done:
        """Releases the hold now, also during payment. Call it when the charge was declined."""
        self._stop_extending()
        released = await self._send(commands.release(self.held))
        self.detach()
        return released

    async def swap(self, give: Seats, take: Seats) -> Changed:
        """Exchanges seats of the hold."""
        return await self._send(commands.swap(self.held, give, take))

    def detach(self) -> Held:
        """Leaves confirming or releasing the hold to the caller."""
        self._shared.is_detached = True
        self._stop_extending()
        return self.held

    async def _acquire(self) -> None:
        if isinstance(self._source, Held):
            self._join(self.held)
            return
        holding = self._session.spawn(self._hold(self._source))
        try:
            self._join(await asyncio.shield(holding))
        except asyncio.CancelledError:
            self._clean_up(self._leave_once_held(holding))
            raise

    def _clean_up(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        # A deadline that was too short for the block must not also prevent the release.
        with call_deadline(None):
            return self._session.spawn(coroutine)

    async def _hold(self, command: Command[Held]) -> Held:
        # Another request may have created a hold with a chosen id. After overlapping attempts, a
        # replay does not tell which one did, and this guard could release the other's hold.
        is_chosen = not command.has_generated_id
        try:
            return await self._session.send(command, avoid_overlap=is_chosen)
        except UnknownOutcomeError:
            if not is_chosen:
                settle(self._session, command)
            raise

    async def _send(self, command: Command[T]) -> T:
        result = await self._session.send(command)
        # The session updates the hold only during the `with` block.
        if not self._shared.guards:
            self._shared.follow(result)
        return result

    def _stop_extending(self) -> None:
        if self._extender is not None:
            self._extender.cancel()

    async def _keep_extended(self) -> None:
        while self._session.open_guards.are_served:
            try:
                await self.extend(self._extend_by)
            except SeatgridError as error:
                log.warning("failed to extend hold %s: %s", self.held.id, error)
                if not error.retryable and error.code not in _PAUSES:
                    return
            await asyncio.sleep(self._extend_by / 3)

    def _join(self, held: Held) -> None:
        self._state = self._session.guarded.setdefault((held.trip, held.id), GuardedHold(held))
        self._state.guards += 1
        self._state.is_owned |= held.resent or not held.replayed

    async def _leave_once_held(self, holding: asyncio.Task[Held]) -> None:
        # A release that overtook its hold would do nothing.
        self._join(await holding)
        await self._leave()

    async def _leave(self) -> None:
        shared, key = self._shared, (self.held.trip, self.held.id)
        shared.guards -= 1
        try:
            # Another guard can join while the hold's state is read.
            if shared.is_abandoned and not await self._is_paid_elsewhere() and shared.is_abandoned:
                await self._session.send(commands.release(self.held))
        except SeatgridError as error:
            # A hold that has expired or was confirmed elsewhere needs no release.
            if error.code not in (Code.HOLD_EXPIRED, Code.HOLD_CONFIRMED):
                log.warning("failed to release hold %s: %s", self.held.id, error)
        finally:
            if not shared.guards and self._session.guarded.get(key) is shared:
                del self._session.guarded[key]

    async def _is_paid_elsewhere(self) -> bool:
        return (await self._get_hold(self.held.trip, self.held.id)).state is HoldState.PAYING

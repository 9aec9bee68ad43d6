"""A context manager that releases a hold unless it was confirmed."""

import asyncio
from dataclasses import replace
from typing import Self

from seatgrid import _wire as wire
from seatgrid import commands
from seatgrid._command import Command
from seatgrid._enums import Code, LatePolicy
from seatgrid._errors import SeatgridError
from seatgrid._results import Confirmed, Extended, Held, PaymentBegun
from seatgrid._session import Session
from seatgrid._transport import log
from seatgrid._wire import Duration


class AsyncHoldGuard:
    """Releases its hold at the end of the `with` block, unless `confirm` or `detach` was called.

    If the release fails, it is logged and the hold expires normally.
    """

    def __init__(
        self, session: Session, hold: Command[Held] | Held, auto_extend: Duration | None
    ) -> None:
        self._session = session
        self._hold = hold
        self._extend_by = wire.to_ms("auto_extend", auto_extend) / 1000
        self._extender: asyncio.Task[None] | None = None
        self._is_armed = False

    @property
    def held(self) -> Held:
        if not isinstance(self._hold, Held):
            raise RuntimeError("the guard has no hold before its `with` block starts")
        return self._hold

    async def __aenter__(self) -> Self:
        if isinstance(self._hold, Command):
            holding = self._session.spawn(self._session.send(self._hold))
            try:
                self._hold = await asyncio.shield(holding)
            except asyncio.CancelledError:
                self._session.spawn(self._release_once_held(holding))
                raise
        self._is_armed = True
        if self._extend_by:
            self._extender = asyncio.create_task(self._keep_extended())
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._is_armed:
            await asyncio.shield(self._session.spawn(self._release(self.detach())))

    async def confirm(self, *, late: LatePolicy = LatePolicy.UNSPECIFIED) -> Confirmed:
        """If this fails, the hold is not released, because it may have been confirmed."""
        return await self._session.send(commands.confirm(self.detach(), late=late))

    async def extend(self, ttl: Duration | None = None) -> Extended:
        """Extends the hold to `ttl` from now."""
        extended = await self._session.send(commands.extend(self.held, ttl))
        self._hold = replace(self.held, expires_at=extended.expires_at)
        return extended

    async def begin_payment(self, window: Duration | None = None) -> PaymentBegun:
        """Keeps the hold from expiring during payment."""
        return await self._session.send(commands.begin_payment(self.held, window))

    def detach(self) -> Held:
        """Leaves confirming or releasing the hold to the caller."""
        self._is_armed = False
        if self._extender is not None:
            self._extender.cancel()
        return self.held

    async def _keep_extended(self) -> None:
        while not self._session.is_closed:
            try:
                await self.extend(self._extend_by)
            except SeatgridError as error:
                log.warning("failed to extend hold %s: %s", self.held.id, error)
                if not error.retryable and error.code is not Code.TRIP_FROZEN:
                    return
            await asyncio.sleep(self._extend_by / 3)

    async def _release_once_held(self, holding: asyncio.Task[Held]) -> None:
        # A release that overtook its hold would do nothing.
        await self._release(await holding)

    async def _release(self, held: Held) -> None:
        try:
            await self._session.send(commands.release(held))
        except SeatgridError as error:
            # A hold that has expired or was confirmed elsewhere needs no release.
            if error.code not in (Code.HOLD_EXPIRED, Code.HOLD_CONFIRMED):
                log.warning("failed to release hold %s: %s", held.id, error)

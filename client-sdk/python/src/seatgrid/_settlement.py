"""Releases a guarded hold whose outcome was unknown, if it was granted."""

import asyncio

from seatgrid import commands
from seatgrid._command import Command
from seatgrid._deadline import call_deadline
from seatgrid._enums import HoldState
from seatgrid._errors import RefusedError, SeatgridError
from seatgrid._results import Held
from seatgrid._session import Session
from seatgrid._tasks import BACKOFF_CAP
from seatgrid._trace import trace_context
from seatgrid._transport import log

_GIVE_UP_AFTER = 600.0


def settle(session: Session, hold: Command[Held]) -> None:
    """Starts the work in the background. Another command for the hold cancels it."""
    key = hold.trip, hold.subject

    def forget(task: asyncio.Task[None]) -> None:
        if session.settling.get(key) is task:
            del session.settling[key]

    if key not in session.settling:
        with trace_context(None), call_deadline(None):
            task = session.spawn(_release_if_granted(session, hold))
        session.settling[key] = task
        task.add_done_callback(forget)


async def _release_if_granted(session: Session, hold: Command[Held]) -> None:
    try:
        async with asyncio.timeout(_GIVE_UP_AFTER):
            while not await _try_release(session, hold):
                await asyncio.sleep(BACKOFF_CAP)
    except RefusedError:
        # The hold was never granted, or it has ended.
        pass
    except (SeatgridError, TimeoutError) as error:
        log.warning("failed to release hold %s: %s", hold.subject, str(error) or "timed out")


async def _try_release(session: Session, hold: Command[Held]) -> bool:
    """Returns False if it has to be repeated. Each try reads the hold's state again."""
    try:
        held = await session.send(hold)
        # Another process may have got the id from the error, and begun the payment.
        is_paid_for = held.state in (HoldState.PAYING, HoldState.CONFIRMED)
        if not is_paid_for and (held.trip, held.id) not in session.guarded:
            await session.send(commands.release(held))
    except SeatgridError as error:
        if not error.retryable or session.is_closed:
            raise
        return False
    return True

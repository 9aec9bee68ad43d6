"""What a client knows about a hold that has guards."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any
from uuid import UUID

from seatgrid import _replies as replies
from seatgrid._command import Command
from seatgrid._errors import InternalError, SeatgridError, UnknownOutcomeError
from seatgrid._results import Changed, Confirmed, Extended, Held, PaymentBegun


@dataclass(slots=True)
class GuardedHold:
    """Shared by all guards that one client has for the hold."""

    held: Held
    #: Guards whose block has not ended.
    guards: int = 0
    #: Whether the request of one of the guards created the hold.
    is_owned: bool = False
    #: Whether one of the guards has confirmed or detached it.
    is_detached: bool = False
    #: This client's calls of `begin_payment` and `confirm` that have run or may still run.
    payments: int = 0

    @property
    def is_abandoned(self) -> bool:
        # The buyer may have been charged, whatever ended the block.
        if self.payments:
            return False
        return self.is_owned and not self.guards and not self.is_detached

    def follow(self, result: object) -> None:
        """Updates `held` from the result of a command on the hold."""
        if not isinstance(result, Changed | Confirmed | Extended | PaymentBegun):
            return
        held = self.held
        if isinstance(result, Extended):
            held = replace(held, expires_at=result.expires_at)
        elif isinstance(result, Changed | Confirmed):
            held = replace(held, fence=max(held.fence, result.fence))
        if result.places is not None:
            held = replace(held, seats=result.places.seats, places=result.places)
        self.held = held


def add_payments(
    guarded: Mapping[tuple[str, UUID | None], GuardedHold], command: Command[Any]
) -> list[GuardedHold]:
    """Keeps the guards from releasing the holds that a command pays for, and returns those holds.

    Call it before sending the command, which may run even if its call is cancelled.
    """
    paid = []
    for part in command.parts or (command,):
        hold = guarded.get((part.trip, part.subject))
        if hold is not None and part.decode in (replies.payment_begun, replies.confirmed):
            hold.payments += 1
            paid.append(hold)
    return paid


def remove_payments(paid: Iterable[GuardedHold], error: SeatgridError) -> None:
    """Undoes `add_payments` if the error says that the command will never run."""
    if not isinstance(error, UnknownOutcomeError | InternalError):
        for hold in paid:
            hold.payments -= 1

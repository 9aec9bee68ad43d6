"""What a client knows about a hold that has guards."""

from dataclasses import dataclass, replace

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
    #: Whether this client has begun its payment.
    has_own_payment: bool = False

    @property
    def is_abandoned(self) -> bool:
        return self.is_owned and not self.guards and not self.is_detached

    def follow(self, result: object) -> None:
        """Updates `held` from the result of a command on the hold."""
        if not isinstance(result, Changed | Confirmed | Extended | PaymentBegun):
            return
        held = self.held
        self.has_own_payment |= isinstance(result, PaymentBegun)
        if isinstance(result, Extended):
            held = replace(held, expires_at=result.expires_at)
        elif isinstance(result, Changed | Confirmed):
            held = replace(held, fence=max(held.fence, result.fence))
        if result.places is not None:
            held = replace(held, seats=result.places.seats, places=result.places)
        self.held = held

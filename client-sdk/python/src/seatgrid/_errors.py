"""The SDK's exceptions."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Any

from seatgrid._enums import Code, HoldState

if TYPE_CHECKING:
    from seatgrid._command import Command
    from seatgrid._results import BlockingSeat, HoldPlaces


class SeatgridError(Exception):
    """A failed call. Unless the subclass says otherwise, the request did not execute."""

    #: The command that failed, if the call was one. `send` repeats it with the same id.
    command: Command[Any] | None = None

    def __init__(self, code: Code, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return self.message

    @property
    def retryable(self) -> bool:
        """Whether a retry with the same id may succeed."""
        return isinstance(self, OverloadedError | UnavailableError)


class RefusedError(SeatgridError):
    """The trip's state or sale rules do not allow the request, for example if a seat is taken."""

    #: The request field at fault, or empty.
    field: str = ""
    #: Conflicting seats, at most 16.
    blocking: tuple[BlockingSeat, ...] = ()
    #: Free seats to try instead. For SELECTION_RULE: the nearest valid choice as a whole.
    alternatives: tuple[str, ...] = ()
    #: For CLASS_CLOSED: the cheapest class that has the places, or empty.
    next_class: str = ""
    #: For a bundle or season: the trip that refused.
    trip: str = ""
    #: When the first conflicting hold expires.
    retry_at: datetime | None = None
    #: The conflicting fencing token, for HOLD_FENCED and HOLD_LOST.
    fence: int = 0
    #: For limit and stock errors: the amount requested, and the amount allowed or remaining.
    requested: int = 0
    available: int = 0
    #: Whether the result comes from an earlier command with the same id.
    replayed: bool = False
    #: Whether that command succeeded, but its places have since been lost or changed.
    superseded: bool = False
    #: Whether no attempt with this id can succeed later, even one that another process has sent.
    is_final: bool = False
    #: The hold's present state, if the command is superseded and the hold is still retained.
    state: HoldState = HoldState.UNSPECIFIED
    #: The hold's present places, if the command is superseded and the hold has not ended.
    places: HoldPlaces | None = None


class InvalidRequestError(SeatgridError):
    """The request is invalid or not permitted. Repeating it will not help."""

    #: The request field at fault, or empty.
    field: str = ""
    #: Whether the result comes from an earlier command with the same id.
    replayed: bool = False
    #: See `RefusedError`.
    is_final: bool = False


class LayoutError(InvalidRequestError):
    """A layout file cannot be read or is invalid."""

    field = "layout"
    file: str = ""
    #: Counted from 1, or `None` if unknown.
    line: int | None = None
    column: int | None = None
    #: The JSON path, such as `coaches[1].rows[0].pattern`, or empty.
    path: str = ""


class OverloadedError(SeatgridError):
    """The cluster or the client's queue was overloaded until the deadline."""

    #: Seconds to wait before a retry.
    retry_after: float = 0.0


class UnavailableError(SeatgridError):
    """No node could serve the request before the deadline."""


class UnknownOutcomeError(SeatgridError):
    """The command may have executed, or may still execute. Pass `command` to `send`."""

    #: Whether the client is closed, so that only another client can send the command again.
    is_client_closed: bool = False

    @property
    def retryable(self) -> bool:
        return not self.is_client_closed


class InternalError(SeatgridError):
    """A server bug or a malformed response. The command may have executed."""


class CursorExpiredError(SeatgridError):
    """The change feed no longer has the requested changes."""

    shard: int = 0
    #: The oldest retained change, or the first one after a lost history.
    first_offset: int = 0
    #: Whether a restore or unsafe recovery has undone changes before the cursor.
    lost_history: bool = False


def invalid(field: str, reason: str) -> InvalidRequestError:
    """The error for an argument that the client rejects by itself."""
    error = InvalidRequestError(Code.INVALID_ARGUMENT, f"{field}: {reason}")
    error.field = field
    return error

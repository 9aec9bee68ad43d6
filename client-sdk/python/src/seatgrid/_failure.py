"""Decides whether a failed attempt is retried, and which exception ends a call."""

from seatgrid import _wire as wire
from seatgrid._enums import Code, SeatState
from seatgrid._errors import (
    InternalError,
    InvalidRequestError,
    LayoutError,
    OverloadedError,
    RefusedError,
    SeatgridError,
    UnavailableError,
    UnknownOutcomeError,
)
from seatgrid._results import BlockingSeat
from seatgrid.v1.types_pb2 import Problem

# A test compares these with the table in proto/src/code.rs.
_IN_DOUBT = {Code.DEADLINE_EXCEEDED, Code.UNKNOWN_OUTCOME}
_RETRYABLE = {Code.OVERLOADED, Code.NOT_LEADER, Code.UNAVAILABLE, Code.SHUTTING_DOWN, *_IN_DOUBT}
_INTERNAL = {Code.UNSPECIFIED, Code.INTERNAL, Code.TRIP_FENCED, Code.TRIP_DAMAGED}
_REFUSAL_RANGES = (range(1, 60), range(100, 500))
_INVALID = {
    Code.UNAUTHENTICATED,
    Code.PERMISSION_DENIED,
    *(code for code in Code if code.name.startswith("INVALID_")),
    Code.BATCH_INVALID,
    Code.BUYER_REQUIRED,
    Code.DUPLICATE_SEAT,
    Code.NOT_IN_HOLD,
    Code.TOO_LARGE,
    Code.WRONG_ZONE,
}


class AttemptError(Exception):
    """One attempt failed. Never reaches the application."""

    #: Whether the node does not know the method.
    is_unimplemented = False
    #: Whether the attempt ended without a reply from a node.
    is_lost = False

    def __init__(self, problem: Problem, *, sent: bool = True) -> None:
        self.problem = problem
        #: False if the attempt failed before it left the client.
        self.sent = sent
        self.code = Code(problem.code)

    @property
    def retryable(self) -> bool:
        return self.code in _RETRYABLE

    @property
    def may_have_executed(self) -> bool:
        return self.code in _IN_DOUBT

    @property
    def is_final(self) -> bool:
        """Whether the node says that no other attempt of the command can execute."""
        return self.problem.is_final or self.problem.replayed

    @property
    def is_internal(self) -> bool:
        return self.code in _INTERNAL and not any(self.problem.code in it for it in _REFUSAL_RANGES)

    @property
    def names_cause(self) -> bool:
        """Whether a node has replied with more than a redirect."""
        is_redirect = self.code is Code.NOT_LEADER or self.problem.other_cluster
        return self.sent and not self.is_lost and not is_redirect

    @property
    def retry_after(self) -> float:
        return self.problem.retry_after_ms / 1000

    def __str__(self) -> str:
        if self.problem.message:
            return self.problem.message
        text = self.code.name.replace("_", " ").lower()
        seats = ", ".join(blocking.seat for blocking in self.problem.blocking)
        return f"{text}: {seats}" if seats else text


def failed(code: Code, message: str, *, sent: bool = True) -> AttemptError:
    return AttemptError(Problem(code=f"CODE_{code.name}", message=message), sent=sent)


def lost(message: str, *, sent: bool) -> AttemptError:
    """An attempt that got no reply."""
    failure = failed(Code.UNKNOWN_OUTCOME if sent else Code.UNAVAILABLE, message, sent=sent)
    failure.is_lost = True
    return failure


def queue_full(waiting: int, address: object) -> AttemptError:
    return failed(Code.OVERLOADED, f"{waiting} commands are waiting for {address}", sent=False)


def closed() -> InvalidRequestError:
    """The error of a call on a closed client. It is final, so that retry loops end."""
    return InvalidRequestError(Code.INVALID_ARGUMENT, "the client is closed")


def unknown_outcome(reason: str) -> UnknownOutcomeError:
    return UnknownOutcomeError(Code.UNKNOWN_OUTCOME, f"the outcome is unknown: {reason}")


def to_error(failure: AttemptError) -> SeatgridError:
    """The exception for a failure that ends a call."""
    code, message, problem = failure.code, str(failure), failure.problem
    if code is Code.OVERLOADED:
        overloaded = OverloadedError(code, f"the cluster is overloaded: {message}")
        overloaded.retry_after = failure.retry_after
        return overloaded
    if failure.retryable:
        return UnavailableError(Code.UNAVAILABLE, f"the cluster is unavailable: {message}")
    if failure.is_internal:
        return InternalError(code, f"internal error: {message}")
    if code in _INVALID:
        is_in_file = problem.HasField("layout_file")
        rejected = _layout_error(problem) if is_in_file else InvalidRequestError(code, message)
        rejected.field, rejected.replayed = problem.field, problem.replayed
        rejected.is_final = failure.is_final
        return rejected
    refused = RefusedError(code, message)
    refused.field, refused.replayed = problem.field, problem.replayed
    refused.is_final = failure.is_final
    refused.blocking = tuple(
        BlockingSeat(it.seat, wire.from_legs(it.legs), SeatState(it.state))
        for it in problem.blocking
    )
    refused.alternatives = tuple(problem.alternatives)
    refused.next_class, refused.trip = problem.next_class, problem.trip_id
    refused.retry_at = wire.from_optional_unix_ms(problem.retry_at_ms)
    refused.fence = problem.fence
    refused.requested, refused.available = problem.requested, problem.available
    return refused


def _layout_error(problem: Problem) -> LayoutError:
    location = problem.layout_file
    message = f"{problem.message}; {location.hint}" if location.hint else problem.message
    error = LayoutError(Code.INVALID_LAYOUT, message)
    error.file, error.path = location.file, location.path
    error.line, error.column = location.line or None, location.column or None
    return error

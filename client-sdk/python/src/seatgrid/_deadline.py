"""A deadline for some calls that differs from the client's."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from seatgrid import _wire as wire
from seatgrid._arguments import check
from seatgrid._wire import Duration

#: In seconds, or 0 for the client's deadline.
_deadline: ContextVar[float] = ContextVar("seatgrid_deadline", default=0.0)


@contextmanager
def call_deadline(deadline: Duration | None) -> Iterator[None]:
    """Gives each call of this thread or task that much time, instead of `Options.deadline`.

    `None` selects the client's deadline again. Background work always has that one.
    """
    check("deadline", deadline, Duration | None)
    token = _deadline.set(wire.to_ms("deadline", deadline) / 1000)
    try:
        yield
    finally:
        _deadline.reset(token)


def current_deadline(default: float) -> float:
    return _deadline.get() or default

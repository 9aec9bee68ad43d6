"""What the retries of all calls share."""

import time
from collections import OrderedDict
from typing import Any

from seatgrid._command import Command

_RETRIES_PER_CALL = 0.1
_RETRIES_PER_SECOND = 100.0
_RETRY_BURST = 2048.0

_UNANSWERED_RETENTION = 600.0
_MAX_UNANSWERED = 1 << 16


class RetryBudget:
    """A token bucket that keeps retries from multiplying the load during an outage."""

    def __init__(self) -> None:
        self._tokens = _RETRY_BURST
        self._filled_at = 0.0

    def deposit(self) -> None:
        self._tokens += _RETRIES_PER_CALL

    def withdraw(self, now: float) -> bool:
        earned, self._filled_at = (now - self._filled_at) * _RETRIES_PER_SECOND, now
        self._tokens = min(self._tokens + earned, _RETRY_BURST)
        if self._tokens < 1:
            return False
        self._tokens -= 1
        return True


class Unanswered:
    """Commands with an unknown outcome, so that a later call can mark them as resent.

    Without the mark, that call could be refused and the delayed original granted afterwards.
    """

    def __init__(self) -> None:
        #: The hash of each command and when it was added, oldest first.
        self._added: OrderedDict[int, float] = OrderedDict()

    def add(self, command: Command[Any]) -> None:
        key = _key(command)
        self._added[key] = time.monotonic()
        self._added.move_to_end(key)
        if len(self._added) > _MAX_UNANSWERED:
            self._added.popitem(last=False)

    def remove(self, command: Command[Any]) -> None:
        self._added.pop(_key(command), None)

    def __contains__(self, command: Command[Any]) -> bool:
        added = self._added
        while added and next(iter(added.values())) < time.monotonic() - _UNANSWERED_RETENTION:
            added.popitem(last=False)
        return bool(added) and _key(command) in added


def _key(command: Command[Any]) -> int:
    """A command's identity. A retry can differ in other fields, such as a recomputed TTL."""
    if command.key is None:
        return hash(tuple(message.SerializeToString() for message in command.messages))
    return hash((command.trip, command.subject, command.key, command.decode))

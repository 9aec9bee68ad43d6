"""Tells an idle watch from a silent one, and measures its outages."""

import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from seatgrid._options import Options

#: How often an idle watch gets a progress mark.
PROGRESS_INTERVAL = 0.5
# After this time without a message, the client polls the topology.
_QUIET_AFTER = 0.7
_POLL_INTERVAL = 0.05
# After this time without a message, the watch moves. It doubles until a stream gets through.
_SILENCE_LIMIT = 1.5
_MAX_SILENCE_LIMIT = 96.0


class Liveness:
    """Follows the successive streams of one watch. Times are those of the event loop."""

    def __init__(self, options: Options, max_outage: float, now: Callable[[], float]) -> None:
        #: Whether the last message was a mark, other than the one that starts a stream.
        self.is_idle = False
        #: The start of the latest silence that ended a stream.
        self.last_silence = -math.inf
        self._max_outage, self._now = max_outage, now
        self._max_open_time = max(_SILENCE_LIMIT, options.connect_timeout + options.attempt_timeout)
        self._limit = _SILENCE_LIMIT
        #: The start of the stream, or its last message.
        self._heard_at = now()
        #: When the last stream that was accepted stopped serving the watch.
        self._outage_since = now()
        self._is_accepted = self._has_marks = self._is_paused = False

    @property
    def quiet_at(self) -> float:
        """From when the client looks for a new leader."""
        return math.inf if self._is_paused else self._heard_at + _QUIET_AFTER

    @property
    def silent_at(self) -> float:
        """When the stream is given up."""
        if self._is_paused:
            return math.inf
        if not self._is_accepted:
            limit = min(self._limit, self._max_open_time)
            return min(self._heard_at + limit, self._outage_since + self._max_outage)
        allowed = max(_SILENCE_LIMIT, PROGRESS_INTERVAL + self._max_outage)
        return self._heard_at + min(self._limit, allowed)

    def next_check(self) -> float:
        now = self._now()
        is_quiet = now >= self.quiet_at
        due = now + _POLL_INTERVAL if is_quiet else min(self.quiet_at, now + _QUIET_AFTER)
        return min(due, self.silent_at)

    def start_stream(self) -> None:
        self._heard_at = self._now()
        self._is_accepted = self._has_marks = False

    def note_accepted(self) -> None:
        self._heard_at, self._is_accepted = self._now(), True

    def note_message(self, *, is_mark: bool) -> None:
        self.is_idle = is_mark and self._has_marks
        # A large snapshot can still follow the first mark.
        if self.is_idle or not is_mark:
            self._limit = _SILENCE_LIMIT
        self._has_marks |= is_mark

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Brackets the time for which a message waits for the application."""
        self._is_paused = True
        try:
            yield
        finally:
            self._heard_at, self._is_paused = self._now(), False

    def end_stream(self) -> float:
        """Returns when the watch fails, unless a node accepts another stream."""
        now = self._now()
        if now >= self.silent_at:
            self.last_silence = self._heard_at
            self._limit = min(self._limit * 2, _MAX_SILENCE_LIMIT)
        if self._is_accepted:
            served_until = now if self._is_paused else self._heard_at + PROGRESS_INTERVAL
            self._outage_since = min(now, served_until)
        return self._outage_since + self._max_outage

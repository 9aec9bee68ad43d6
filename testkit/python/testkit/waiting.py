"""Polling with a deadline."""

import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import TypeVar

T = TypeVar("T")

DEADLINE_S = 30


def pauses(timeout: float, longest: float = 0.1) -> Iterator[float]:
    """Yields the pauses between polls, which grow from 10 ms, until the timeout."""
    deadline, pause = time.monotonic() + timeout, 0.01
    while time.monotonic() < deadline:
        yield pause
        pause = min(pause * 1.5, longest)


def until(
    probe: Callable[[], T], accept: Callable[[T], object] = bool, timeout: float = DEADLINE_S
) -> T:
    """Polls `probe` until its value is accepted, and returns that value."""
    remaining = pauses(timeout)
    while not accept(value := probe()):
        pause = next(remaining, None)
        assert pause, f"timed out; last value: {value!r}"
        time.sleep(pause)
    return value


def until_equal(probe: Callable[[], T], expected: object) -> T:
    return until(probe, lambda value: value == expected)


def eventually(
    attempt: Callable[[], T], timeout: float = DEADLINE_S, longest_pause: float = 0.1
) -> T:
    """Repeats an attempt until it neither fails an assertion nor gets an I/O error."""
    for pause in pauses(timeout, longest_pause):
        with suppress(AssertionError, OSError):
            return attempt()
        time.sleep(pause)
    return attempt()

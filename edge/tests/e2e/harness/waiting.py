"""Deadlines, clocks and concurrency."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

DEADLINE_S = 30


def until(probe, accept=bool):
    """Polls `probe` until its value is accepted, and returns that value."""
    deadline = time.monotonic() + DEADLINE_S
    while not accept(value := probe()):
        assert time.monotonic() < deadline, f"timed out; last value: {value!r}"
        time.sleep(0.05)
    return value


def until_equal(probe, expected):
    return until(probe, lambda value: value == expected)


def concurrently(*calls):
    with ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call: call(), calls))


def from_now(**delta):
    return (datetime.now(UTC) + timedelta(**delta)).strftime("%Y-%m-%dT%H:%M:%SZ")

"""Deadlines, clocks and concurrency."""

from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

from testkit.waiting import DEADLINE_S, until, until_equal

__all__ = ["DEADLINE_S", "concurrently", "from_now", "until", "until_equal"]


def concurrently(*calls):
    with ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call: call(), calls))


def from_now(**delta):
    return (datetime.now(UTC) + timedelta(**delta)).strftime("%Y-%m-%dT%H:%M:%SZ")

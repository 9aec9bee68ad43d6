"""Aborts the edge at a crash point."""

import signal
from contextlib import contextmanager, suppress

import httpx

from harness.order import await_saga
from harness.waiting import DEADLINE_S


@contextmanager
def stopped_at(shop, point):
    """The body must take `shop.edge` to the crash point. No edge process runs afterwards."""
    await_saga(shop)
    shop.other_edge.kill()
    shop.edge.restart(SEATGRID_CRASH_AT=point)
    with suppress(httpx.TransportError):
        yield
    assert shop.edge.process.wait(DEADLINE_S) == -signal.SIGABRT


def recover(shop):
    """With two processes, the second finishes the jobs."""
    shop.other_edge.start()
    await_saga(shop)
    if shop.edge is not shop.other_edge:
        shop.edge.start()


@contextmanager
def crash_at(shop, point):
    """Like `stopped_at`, and recovers without a further request."""
    with stopped_at(shop, point):
        yield
    recover(shop)

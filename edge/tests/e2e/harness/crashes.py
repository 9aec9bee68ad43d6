"""Aborts the edge at a crash point."""

import signal
from contextlib import contextmanager, suppress

import httpx

from harness.order import await_saga
from harness.waiting import DEADLINE_S


def await_abort(shop):
    """Also ends the dead process's leases on jobs, which would only make the test wait."""
    assert shop.edge.process.wait(DEADLINE_S) == -signal.SIGABRT
    shop.db.query("UPDATE jobs SET run_at = 0 WHERE lease IS NOT NULL")


def run_until(shop, point):
    """Starts `shop.edge`, whose background work must take it to the crash point."""
    shop.edge.spawn("edge", "--config", shop.edge.config, env={"SEATGRID_CRASH_AT": point})
    await_abort(shop)


@contextmanager
def stopped_at(shop, point):
    """The body must take `shop.edge` to the crash point. No edge process runs afterwards."""
    await_saga(shop)
    shop.other_edge.kill()
    shop.edge.restart(SEATGRID_CRASH_AT=point)
    with suppress(httpx.TransportError):
        yield
    await_abort(shop)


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

"""A pytest plugin that splits the tests into two sets.

`--guarantees` runs those that every commit needs. `--rotate-until` runs the others, for as long as
there is time.
"""

import inspect
import os
import re
import time
from collections import Counter
from pathlib import Path
from zlib import crc32

import pytest

from harness.sampling import SAMPLE

GUARANTEE_FILES = {
    # The table "Guarantees and their tests" in docs/development/ci.md.
    "test_after_sale.py",
    "test_check_in.py",
    "test_crashes.py",
    "test_journey_crashes.py",
    "test_lost_refunds.py",
    "test_reconciliation.py",
    "test_restore.py",
    "test_restored_trips.py",
    # Further restores.
    "test_modes.py",
    "test_restored_database.py",
    "test_closed_cluster.py",
    "test_restored_split_rides.py",
    "test_restored_wheelchairs.py",
    # Keys, metrics, proxies and encrypted connections.
    "test_keys.py",
    "test_traffic.py",
    # No trip is sold in a time zone that nobody chose.
    "test_time_zones.py",
    # The authorisation matrix.
    "test_roles.py",
    "test_routes.py",
    # Structural checks.
    "test_budget.py",
    "test_layers.py",
    "test_migrations.py",
    "test_openapi.py",
}
# Declined, late and repeated payments through the Stripe emulator.
GUARANTEE_TESTS = {
    ("test_checkout.py", "test_new_attempt_after_a_decline"),
    ("test_checkout.py", "test_abandoned_decline_frees_the_seat_and_takes_no_money"),
    ("test_checkout.py", "test_late_payment_takes_free_seats_back"),
    ("test_checkout.py", "test_late_payment_for_a_resold_seat_is_refunded"),
    ("test_checkout.py", "test_concurrent_orders_share_one_payment"),
    ("test_checkout.py", "test_one_of_two_captured_attempts_is_refunded"),
    ("test_webhooks.py", "test_deliveries_by_localstripe"),
    ("test_webhooks.py", "test_duplicate_and_stale_events"),
}
# It shares the fixtures of the authorisation matrix, but is not part of it.
ROTATED_TESTS = {("test_routes.py", "test_malformed_bodies_change_nothing")}
# In any other file, a test is a guarantee if its source or its name matches.
CRASH_OR_RESTORE = re.compile(
    r"\b(crash_at|stopped_at|run_until|restore_cluster|copy_sqlite|lost)\(|SEATGRID_CRASH_AT"
)
GUARANTEE_NAME = re.compile(r"restore|reconcil")
TOO_LATE = "the time of --rotate-until has passed"


def is_guarantee(item):
    if item.path.name in GUARANTEE_FILES:
        return (item.path.name, item.originalname) not in ROTATED_TESTS
    if (item.path.name, item.originalname) in GUARANTEE_TESTS:
        return True
    source = inspect.getsource(item.function)
    return bool(GUARANTEE_NAME.search(item.originalname) or CRASH_OR_RESTORE.search(source))


def rotated(items):
    files = sorted({item.path.name for item in items})
    # Hashed, because the parity of the sample already selects each file's database.
    start = crc32(str(SAMPLE).encode())
    return sorted(items, key=lambda item: (files.index(item.path.name) - start) % len(files))


def is_too_late(config):
    deadline = config.getoption("--rotate-until")
    return deadline is not None and time.time() >= deadline


def pytest_addoption(parser):
    text = "run only the tests that every commit needs"
    parser.addoption("--guarantees", action="store_true", help=text)
    text = "run the tests that --guarantees leaves out, and start none after this Unix time"
    parser.addoption("--rotate-until", type=float, metavar="EPOCH_SECONDS", help=text)


@pytest.hookimpl(tryfirst=True)
def pytest_cmdline_main(config):
    # One process is enough to list the tests.
    if is_too_late(config) and not hasattr(config, "workerinput"):
        config.option.numprocesses = 0


def pytest_configure(config):
    if config.getoption("--rotate-until") is None:
        return
    if config.getoption("--guarantees"):
        raise pytest.UsageError("--guarantees and --rotate-until exclude each other")
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Progress())


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    guarantees = config.getoption("--guarantees")
    if not guarantees and config.getoption("--rotate-until") is None:
        return
    selected, others = [], []
    for item in items:
        (selected if is_guarantee(item) == guarantees else others).append(item)
    config.hook.pytest_deselected(items=others)
    items[:] = selected if guarantees else rotated(selected)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Skips instead of ending the session, so that the teardown of a shop can still fail a run."""
    if is_too_late(item.config):
        pytest.skip(TOO_LATE)


class Progress:
    """Names the tests that have not started. With xdist, it runs in the controller."""

    def __init__(self):
        self.collected, self.started = [], set()

    def pytest_collection_finish(self, session):
        self.collected = [item.nodeid for item in session.items]

    def pytest_xdist_node_collection_finished(self, ids):
        self.collected = ids

    def pytest_runtest_logreport(self, report):
        if report.when == "setup" and not (report.skipped and TOO_LATE in report.longrepr[2]):
            self.started.add(report.nodeid)

    def pytest_unconfigure(self):
        line = not_reached(self.collected, self.started)
        print(line)
        if notes := os.environ.get("SEATGRID_CI_NOTES"):
            with Path(notes).open("a") as file:
                print("edge", line, file=file)


def not_reached(collected, started):
    """A file of which some tests have started is followed by the number of the others."""
    totals = Counter(test.partition("::")[0] for test in collected)
    missed = Counter(test.partition("::")[0] for test in collected if test not in started)
    files = [
        file if count == totals[file] else f"{file} ({count} of {totals[file]} tests)"
        for file, count in sorted(missed.items())
    ]
    return f"not reached: {' '.join(files) or 'nothing'}"

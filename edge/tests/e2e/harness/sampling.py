"""A pytest plugin: `--sample` leaves out repetitions, and `SEATGRID_SAMPLE` selects which."""

import os
from zlib import crc32

BACKENDS = ("sqlite", "postgres")
SAMPLE = int(os.environ.get("SEATGRID_SAMPLE", "0"))
# These test the databases themselves, or run different situations on each.
ALWAYS_BOTH = {
    "test_database_faults",
    "test_migrations",
    "test_restored_database",
    "test_restored_trips",
    "test_startup",
}


def pytest_addoption(parser):
    text = "run a test that suits both databases on only one, chosen by its file"
    parser.addoption("--sample", action="store_true", help=text)


def pytest_collection_modifyitems(config, items):
    names = {item.nodeid for item in items}

    def is_repeat(item):
        backend = item.callspec.params.get("backend") if hasattr(item, "callspec") else None
        chosen = BACKENDS[(crc32(item.path.stem.encode()) + SAMPLE) % 2]
        if backend in (None, chosen) or item.path.stem in ALWAYS_BOTH:
            return False
        return item.nodeid.replace(backend, chosen) in names - {item.nodeid}

    if config.getoption("--sample"):
        repeats = set(filter(is_repeat, items))
        config.hook.pytest_deselected(items=list(repeats))
        items[:] = [item for item in items if item not in repeats]


def pytest_terminal_summary(terminalreporter, config):
    if config.getoption("--sample"):
        terminalreporter.line(f"repeat this sample with SEATGRID_SAMPLE={SAMPLE}")

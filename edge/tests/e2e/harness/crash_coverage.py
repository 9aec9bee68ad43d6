"""A pytest plugin: with `--all-crash-points`, a crash point that no test reached fails the run."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[4]
# Pairs of name and source file.
_reached = set()


def record(log):
    _reached.update(re.findall(r"aborting at crash point (\w+) in (\S+\.rs)", log))


def declared():
    return {
        (name.strip('"'), str(file.relative_to(ROOT)))
        for pattern in ("edge/src/**/*.rs", "edge/*/src/**/*.rs")
        for file in ROOT.glob(pattern)
        for name in re.findall(r"crash::point\(\s*([^,)]*)", file.read_text())
    }


def pytest_addoption(parser):
    text = "fail unless the tests abort the edge at each of its crash points"
    parser.addoption("--all-crash-points", action="store_true", help=text)


def pytest_testnodedown(node):
    _reached.update(getattr(node, "workeroutput", {}).get("crash_points", ()))


def pytest_sessionfinish(session):
    config = session.config
    if hasattr(config, "workeroutput"):
        config.workeroutput["crash_points"] = _reached
    elif config.getoption("--all-crash-points") and declared() != _reached:
        session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter, config):
    if config.getoption("--all-crash-points"):
        points = declared()
        terminalreporter.line(f"{len(_reached)} of {len(points)} crash points reached")
        for name, file in sorted(points - _reached):
            terminalreporter.line(f"ERROR no test reaches the crash point {name} in {file}")

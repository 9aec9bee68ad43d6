"""An exception accepts only what it names, and must be needed."""

from contextlib import nullcontext
from pathlib import Path

import pytest

from compat.exceptions import Report


@pytest.fixture
def report(tmp_path: Path) -> Report:
    source = tmp_path / "exceptions.toml"
    source.write_text('semver = [{ patterns = ["^known$"], reason = "Why." }]')
    return Report("semver", "openapi", source=source)


def test_a_listed_finding_passes(report: Report) -> None:
    report.add("semver", ["known"])
    report.exit_on_errors()


@pytest.mark.parametrize(("table", "finding"), [("semver", "unknown"), ("openapi", "known")])
def test_any_other_finding_fails(report: Report, table: str, finding: str) -> None:
    report.add(table, [finding])
    with pytest.raises(SystemExit, match=f"{table}: {finding}"):
        report.exit_on_errors()


def test_an_unused_exception_fails(report: Report) -> None:
    with pytest.raises(SystemExit, match="matches nothing"):
        report.exit_on_errors()


@pytest.mark.parametrize("skips_slow", [False, True])
def test_an_exception_for_a_slow_test_must_match_only_if_those_run(
    tmp_path: Path, skips_slow: bool
) -> None:
    source = tmp_path / "exceptions.toml"
    source.write_text('sdk-test = [{ slow = true, patterns = ["a"], reason = "Why." }]')
    report = Report("sdk-test", skips_slow=skips_slow, source=source)
    with nullcontext() if skips_slow else pytest.raises(SystemExit, match="matches nothing"):
        report.exit_on_errors()

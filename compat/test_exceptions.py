"""An exception accepts only what it names, and must be needed."""

from pathlib import Path

import pytest

from compat.exceptions import Report
from compat.releases import Release


@pytest.fixture
def report(tmp_path: Path) -> Report:
    source = tmp_path / "exceptions.toml"
    source.write_text('semver = [{ releases = ["old"], patterns = ["^known$"], reason = "Why." }]')
    return Report("semver", "openapi", source=source)


def test_a_listed_finding_passes(report: Report) -> None:
    report.add("semver", Release("old"), ["known"])
    report.exit_on_errors()


@pytest.mark.parametrize(
    ("table", "commit", "finding"),
    [("semver", "old", "unknown"), ("semver", "new", "known"), ("openapi", "old", "known")],
)
def test_any_other_finding_fails(report: Report, table: str, commit: str, finding: str) -> None:
    report.add(table, Release(commit), [finding])
    with pytest.raises(SystemExit, match=f"{table} of {commit}: {finding}"):
        report.exit_on_errors()


def test_an_unused_exception_fails(report: Report) -> None:
    with pytest.raises(SystemExit, match="matches nothing"):
        report.exit_on_errors()

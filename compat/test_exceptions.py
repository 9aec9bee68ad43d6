"""An exception accepts only what it names, and must be needed."""

from contextlib import nullcontext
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


@pytest.mark.parametrize(
    ("releases", "must_match"),
    [(["old"], False), (["new"], True), (["new", "old"], True), (["typo"], True), ([], True)],
)
def test_only_an_exception_for_unchecked_releases_may_be_unused(
    tmp_path: Path, releases: list[str], must_match: bool
) -> None:
    source = tmp_path / "exceptions.toml"
    source.write_text(f'semver = [{{ releases = {releases}, patterns = ["a"], reason = "Why." }}]')
    report = Report("semver", unchecked=[Release("old")], source=source)
    with pytest.raises(SystemExit, match="matches nothing") if must_match else nullcontext():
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

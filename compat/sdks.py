"""Runs the latest release's SDK tests against new nodes, with the new SDKs and with its own."""

import argparse
import os
import tempfile
from pathlib import Path

from compat.exceptions import Report
from compat.releases import TARGET, latest_release
from compat.sdk_builds import SOURCES, Tree, copy_work_tree, extract_release
from compat.sdk_exports import removed_exports
from compat.sdk_suites import SUITES, Suite

SKIPPED, SLOW = "skip-sdk-test", "slow-sdk-test"


def main() -> None:
    parser = argparse.ArgumentParser(prog=".ci/released-sdks", description=__doc__)
    parser.add_argument("binary", type=Path)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--all", action="store_true", help="add the slow tests")
    mode.add_argument("--build", action="store_true", help="only build the released SDKs")
    arguments = parser.parse_args()
    if arguments.build:
        tree = released_tree()
        for language in SOURCES:
            tree.build(language)
        return
    os.environ["SEATGRID"] = str(arguments.binary.resolve(strict=True))
    # The released tests would otherwise take the ports of the recorded clusters.
    os.environ.setdefault("SEATGRID_TEST_PORT", "27000")

    tables = "sdk-export", "sdk-test", SKIPPED
    if arguments.all:
        check(Report(*tables))
    else:
        check(Report(*tables, SLOW, skips_slow=True))


def released_tree() -> Tree:
    """Its builds are kept for later runs, and for benches/soak."""
    release = latest_release()
    return extract_release(release, TARGET / f"sdks-{release}")


def check(report: Report) -> None:
    with tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory).resolve()
        new = copy_work_tree(scratch / "new")
        coverage = Coverage()
        for suite in SUITES:
            coverage.add(suite, new, new, suite.files(new))
        old = released_tree()
        upgraded = extract_release(latest_release(), scratch / "upgraded")
        upgraded.replace_sdks(new)
        report.add("sdk-export", removed_exports(old, new))
        failed = run_suites(report, coverage, tests=upgraded, sdks=new)
        failed += run_suites(report, coverage, tests=old, sdks=old)
        report.add("sdk-test", failed)
    report.exit_on_errors()


class Coverage:
    """The combinations of SDK source and test code that are tested already."""

    def __init__(self) -> None:
        self._digests: set[tuple[str, ...]] = set()

    def add(self, suite: Suite, tests: Tree, sdks: Tree, files: list[str]) -> list[str]:
        """Records `files` as tested, and returns those that have to run."""
        sources = [sdks.sdk_digest(language) for language in suite.languages]
        due = [file for file in files if self._insert(*sources, tests.digest(suite.inputs(file)))]
        if self._insert(*sources, tests.digest(suite.fixtures)):
            return [file for file in files if file in due or Path(file).name == suite.fixture_test]
        return due

    def _insert(self, *digests: str) -> bool:
        is_new = digests not in self._digests
        self._digests.add(digests)
        return is_new


def run_suites(report: Report, coverage: Coverage, tests: Tree, sdks: Tree) -> list[str]:
    """Returns the tests that failed."""
    which = "released" if sdks == tests else "new"
    failed: list[str] = []
    for suite in SUITES:
        files = suite.files(tests)
        wanted = [
            file
            for file in files
            if not any(report.is_excepted(it, f"{which} {file}") for it in (SKIPPED, SLOW))
        ]
        due = coverage.add(suite, tests, sdks, wanted)
        print(f"\n== released {suite.directory} tests with the {which} SDK")
        print_files("not run, see compat/exceptions.toml", {*files} - {*wanted})
        print_files("not repeated, same test and SDK as in .ci/sdks or above", {*wanted} - {*due})
        print_files("running", {*due})
        if due:
            for language in suite.languages:
                sdks.build(language)
                verify_import(tests, sdks, language)
            failed += (f"{which} {suite.directory}: {name}" for name in suite.run(tests, due))
    return failed


def verify_import(tests: Tree, sdks: Tree, language: str) -> None:
    """Guards against testing another installation of the package."""
    file = tests.imported_file(language)
    assert file.is_relative_to(tests.root), f"the tests import {file}"
    built = sdks.root / file.relative_to(tests.root)
    for each in built.parent.rglob(f"*{built.suffix}"):
        imported = file.parent / each.relative_to(built.parent)
        assert imported.read_bytes() == each.read_bytes(), f"{imported} differs from {each}"
    print(f"imports the package built in {built.parent}")


def print_files(heading: str, files: set[str]) -> None:
    if files:
        print(f"{heading}:", *sorted(Path(file).name for file in files))


if __name__ == "__main__":
    main()

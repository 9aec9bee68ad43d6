"""The test suites of the Python and TypeScript SDKs, and how to run those of a release."""

import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from compat.sdk_builds import Tree


@dataclass(frozen=True)
class Suite:
    """Paths and patterns are relative to client-sdk."""

    directory: str
    languages: tuple[str, ...]
    tests: str
    # The test runner, given the path of the JUnit report to write.
    command: Callable[[Path], list[str]]
    # Programs that call the SDK on behalf of the tests.
    programs: tuple[str, ...] = ()
    # Setup code that calls the SDK, and the test file to run if that code differs.
    fixtures: tuple[str, ...] = ()
    fixture_test: str | None = None

    def files(self, tree: Tree) -> list[str]:
        base = tree.root / "client-sdk"
        files = sorted(str(path.relative_to(base)) for path in base.glob(self.tests))
        assert files, f"nothing matches {base / self.tests}"
        return files

    def inputs(self, file: str) -> list[str]:
        """The files that determine which SDK calls a test file makes."""
        compiles_readme = file.endswith("/package.test.mjs")
        snippets = ["typescript/README.md", "typescript/examples/*"] if compiles_readme else []
        return [file, *self.programs, *snippets]

    def run(self, tree: Tree, files: list[str]) -> list[str]:
        """Returns the names of the tests that failed."""
        base = tree.root / "client-sdk"
        with tempfile.TemporaryDirectory() as scratch:
            results = Path(scratch) / "junit.xml"
            command = [*self.command(results), *(str(base / file) for file in files)]
            done = subprocess.run(command, cwd=base / self.directory, env=tree.environment())
            cases = list(ElementTree.parse(results).iter("testcase"))
        failed = [
            case.attrib["name"]
            for case in cases
            if any(child.tag in ("failure", "error") for child in case)
        ]
        if not cases or done.returncode != (1 if failed else 0):
            failed.append(f"the runner exited with {done.returncode} after {len(cases)} tests")
        return failed


def pytest(results: Path) -> list[str]:
    return [sys.executable, "-m", "pytest", f"--junitxml={results}"]


def node_test(results: Path) -> list[str]:
    return [
        *("node", "--test", "--test-concurrency=1"),
        *("--test-reporter=spec", "--test-reporter-destination=stdout"),
        *("--test-reporter=junit", f"--test-reporter-destination={results}"),
    ]


def conformance(results: Path) -> list[str]:
    python = shlex.quote(sys.executable)
    return [
        *pytest(results),
        # Each further worker would start its own cluster.
        "--numprocesses=0",
        # The blocking Python client runs the asyncio one, so this covers both.
        f"--driver=python={python} driver.py sync",
        "--driver=typescript=node ../typescript/conformance/driver.mjs",
        f"--example=python={python} ../python/examples/book.py",
        "--example=typescript=node ../typescript/examples/hold.mjs",
    ]


SUITES = [
    Suite(
        directory="python",
        languages=("python",),
        tests="python/tests/test_*.py",
        fixtures=("python/tests/conftest.py",),
        fixture_test="test_inventory.py",
        command=pytest,
    ),
    Suite(
        directory="typescript",
        languages=("typescript",),
        tests="typescript/test/*.test.mjs",
        fixtures=("typescript/test/node.mjs", "typescript/test/support.mjs"),
        fixture_test="commands.test.mjs",
        command=node_test,
    ),
    Suite(
        directory="conformance",
        languages=("python", "typescript"),
        tests="conformance/scenarios/test_*.py",
        programs=("conformance/driver*.py", "typescript/conformance/*", "*/examples/*"),
        command=conformance,
    ),
]

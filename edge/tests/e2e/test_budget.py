"""The tests that `--guarantees` selects, and the report of `--rotate-until`."""

import ast
import re
from pathlib import Path

from harness.budget import (
    CRASH_OR_RESTORE,
    GUARANTEE_FILES,
    GUARANTEE_TESTS,
    ROTATED_TESTS,
    not_reached,
)

HERE = Path(__file__).parent


def test_each_file_in_the_table_of_guarantees_runs_on_every_commit():
    text = (HERE.parents[2] / "docs/development/ci.md").read_text()
    section = text.partition("# Guarantees and their tests\n")[2].partition("\n#")[0]
    table = "\n".join(line for line in section.splitlines() if line.startswith("|"))
    linked = set(re.findall(r"edge/tests/e2e/(test_\w+\.py)", table))
    assert linked
    assert linked <= GUARANTEE_FILES - {file for file, _ in ROTATED_TESTS}


def test_the_listed_files_and_tests_exist():
    assert [file for file in GUARANTEE_FILES if not (HERE / file).exists()] == []
    for file, test in ROTATED_TESTS | GUARANTEE_TESTS:
        assert f"def {test}(" in (HERE / file).read_text()


def test_no_helper_hides_a_crash_or_a_restore_from_the_selection():
    hidden = [
        f"{file.name}:{node.lineno}"
        for file in HERE.glob("test_*.py")
        if file.name not in GUARANTEE_FILES
        for node in ast.parse(file.read_text()).body
        if not getattr(node, "name", "").startswith("test_")
        and CRASH_OR_RESTORE.search(ast.unparse(node))
    ]
    assert hidden == []


def test_the_report_counts_the_tests_of_an_unfinished_file():
    tests = ["b.py::one", "b.py::two", "b.py::three", "c.py::one", "a.py::one"]
    assert not_reached(tests, {"b.py::one", "c.py::one"}) == "not reached: a.py b.py (2 of 3 tests)"
    assert not_reached(tests, set(tests)) == "not reached: nothing"

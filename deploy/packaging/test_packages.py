"""Installs the packages into empty projects and uses them as a user would; see .ci/packages."""

import json
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from testkit.waiting import until, until_equal

ROOT = Path(__file__).resolve().parents[2]
LICENCES = {"LICENSE-APACHE", "LICENSE-MIT", "THIRD-PARTY-LICENSES"}
TIMEOUT_S = 300

PYTHON_WAITS = """
import pathlib, signal

def test_waits(seatgrid_cluster):
    pathlib.Path("started").touch()
    signal.pause()
"""
NODE_WAITS = """
import { writeFileSync } from "node:fs";
import { TestCluster } from "seatgrid/testing";

await TestCluster.start();
writeFileSync("started", "");
setInterval(() => {}, 1000);
"""
PYTHON_ISOLATION = """
import pytest
from seatgrid import Layout
from seatgrid.testing import TestCluster  # Must not be collected.

pytestmark = pytest.mark.seatgrid(faults=True, samples=True)

@pytest.mark.seatgrid(samples=False)
@pytest.mark.parametrize("_", range(2))
def test_each_test_has_its_own_clock_and_trips(seatgrid_cluster, seatgrid_client, _):
    assert "SEATGRID_FAULTS_TOKEN_FILE" in seatgrid_cluster.env
    assert list(seatgrid_client.list_trips()) == []
    seatgrid_client.open_trip("coach", Layout.grid(1))
    assert '"advanced_ms":1000' in "".join(
        seatgrid_cluster.run("clock", "advance", "1s", "-o", "json").split()
    )
"""


@dataclass(frozen=True)
class Project:
    """Its programs inherit no variables, and their PATH has only Node.js."""

    root: Path

    @property
    def temporary(self) -> Path:
        return self.root / "tmp"

    @property
    def env(self) -> dict[str, str]:
        return {"PATH": str(self.root / "path"), "TMPDIR": str(self.temporary)}

    def run(self, *command: str | Path) -> str:
        done = subprocess.run(
            command, cwd=self.root, env=self.env, text=True, capture_output=True, timeout=TIMEOUT_S
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


def package(pattern: str) -> Path:
    [file] = Path(os.environ["PACKAGES"]).glob(pattern)
    return file


def example(language: str) -> str:
    manual = (ROOT / "docs/booking/testing.md").read_text()
    [code] = re.findall(rf"^```{language}\n(.*?)^```", manual, re.MULTILINE | re.DOTALL)
    return str(code)


@pytest.fixture(scope="module")
def project() -> Iterator[Project]:
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory).resolve()
        assert not root.is_relative_to(ROOT)
        (root / "tmp").mkdir()
        (root / "path").mkdir()
        node = subprocess.check_output(["node", "--print", "process.execPath"], text=True)
        (root / "path/node").symlink_to(node.strip())
        yield Project(root)


@pytest.fixture(scope="module")
def python(project: Project) -> Project:
    subprocess.run(
        [sys.executable, "-m", "venv", "--without-pip", project.root / "venv"], check=True
    )
    pip = [sys.executable, "-m", "pip", "--python", str(project.root / "venv"), "install"]
    flags = ["--quiet", "--disable-pip-version-check", "--no-compile", "--only-binary=:all:"]
    flags += ["--constraint", str(ROOT / "client-sdk/requirements.txt")]
    wheels = [str(package("seatgrid-*.whl")), str(package("seatgrid_bin-*.whl"))]
    subprocess.run([*pip, *flags, *wheels, "pytest", "pytest-xdist"], check=True)
    return project


@pytest.fixture(scope="module")
def npm(project: Project) -> Project:
    (project.root / "package.json").write_text("{}")
    flags = ["--loglevel=warn", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts"]
    files = [str(package("seatgrid-[0-9]*.tgz")), str(package("seatgrid-bin-*.tgz"))]
    subprocess.run(["npm", "install", *flags, *files], cwd=project.root, check=True)
    return project


def test_the_wheel_has_its_platform_licences_and_command(python: Project) -> None:
    wheel = package(f"seatgrid_bin-*-py3-none-manylinux_2_*_{platform.machine()}.whl")
    version = wheel.name.split("-")[1]
    assert python.run("venv/bin/seatgrid", "--version") == f"seatgrid {version}\n"
    [licences] = python.root.glob("venv/lib/*/site-packages/seatgrid_bin-*/licenses")
    assert {file.name for file in licences.iterdir()} == LICENCES
    assert "Tokio Contributors" in (licences / "THIRD-PARTY-LICENSES").read_text()


def test_the_npm_package_has_its_platform_licences_and_command(npm: Project) -> None:
    [installed] = npm.root.glob("node_modules/seatgrid-bin-*")
    manifest = json.loads((installed / "package.json").read_text())
    cpu = npm.run("node", "--print", "process.arch").strip()
    assert (manifest["os"], manifest["cpu"], manifest["libc"]) == (["linux"], [cpu], ["glibc"])
    assert npm.run("node_modules/.bin/seatgrid", "--version") == f"seatgrid {manifest['version']}\n"
    assert {file.name for file in installed.iterdir()} > LICENCES


def test_a_run_without_the_fixtures_does_not_import_the_sdk(python: Project) -> None:
    test = "import sys\ndef test_it(): assert {'seatgrid', 'grpclib'}.isdisjoint(sys.modules)"
    (python.root / "test_other.py").write_text(test)
    assert re.search(r"plugins:.* seatgrid-", python.run("venv/bin/pytest", "test_other.py"))


def test_the_sdk_can_be_imported_before_pytest(python: Project) -> None:
    (python.root / "test_empty.py").write_text("def test_it(): pass")
    script = "import seatgrid, pytest; exit(pytest.main(['-Werror', 'test_empty.py']))"
    assert "1 passed" in python.run("venv/bin/python", "-Werror", "-c", script)


def test_pytest_expires_a_hold_on_two_workers(python: Project) -> None:
    (python.root / "test_manual.py").write_text(example("python"))
    (python.root / "test_isolation.py").write_text(PYTHON_ISOLATION)
    command = "venv/bin/pytest", "-n", "2", "-Werror", "--strict-markers", "--basetemp=basetemp"
    assert "4 passed" in python.run(*command, "test_isolation.py", "test_manual.py")
    assert list(python.temporary.glob("seatgrid-*")) == []


def test_node_expires_a_hold(npm: Project) -> None:
    (npm.root / "manual.test.mjs").write_text(example("js"))
    assert "# pass 1\n" in npm.run("node", "--test", "--test-reporter=tap", "manual.test.mjs")
    assert list(npm.temporary.glob("seatgrid-*")) == []


def processes() -> dict[int, tuple[str, int]]:
    """Returns the name and the parent of each running process."""
    found = {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            name, _, rest = file.read_text().partition("(")[2].rpartition(")")
            state, parent = rest.split()[:2]
            if state != "Z":
                found[int(file.parent.name)] = name, int(parent)
    return found


def descendants(pid: int, table: dict[int, tuple[str, int]]) -> Iterator[int]:
    for child, (_, parent) in table.items():
        if parent == pid:
            yield child
            yield from descendants(child, table)


@pytest.mark.parametrize(
    ("installed", "command", "whole_group"),
    [
        ("python", "venv/bin/pytest test_waits.py", False),
        ("python", "venv/bin/pytest test_waits.py", True),
        ("python", "venv/bin/pytest -n 2 test_waits.py", False),
        ("npm", "node waits.mjs", False),
        ("npm", "node --test waits.mjs", False),
        ("npm", "node --test waits.mjs", True),
    ],
)
def test_nothing_is_left_after_sigkill(
    request: pytest.FixtureRequest, installed: str, command: str, whole_group: bool
) -> None:
    project: Project = request.getfixturevalue(installed)
    (project.root / "test_waits.py").write_text(PYTHON_WAITS)
    (project.root / "waits.mjs").write_text(NODE_WAITS)
    started = project.root / "started"
    started.unlink(missing_ok=True)
    shutil.rmtree(project.temporary)
    project.temporary.mkdir()

    runner = subprocess.Popen(
        command.split(), cwd=project.root, env=project.env, start_new_session=True
    )
    try:
        until(lambda: started.exists() or runner.poll() is not None, timeout=TIMEOUT_S)
        table = processes()
        # The process of a test file is Node.js's own, and runs until its tests end.
        children = descendants(runner.pid, table)
        expected = {pid for pid in children if not table[pid][0].startswith("node")}
        assert [table[pid][0] for pid in expected].count("seatgrid") == 2
        assert len(list(project.temporary.glob("seatgrid-*"))) == 1

        (os.killpg if whole_group else os.kill)(runner.pid, signal.SIGKILL)
        until_equal(lambda: expected & processes().keys(), set())
        assert list(project.temporary.glob("seatgrid-*")) == []
    finally:
        with suppress(ProcessLookupError):
            os.killpg(runner.pid, signal.SIGKILL)
        runner.wait()

"""The packages on other systems than the one that built them."""

import os
import platform
import re
import subprocess
import zipfile
from pathlib import Path

import pytest

from pack_binary import OLDEST_TIME, Platform, Release, write_npm_package

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture
def binary(tmp_path: Path) -> Path:
    """Calls `hypot`, which has the symbol version 2.35 when linked with that glibc or a newer."""
    source = "#include <math.h>\nint main(int count, char **words) { return hypot(count, count); }"
    path = tmp_path / "program"
    subprocess.run(["cc", "-xc", "-", "-o", path, "-lm"], input=source, text=True, check=True)
    return path


def pack(binary: Path, *flags: str) -> subprocess.CompletedProcess[str]:
    tools = subprocess.check_output([ROOT / "deploy/packaging/tools"], text=True).strip()
    command = [
        f"{tools}/bin/python",
        str(ROOT / "deploy/packaging/pack_binary.py"),
        str(binary),
        *flags,
    ]
    command += ["--version=1.0.0", "--level=0", f"--out={binary.parent}"]
    command += ["--licences", str(ROOT / "LICENSE-MIT")]
    environment = os.environ | {"SOURCE_DATE_EPOCH": "0"}
    return subprocess.run(command, env=environment, text=True, capture_output=True)


def test_a_binary_is_packed_only_for_a_glibc_that_it_starts_on(binary: Path) -> None:
    [minor] = re.findall(r"manylinux_2_(\d+)_", pack(binary).stdout)
    assert pack(binary, f"--glibc=2.{minor}").returncode == 0
    for older in (int(minor) - 1, 9):
        refused = pack(binary, f"--glibc=2.{older}")
        assert (refused.returncode, refused.stdout) == (1, "")
        assert f"needs glibc 2.{minor}; build it on 2.{older} or older" in refused.stderr


def test_a_wheel_has_an_executable_and_depends_only_on_its_contents(binary: Path) -> None:
    wheel = Path(pack(binary).stdout.splitlines()[0])
    first = wheel.read_bytes()
    with zipfile.ZipFile(wheel) as archive:
        script = archive.getinfo("seatgrid_bin-1.0.0.data/scripts/seatgrid")
        assert script.external_attr >> 16 == 0o100755
        assert {entry.date_time for entry in archive.infolist()} == {(1980, 1, 1, 0, 0, 0)}
    wheel.unlink()
    assert pack(binary).returncode == 0
    assert wheel.read_bytes() == first


def test_the_release_checks_the_version_that_the_manual_states() -> None:
    workflow = (ROOT / ".github/workflows/release.yml").read_text()
    [version] = re.findall(r"deploy/release --glibc (\S+)", workflow)
    for page in ("docs/cluster/install.md", "deploy/packaging/README.md"):
        assert f"glibc {version} or newer" in " ".join((ROOT / page).read_text().split()), page


def test_a_project_that_follows_the_manual_installs_on_another_cpu(tmp_path: Path) -> None:
    pages = ("docs/booking/testing.md", "deploy/packaging/README.md")
    manual = "".join((ROOT / page).read_text() for page in pages)
    [flags] = set(re.findall(r"npm install (.*)\./seatgrid-bin-", manual))
    other = Platform("", "arm64" if platform.machine() == "x86_64" else "x64", glibc=None)
    package = write_npm_package(Release(b"binary", "1.0.0", other, {}, OLDEST_TIME, 0), tmp_path)
    (tmp_path / "package.json").write_text("{}")
    npm = ["npm", "--offline", "--no-audit", "--no-fund"]
    subprocess.run([*npm, "install", "--force", *flags.split(), package], cwd=tmp_path, check=True)
    subprocess.run([*npm, "ci"], cwd=tmp_path, check=True)
    assert "seatgrid-bin-" in (tmp_path / "package-lock.json").read_text()
    assert list(tmp_path.glob("node_modules/seatgrid-bin-*")) == []


@pytest.mark.skipif(platform.machine() != "x86_64", reason="the levels are those of x86-64")
@pytest.mark.parametrize(
    ("flags", "error"),
    [
        ("-march=x86-64", ""),
        ("-march=x86-64-v2", "emits instructions"),
        ("-march=x86-64 -Wl,-z,x86-64-v2", "do not start"),
    ],
)
def test_a_release_refuses_a_toolchain_above_the_baseline_cpu(flags: str, error: str) -> None:
    check = ROOT / "deploy/packaging/check-toolchain"
    env = os.environ | {"CC": f"cc {flags}"}
    result = subprocess.run([check], env=env, capture_output=True, text=True, check=False)
    assert result.returncode == bool(error), result.stderr
    assert error in result.stderr

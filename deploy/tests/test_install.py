"""The release archive and the crates."""

import json
import os
import re
import shutil
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import ROOT, TOOLS, Buyer, banner, run, until
from testkit.postgres import AS_NOBODY, NOBODY
from testkit.processes import background
from testkit.web import http

INCLUDE = re.compile(
    r'(?:include(?:_str|_bytes)?!\(\s*(?:concat!\(\s*)?|#\[path = )"([^"]+)"'
    r'|#\[(?:cfg_attr\(.*, )?folder = "([^"]+)"'
)


@pytest.fixture(scope="module")
def prefix() -> Iterator[Path]:
    run("sha256sum", "--check", "SHA256SUMS", cwd=TOOLS / "archive")
    [archive] = (TOOLS / "archive").glob("*.tar.gz")
    # pytest's own directories are closed to other users.
    directory = Path(tempfile.mkdtemp())
    directory.chmod(0o755)
    run("tar", "-xf", archive, "--strip-components=1", "-C", directory)
    yield directory
    shutil.rmtree(directory)


def test_the_archive_has_pages_completions_and_licences(prefix: Path) -> None:
    assert "--data-dir" in run("man", "-M", prefix / "share/man", "seatgrid-node")
    completion = f"source {prefix}/share/bash-completion/completions/seatgrid; complete -p seatgrid"
    assert "_seatgrid" in run("bash", "-c", completion)
    doc = prefix / "share/doc/seatgrid"
    assert all((doc / name).is_file() for name in ["LICENSE-MIT", "LICENSE-APACHE", "cluster.toml"])
    assert "Tokio Contributors" in (doc / "THIRD-PARTY-LICENSES").read_text()


def test_an_unprivileged_user_sells_a_ticket(prefix: Path, request: pytest.FixtureRequest) -> None:
    home = prefix / "home"
    home.mkdir()
    os.chown(home, NOBODY, NOBODY)
    user = [*AS_NOBODY, "env", "-i"]
    hide_sources = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', ROOT]
    seatgrid = [*hide_sources, *user, f"HOME={home}", prefix / "bin/seatgrid", "-ojson"]
    with background(home / "dev.log", *seatgrid, "dev"):
        shop = banner(home / "dev.log")["shop"]["url"]
        booking = Buyer(shop).buy("1A")
        found = json.loads(
            run(*seatgrid, "--timeout=30s", "lookup", "coach-101", booking, cwd=home)
        )
        assert (found["state"], found["seats"]) == ("confirmed", ["1A"])
        assert (home / "seatgrid-data/edge.db").stat().st_uid == NOBODY

        def mailed() -> None:
            assert list(home.glob("seatgrid-data/mail/*.eml"))

        # Debug builds read pages and templates from the sources.
        if request.config.getoption("--release-build"):
            assert "<html" in http(shop)
            until(mailed)


def test_each_crate_has_every_file_that_it_includes(tmp_path: Path) -> None:
    crates = list((TOOLS / "crates/package").glob("*.crate"))
    assert len(crates) > 10
    for crate in crates:
        with tarfile.open(crate) as archive:
            archive.extractall(tmp_path, filter="data")
        root = tmp_path / crate.stem
        assert (root / "LICENSE-MIT").is_file(), crate.name
        for source in root.rglob("*.rs"):
            for file, folder in INCLUDE.findall(source.read_text()):
                included = (source.parent / file if file else root / folder).resolve()
                assert included.is_relative_to(root), f"{source}: {included}"
                assert included.exists(), f"{source}: {included}"


def test_every_proto_file_names_its_go_package() -> None:
    option = 'option go_package = "seatgrid/v1;seatgridv1";'
    files = list((ROOT / "proto/proto").rglob("*.proto"))
    assert files
    assert [file.name for file in files if option not in file.read_text()] == []

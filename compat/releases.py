"""The releases in releases.toml, and their files in the git history."""

import subprocess
import sys
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

ROOT = Path(__file__).resolve().parents[1]
DATA = ROOT / "compat/data"
TARGET = ROOT / "target"

Part = Literal["backup", "edge"]


@dataclass(frozen=True)
class Release:
    commit: str
    lacks: Sequence[Part] = ()

    def __str__(self) -> str:
        return self.commit[:7]

    @property
    def data(self) -> Path:
        return DATA / str(self)

    def extract(self, directory: Path, *paths: str) -> Path:
        """Copies `paths`, or all files of the release, to `directory` and returns it."""
        if subprocess.run(["git", "cat-file", "-e", self.commit], cwd=ROOT).returncode:
            sys.exit(f"error: release commit {self} is missing; run 'git fetch --unshallow'")
        archive = subprocess.check_output(["git", "archive", self.commit, *paths], cwd=ROOT)
        directory.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
        return directory


def releases(having: Part | None = None) -> list[Release]:
    listed = tomllib.loads((ROOT / "compat/releases.toml").read_text())["release"]
    return [Release(**each) for each in listed if having not in each.get("lacks", ())]


def latest_release() -> Release:
    """The only release whose programs must keep working."""
    return releases()[0]

"""Builds the Python and TypeScript SDKs of a release or of the work tree."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from compat.releases import ROOT, TARGET, Release

PYTHON = "client-sdk/python"
TYPESCRIPT = "client-sdk/typescript"
# What the builds and the tests read.
PATHS = "client-sdk", "proto", "samples", "LICENSE-*"
SOURCES = {
    "python": ["src/**/*", "pyproject.toml", "hatch_build.py"],
    "typescript": ["src/**/*", "package*.json", "tsconfig.json", "buf.gen.yaml"],
}
GENERATED = re.compile(r"__pycache__|src/seatgrid/v1/|src/generated/")
OWN_VERSION = re.compile(rb'("seatgrid",?\s+"?version"? ?[:=] "|seatgrid-)\d+\.\d+\.\d+')
PYTEST_SETTINGS = re.compile(rb"\[tool\.pytest\..*\n(?:\w.*\n)*")


@dataclass(frozen=True)
class Tree:
    """A directory laid out like the repository. The Python SDK is installed in site-packages."""

    root: Path

    @property
    def site_packages(self) -> Path:
        return self.root / "site-packages"

    def digest(self, patterns: Iterable[str]) -> str:
        """Hashes files below client-sdk, without the SDKs' version and pytest's settings."""
        base, digest = self.root / "client-sdk", hashlib.sha256()
        for path in sorted(path for pattern in patterns for path in base.glob(pattern)):
            name = str(path.relative_to(base))
            if path.is_file() and not GENERATED.search(name):
                content = PYTEST_SETTINGS.sub(b"", OWN_VERSION.sub(rb"\1", path.read_bytes()))
                digest.update(f"\0{name}\0".encode() + content)
        return digest.hexdigest()

    def sdk_digest(self, language: str) -> str:
        own = [f"{language}/{pattern}" for pattern in SOURCES[language]]
        return self.digest([*own, "../proto/proto/**/*.proto"])

    def build(self, language: str) -> None:
        stamp = self.root / f"built-{language}"
        if stamp.exists():
            return
        if language == "python":
            pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
            pip += ["--no-build-isolation", "--no-deps", "--upgrade"]
            subprocess.run([*pip, "--target", self.site_packages, self.root / PYTHON], check=True)
        else:
            package = self.root / TYPESCRIPT
            (package / "node_modules").unlink(missing_ok=True)
            (package / "node_modules").symlink_to(node_modules(package))
            # .ci/sdks checks the types, which does not change the output.
            build = ["npm", "run", "--silent", "build", "--", "--noCheck"]
            subprocess.run(build, cwd=package, check=True)
        stamp.touch()

    def replace_sdks(self, new: "Tree") -> None:
        """Deletes this tree's SDKs, so that its tests can only import those of `new`."""
        for language in SOURCES:
            new.build(language)
            shutil.rmtree(self.root / "client-sdk" / language / "src")
        self.site_packages.symlink_to(new.site_packages)
        package, built = self.root / TYPESCRIPT, new.root / TYPESCRIPT
        # The tests import "seatgrid" from within the package, and `npm pack` follows no links.
        shutil.copytree(built / "dist", package / "dist")
        shutil.copy(built / "package.json", package)
        (package / "node_modules").symlink_to(built / "node_modules")

    def imported_file(self, language: str) -> Path:
        """The file that this tree's tests get when they import the SDK."""
        command = {
            "python": [sys.executable, "-c", "import seatgrid; print(seatgrid.__file__)"],
            "typescript": ["node", "--print", "require.resolve('seatgrid')"],
        }[language]
        directory = self.root / "client-sdk" / language
        output = subprocess.check_output(command, cwd=directory, env=self.environment(), text=True)
        return Path(output.strip())

    def environment(self) -> dict[str, str]:
        return os.environ | {"PYTHONPATH": str(self.site_packages)}


def extract_release(release: Release, directory: Path) -> Tree:
    return Tree(release.extract(directory.resolve(), *PATHS, "testkit"))


def copy_work_tree(directory: Path) -> Tree:
    """Builds write into the package, so building in place would disturb a concurrent .ci/sdks."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *PATHS]
    for name in subprocess.check_output(command, cwd=ROOT, text=True).split("\0"):
        if (ROOT / name).is_file():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, directory / name)
    return Tree(directory)


def node_modules(package: Path) -> Path:
    """Installs the locked dependencies. Shares those of the new SDK if they include them all."""
    if locked_packages(package).items() <= locked_packages(ROOT / TYPESCRIPT).items():
        package = ROOT / TYPESCRIPT
    digest = hashlib.sha256(json.dumps(locked_packages(package)).encode()).hexdigest()
    directory = TARGET / f"sdks-npm-{digest[:12]}"
    if not (directory / "installed").exists():
        directory.mkdir(parents=True, exist_ok=True)
        for name in "package.json", "package-lock.json":
            shutil.copy(package / name, directory)
        flags = ["--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline"]
        subprocess.run(["npm", "ci", *flags], cwd=directory, check=True)
        (directory / "installed").touch()
    return directory / "node_modules"


def locked_packages(package: Path) -> dict[str, Any]:
    packages = json.loads((package / "package-lock.json").read_text())["packages"]
    return {path: entry for path, entry in packages.items() if path}

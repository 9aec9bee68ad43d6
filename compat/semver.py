"""Compares the publishable Rust libraries of each release with the new ones."""

import os
import shutil
import subprocess
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain
from pathlib import Path

from compat.exceptions import Report
from compat.releases import ROOT, TARGET, releases

TOOL = "cargo-semver-checks"
TOOL_VERSION = "0.51.0"
TOOL_HAS_FINDINGS = 100
# The tool's own debug profile fully optimises its 400 dependencies, of which few run here.
TOOL_PROFILE = (
    'lto="off"',
    'package."*".opt-level=0',
    *(f"package.{each}.opt-level=1" for each in ("pest", "serde_json", "trustfall_core")),
)
WORK = TARGET / "semver"
NEW = WORK / "json"


def main() -> None:
    os.environ["PATH"] += f"{os.pathsep}{WORK / 'bin'}"
    # Nothing built here needs lints, debug information or incremental state.
    os.environ.update(
        RUSTC_WORKSPACE_WRAPPER="", CARGO_PROFILE_DEV_DEBUG="false", CARGO_INCREMENTAL="0"
    )
    if not shutil.which(TOOL):
        install = ["cargo", "install", "--locked", "--debug", f"--root={WORK}"]
        install += [f"--config=profile.dev.{each}" for each in TOOL_PROFILE]
        subprocess.run([*install, f"{TOOL}@{TOOL_VERSION}"], check=True)

    report = Report("semver", "skip-crate")
    baselines = []
    for release in releases("crates"):
        source, old = release.extract(WORK / str(release)), WORK / f"{release}-json"
        crates = [
            each
            for each in libraries(source)
            if not report.is_excepted("skip-crate", release, each)
        ]
        if not all((old / json_name(crate)).exists() for crate in crates):
            document(source, crates, old)
        baselines.append((release, old, crates))
    document(ROOT, sorted({crate for _, _, crates in baselines for crate in crates}), NEW)

    # The tool loads its input on one thread.
    with ThreadPoolExecutor(2) as pool:
        for release, old, crates in baselines:
            report.add("semver", release, chain(*pool.map(partial(compare, old), crates)))
    print(f"The full reports are in {WORK}/*-json/*.txt")
    report.exit_on_errors()


def libraries(source: Path) -> Iterator[str]:
    patterns = tomllib.loads((source / "Cargo.toml").read_text())["workspace"]["members"]
    for member in chain.from_iterable(map(source.glob, patterns)):
        package = tomllib.loads((member / "Cargo.toml").read_text())["package"]
        if package.get("publish", True) and (member / "src/lib.rs").exists():
            yield package["name"]


def json_name(crate: str) -> str:
    return f"{crate.replace('-', '_')}.json"


def document(source: Path, crates: list[str], output: Path) -> None:
    """By itself, the tool would ignore Cargo.lock and build the dependencies once per crate."""
    command = ["cargo", "doc", "--locked", "--lib", "--no-deps", f"--target-dir={WORK / 'build'}"]
    command += [f"--manifest-path={source}/Cargo.toml", *(f"--package={each}" for each in crates)]
    # With the same profiles, the releases share the builds of their dependencies.
    command += [f"--config={ROOT}/Cargo.toml"]
    environment = os.environ | {"RUSTDOC": str(ROOT / "compat/rustdoc-json")}
    subprocess.run(command, env=environment, check=True)
    shutil.rmtree(output, ignore_errors=True)
    (WORK / "build/doc").rename(output)


def compare(old: Path, crate: str) -> list[str]:
    # Without a release type, the tool would allow breaking changes between 0.x versions.
    command = [TOOL, "semver-checks", "--color=never", "--release-type=minor"]
    name = json_name(crate)
    command += [f"--baseline-rustdoc={old / name}", f"--current-rustdoc={NEW / name}"]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    (old / f"{crate}.txt").write_text(done.stdout)
    found = [f"{crate} {each}" for each in failures(done.stdout)]
    if done.returncode != TOOL_HAS_FINDINGS or not found:
        done.check_returncode()
    return found


def failures(output: str) -> Iterator[str]:
    """Yields the items below "Failed in:" of each "--- failure LINT: ..." section."""
    level, lint, is_listed = "", "", False
    for line in output.splitlines():
        if line.startswith("--- "):
            level, lint = line.split()[1:3]
            is_listed = False
        elif line.startswith("Failed in:"):
            is_listed = level == "failure"
        elif is_listed and line.strip():
            yield " ".join([lint, *line.split()])


if __name__ == "__main__":
    main()

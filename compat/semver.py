"""Compares the Rust SDK of the latest release with the new one."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain
from pathlib import Path

from compat.exceptions import Report
from compat.releases import ROOT, TARGET, latest_release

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
# The SDK exports types of the protocol crate. The other crates have no stable API.
CRATES = "seatgrid-client-sdk", "seatgrid-proto"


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

    release = latest_release()
    old = WORK / f"{release}-json"
    if not all((old / json_name(crate)).exists() for crate in CRATES):
        document(release.extract(WORK / str(release)), old)
    document(ROOT, NEW)

    report = Report("semver")
    # The tool loads its input on one thread.
    with ThreadPoolExecutor(2) as pool:
        report.add("semver", chain(*pool.map(partial(compare, old), CRATES)))
    print(f"The full reports are in {old}/*.txt")
    report.exit_on_errors()


def json_name(crate: str) -> str:
    return f"{crate.replace('-', '_')}.json"


def document(source: Path, output: Path) -> None:
    """By itself, the tool would ignore Cargo.lock and build the dependencies once per crate."""
    command = ["cargo", "doc", "--locked", "--lib", "--no-deps", f"--target-dir={WORK / 'build'}"]
    command += [f"--manifest-path={source}/Cargo.toml", *(f"--package={each}" for each in CRATES)]
    # With the same profiles, the two releases share the builds of their dependencies.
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

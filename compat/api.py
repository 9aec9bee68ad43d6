"""Compares the gRPC and HTTP APIs with the latest release, and compiles its examples."""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from compat.exceptions import Report
from compat.openapi_diff import breaking_changes
from compat.releases import ROOT, TARGET, latest_release

BUF_VERSION = "1.76.0"
BUF_HAS_FINDINGS = 100
OPENAPI = "edge/openapi.json"
EXAMPLE_CRATES = "seatgrid_client_sdk", "futures", "parking_lot", "serde", "serde_json", "tokio"


def main() -> None:
    report = Report("protobuf", "openapi", "rust-example")
    with tempfile.TemporaryDirectory() as scratch:
        old = latest_release().extract(Path(scratch), "proto/proto", OPENAPI, "client-sdk/examples")
        report.add("protobuf", protobuf_changes(old))
        report.add("openapi", openapi_changes(old))
        report.add("rust-example", example_errors(old / "client-sdk/examples"))
    report.exit_on_errors()


def protobuf_changes(old: Path) -> Iterator[str]:
    buf, image = install_buf(), old / "release.binpb"
    subprocess.run([buf, "build", old / "proto/proto", "--output", image], check=True)
    config = json.dumps({"version": "v2", "breaking": {"use": ["FILE"]}})
    done = subprocess.run(
        [buf, "breaking", "--against", image, "--config", config, "--error-format=json"],
        cwd=ROOT / "proto/proto",
        stdout=subprocess.PIPE,
    )
    if done.returncode != BUF_HAS_FINDINGS or not done.stdout:
        done.check_returncode()
    for finding in map(json.loads, done.stdout.splitlines()):
        yield f"{finding['type']} {finding.get('path', '')}: {finding['message']}"


def install_buf() -> Path:
    prefix = TARGET / f"buf-{BUF_VERSION}"
    buf = prefix / "node_modules/.bin/buf"
    if not buf.exists():
        install = ["npm", "install", "--silent", "--no-audit", "--no-fund", f"--prefix={prefix}"]
        subprocess.run([*install, f"@bufbuild/buf@{BUF_VERSION}"], check=True)
    return buf


def openapi_changes(old: Path) -> list[str]:
    before = json.loads((old / OPENAPI).read_bytes())
    after = json.loads((ROOT / OPENAPI).read_bytes())
    return breaking_changes(before, after)


def example_errors(directory: Path) -> Iterator[str]:
    """Compiles each example, unedited, with the new SDK."""
    for example in sorted([*directory.glob("*.rs"), *directory.glob("*/main.rs")]):
        yield from compile_example(directory, example.relative_to(directory))


def compile_example(directory: Path, name: Path) -> list[str]:
    rustc = ["rustc", "--edition=2024", "--emit=metadata", "--error-format=json", *library_flags()]
    done = subprocess.run([*rustc, name], cwd=directory, capture_output=True, text=True)
    errors = list(compiler_errors(done.stderr))
    if done.returncode and not errors:
        return [f"{name}: rustc exited with {done.returncode}: {done.stderr}"]
    return errors


def compiler_errors(output: str) -> Iterator[str]:
    for each in (json.loads(line) for line in output.splitlines() if line.startswith("{")):
        if each["level"] == "error" and not each["message"].startswith("aborting due to"):
            spans = [span for span in each["spans"] if span["is_primary"]]
            places = [f"{span['file_name']}:{span['line_start']}" for span in spans]
            code = each["code"]["code"] if each["code"] else "error"
            yield " ".join([*places, code, each["message"]])


@cache
def library_flags() -> list[str]:
    cargo = os.environ.get("CARGO", "cargo")
    # The workspace has several versions of some crates.
    tree = [cargo, "tree", "--locked", "-pseatgrid-client-sdk", "--depth=1", "--prefix=none"]
    lines = subprocess.check_output(tree, cwd=ROOT, text=True).splitlines()
    wanted = {"@".join(line.replace(" v", " ", 1).split()[:2]) for line in lines}
    # This is CI's build. With fewer targets, cargo would compile the SDK's dependencies again.
    build = [cargo, "test", "--no-run", "--locked", "--features=seatgrid-cli/kafka"]
    build += ["--message-format=json-render-diagnostics"]
    libraries: dict[str, Path] = {}
    # Each crate has a directory of its own.
    directories: set[Path] = set()
    for message in map(json.loads, subprocess.check_output(build, cwd=ROOT).splitlines()):
        for file in map(Path, message.get("filenames", [])):
            directories.add(file.parent)
            if file.suffix == ".rmeta" and message["package_id"].rpartition("#")[2] in wanted:
                libraries[message["target"]["name"]] = file
    externs = [f"--extern={crate}={libraries[crate]}" for crate in EXAMPLE_CRATES]
    return [*(f"-Ldependency={directory}" for directory in sorted(directories)), *externs]


if __name__ == "__main__":
    main()

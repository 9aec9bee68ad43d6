"""Packs the binary as a wheel and an npm package. `deploy/release` calls this."""

import argparse
import gzip
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import dataclass
from pathlib import Path

README = Path(__file__).with_name("README.md")
SUMMARY = "The server and command line of the Seatgrid seat inventory cluster"
LICENCE = "MIT OR Apache-2.0"
# The names of readelf, and those of Python and Node.js.
MACHINES = {"Advanced Micro Devices X86-64": ("x86_64", "x64"), "AArch64": ("aarch64", "arm64")}
# The libraries that every manylinux system has.
SYSTEM_LIBRARY = re.compile(r"(lib(c|m|dl|rt|util|pthread|gcc_s)|ld-linux-[\w-]+)\.so\.\d")
OLDEST_GLIBC_MINOR = 17
# 1980, before which a ZIP file has no dates.
OLDEST_TIME = 315_532_800


@dataclass(frozen=True)
class Platform:
    wheel_tag: str
    npm_cpu: str
    # The newest version that the binary's symbols name, such as (2, 34). None without glibc.
    glibc: tuple[int, int] | None

    @staticmethod
    def of(binary: Path) -> "Platform":
        """Reads what the binary requires, which may be less than this machine has."""
        command = ["readelf", "--wide", "--file-header", "--dynamic", "--version-info", str(binary)]
        elf = subprocess.check_output(command, text=True, env=os.environ | {"LC_ALL": "C"})
        [machine] = re.findall(r"Machine: +(.*)", elf)
        if machine not in MACHINES:
            sys.exit(f"error: {binary} is for {machine}; packages exist for x86-64 and ARM64")
        python_cpu, npm_cpu = MACHINES[machine]
        minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", elf)]
        libraries = re.findall(r"\(NEEDED\).*\[(.*)\]", elf)
        is_portable = minors and all(map(SYSTEM_LIBRARY.fullmatch, libraries))
        system = f"manylinux_2_{max(OLDEST_GLIBC_MINOR, *minors)}" if is_portable else "linux"
        glibc = (2, max(minors)) if minors else None
        return Platform(f"py3-none-{system}_{python_cpu}", npm_cpu, glibc)


@dataclass(frozen=True)
class Release:
    binary: bytes
    version: str
    platform: Platform
    licences: dict[str, bytes]
    # Every file gets this Unix time, so that a package depends only on its contents.
    time: int
    # The gzip level of the npm package.
    level: int

    def mode(self, content: bytes) -> int:
        return 0o755 if content is self.binary else 0o644


def write_wheel(release: Release, out: Path) -> Path:
    """Installs the binary itself: a launcher would come between a test and its cluster."""
    name = f"seatgrid_bin-{python_version(release.version)}"
    info, tag = f"{name}.dist-info", release.platform.wheel_tag
    metadata = [
        "Metadata-Version: 2.4",
        "Name: seatgrid-bin",
        f"Version: {python_version(release.version)}",
        f"Summary: {SUMMARY}",
        f"License-Expression: {LICENCE}",
        *(f"License-File: {file}" for file in release.licences),
        "Classifier: Operating System :: POSIX :: Linux",
        "Description-Content-Type: text/markdown",
        f"\n{README.read_text(encoding='utf-8')}",
    ]
    wheel = f"Wheel-Version: 1.0\nGenerator: seatgrid\nRoot-Is-Purelib: false\nTag: {tag}\n"
    files = {
        f"{name}.data/scripts/seatgrid": release.binary,
        **{f"{info}/licenses/{file}": text for file, text in release.licences.items()},
        f"{info}/METADATA": "\n".join(metadata).encode(),
        f"{info}/WHEEL": wheel.encode(),
    }
    with tempfile.TemporaryDirectory() as directory:
        for file, content in files.items():
            path = Path(directory, file)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            path.chmod(release.mode(content))
        command = [sys.executable, "-m", "wheel", "pack", directory, f"--dest-dir={out}"]
        environment = os.environ | {"SOURCE_DATE_EPOCH": str(release.time)}
        subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=True)
    return out / f"{name}-{tag}.whl"


def python_version(version: str) -> str:
    """Turns a pre-release such as 1.0.0-rc.1 into 1.0.0rc1."""
    parts = re.fullmatch(r"(\d+\.\d+\.\d+)(?:-(?:(a)lpha|(b)eta|(rc))\.?(\d+))?", version)
    if not parts:
        sys.exit(f"error: a wheel cannot have the version {version}")
    return "".join(filter(None, parts.groups()))


def write_npm_package(release: Release, out: Path) -> Path:
    name = f"seatgrid-bin-linux-{release.platform.npm_cpu}"
    manifest = {
        "name": name,
        "version": release.version,
        "description": SUMMARY,
        "license": LICENCE,
        "os": ["linux"],
        "cpu": [release.platform.npm_cpu],
        **({"libc": ["glibc"]} if release.platform.glibc else {}),
        "bin": {"seatgrid": "bin/seatgrid"},
        # Yarn would otherwise keep the binary in a ZIP file.
        "preferUnplugged": True,
    }
    files = {
        "package.json": f"{json.dumps(manifest, indent=2)}\n".encode(),
        "README.md": README.read_bytes(),
        **release.licences,
        "bin/seatgrid": release.binary,
    }
    path = out / f"{name}-{release.version}.tgz"
    with (
        gzip.GzipFile(path, "wb", release.level, mtime=0) as compressed,
        tarfile.open(fileobj=compressed, mode="w") as archive,
    ):
        for file, content in files.items():
            entry = tarfile.TarInfo(f"package/{file}")
            entry.size, entry.mode, entry.mtime = len(content), release.mode(content), release.time
            archive.addfile(entry, io.BytesIO(content))
    return path


def glibc_version(text: str) -> tuple[int, int]:
    major, minor = text.split(".")
    return int(major), int(minor)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--version", required=True)
    parser.add_argument("--licences", type=Path, nargs="+", required=True)
    parser.add_argument("--level", type=int, choices=range(10), required=True)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--glibc", type=glibc_version, help="fail if the binary needs a newer one")
    arguments = parser.parse_args()
    platform = Platform.of(arguments.binary)
    if arguments.glibc and platform.glibc and platform.glibc > arguments.glibc:
        needed, allowed = (f"{major}.{minor}" for major, minor in (platform.glibc, arguments.glibc))
        sys.exit(f"error: {arguments.binary} needs glibc {needed}; build it on {allowed} or older")
    release = Release(
        binary=arguments.binary.read_bytes(),
        version=arguments.version,
        platform=platform,
        licences={file.name: file.read_bytes() for file in arguments.licences},
        time=max(OLDEST_TIME, int(os.environ["SOURCE_DATE_EPOCH"])),
        level=arguments.level,
    )
    print(write_wheel(release, arguments.out))
    print(write_npm_package(release, arguments.out))


if __name__ == "__main__":
    main()

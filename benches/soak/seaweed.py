"""A real S3 server, SeaweedFS, on loopback.

Uses `weed` from $SEATGRID_WEED or PATH, or installs it with micromamba.
"""

import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from nodes import wait_for

CREDENTIALS = {"AWS_ACCESS_KEY_ID": "seatgrid", "AWS_SECRET_ACCESS_KEY": "seatgrid-secret"}


def weed() -> str:
    if found := os.environ.get("SEATGRID_WEED") or shutil.which("weed"):
        return found
    prefix = Path(__file__).resolve().parents[2] / "target/seaweedfs"
    if not (prefix / "bin/weed").exists():
        install = ["micromamba", "create", "-qy", "-p", str(prefix), "-c", "conda-forge"]
        subprocess.run([*install, "seaweedfs"], check=True, stdout=subprocess.DEVNULL)
    return str(prefix / "bin/weed")


def is_foreign(variable: str) -> bool:
    """Whether the variable could lead a client to another server."""
    return variable.startswith("AWS_") or variable.lower().endswith("_proxy")


@contextlib.contextmanager
def s3_server(first_port: int) -> Iterator[dict[str, str]]:
    """Serves the empty bucket `seatgrid` on eight ports, and yields a client's environment."""
    master, volume, filer, s3 = range(first_port, first_port + 8, 2)
    ports = {"master": master, "volume": volume, "filer": filer, "s3": s3}
    flags = [f"-{name}.port={port}" for name, port in ports.items()]
    flags += [f"-{name}.port.grpc={port + 1}" for name, port in ports.items()]
    flags += ["-ip=127.0.0.1", "-s3", "-s3.port.iceberg=0", "-master.telemetry=false"]
    flags += ["-master.volumeSizeLimitMB=1024", "-volume.max=32", "-volume.minFreeSpace=100MiB"]
    env = {name: value for name, value in os.environ.items() if not is_foreign(name)} | CREDENTIALS
    with tempfile.TemporaryDirectory(prefix="seatgrid-s3-") as root:
        log = Path(root, "weed.log")
        with log.open("wb") as out:
            command = [weed(), "server", f"-dir={root}", *flags]
            server = subprocess.Popen(command, cwd=root, env=env, stdout=out, stderr=out)
        try:
            wait_for("the S3 server", lambda: "Start Seaweed S3 API Server" in log.read_text(), 90)
            shell = [weed(), "shell", f"-master=127.0.0.1:{master}.{master + 1}"]
            shell += [f"-filer=127.0.0.1:{filer}.{filer + 1}"]
            create = b"s3.bucket.create -name seatgrid\n"
            subprocess.run(
                shell, input=create, env=env, check=True, capture_output=True, timeout=90
            )
            yield CREDENTIALS | {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{s3}"}
        except TimeoutError as error:
            error.add_note(log.read_text()[-2000:])
            raise
        finally:
            server.kill()
            server.wait()

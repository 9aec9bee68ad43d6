"""A real S3 server, SeaweedFS, on loopback.

Uses `weed` from $SEATGRID_WEED or PATH, or installs it with micromamba.
"""

import contextlib
import http.client
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from testkit.processes import ROOT, background, run

CREDENTIALS = {"AWS_ACCESS_KEY_ID": "seatgrid", "AWS_SECRET_ACCESS_KEY": "seatgrid-secret"}


def weed() -> str:
    if found := os.environ.get("SEATGRID_WEED") or shutil.which("weed"):
        return found
    prefix = ROOT / "target/seaweedfs"
    if not (prefix / "bin/weed").exists():
        install = ["micromamba", "create", "-qy", "-p", str(prefix), "-c", "conda-forge"]
        subprocess.run([*install, "seaweedfs"], check=True, stdout=subprocess.DEVNULL)
    return str(prefix / "bin/weed")


def is_foreign(variable: str) -> bool:
    """Whether the variable could lead a client to another server."""
    return variable.startswith("AWS_") or variable.lower().endswith("_proxy")


def assigns_a_file(master_port: int) -> bool:
    """Asking also makes the master create the bucket's volumes."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", master_port)) as master:
        master.request("GET", "/dir/assign?collection=seatgrid")
        return master.getresponse().status == http.client.OK


@contextlib.contextmanager
def s3_server(first_port: int) -> Iterator[dict[str, str]]:
    """Serves the empty bucket `seatgrid` on eight ports, and yields a client's environment."""
    master, volume, filer, s3 = range(first_port, first_port + 8, 2)
    ports = {"master": master, "volume": volume, "filer": filer, "s3": s3}
    flags = [f"-{name}.port={port}" for name, port in ports.items()]
    flags += [f"-{name}.port.grpc={port + 1}" for name, port in ports.items()]
    flags += ["-ip=127.0.0.1", "-s3", "-s3.port.iceberg=0", "-master.telemetry=false"]
    flags += ["-master.volumeSizeLimitMB=1024", "-volume.max=32", "-volume.minFreeSpace=100MiB"]
    with tempfile.TemporaryDirectory(prefix="seatgrid-s3-") as root:
        log, command = Path(root, "weed.log"), [weed(), "server", f"-dir={root}", *flags]
        with background(log, *command, env=CREDENTIALS, stop=signal.SIGKILL) as server:
            server.await_ready(lambda: "Start Seaweed S3 API Server" in server.output())
            shell = ["shell", f"-master=127.0.0.1:{master}.{master + 1}"]
            shell += [f"-filer=127.0.0.1:{filer}.{filer + 1}"]
            run(*shell, program=weed(), stdin="s3.bucket.create -name seatgrid\n", env=CREDENTIALS)
            # Once it has its first volume, a new master refuses further writes for 15 s. An upload
            # would stall, and be stored even after its client has given up.
            server.await_ready(lambda: assigns_a_file(master) and assigns_a_file(master))
            yield CREDENTIALS | {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{s3}"}

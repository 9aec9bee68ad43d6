"""Three node processes on loopback, in a temporary directory."""

import contextlib
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

IDS = (1, 2, 3)
CLIENT = int(os.environ.get("SEATGRID_SOAK_PORT", "17400"))
PEER, ADMIN = CLIENT + 10, CLIENT + 20
LAYOUTS = Path(__file__).resolve().parents[2] / "samples/layouts"
SECURE = """
[tls]
ca_file = "certs/ca.crt"
cert_file = "certs/node-{id}.crt"
key_file = "certs/node-{id}.key"
[auth]
enabled = true
"""


def wait_for(what: str, condition: Callable[[], bool], seconds: float = 180) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.2)
    raise TimeoutError(what)


class Nodes:
    def __init__(self, binary: Path, root: Path) -> None:
        self.root = root
        self.command = [
            str(binary),
            "--endpoints",
            ",".join(f"127.0.0.1:{CLIENT + i}" for i in IDS),
            "--timeout",
            "30s",
            "-o",
            "json",
        ]
        self.children: list[subprocess.Popen[bytes]] = []
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        self.tls: ssl.SSLContext | None = None

    def use_tls(self) -> None:
        """Creates the certificates, and acts as the admin from now on."""
        self.run("certs init")
        certs = self.root / "certs"
        self.command += ["--tls-ca", str(certs / "ca.crt"), "--tls-cert", str(certs / "admin.crt")]
        self.tls = ssl.create_default_context(cafile=certs / "ca.crt")
        self.tls.load_cert_chain(certs / "monitor.crt", certs / "monitor.key")

    def spawn(self, line: str, name: str) -> subprocess.Popen[bytes]:
        """Starts a command that appends to NAME.out and NAME.log."""
        return self.spawn_program(self.command + line.split(), name)

    def spawn_program(self, words: list[str], name: str) -> subprocess.Popen[bytes]:
        with (
            (self.root / f"{name}.out").open("ab") as out,
            (self.root / f"{name}.log").open("ab") as log,
        ):
            self.children.append(subprocess.Popen(words, cwd=self.root, stdout=out, stderr=log))
        return self.children[-1]

    def run(self, line: str) -> dict[str, Any]:
        done = subprocess.run(
            self.command + line.split(), cwd=self.root, capture_output=True, text=True
        )
        if done.returncode:
            raise RuntimeError(f"{line}: {done.stdout}{done.stderr}")
        return dict(json.loads(done.stdout))

    def start(self, node: int) -> None:
        self.running[node] = self.spawn(f"node --id {node} --data-dir node-{node}", f"node-{node}")

    def join(self, node: int) -> None:
        """Starts a node that the configuration does not list."""
        self.running[node] = self.spawn(
            f"node --id {node} --data-dir node-{node} --join 127.0.0.1:{PEER + 1} "
            f"--client 127.0.0.1:{CLIENT + node} --peer 127.0.0.1:{PEER + node} "
            f"--admin 127.0.0.1:{ADMIN + node}",
            f"node-{node}",
        )

    def kill(self, node: int) -> None:
        self.running[node].kill()
        self.running[node].wait()

    def metric(self, name: str, node: int = 1) -> list[float]:
        https = urllib.request.HTTPSHandler(context=self.tls)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
        scheme = "https" if self.tls else "http"
        with opener.open(f"{scheme}://127.0.0.1:{ADMIN + node}/metrics", timeout=30) as reply:
            lines = reply.read().decode().splitlines()
        return [
            float(line.split()[-1])
            for line in lines
            if line.startswith((f"seatgrid_{name} ", f"seatgrid_{name}{{"))
        ]

    def wait_until_ready(self) -> None:
        wait_for(
            "ready nodes",
            lambda: all(
                self.metric("ready", i) == [1] and min(self.metric("shard_cluster_version", i)) >= 3
                for i in IDS
            ),
        )

    def disk_bytes(self) -> int:
        du = subprocess.run(["du", "-sB1", self.root / "node-1"], capture_output=True)
        return int(du.stdout.split()[0])

    def open_trips(self, numbers: range, flags: str = "") -> None:
        """Imports coaches that arrive on 2020-01-01 at 01:00 UTC."""
        tables = {
            "agency": ["agency_name,agency_url,agency_timezone", "A,https://example.com,UTC"],
            "routes": ["route_id,route_short_name,route_type", "r,R,3"],
            "stops": ["stop_id,stop_name", "a,A", "b,B"],
            "calendar_dates": ["service_id,date,exception_type", "s,20200101,1"],
            "trips": ["route_id,service_id,trip_id", *(f"r,s,t{n:07}" for n in numbers)],
            "stop_times": [
                "trip_id,arrival_time,departure_time,stop_id,stop_sequence",
                *(
                    f"t{n:07},0{i}:00:00,0{i}:00:00,{stop},{i}"
                    for n in numbers
                    for i, stop in enumerate("ab")
                ),
            ],
        }
        (self.root / "gtfs").mkdir(exist_ok=True)
        for name, rows in tables.items():
            (self.root / f"gtfs/{name}.txt").write_text("\n".join(rows))
        self.run(f"trip import gtfs gtfs --layout coach-50.json --from 2020-01-01 --days 1 {flags}")


@contextlib.contextmanager
def cluster(
    binary: Path, settings: str = "", *, secure: bool = False, shards: int = 8
) -> Iterator[Nodes]:
    """Keeps the data and logs if the run fails."""
    nodes = Nodes(binary, Path(tempfile.mkdtemp(prefix="seatgrid-soak-")))
    members = "".join(
        f'[[cluster.nodes]]\nid = {i}\nclient = "127.0.0.1:{CLIENT + i}"\n'
        f'peer = "127.0.0.1:{PEER + i}"\nadmin = "127.0.0.1:{ADMIN + i}"\n'
        for i in IDS
    )
    if secure:
        nodes.use_tls()
        settings += SECURE
    section = f'[cluster]\nid = "soak"\nshards = {shards}'
    (nodes.root / "cluster.toml").write_text(f"{settings}\n{section}\n{members}")
    shutil.copytree(LAYOUTS, nodes.root, dirs_exist_ok=True)
    try:
        for node in IDS:
            nodes.start(node)
        nodes.wait_until_ready()
        yield nodes
    except Exception as error:
        error.add_note(f"see {nodes.root}")
        raise
    finally:
        for child in nodes.children:
            child.kill()
            child.wait()
    shutil.rmtree(nodes.root)

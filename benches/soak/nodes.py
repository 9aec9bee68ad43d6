"""Node processes on loopback, three by default, in a temporary directory."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, ClassVar

from testkit.cluster import OFFSETS, Cluster, Sections
from testkit.ports import free_port
from testkit.processes import ROOT
from testkit.waiting import eventually

IDS = (1, 2, 3)
# Node N listens N above these ports. A run can add nodes 4 to 9.
CLIENT = free_port([offset + node for offset in OFFSETS.values() for node in range(9)]) - 1
PEER, ADMIN = CLIENT + OFFSETS["peer"], CLIENT + OFFSETS["admin"]


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    def attempt() -> None:
        assert condition(), f"timed out waiting for {what}"

    # Most conditions scrape the nodes that are being measured.
    eventually(attempt, timeout=180, longest_pause=0.2)


class Nodes(Cluster):
    # Measurements use the defaults of production.
    defaults: ClassVar[Sections] = {}

    def __init__(self, binary: Path, root: Path, shards: int = 8, size: int = len(IDS)) -> None:
        super().__init__(root, size, shards, binary, CLIENT + 1)
        self.root = root
        self.children: list[subprocess.Popen[bytes]] = []
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    @property
    def command(self) -> list[str]:
        return [str(self.program), *self.client_flags(), "-ojson"]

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

    def start(self, node: int, flags: str = "") -> None:
        self.running[node] = self.spawn(
            f"node --id {node} --data-dir node-{node} {flags}", f"node-{node}"
        )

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

    def wait_until_ready(self) -> None:
        wait_for("ready nodes", lambda: all(map(self.is_ready, self.nodes)))

    def cpu_seconds(self) -> list[float]:
        """User and system time of each node."""
        stats = (Path(f"/proc/{node.pid}/stat").read_text() for node in self.running.values())
        ticks = (sum(map(int, stat.rsplit(")", 1)[1].split()[11:13])) for stat in stats)
        return [each / os.sysconf("SC_CLK_TCK") for each in ticks]

    def disk_bytes(self) -> int:
        du = subprocess.run(["du", "-sB1", self.root / "node-1"], capture_output=True)
        return int(du.stdout.split()[0])

    def open_trips(self, numbers: range, flags: str = "", year: int = 2090) -> None:
        """Imports coaches that arrive on 1 January of the year, at 01:00 UTC."""
        tables = {
            "agency": ["agency_name,agency_url,agency_timezone", "A,https://example.com,UTC"],
            "routes": ["route_id,route_short_name,route_type", "r,R,3"],
            "stops": ["stop_id,stop_name", "a,A", "b,B"],
            "calendar_dates": ["service_id,date,exception_type", f"s,{year}0101,1"],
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
        day = f"--from {year}-01-01 --days 1 --sell-anyway duplicate"
        self.run(f"trip import gtfs gtfs --layout coach-50.json {day} {flags}")


@contextlib.contextmanager
def cluster(
    binary: Path,
    settings: str = "",
    *,
    secure: bool = False,
    shards: int = 8,
    size: int = len(IDS),
    flags: str = "",
) -> Iterator[Nodes]:
    """Keeps the data and logs if the run fails."""
    nodes = Nodes(binary, Path(tempfile.mkdtemp(prefix="seatgrid-soak-")), shards, size)
    nodes.configure(tomllib.loads(settings), secure)
    shutil.copytree(ROOT / "samples/layouts", nodes.root, dirs_exist_ok=True)
    try:
        for node in nodes.nodes:
            nodes.start(node, flags)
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

"""A backup under load to a real S3 server, SeaweedFS, and its restore.

$SEATGRID_SOAK_TRIPS overrides the number of trips.
"""

import contextlib
import json
import os
import shutil
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# .ci/backup runs this file directly.
sys.path.append(str(Path(__file__).resolve().parents[2] / "testkit/python"))
import seaweed
from nodes import IDS, Nodes, cluster, wait_for
from testkit.ports import free_port

BACKUP, ARCHIVE = "s3://seatgrid/full", "s3://seatgrid/log"


@dataclass
class Size:
    trips: int
    shards: int
    buyers: int
    baseline_s: float
    settings: str = ""


# For a debug build on a busy machine.
SMALL = Size(
    trips=100,
    shards=2,
    buyers=2,
    baseline_s=0.5,
    settings="[storage]\nsegment_mib = 2\n[raft]\nheartbeat_ms = 200\n"
    "election_timeout_min_ms = 1000\nelection_timeout_max_ms = 2000",
)


@contextlib.contextmanager
def s3_server() -> Iterator[None]:
    """Runs the S3 server, and points child processes at it."""
    for name in filter(seaweed.is_foreign, list(os.environ)):
        del os.environ[name]
    with seaweed.s3_server(free_port(range(8))) as variables:
        os.environ.update(variables)
        yield


def memory_mib(pid: int, field: str) -> float:
    """A field of /proc/PID/status, or 0 once the process has exited."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith(field)) / 1024


@dataclass
class Measured:
    report: dict[str, Any]
    seconds: float
    peak_mib: float
    node_growth_mib: float


def measure(nodes: Nodes, line: str, name: str) -> Measured:
    pids = [node.pid for node in nodes.running.values() if node.poll() is None]
    before = {pid: memory_mib(pid, "VmRSS") for pid in pids}
    started, peak, growth = time.monotonic(), 0.0, 0.0
    command = nodes.spawn(line, name)
    while command.poll() is None:
        peak = max(peak, memory_mib(command.pid, "VmHWM"))
        growth = max([growth, *(memory_mib(pid, "VmRSS") - before[pid] for pid in pids)])
        time.sleep(0.05)
    assert command.returncode == 0, (nodes.root / f"{name}.log").read_text()
    report = json.loads((nodes.root / f"{name}.out").read_text())
    return Measured(report, time.monotonic() - started, peak, growth)


def holds(nodes: Nodes) -> float:
    """The load releases every hold, so each makes two changes."""
    return sum(nodes.metric("feed_end_offset")) / 2


def hold_rate(nodes: Nodes, seconds: float) -> float:
    started, first = time.monotonic(), holds(nodes)
    time.sleep(seconds)
    return (holds(nodes) - first) / (time.monotonic() - started)


def digests(report: dict[str, Any]) -> list[int]:
    return [shard["digest"] for shard in report["shards"]]


def create_under_load(nodes: Nodes, buyers: int, baseline_s: float) -> Measured:
    """Also prints the hold rate relative to the periods before and after."""
    first = holds(nodes)
    load = nodes.spawn(f"load --duration 1h --buyers {buyers}", "load")
    wait_for("the load", lambda: holds(nodes) > first + buyers)
    before = hold_rate(nodes, baseline_s)
    started, first = time.monotonic(), holds(nodes)
    made = measure(nodes, f"backup create {BACKUP} --key-file key", "create")
    during = (holds(nodes) - first) / (time.monotonic() - started)
    without = (before + hold_rate(nodes, baseline_s)) / 2
    load.terminate()
    load.wait()
    print(
        f"create: {made.report['trips']:,} trips, {made.report['bytes'] / (1 << 20):.1f} MiB in "
        f"{made.seconds:.1f} s, peak memory {made.peak_mib:.0f} MiB, "
        f"node growth {made.node_growth_mib:.0f} MiB"
    )
    print(f"holds/s during/without: {during:,.0f} / {without:,.0f} = {during / without:.2f}")
    return made


def round_trip(binary: Path, size: Size) -> None:
    settings, trips = f"[memory]\nreserve_mib = 0\n{size.settings}", size.trips
    with s3_server(), cluster(binary, settings, shards=size.shards) as nodes:
        nodes.open_trips(range(trips))
        nodes.run("cluster snapshot")
        nodes.run("backup keygen key")
        made = create_under_load(nodes, size.buyers, size.baseline_s)
        assert made.report["trips"] == trips
        assert "already has a backup" in refusal(nodes, f"backup create {BACKUP}")
        nodes.run("trip open later --layout coach-50.json")
        nodes.run(f"backup archive {ARCHIVE} --per-history --key-file key")
        source = f"{BACKUP} --archive {ARCHIVE} --key-file key"
        assert nodes.run(f"backup verify {source}")["gaps"] == []
        listing = nodes.run("backup list s3://seatgrid")
        states = {it["location"]: it["state"] for it in listing["backups"] + listing["archives"]}
        assert states == {BACKUP: "complete", f"{ARCHIVE}/history-0": "complete"}, listing

        config = nodes.root / "cluster.toml"
        config.write_text(config.read_text().replace('id = "soak"', 'id = "restored"'))
        for node in IDS:
            nodes.kill(node)
            shutil.rmtree(nodes.root / f"node-{node}")
        for node in IDS:
            # The restore finds the archive beside the backup.
            line = f"backup restore {BACKUP} --key-file key --id {node} --data-dir node-{node}"
            restored = measure(nodes, line, f"restore-{node}")
            assert digests(restored.report) == digests(made.report)
            print(
                f"restore of node {node}: equal digests, {restored.seconds:.1f} s, "
                f"peak memory {restored.peak_mib:.0f} MiB"
            )
        for node in IDS:
            nodes.start(node)
        nodes.wait_until_ready()
        assert sum(shard["trips"] for shard in nodes.run("check")["shards"]) == trips + 1
        nodes.run("cluster reopen")
        nodes.run("hold later 1A")


def refusal(nodes: Nodes, line: str) -> str:
    try:
        nodes.run(line)
    except RuntimeError as error:
        return str(error)
    raise AssertionError(f"{line} succeeded")


def backup(binary: Path) -> None:
    """250,000 trips backed up under load to S3, encrypted, and restored with equal digests."""
    trips = int(os.environ.get("SEATGRID_SOAK_TRIPS", "250000"))
    round_trip(binary, Size(trips, shards=8, buyers=512, baseline_s=10))


if __name__ == "__main__":
    round_trip(Path(sys.argv[1]).resolve(), SMALL)

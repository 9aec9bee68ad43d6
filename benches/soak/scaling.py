"""The CPU use of each node at a fixed rate, by cluster size and by worker threads."""

import json
import os
import time
from pathlib import Path

from moves import holds
from nodes import cluster, wait_for

RATE = int(os.environ.get("SEATGRID_SOAK_RATE", "2000"))
SECONDS = int(os.environ.get("SEATGRID_SOAK_SECONDS", "30"))
# Nine nodes use 16 groups, and each group needs a shard.
SHARDS, TRIPS = 16, 1000


def scale_out(binary: Path) -> None:
    """The nodes share this machine's cores, so each has one worker."""
    for size in (3, 6, 9):
        measure(binary, size, workers=1)


def threads(binary: Path) -> None:
    """From three workers on, replication has a multi-threaded runtime."""
    for workers in (1, 2, 4, 8):
        measure(binary, 3, workers)


def measure(binary: Path, size: int, workers: int) -> None:
    """Each buyer holds a seat and releases it."""
    with cluster(binary, shards=SHARDS, size=size, flags=f"--workers {workers}") as nodes:
        nodes.run("cluster rebalance")
        nodes.open_trips(range(TRIPS))
        warmup = 2
        load = nodes.spawn(
            f"load --mode open --rate {RATE} --warmup {warmup}s --duration {SECONDS + warmup}s",
            "load",
        )
        # The load reads all trips before it begins.
        wait_for("holds", lambda: holds(nodes) > 0)
        time.sleep(warmup)
        start, before = time.monotonic(), nodes.cpu_seconds()
        time.sleep(SECONDS)
        seconds, after = time.monotonic() - start, nodes.cpu_seconds()
        assert load.wait() == 0
        report = json.loads((nodes.root / "load.out").read_text())
        leaders = sum(any(nodes.metric("shard_leads", node)) for node in nodes.running)
    cores = [(new - old) / seconds for old, new in zip(before, after, strict=True)]
    held = next(kind for kind in report["commands"] if kind["command"] == "hold")
    print(
        f"{size} nodes ({leaders} leading), --workers {workers}: "
        f"busiest node {max(cores):.1%} of a core, all nodes {sum(cores):.1%}; "
        f"{held['per_second']:,.0f} of {RATE:,} holds/s, p99 {held['p99_us'] / 1000:.1f} ms"
    )

"""The cost of moving shards to a new node."""

import os
import statistics
import time
from pathlib import Path

from nodes import Nodes, cluster, wait_for

TRIPS = int(os.environ.get("SEATGRID_SOAK_TRIPS", "250000"))
BASELINE_SECONDS = 10


def holds(nodes: Nodes) -> float:
    """Holds granted so far. Only leaders count them, and they keep the count after a move."""
    return sum(
        sum(nodes.metric('commands_total{command="hold",outcome="OK"}', node))
        for node in nodes.running
    )


def rate_during(nodes: Nodes, line: str | None) -> tuple[float, float]:
    """Holds per second and seconds while a command runs, or for the baseline period."""
    start, before = time.monotonic(), holds(nodes)
    if line:
        nodes.run(line)
    else:
        time.sleep(BASELINE_SECONDS)
    seconds = time.monotonic() - start
    return (holds(nodes) - before) / seconds, seconds


def move_cost(binary: Path) -> None:
    """Hold rate while one node's replicas of all trips move, relative to before and after."""
    with cluster(binary, "[memory]\nreserve_mib = 64") as nodes:
        nodes.open_trips(range(TRIPS))
        # The fourth node joins during a pause and is drained, so it gets no replicas yet.
        nodes.run("cluster rebalance pause")
        nodes.join(4)
        wait_for("node 4", lambda: nodes.metric("control_links", 4) == [3])
        nodes.run("member drain 4 --no-wait")
        nodes.run("cluster rebalance resume")
        load = nodes.spawn("load --duration 1h --buyers 256", "load")
        wait_for("holds", lambda: holds(nodes) > 0)
        ratios = []
        for source, destination in ((3, 4), (4, 3), (3, 4)):
            # Two snapshots purge the log, so that each shard is sent as a snapshot.
            for _ in range(2):
                nodes.run("cluster snapshot")
            before, _ = rate_during(nodes, None)
            nodes.run("cluster rebalance pause")
            nodes.run(f"member undrain {destination} --no-wait")
            nodes.run(f"member drain {source} --no-wait")
            nodes.run("cluster rebalance resume")
            during, seconds = rate_during(nodes, "cluster rebalance")
            assert sum(nodes.metric("shard_trips", destination)) == TRIPS
            after, _ = rate_during(nodes, None)
            ratios.append(during / statistics.mean([before, after]))
            print(
                f"{TRIPS:,} trips from node {source} to {destination} in {seconds:.1f} s; "
                f"holds/s before {before:,.0f}, during {during:,.0f}, after {after:,.0f}"
            )
        assert load.poll() is None
        load.terminate()
        load.wait()
        nodes.run("check")
        ratio = statistics.median(ratios)
        print(f"during/without a move: {ratio:.2f} [{min(ratios):.2f}-{max(ratios):.2f}]")

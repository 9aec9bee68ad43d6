"""Compares the throughput and memory of plain holds with those of an earlier binary."""

import os
import statistics
import sys
import time
import uuid
from pathlib import Path

from reflect import Inventory

from hold_cost import TRIPS, Pipeline
from nodes import CLIENT, IDS, Nodes, cluster

ROUNDS, SEATS = 7, 200
SETTINGS = "[memory]\nreserve_mib = 0"


def regression(binary: Path) -> None:
    """SEATGRID_OLD names the earlier binary. The two take turns, each time on a new cluster."""
    old = os.environ.get("SEATGRID_OLD") or sys.exit("error: set SEATGRID_OLD to a binary")
    binaries = [Path(old).resolve(), binary]
    rates: dict[Path, list[float]] = {each: [] for each in binaries}
    sizes: dict[Path, list[float]] = {each: [] for each in binaries}
    for turn in range(ROUNDS):
        for each in binaries[:: -1 if turn % 2 else 1]:
            with cluster(each, SETTINGS, shards=1) as nodes:
                sizes[each].append(bytes_per_hold(nodes))
            with cluster(each, SETTINGS) as nodes:
                rates[each].append(changes_per_second(nodes))
    for unit, values in (("changes/s", rates), ("bytes per live hold", sizes)):
        before, after = values.values()
        ratios = [new / old for old, new in zip(before, after, strict=True)]
        print(
            f"{unit}: {statistics.median(before):,.0f} before, {statistics.median(after):,.0f} "
            f"now, ratio {statistics.median(ratios):.2f} [{min(ratios):.2f}-{max(ratios):.2f}]"
        )


def changes_per_second(nodes: Nodes) -> float:
    nodes.open_trips(range(TRIPS))
    nodes.run("load --warmup 0s --duration 5s")
    return sum(nodes.metric("feed_end_offset")) / 5


def bytes_per_hold(nodes: Nodes) -> float:
    """The growth of a node's resident memory from opening the trips and holding every seat."""
    leader = next(node for node in IDS if sum(nodes.metric("shard_leads", node)))
    call, pipeline = Inventory(f"127.0.0.1:{CLIENT + leader}").call, Pipeline(leader)
    row = {"places": [{"seat": f"{seat}A"} for seat in range(SEATS)]}
    trips = [f"t{number}" for number in range(TRIPS)]
    start = resident_bytes(nodes)
    for trip in trips:
        call("OpenTrip", trip_id=trip, layout={"zones": [{"name": "z"}], "rows": [row]})
    for seat in range(SEATS):
        hold = {"buyer_id": f"buyer-{seat}", "seats": [f"{seat}A"]}
        holds = [{"trip_id": trip, "hold_id": uuid.uuid4().bytes, **hold} for trip in trips]
        pipeline.send(pipeline.encode("hold", holds))
    # The followers apply the last entries.
    time.sleep(1)
    return (resident_bytes(nodes) - start) / (TRIPS * SEATS)


def resident_bytes(nodes: Nodes) -> float:
    return statistics.mean(nodes.metric("resident_bytes", node)[0] for node in IDS)

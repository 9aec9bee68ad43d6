"""Compares the CPU time that three nodes spend on holds with and without optional fields."""

import statistics
import time
import uuid
from pathlib import Path
from typing import Any

from reflect import Inventory

from hold_cost import Pipeline
from nodes import CLIENT, IDS, cluster, wait_for

KINDS: dict[str, dict[str, Any]] = {
    "plain": {},
    "named class": {"fare_class": "c1"},
    "cheapest class": {"cheapest_class": True},
    "class, reference and UUID": {
        "fare_class": "c1",
        "reference": "order-12345678",
        "buyer_id": str(uuid.UUID(int=1)),
    },
}
# Long timeouts keep one leader on a busy machine.
SETTINGS = """
raft = { heartbeat_ms = 1000, election_timeout_min_ms = 8000, election_timeout_max_ms = 9000 }
memory.reserve_mib = 0
"""
TRIPS, ROUNDS = 50, 12
# Each kind gets this many messages of 1,000 holds in a round.
MESSAGES = 4
SEATS = ROUNDS * len(KINDS) * MESSAGES * 1000 // TRIPS


def class_cost(binary: Path) -> None:
    """The kinds take turns on the same trips, which have four nested classes."""
    with cluster(binary, SETTINGS, shards=1) as nodes:
        wait_for("a leader", lambda: any(sum(nodes.metric("shard_leads", it)) for it in IDS))
        leader = next(node for node in IDS if sum(nodes.metric("shard_leads", node)))
        open_trips(leader)
        pipeline, places = Pipeline(leader), iter(range(TRIPS * SEATS))
        seconds: dict[str, list[float]] = {kind: [] for kind in KINDS}
        for turn in range(ROUNDS):
            for kind in sorted(KINDS, reverse=turn % 2 == 1):
                messages = [
                    pipeline.encode("hold", [hold(next(places), kind) for _ in range(1000)])
                    for _ in range(MESSAGES)
                ]
                start = sum(nodes.cpu_seconds())
                for message in messages:
                    pipeline.send(message)
                # The followers apply the last entries.
                time.sleep(0.3)
                seconds[kind].append(sum(nodes.cpu_seconds()) - start)
    for kind, own in seconds.items():
        ratios = [plain / it for plain, it in zip(seconds["plain"], own, strict=True)]
        print(
            f"{kind}: {statistics.median(own) / MESSAGES * 1000:.0f} µs per hold, "
            f"{statistics.median(ratios):.2f} [{min(ratios):.2f}-{max(ratios):.2f}] of plain"
        )


def open_trips(node: int) -> None:
    inventory, management = (Inventory(f"127.0.0.1:{CLIENT + node}") for _ in range(2))
    management.service = management.service.file.pool.FindServiceByName("seatgrid.v1.Management")
    row = {"places": [{"seat": f"{seat}A"} for seat in range(SEATS)]}
    for trip in (f"t{number}" for number in range(TRIPS)):
        inventory.call("OpenTrip", trip_id=trip, layout={"zones": [{"name": "z"}], "rows": [row]})
        for name in ("c0", "c1", "c2", "c3"):
            ids: dict[str, Any] = {"trip_id": trip, "command_id": uuid.uuid4().bytes}
            management.call("SetClass", **ids, name=name, limit=SEATS // 2, nested=True)


def hold(place: int, kind: str) -> dict[str, Any]:
    seat, trip = divmod(place, TRIPS)
    ids = {"trip_id": f"t{trip}", "hold_id": uuid.uuid4().bytes, "buyer_id": f"buyer-{seat}"}
    return {**ids, "seats": [f"{seat}A"], **KINDS[kind]}

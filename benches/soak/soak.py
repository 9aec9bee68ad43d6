"""Runs the long checks; those of retention, the change feed and the trip directory are here."""

import shutil
import statistics
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from reflect import Inventory

from backup import backup
from booking_load import booking_load
from class_cost import class_cost
from feed import check_deliveries
from growth import growth
from hold_cost import hold_cost
from moves import move_cost
from nodes import CLIENT, IDS, Nodes, cluster, wait_for
from railway import railway
from regression import regression
from scaling import scale_out, threads
from security import noisy_tenant, tls_cost

MIB = 1 << 20
RELEASED, EXPIRED = 4, 5


def rush(binary: Path) -> None:
    """Retries commands from the start of a five-minute rush on one trip at its end."""
    with cluster(binary, "[memory]\nreserve_mib = 0") as nodes:
        call = Inventory(f"127.0.0.1:{CLIENT + 1}").call
        zones = [{"name": "seats"}, {"name": "standing", "general_admission_capacity": 1000}]
        rows = [{"places": [{"seat": f"{r}-{s}"} for s in range(100)]} for r in range(100)]
        call("OpenTrip", trip_id="rush", layout={"zones": zones, "rows": rows})
        load = nodes.spawn("load --trips rush --confirm 0 --release 100 --duration 5m", "load")
        probes: list[list[dict[str, Any]]] = [
            [{"trip_id": "rush", "hold_id": uuid.uuid4().bytes} for _ in range(3)]
            for _ in range(50)
        ]
        for booked, released, expired in probes:
            call("HoldQuantity", **booked, zone="standing", quantity=4)
            call("Confirm", **booked)
            call("Cancel", **booked, quantity=1, command_id=booked["hold_id"][::-1])
            call("HoldQuantity", **released, zone="standing", quantity=1)
            call("Release", **released)
            call("HoldQuantity", **expired, zone="standing", quantity=1, ttl_ms=1000)
        peaks = dict.fromkeys(
            ["shard_remembered_bytes", "shard_spilled_bytes", "resident_bytes"], 0.0
        )
        while load.poll() is None:
            peaks = {
                name: max(peak, *(max(nodes.metric(name, i)) / MIB for i in IDS))
                for name, peak in peaks.items()
            }
            time.sleep(1)
        assert load.returncode == 0
        for booked, released, expired in probes:
            again = call(
                "Cancel", **booked, quantity=1, command_id=booked["hold_id"][::-1], resent=True
            )
            assert (again.replayed, again.left, call("GetHold", **booked).quantity) == (True, 3, 3)
            again = call("HoldQuantity", **released, zone="standing", quantity=1, resent=True).held
            assert (again.replayed, again.state) == (True, RELEASED)
            assert call("GetHold", **expired).state == EXPIRED
            assert call("Confirm", **expired, late="LATE_POLICY_REACQUIRE").reacquired
        nodes.run("check")
        shed = sum(sum(nodes.metric("shard_shed_commands_total", i)) for i in IDS)
        print(
            f"{3 * len(probes)} correct answers after {changes(nodes):,} changes, {shed:.0f} shed"
        )
        print("peak MiB:", {name: round(peak) for name, peak in peaks.items()})
        assert peaks["shard_remembered_bytes"] <= 1024 / 8


def changes(nodes: Nodes) -> int:
    return int(sum(nodes.metric("feed_end_offset")))


def consumer(binary: Path) -> None:
    """A group gets a million changes through kills of its consumer and of every node."""
    with cluster(binary, "[storage]\nsnapshot_after_mib = 16") as nodes:
        nodes.open_trips(range(1000))
        load = nodes.spawn("load --duration 1h --buyers 256", "load")
        tail = "feed tail --group soak"
        for node in IDS:
            reader = nodes.spawn(tail, f"tail-{node}")
            wait_for_changes(nodes, changes(nodes) + 200_000)
            wait_for("a commit", lambda: 0 < sum(nodes.metric("feed_group_lag")) < 100_000)
            reader.kill()
            print(
                f"kill node {node}, leader of {sum(nodes.metric('shard_leads', node)):.0f} shards"
            )
            nodes.kill(node)
            if node == 2:
                shutil.rmtree(nodes.root / "node-2")
            time.sleep(1)
            nodes.start(node)
            nodes.wait_until_ready()
        reader = nodes.spawn(tail, "tail-4")
        wait_for_changes(nodes, 1_000_000)
        load.terminate()
        load.wait()
        wait_for("the last hold", lambda: sum(nodes.metric("shard_live_holds")) == 0)
        nodes.run("check")
        wait_for("no lag", lambda: sum(nodes.metric("feed_group_lag")) == 0)
        reader.kill()
        total, delivered = check_deliveries(nodes)
        assert all(sum(nodes.metric("feed_end_offset", i)) == total for i in IDS)
        print(f"{total:,} changes in order, none missing, {delivered - total:,} redelivered")


def wait_for_changes(nodes: Nodes, count: int) -> None:
    wait_for(f"{count} changes", lambda: changes(nodes) >= count)


def feed_cost(binary: Path) -> None:
    """Throughput with the feed relative to a cluster without it, in alternating order."""
    ratios = []
    for turn in range(5):
        rates = {}
        for mib in sorted([0, 2048], reverse=turn % 2 == 1):
            # Frequent snapshots, so that a short trial also pays for writing the feed to disk.
            with cluster(
                binary, f"[retention]\nfeed_mib = {mib}\n[storage]\nsnapshot_after_mib = 16"
            ) as nodes:
                nodes.open_trips(range(1000))
                nodes.run("load --duration 10s")
                rates[mib] = changes(nodes)
        ratios.append(rates[2048] / rates[0])
    print(
        f"with/without feed: {statistics.median(ratios):.2f} [{min(ratios):.2f}-{max(ratios):.2f}]"
    )


def listing(binary: Path) -> None:
    """Latency of a page of 100 trips."""
    with cluster(binary) as nodes:
        call = Inventory(f"127.0.0.1:{CLIENT + 1}").call
        for numbers in (range(25_000), range(25_000, 250_000)):
            nodes.open_trips(numbers)
            nodes.run("check")
            times = []
            for first in range(0, numbers.stop - 100, numbers.stop // 1000):
                start = time.perf_counter()
                assert len(call("ListTrips", page_token=f"t{first:07}").trips) == 100
                times.append(time.perf_counter() - start)
            print(f"{numbers.stop:,} trips: median {statistics.median(times) * 1000:.2f} ms")


def archiving(binary: Path) -> None:
    """Ten rounds of opening 25,000 trips that archive themselves.

    The WAL and feed are small. Each shard's snapshot file grows to 4 MiB before dead space is
    reclaimed, so there are only two shards.
    """
    settings = (
        "[memory]\nreserve_mib = 0\n[retention]\nfeed_mib = 4\n"
        "[storage]\nsegment_mib = 2\nlog_cache_mib = 4\nsnapshot_after_mib = 4"
    )
    with cluster(binary, settings, shards=2) as nodes:
        for turn in range(10):
            since_arrival = int(time.time()) - 1_577_840_400
            numbers = range(turn * 25_000, (turn + 1) * 25_000)
            nodes.open_trips(numbers, f"--archive-after {since_arrival + 8}s", year=2020)
            nodes.run("cluster snapshot")
            trips = sum(nodes.metric("shard_trips"))
            wait_for("archiving", lambda: sum(nodes.metric("shard_trips")) == 0)
            memory, disk = nodes.metric("resident_bytes")[0] / MIB, nodes.disk_bytes() / MIB
            print(
                f"round {turn + 1}: {trips:.0f} trips, memory {memory:.0f} MiB, disk {disk:.0f} MiB"
            )
        nodes.run("check")


if __name__ == "__main__":
    own = (rush, consumer, feed_cost, listing, archiving)
    imported = (hold_cost, class_cost, growth, move_cost, backup, tls_cost, noisy_tenant)
    runs: dict[str, Callable[[Path], None]] = {
        run.__name__.replace("_", "-"): run
        for run in (*own, *imported, booking_load, scale_out, threads, regression, railway)
    }
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(runs):
        sys.exit(f"usage: benches/soak/run BINARY [{' | '.join(runs)}]...")
    for name in sys.argv[2:] or [name for name in runs if name not in ("regression", "railway")]:
        print(f"== {name}")
        runs[name](Path(sys.argv[1]).resolve())

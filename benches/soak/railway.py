"""A railway's timetable with six million bookings: the cost of its enquiries, and its memory."""

import datetime
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]
from reflect import Inventory, error_info

from nodes import CLIENT, IDS, Nodes, cluster, wait_for

MIB = 1 << 20
BOOKINGS = 6_000_000
BUDGET_MIB = 512
ALL_TRIPS = "--max-trips 100000"
BUYERS = f"load {ALL_TRIPS} --confirm 100 --leave-seats-taken --legs random --pick random"
FLOOD = "--enquirers 4096 --trips-per-call 256"


def railway(binary: Path) -> None:
    """SEATGRID_FEED names a GTFS feed, and SEATGRID_FEED_FROM the first of its 30 days.

    A national timetable takes fifteen minutes, 12 GiB of memory and 16 GiB of disk.
    """
    with cluster(binary) as nodes:
        import_timetable(nodes)
        book(nodes)
        memory_after_rush(nodes)
        memory_after_enquiries(nodes)
        for trips_per_call in (1, 30):
            closed_loop(nodes, trips_per_call)
        design_load = "--enquiry-rate 67000 --trips-per-call 30 --duration 60s"
        # These buyers make the nodes load every trip.
        beside_bookings(nodes, f"{design_load} --rate 2500 --warmup 25s")
        beside_bookings(nodes, f"{FLOOD} --duration 10s --rate 2500 --warmup 1s")
        # Over a third of the buyers find their seat taken, which leaves 2,500 bookings per second.
        beside_bookings(nodes, f"{design_load} --rate 4100 --warmup 5s")
        manifests_within_budget(nodes)


def import_timetable(nodes: Nodes) -> None:
    feed = os.environ.get("SEATGRID_FEED") or sys.exit("error: set SEATGRID_FEED to a GTFS feed")
    today = datetime.datetime.now(datetime.UTC).date()
    first_day = os.environ.get("SEATGRID_FEED_FROM", today.isoformat())
    on_sale_from = today + datetime.timedelta(days=2)
    nodes.run(
        f"trip import gtfs {Path(feed).resolve()} --layout train-ice-like.json "
        f"--from {first_day} --days 30 --shift-to {on_sale_from} --sell-anyway duplicate,guess"
    )


def book(nodes: Nodes) -> None:
    booked = 0
    while booked < BOOKINGS:
        report = nodes.run(f"{BUYERS} --buyers 1024 --warmup 0s --duration 10s --seed {booked}")
        booked += command(report, "confirm")["count"]
    print(f"{booked:,} bookings on {sum(nodes.metric('shard_trips')):,.0f} trips")


def memory_after_rush(nodes: Nodes) -> None:
    peak = max(resident_mib(nodes, node) for node in IDS)
    time.sleep(180)
    idle = max(resident_mib(nodes, node) for node in IDS)
    restart(nodes)
    fresh = max(resident_mib(nodes, node) for node in IDS)
    print(
        f"largest node: {peak:.0f} MiB after the rush, {idle:.0f} three minutes later, "
        f"{fresh:.0f} after a restart; ratio {idle / fresh:.2f}"
    )


def memory_after_enquiries(nodes: Nodes) -> None:
    node = leader(nodes)
    before = resident_mib(nodes, node)
    started = time.monotonic()
    # The load first asks about each trip, to learn its legs.
    nodes.run(f"load {ALL_TRIPS} --workload enquiry --warmup 0s --duration 1s")
    seconds = time.monotonic() - started - 1
    after = resident_mib(nodes, node)
    print(
        f"asking about every trip takes {seconds:.0f} s; the leader has {before:.0f} MiB before "
        f"and {after:.0f} after; ratio {after / before:.2f}"
    )


def closed_loop(nodes: Nodes, trips_per_call: int) -> None:
    used = sum(nodes.cpu_seconds())
    line = f"load {ALL_TRIPS} --workload enquiry --warmup 0s --duration 5s"
    result = nodes.run(f"{line} --trips-per-call {trips_per_call}")["enquiries"]
    cpu_us = (sum(nodes.cpu_seconds()) - used) * 1e6 / result["trips"]
    print(f"64 callers: {describe(result)}; {cpu_us:.2f} µs of the nodes' CPU per trip")


def beside_bookings(nodes: Nodes, options: str) -> None:
    report = nodes.run(f"{BUYERS} --mode open --seed {time.time_ns()} {options}")
    print(f"{options}\n  {describe(report['enquiries'])}\n  {describe_buyers(report)}")
    assert lost_calls(report) == 0, "enquiries must not cost a sale"


def manifests_within_budget(nodes: Nodes) -> None:
    with (nodes.root / "cluster.toml").open("a") as config:
        config.write(f"\n[memory]\ntrips_mib = {BUDGET_MIB}\n")
    restart(nodes)
    trips = [it["trip"] for it in nodes.run("trip list --limit 100000")["trips"]]
    management = Inventory(f"127.0.0.1:{CLIENT + leader(nodes)}")
    management.service = management.service.file.pool.FindServiceByName("seatgrid.v1.Management")
    buyers = start_buyers(nodes)
    started = time.monotonic()
    peak = 0.0
    with ThreadPoolExecutor(8) as pool:
        reads = [pool.submit(count_bookings, management, trip) for trip in trips]
        while not reads[-1].done():
            peak = max(peak, *(nodes.metric("trip_memory_bytes", node)[0] / MIB for node in IDS))
            time.sleep(0.5)
    seconds = time.monotonic() - started
    report = interrupt(nodes, buyers)
    print(
        f"{len(trips):,} manifests with {sum(it.result() for it in reads):,} bookings "
        f"in {seconds:.0f} s; the trips take at most {peak:.0f} of {BUDGET_MIB} MiB, "
        f"the leader {resident_mib(nodes, leader(nodes)):.0f} MiB\n  {describe_buyers(report)}"
    )
    assert lost_calls(report) == 0, "reads must not cost a sale"
    assert peak <= BUDGET_MIB


def start_buyers(nodes: Nodes) -> subprocess.Popen[bytes]:
    """Returns after their first sale. The load reads every trip before that."""
    changes = sum(nodes.metric("feed_end_offset"))
    line = f"{BUYERS} --mode open --rate 300 --duration 1h --warmup 0s --seed {time.time_ns()}"
    buyers = nodes.spawn(line, "buyers")
    wait_for("the first sale", lambda: sum(nodes.metric("feed_end_offset")) > changes + 100)
    return buyers


def count_bookings(management: Inventory, trip: str) -> int:
    """Reads a manifest. Like the SDKs, it retries a read that was shed."""
    count = 0
    token = ""
    while True:
        try:
            page = management.call("ListHolds", trip_id=trip, page_size=1000, page_token=token)
        except grpc.RpcError as error:
            if error_info(error).reason != "OVERLOADED":
                raise
            time.sleep(0.05)
            continue
        count += len(page.holds)
        token = page.next_page_token
        if not token:
            return count


def interrupt(nodes: Nodes, buyers: subprocess.Popen[bytes]) -> dict[str, Any]:
    buyers.terminate()
    buyers.wait()
    return dict(json.loads((nodes.root / "buyers.out").read_text()))


def restart(nodes: Nodes) -> None:
    """After a snapshot, so that the nodes start with passive trips."""
    nodes.run("cluster snapshot")
    for node in IDS:
        nodes.kill(node)
    for node in IDS:
        nodes.start(node)
    nodes.wait_until_ready()


def leader(nodes: Nodes) -> int:
    return max(IDS, key=lambda node: sum(nodes.metric("shard_leads", node)))


def resident_mib(nodes: Nodes, node: int) -> float:
    return nodes.metric("resident_bytes", node)[0] / MIB


def command(report: dict[str, Any], name: str) -> dict[str, Any]:
    return dict(next(it for it in report["commands"] if it["command"] == name))


def lost_calls(report: dict[str, Any]) -> int:
    return int(report["failed"] + report["unknown"] + report["abandoned"])


def describe(enquiries: dict[str, Any]) -> str:
    return (
        f"{enquiries['trips_per_second']:,.0f} trips/s in calls of {enquiries['trips_per_call']}, "
        f"p99 {enquiries['p99_us'] / 1000:.1f} ms, {sum(enquiries['failed'].values())} failed, "
        f"{enquiries['not_sent']} not sent"
    )


def describe_buyers(report: dict[str, Any]) -> str:
    holds = command(report, "hold")
    return (
        f"{command(report, 'confirm')['count']:,} bookings; holds: p50 {holds['p50_us'] / 1000:.1f}"
        f" ms, p99 {holds['p99_us'] / 1000:.1f} ms; {lost_calls(report)} calls failed"
    )

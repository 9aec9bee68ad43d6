"""Grows a cluster from three nodes to six, which splits its group."""

import datetime
import os
import shutil
import subprocess
import time
import uuid
from pathlib import Path

import grpc  # type: ignore[import-untyped]
from reflect import Inventory

from feed import check_deliveries
from nodes import CLIENT, IDS, Nodes, cluster, wait_for

HERE = Path(__file__).resolve().parent
TARGET = HERE.parents[1] / "target"
SDKS = TARGET / "sdks-c4ccc24"
ENDPOINT = f"127.0.0.1:{CLIENT + 1}"
TRIPS = [f"hall-{number}" for number in range(32)]
CONFIRMED = 3

# The trip, the hold, and when the booking began and ended.
Booking = tuple[str, uuid.UUID, float, float]


def growth(binary: Path) -> None:
    """Released SDKs sell, consume and archive through splits, moves and a killed leader.

    The Rust SDK is that of the binary in SEATGRID_OLD, if set.
    """
    assert SDKS.exists(), "run `.ci/released-sdks BINARY --build` first"
    with cluster(binary) as nodes:
        nodes.open_trips(range(2000))
        rows = [{"places": [{"seat": f"{r}-{s}"} for s in range(40)]} for r in range(50)]
        call = Inventory(ENDPOINT).call
        for trip in TRIPS:
            call("OpenTrip", trip_id=trip, layout={"zones": [{"name": "seats"}], "rows": rows})
        old = [os.environ.get("SEATGRID_OLD", str(binary)), *nodes.command[1:]]
        archiver = nodes.spawn("backup archive copy --follow --interval 1s", "archiver")
        nodes.spawn_program([*old, "feed", "tail", "--group", "soak"], "tail-1")
        buyers = start_buyers(nodes, old)
        wait_for("bookings", lambda: len(bookings(nodes)) > 200)
        nodes.run("backup create copy")

        grow(nodes)
        moment = time.time()
        time.sleep(3)
        for buyer in buyers:
            assert buyer.poll() is None, f"{buyer.args!r} has failed"
            buyer.terminate()
            buyer.wait(timeout=120)
        nodes.run("check --ledger ledger.jsonl")
        made = bookings(nodes)
        assert confirmed(made) == len(made)
        slowest = max(ended - began for _, _, began, ended in made)
        print(
            f"{len(made):,} Python and TypeScript bookings kept; the slowest took {slowest:.2f} s"
        )

        def lags() -> set[float]:
            return {lag for node in nodes.running for lag in nodes.metric("feed_group_lag", node)}

        wait_for("no lag", lambda: lags() == {0})
        total, delivered = check_deliveries(nodes)
        print(f"{total:,} changes in order, none missing, {delivered - total:,} redelivered")
        assert archiver.poll() is None
        archiver.terminate()
        archiver.wait(timeout=120)
        nodes.run("backup archive copy")
        restore(nodes, moment, made)


def start_buyers(nodes: Nodes, old: list[str]) -> list[subprocess.Popen[bytes]]:
    python = ["env", f"PYTHONPATH={SDKS}/site-packages", f"{TARGET}/sdk-venv/bin/python"]
    node = ["node", f"{HERE}/buyers/book.mjs", f"{SDKS}/client-sdk/typescript/dist/index.js"]
    load = "load --trips t --mode open --rate 2000 --confirm 10 --release 90 --duration 1h"
    return [
        nodes.spawn_program([*python, f"{HERE}/buyers/book.py", ENDPOINT, *TRIPS], "buyer-python"),
        nodes.spawn_program([*node, ENDPOINT, *TRIPS], "buyer-typescript"),
        nodes.spawn_program([*old, *load.split(), "--ledger", "ledger.jsonl"], "load"),
    ]


def grow(nodes: Nodes) -> None:
    """Kills the leader once it has forked, before the new group can elect one."""
    leader = nodes.run("cluster shards")["shards"][0]["leader"]
    nodes.run("cluster rebalance pause")
    for node in (4, 5, 6):
        nodes.join(node)
    wait_for("six members", lambda: nodes.metric("control_links", 6) == [5])
    nodes.run("cluster rebalance resume")
    began, log = time.monotonic(), nodes.root / f"node-{leader}.log"
    while "split a group" not in log.read_text():
        assert time.monotonic() < began + 60, "no split began"
        time.sleep(0.002)
    nodes.kill(leader)
    time.sleep(2)
    nodes.start(leader)
    groups = nodes.run("cluster rebalance")["groups"]
    members = nodes.run("member list")["members"]
    replicas, leaders = ([member[key] for member in members] for key in ("replicas", "leaders"))
    seconds = time.monotonic() - began
    print(f"{len(groups)} groups after {seconds:.0f} s; replicas {replicas}, leaders {leaders}")
    assert replicas == [4] * 6
    assert set(leaders) == {1, 2}


def restore(nodes: Nodes, moment: float, made: list[Booking]) -> None:
    """Restores the backup from before the splits to a time after them, into one group."""
    for child in nodes.children:
        child.kill()
        child.wait()
    target = datetime.datetime.fromtimestamp(moment, datetime.UTC).isoformat("T", "milliseconds")
    for node in IDS:
        shutil.rmtree(nodes.root / f"node-{node}")
        nodes.run(f"backup restore copy --to {target} --id {node} --data-dir node-{node}")
        nodes.start(node)
    nodes.wait_until_ready()
    nodes.run("check")
    assert {shard["group"] for shard in nodes.run("cluster shards")["shards"]} == {0}
    # Log time is rounded to milliseconds on each node.
    before = [booking for booking in made if booking[3] < moment - 0.01]
    after = [booking for booking in made if booking[2] > moment + 0.01]
    assert after
    assert (confirmed(before), confirmed(after)) == (len(before), 0)
    print(f"restored all {len(before):,} earlier bookings and none of {len(after):,} later ones")


def bookings(nodes: Nodes) -> list[Booking]:
    files = nodes.root.glob("buyer-*.out")
    lines = [line.split() for path in files for line in path.read_text().split("\n")[:-1]]
    return [
        (trip, uuid.UUID(hold), float(began), float(ended)) for trip, hold, began, ended in lines
    ]


def confirmed(made: list[Booking]) -> int:
    call, count = Inventory(ENDPOINT).call, 0
    for trip, hold, _, _ in made:
        try:
            count += call("GetHold", trip_id=trip, hold_id=hold.bytes).state == CONFIRMED
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.NOT_FOUND:
                raise
    return count

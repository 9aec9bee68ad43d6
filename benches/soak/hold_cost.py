"""Counts a node's instructions and allocations per hold with callgrind.

One node with one shard gets holds by seat name in lockstep, so the counts hardly depend on the
machine's speed. They cover gRPC, admission, Raft, the WAL, apply and the feed, without the kernel.
"""

import json
import os
import queue
import re
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from google.protobuf import message_factory  # type: ignore[import-untyped]
from reflect import Inventory

from nodes import ADMIN, CLIENT, PEER, Nodes, wait_for

BASELINE = Path(__file__).with_suffix(".json")
TOLERANCE = 1.03
TRIPS, SEATS = 1000, 50
CONFIG = f"""
raft = {{ heartbeat_ms = 1000, election_timeout_min_ms = 3000, election_timeout_max_ms = 4000 }}
memory.reserve_mib = 0
[cluster]
id = "cost"
shards = 1
[[cluster.nodes]]
id = 1
client = "127.0.0.1:{CLIENT + 1}"
peer = "127.0.0.1:{PEER + 1}"
admin = "127.0.0.1:{ADMIN + 1}"
"""
CALLGRIND = "valgrind --tool=callgrind --callgrind-out-file=counts --compress-strings=no"
# The entry points of mimalloc that Rust's global allocator calls.
ALLOCATIONS = re.compile(r"^cfn=mi_(?:malloc|zalloc|realloc)_aligned\ncalls=(\d+)", re.MULTILINE)


def hold_cost(binary: Path) -> None:
    """Fails if a count exceeds the baseline by 3 %. UPDATE_BASELINE=1 replaces that."""
    with tempfile.TemporaryDirectory() as directory:
        profile = run(Nodes(binary, Path(directory)))
    totals = {
        "instructions": int(re.findall(r"^totals: (\d+)", profile, re.MULTILINE)[0]),
        "allocations": sum(map(int, ALLOCATIONS.findall(profile))),
    }
    assert totals["allocations"], "the binary has no symbols"
    counts = {name: round(total / (TRIPS * SEATS), 2) for name, total in totals.items()}
    if os.environ.get("UPDATE_BASELINE"):
        BASELINE.write_text(json.dumps(counts) + "\n")
    baseline = json.loads(BASELINE.read_text())
    for name, count in counts.items():
        print(f"{count:,} {name} per hold, {count / baseline[name]:.3f} of the baseline")
    assert all(counts[name] <= baseline[name] * TOLERANCE for name in counts), "holds cost more"


def run(nodes: Nodes) -> str:
    """Holds every seat of every trip, and returns callgrind's output for that."""
    (nodes.root / "cluster.toml").write_text(CONFIG)
    words = [*CALLGRIND.split(), *nodes.command, "node", "--id", "1", "--workers", "1"]
    node = nodes.spawn_program(words, "node")
    try:
        wait_for("the node", lambda: "adopted" in (nodes.root / "node.log").read_text())
        wait_for("the client port", is_listening)
        pipeline = Pipeline()
        places = [{"seat": f"{seat}A"} for seat in range(SEATS)]
        layout = {"zones": [{"name": "seats"}], "rows": [{"places": places}]}
        trips = [f"coach-{number}" for number in range(TRIPS)]
        pipeline.send(
            pipeline.encode("open_trip", [{"trip_id": trip, "layout": layout} for trip in trips])
        )
        batches = [
            pipeline.encode("hold", [hold(trip, seat) for trip in trips]) for seat in range(SEATS)
        ]
        subprocess.run(["callgrind_control", "-z", str(node.pid)], check=True, capture_output=True)
        for batch in batches:
            pipeline.send(batch)
        subprocess.run(["callgrind_control", "-d", str(node.pid)], check=True, capture_output=True)
        return (nodes.root / "counts.1").read_text()
    finally:
        node.kill()
        node.wait()


def is_listening() -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", CLIENT + 1)) == 0


def hold(trip: str, seat: int) -> dict[str, Any]:
    hold_id = f"{trip}/{seat}".ljust(16).encode()
    return {"trip_id": trip, "hold_id": hold_id, "buyer_id": f"buyer-{seat}", "seats": [f"{seat}A"]}


class Pipeline:
    """A stream with one message of commands in flight."""

    def __init__(self, node: int = 1) -> None:
        inventory = Inventory(f"127.0.0.1:{CLIENT + node}")
        method = inventory.service.FindMethodByName("Pipeline")
        self.request = message_factory.GetMessageClass(method.input_type)
        self.messages: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self.responses = inventory.channel.stream_stream(
            f"/{inventory.service.full_name}/Pipeline",
            response_deserializer=message_factory.GetMessageClass(method.output_type).FromString,
        )(iter(self.messages.get, None))

    def encode(self, kind: str, commands: list[dict[str, Any]]) -> bytes:
        tagged = [{"tag": tag, kind: command} for tag, command in enumerate(commands)]
        return bytes(self.request(commands=tagged).SerializeToString())

    def send(self, message: bytes) -> None:
        self.messages.put(message)
        replies: list[Any] = []
        while len(replies) < TRIPS:
            replies += next(self.responses).replies
        refused = [reply for reply in replies if reply.HasField("problem")]
        assert not refused, refused[0]

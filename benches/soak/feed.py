"""Compares what a feed consumer has received with the cluster."""

import json

from reflect import Inventory

from nodes import CLIENT, Nodes


def check_deliveries(nodes: Nodes) -> tuple[int, int]:
    """Requires every change in the tail-*.out files. Returns the changes and the deliveries."""
    versions: dict[str, int] = {}
    delivered = 0
    for path in sorted(nodes.root.glob("tail-*.out")):
        for line in path.read_text().split("\n")[:-1]:
            change = json.loads(line)
            last = versions.get(change["trip"], 0)
            assert change["version"] <= last + 1, f"gap after version {last}: {line}"
            versions[change["trip"]] = max(last, change["version"])
            delivered += 1
    call = Inventory(f"127.0.0.1:{CLIENT + 1}").call
    assert all(call("GetTrip", trip_id=trip).version == last for trip, last in versions.items())
    return sum(versions.values()), delivered

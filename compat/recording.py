"""An archive of the files that a release wrote, with its answers in expected.json."""

import json
import socket
import tomllib
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from testkit.cluster import OFFSETS, Cluster
from testkit.processes import run


@contextmanager
def recorded_cluster(archive: Path, directory: Path) -> Iterator[Cluster]:
    """Unpacks a stopped cluster. As in an upgrade, it keeps its configuration and its ports."""
    run("-xf", archive, "-C", directory, program="tar")
    nodes = tomllib.loads((directory / "cluster.toml").read_text())["cluster"]["nodes"]
    for address in (node[role] for node in nodes for role in OFFSETS):
        # Fails if the port is in use, before a test can write to another cluster.
        socket.create_server(("127.0.0.1", port_of(address))).close()
    with closing(Cluster(directory, len(nodes), port=port_of(nodes[0]["client"]))) as cluster:
        yield cluster


def recorded_answers(cluster: Cluster) -> dict[str, Any]:
    answers: dict[str, Any] = json.loads((cluster.directory / "expected.json").read_text())
    return answers


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])

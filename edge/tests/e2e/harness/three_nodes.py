"""A cluster whose nodes can be stopped and replaced one at a time."""

import signal
from pathlib import Path

from testkit.cluster import Cluster


class ThreeNodes(Cluster):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory, size=3)
        self.configure()

    def run_node(self, number: int, program: str) -> None:
        assert self.nodes[number].stop(signal.SIGTERM) in (None, 0)
        self.nodes[number].program = program
        self.spawn_node(number)

    def versions(self) -> set[int]:
        shards = self.cli("cluster", "shards")["shards"]
        return {it.get("cluster_version") for shard in shards for it in shard["replicas"]}

"""A cluster whose nodes can be stopped and replaced one at a time."""

import signal
from functools import partial
from pathlib import Path

import tomli_w

from harness.client import HTTP
from harness.processes import BINARY, Cluster, Server, free_port
from harness.waiting import until


class ThreeNodes(Cluster):
    program = BINARY

    def __init__(self, directory: Path) -> None:
        self.config, roles = directory / "cluster.toml", ("client", "peer", "admin")
        self.nodes = {n: Server(directory / f"node-{n}.log") for n in (1, 2, 3)}
        self.members = [
            {"id": n} | {role: f"127.0.0.1:{free_port()}" for role in roles} for n in self.nodes
        ]
        self.endpoints = [f"http://{member['client']}" for member in self.members]
        cluster = {"id": "upgrade", "shards": 2, "nodes": self.members}
        self.config.write_text(tomli_w.dumps({"cluster": cluster}))

    def run_node(self, number: int, program: str) -> None:
        node, size = self.nodes[number], ("--workers", 1, "--reserve-mib", 0)
        if node.process:
            assert node.stop(signal.SIGTERM) == 0
        node.program = program
        node.spawn("node", "--config", self.config, "--id", number, "--data-dir", number, *size)

    def await_ready(self) -> None:
        for member in self.members:
            self.nodes[member["id"]].await_port(int(member["admin"].split(":")[1]))
            until(partial(HTTP.get, f"http://{member['admin']}/readyz"), lambda it: it.is_success)

    def versions(self) -> set[int]:
        shards = self.cli("cluster", "shards")["shards"]
        return {it.get("cluster_version") for shard in shards for it in shard["replicas"]}

    def close(self) -> None:
        for node in self.nodes.values():
            if node.process:
                node.stop(signal.SIGKILL)

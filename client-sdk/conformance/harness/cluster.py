"""Starts, kills, pauses and isolates real nodes."""

import shutil
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Self

from harness.observer import FAULTS_TOKEN, Observer, ProblemError
from harness.proxy import ENTRY, Proxies
from harness.waiting import DEADLINE_S, until
from testkit import cluster
from testkit.processes import run

SHARDS = 3
CLUSTER_ID = "staging"
SETTINGS = {
    # Debug builds on a busy machine would otherwise hold needless elections.
    "raft": {"heartbeat_ms": 100, "election_timeout_min_ms": 600, "election_timeout_max_ms": 900},
    "membership": {"spread_leaders_after_s": 0},
    "faults": {"enabled": True, "token_file": "faults.token"},
}


class Cluster(cluster.Cluster):
    """Its nodes advertise the addresses of their proxies, or the balancer's if it is `balanced`."""

    def __init__(
        self, directory, size, secure=False, balanced=False, proxy_peers=False, name=CLUSTER_ID
    ):
        super().__init__(directory, size, SHARDS)
        self._balanced, self._proxy_peers = balanced, proxy_peers
        kinds = ("client", "peer") if proxy_peers else ("client",)
        targets = {(kind, node): self._port(node, kind) for kind in kinds for node in self.nodes}
        self.proxies = Proxies(targets, self._pids)
        (directory / "faults.token").write_text(FAULTS_TOKEN)
        self.configure(SETTINGS | {"cluster": {"id": name}}, secure)
        ports = {node: self._port(node, "client") for node in self.nodes}
        self.observer = Observer(ports, self.certs if secure else None)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        self.proxies.close()

    @property
    def endpoints(self):
        return {node: f"http://{self.member(node)['client_via']}" for node in self.nodes}

    def member(self, node):
        listener = ENTRY if self._balanced else ("client", node)
        via = {"client_via": self.proxies.address(*listener)}
        if self._proxy_peers:
            via["peer_via"] = self.proxies.address("peer", node)
        return super().member(node) | via

    def start(self):
        """Starts the nodes that are new or were killed. Fails if one has exited by itself."""
        for node, server in self.nodes.items():
            if server.process:
                assert server.is_running(), server.output()
            else:
                self.observer.reconnect(node)
        self.start_nodes()

    def kill(self, node):
        self.nodes[node].kill()
        self.nodes[node].process = None

    def await_uid(self) -> None:
        """A new cluster serves calls a moment before its nodes know its uid."""
        call = self.observer.call_node
        until(lambda: all(call(node, "Cluster/GetTopology").cluster_uid for node in self.nodes))

    def erase(self) -> None:
        """Kills all nodes, and deletes their data."""
        for node in self.nodes:
            self.kill(node)
            shutil.rmtree(self.directory / f"node-{node}")

    def back_up(self, backup: Path) -> None:
        run("backup", "create", backup, f"--endpoints={self.url(1)}", f"--timeout={DEADLINE_S}s")

    def restore(self, backup: Path) -> None:
        for node in self.nodes:
            run("backup", "restore", backup, *self.node_args(node))

    def reopen(self) -> None:
        """Lets the restored nodes sell, once they run."""
        run("cluster", "reopen", f"--endpoints={self.url(1)}", f"--timeout={DEADLINE_S}s")

    @contextmanager
    def paused(self, node: int) -> Iterator[None]:
        """Stops the node's process. Its connections stay open."""
        process = self.nodes[node].started()
        process.send_signal(signal.SIGSTOP)
        try:
            with self.observer.avoiding(node):
                yield
        finally:
            process.send_signal(signal.SIGCONT)
            self.await_ready()

    @contextmanager
    def isolated(self, node: int) -> Iterator[None]:
        """Cuts the node off from the other nodes, but not from its clients."""
        rule = self.proxies.isolate(node)
        try:
            with self.observer.avoiding(node):
                yield
        finally:
            self.proxies.release(rule)
            self.await_ready()

    def is_ready(self, node):
        """Whether all replicas can vote."""
        try:
            replicas = self.observer.call_node(node, "Cluster/GetStatus").replicas
        except ProblemError:
            return False
        return len(replicas) == SHARDS and all(
            it.has_live_leader and not it.catching_up and it.cluster_version >= 7 for it in replicas
        )

    def _port(self, node: int, role: str) -> int:
        return self.port + cluster.OFFSETS[role] + node - 1

    def _pids(self) -> dict[int, int]:
        return {node: process.pid for node, it in self.nodes.items() if (process := it.process)}

"""Starts, kills and restarts real nodes."""

from harness.observer import FAULTS_TOKEN, Observer, ProblemError
from harness.proxy import Proxies
from testkit import cluster
from testkit.ports import free_port

SHARDS = 3
SETTINGS = {
    # Debug builds on a busy machine would otherwise hold needless elections.
    "raft": {"heartbeat_ms": 100, "election_timeout_min_ms": 600, "election_timeout_max_ms": 900},
    "membership": {"spread_leaders_after_s": 0},
    "faults": {"enabled": True, "token_file": "faults.token"},
}


class Cluster(cluster.Cluster):
    """Its nodes advertise the addresses of their proxies."""

    def __init__(self, directory, size, secure=False):
        super().__init__(directory, size, SHARDS)
        ports = dict(enumerate(range(self.port, self.port + size), 1))
        self._via = {node: free_port() for node in ports}
        (directory / "faults.token").write_text(FAULTS_TOKEN)
        self.configure(SETTINGS, secure)
        self.proxies = Proxies({node: (self._via[node], port) for node, port in ports.items()})
        self.observer = Observer(ports, self.certs if secure else None)

    @property
    def endpoints(self):
        return {node: f"http://127.0.0.1:{port}" for node, port in self._via.items()}

    def member(self, node):
        return super().member(node) | {"client_via": f"127.0.0.1:{self._via[node]}"}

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

    def is_ready(self, node):
        """Whether all replicas can vote."""
        try:
            replicas = self.observer.call_node(node, "Cluster/GetStatus").replicas
        except ProblemError:
            return False
        return len(replicas) == SHARDS and all(
            it.has_live_leader and not it.catching_up and it.cluster_version >= 5 for it in replicas
        )

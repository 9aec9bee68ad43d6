"""Starts, kills and restarts real nodes."""

import os
import socket
import subprocess

from harness.observer import FAULTS_TOKEN, Observer, ProblemError
from harness.proxy import Proxies
from harness.waiting import until

SHARDS = 3
# The developer's own settings must not redirect a test to a real cluster.
ENVIRONMENT = {name: value for name, value in os.environ.items() if "SEATGRID" not in name}

# Each worker has its own range, below the ephemeral ports, so a port stays free across a restart.
_WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:])
_FIRST_PORT = int(os.environ.get("SEATGRID_TEST_PORT", 26_000)) + 40 * _WORKER
_PORTS = iter(range(_FIRST_PORT, _FIRST_PORT + 40))

SETTINGS = f"""
[cluster]
id = "conformance"
shards = {SHARDS}
[raft]
# Debug builds on a busy machine would otherwise hold needless elections.
heartbeat_ms = 100
election_timeout_min_ms = 600
election_timeout_max_ms = 900
[membership]
spread_leaders_after_s = 0
[storage]
segment_mib = 4
[memory]
reserve_mib = 0
[faults]
enabled = true
token_file = "faults.token"
"""

SECURITY = """
[tls]
ca_file = "certs/ca.crt"
cert_file = "certs/node-{id}.crt"
key_file = "certs/node-{id}.key"
[auth]
enabled = true
"""


def _free_port():
    for port in _PORTS:
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        return port
    raise AssertionError(f"no free ports from {_FIRST_PORT} on; set SEATGRID_TEST_PORT")


class Cluster:
    """Its nodes advertise the addresses of their proxies."""

    def __init__(self, binary, directory, size, secure=False):
        self.binary, self.directory = binary, directory
        self.certs = directory / "certs" if secure else None
        self._processes = {}
        config, routes = SETTINGS + (SECURITY if secure else ""), {}
        for node in range(1, size + 1):
            ports = {key: _free_port() for key in ("client_via", "client", "peer", "admin")}
            routes[node] = ports["client_via"], ports["client"]
            config += f"[[cluster.nodes]]\nid = {node}\n"
            config += "".join(f'{key} = "127.0.0.1:{port}"\n' for key, port in ports.items())
        (directory / "cluster.toml").write_text(config)
        (directory / "faults.token").write_text(FAULTS_TOKEN)
        if secure:
            self.create_certs(self.certs)
        self.endpoints = {node: f"http://127.0.0.1:{via}" for node, (via, _) in routes.items()}
        self.proxies = Proxies(routes)
        self.observer = Observer({node: port for node, (_, port) in routes.items()}, self.certs)

    def create_certs(self, directory):
        command = [self.binary, "certs", "init", "--dir", directory, "--node", "1=127.0.0.1"]
        subprocess.run(command, env=ENVIRONMENT, check=True, capture_output=True)

    def start(self):
        """Starts the nodes that are not running, and waits until all replicas can vote."""
        stopped = [node for node in self.endpoints if node not in self._processes]
        for node in stopped:
            arguments = [
                "--config",
                "cluster.toml",
                "--id",
                str(node),
                "--data-dir",
                f"data-{node}",
            ]
            with (self.directory / f"node-{node}.log").open("ab") as log:
                self._processes[node] = subprocess.Popen(
                    [self.binary, "node", *arguments],
                    cwd=self.directory,
                    env=ENVIRONMENT,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                )
        for node in stopped:
            self.observer.reconnect(node)
            until(lambda node=node: self._is_ready(node))

    def kill(self, node):
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def stop(self):
        for node in list(self._processes):
            self.kill(node)

    def _is_ready(self, node):
        log = self.directory / f"node-{node}.log"
        assert self._processes[node].poll() is None, log.read_text()
        try:
            replicas = self.observer.call_node(node, "Cluster/GetStatus").replicas
        except ProblemError:
            return False
        return len(replicas) == SHARDS and all(
            it.has_live_leader and not it.catching_up and it.cluster_version >= 4 for it in replicas
        )

"""A cluster of node processes."""

import json
import re
import ssl
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from testkit.ports import free_port
from testkit.processes import BINARY, Server, run
from testkit.waiting import DEADLINE_S
from testkit.web import http

Sections = Mapping[str, Mapping[str, object]]

OFFSETS = {"client": 0, "peer": 100, "admin": 200}
TLS = {
    "ca_file": "certs/ca.crt",
    "cert_file": "certs/node-{id}.crt",
    "key_file": "certs/node-{id}.key",
}


class Cluster:
    """Has the ports and files of `seatgrid dev`: `cluster.toml`, `certs/`, `node-N[.log]`.

    Call `configure` and `start_nodes`, or only `start_dev`; then `close`.
    """

    # Keep the start cheap: a node fills its WAL segments and touches the memory that it reserves.
    # A log entry must fit into half a segment, and a request can have 4 MiB.
    defaults: ClassVar[Sections] = {"storage": {"segment_mib": 10}, "memory": {"reserve_mib": 0}}
    node_flags: tuple[str, ...] = ("--workers=1",)

    def __init__(
        self,
        directory: Path,
        size: int = 1,
        shards: int = 2,
        program: object = BINARY,
        port: int | None = None,
    ) -> None:
        directory.mkdir(exist_ok=True)
        self.directory, self.shards, self.program = directory, shards, program
        self.config, self.certs = directory / "cluster.toml", directory / "certs"
        self.port = port or free_port([it + n for it in OFFSETS.values() for n in range(size)])
        self.nodes = {n: Server(directory / f"node-{n}.log", program) for n in range(1, size + 1)}
        self.dev = Server(directory / "dev.log", program)
        self.tls: ssl.SSLContext | None = None
        self.credentials: tuple[str, ...] = ()

    def address(self, node: int, role: str = "client") -> str:
        return f"127.0.0.1:{self.port + OFFSETS[role] + node - 1}"

    def url(self, node: int, role: str = "client") -> str:
        return f"{'https' if self.tls else 'http'}://{self.address(node, role)}"

    @property
    def endpoints(self) -> list[str]:
        return [self.url(node) for node in self.nodes]

    def member(self, node: int) -> dict[str, object]:
        return {"id": node} | {role: self.address(node, role) for role in OFFSETS}

    def configure(self, settings: Sections | None = None, secure: bool = False) -> None:
        """Writes `cluster.toml`. Keys in `settings` win. `secure` turns on TLS and `[auth]`."""
        members = [self.member(node) for node in self.nodes]
        sections = {"cluster": {"id": "test", "shards": self.shards, "nodes": members}}
        security: Sections = {"tls": TLS, "auth": {"enabled": True}} if secure else {}
        for layer in (self.defaults, security, settings or {}):
            for name, keys in layer.items():
                sections.setdefault(name, {}).update(keys)
        tables = ("\n".join([f"[{name}]", *_pairs(keys), ""]) for name, keys in sections.items())
        self.config.write_text("".join(tables))
        if secure and not self.tls:
            self.create_certs(self.certs)
            self._use_certs()

    def create_certs(self, directory: Path) -> None:
        nodes = (f"--node={node}=127.0.0.1" for node in self.nodes)
        run("certs", "init", "--dir", directory, *nodes, program=self.program)

    def _use_certs(self) -> None:
        self.credentials = f"--tls-ca={self.certs}/ca.crt", f"--tls-cert={self.certs}/admin.crt"
        self.tls = ssl.create_default_context(cafile=self.certs / "ca.crt")
        self.tls.load_cert_chain(self.certs / "monitor.crt", self.certs / "monitor.key")

    def node_args(self, node: int) -> tuple[str, ...]:
        """The arguments that `node` and `backup restore` share."""
        return f"--config={self.config}", f"--id={node}", f"--data-dir={self.directory}/node-{node}"

    def spawn_node(self, node: int, *flags: object) -> None:
        self.nodes[node].spawn("node", *self.node_args(node), *self.node_flags, *flags)

    def start_nodes(self, *flags: object) -> None:
        """Starts the nodes that are not running, and waits until they are ready."""
        stopped = [node for node, server in self.nodes.items() if not server.is_running()]
        for node in stopped:
            self.spawn_node(node, *flags)
        if stopped:
            self.await_ready()

    def start_dev(self, *flags: object, env: Mapping[str, str] | None = None) -> None:
        """Runs `seatgrid dev`, which adds a shop and sample trips, and waits for its banner."""
        size = f"--nodes={len(self.nodes)}", f"--shards={self.shards}"
        self.dev.spawn("dev", "--dir", self.directory, "--port", self.port, *size, *flags, env=env)
        self.dev.await_ready(lambda: f"{self.address(1, 'admin')}/metrics" in self.dev.output())
        if "--secure" in flags:
            self._use_certs()
        self.dev.await_ready(lambda: all(map(self.is_ready, self.nodes)))

    def await_ready(self) -> None:
        for node, server in self.nodes.items():
            server.await_ready(partial(self.is_ready, node))

    def is_ready(self, node: int) -> bool:
        """Whether all shards have a leader and have applied an entry of a live version."""
        # Raises until there are leaders, and costs the node less than a scrape.
        http(f"{self.url(node, 'admin')}/readyz", tls=self.tls)
        return all(version > 1 for version in self.metric("shard_cluster_version", node))

    def metric(self, name: str, node: int = 1) -> list[float]:
        """The value of each series of `seatgrid_NAME`."""
        text = http(f"{self.url(node, 'admin')}/metrics", tls=self.tls)
        return [float(it) for it in re.findall(rf"(?m)^seatgrid_{name}(?:{{.*}})? (\S+)$", text)]

    def client_flags(self) -> tuple[str, ...]:
        endpoints = ",".join(self.endpoints)
        return f"--endpoints={endpoints}", f"--timeout={DEADLINE_S}s", *self.credentials

    def cli(self, *args: object) -> dict[str, Any]:
        """Runs a command as the admin, and returns its JSON output."""
        done = run(*self.client_flags(), "-ojson", *args, program=self.program)
        output: dict[str, Any] = json.loads(done.stdout)
        return output

    def stop(self) -> None:
        """Shuts the nodes down gracefully."""
        for server in (self.dev, *self.nodes.values()):
            server.stop()

    def close(self) -> None:
        for server in self.nodes.values():
            server.kill()
        # If killed, it would not wait for its nodes to exit.
        self.dev.stop()


def _pairs(table: Mapping[str, object]) -> list[str]:
    return [f"{key} = {_toml(value)}" for key, value in table.items()]


def _toml(value: object) -> str:
    if isinstance(value, Mapping):
        return f"{{ {', '.join(_pairs(value))} }}"
    if isinstance(value, list):
        return f"[{', '.join(map(_toml, value))}]"
    return json.dumps(value, ensure_ascii=False)

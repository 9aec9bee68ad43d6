"""Nodes and an edge on loopback, which a test can kill, reconfigure and restore one by one."""

import tomllib
from contextlib import ExitStack
from pathlib import Path
from subprocess import Popen

from harness import LAYOUT, METRICS_TOKEN, METRICS_VARIABLE, SCRAPER, SEATGRID, Json, run, until
from hosts import SLOW_RAFT
from monitoring import Prometheus
from testkit.cluster import Cluster
from testkit.processes import EDGE_KEY, EDGE_KEY_VARIABLE, background
from testkit.web import http

HOST = "127.0.0.1"
SHOP = f"http://{HOST}:8080"


class Deployment:
    def __init__(self, stack: ExitStack, directory: Path) -> None:
        self.stack, self.directory = stack, directory
        self.processes: dict[str, Popen[bytes]] = {}
        self.config = directory / "cluster.toml"
        self.ids: list[int] = []
        self.env = {"SEATGRID_WORKERS": "1", EDGE_KEY_VARIABLE: EDGE_KEY} | METRICS_VARIABLE

    def start_cluster(self, nodes: int = 1, edge: Json | None = None, tls: bool = False) -> None:
        self.cluster = Cluster(self.directory, nodes, shards=1, port=7001)
        self.ids = list(self.cluster.nodes)
        settings = tomllib.loads(SLOW_RAFT) | ({"edge": edge} if edge else {})
        settings |= {"auth": {"enabled": False}, "storage": {"segment_mib": 1}}
        self.cluster.configure(settings, secure=tls)
        if tls:
            self.env["SEATGRID_TLS_CA"] = "certs/ca.crt"
        self.env["SEATGRID_ENDPOINTS"] = ",".join(self.cluster.endpoints)
        self.start_nodes()
        self.cli("trip", "open", "coach-101", "--layout", LAYOUT)

    def start(self, name: str, *command: object) -> None:
        server = background(self.directory / f"{name}.log", *command, env=self.env)
        self.processes[name] = self.stack.enter_context(server).started()
        # A graceful shutdown would wait for what the test has broken.
        self.stack.callback(self.processes[name].kill)

    def kill(self, *names: str) -> None:
        for name in names:
            self.processes[name].kill()
            self.processes[name].wait()

    def start_node(self, n: int, data: str = "data", wrapper: tuple[object, ...] = ()) -> None:
        self.start(f"node-{n}", *wrapper, SEATGRID, "node", f"--id={n}", f"--data-dir={data}-{n}")

    def start_nodes(self, data: str = "data") -> None:
        for n in self.ids:
            self.start_node(n, data)
        self.await_nodes()

    def await_nodes(self) -> None:
        def ready() -> None:
            for n in self.ids:
                assert self.cluster.is_ready(n)
                assert self.cluster.metric("metadata_has_leader", n) == [1]

        until(ready)

    def start_shop(self, settings: Json | None = None, *publish_flags: str) -> None:
        """Starts a node and an edge with these keys of `[edge]`, and puts the trip on sale."""
        keys = {
            "listen": SHOP.removeprefix("http://"),
            "public_url": SHOP,
            "database_url": "sqlite://edge.db",
            "payments.provider": "sandbox",
            "rate_limits.enabled": False,
        } | (settings or {})
        self.start_cluster(edge=keys)
        self.start_edge()
        self.cli("trip", "publish", "coach-101", "--currency=EUR", "--price=10", *publish_flags)

    def start_edge(self, *flags: str) -> None:
        self.start("edge", SEATGRID, "edge", *flags)
        # /healthz already answers during the migrations.
        until(lambda: http(f"{SHOP}/metrics", headers=SCRAPER))

    def cli(self, *words: object) -> str:
        return run(SEATGRID, "--timeout=30s", "-ojson", *words, env=self.env, cwd=self.directory)

    def restore_node(self, n: int, *source: object) -> None:
        self.kill(f"node-{n}")
        self.cli("backup", "restore", *source, f"--id={n}", f"--data-dir=restored-{n}")
        self.start_node(n, "restored")

    def monitor(self) -> Prometheus:
        nodes = [self.cluster.address(n, "admin") for n in self.ids]
        jobs: list[Json] = [{"job_name": "seatgrid-node", "static_configs": [{"targets": nodes}]}]
        if self.cluster.tls:
            monitor = {"cert_file": "certs/monitor.crt", "key_file": "certs/monitor.key"}
            jobs[0] |= {"scheme": "https", "tls_config": {"ca_file": "certs/ca.crt"} | monitor}
        if "edge" in self.processes:
            edges = [SHOP.removeprefix("http://")]
            jobs.append({"job_name": "seatgrid-edge", "static_configs": [{"targets": edges}]})
            jobs[-1]["authorization"] = {"credentials": METRICS_TOKEN}
        return Prometheus(self.stack, self.directory, jobs)

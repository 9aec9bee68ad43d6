"""Nodes and an edge on loopback, which a test can kill, reconfigure and restore one by one."""

import json
import ssl
from contextlib import ExitStack
from pathlib import Path
from subprocess import Popen

from harness import LAYOUT, SEATGRID, Json, background, http, run, until
from hosts import SLOW_RAFT
from monitoring import Prometheus

HOST = "127.0.0.1"
SHOP = f"http://{HOST}:8080"


class Deployment:
    def __init__(self, stack: ExitStack, directory: Path) -> None:
        self.stack, self.directory = stack, directory
        self.processes: dict[str, Popen[bytes]] = {}
        self.config = directory / "cluster.toml"
        self.ids: list[int] = []
        self.env = {"SEATGRID_RESERVE_MIB": "0", "SEATGRID_WORKERS": "1"}
        self.tls: ssl.SSLContext | None = None
        self.scheme = "http"

    def start_cluster(self, nodes: int = 1, settings: str = "", tls: bool = False) -> None:
        self.ids = list(range(1, nodes + 1))
        text = '[cluster]\nid = "test"\nshards = 1\n'
        for n in self.ids:
            text += f'[[cluster.nodes]]\nid = {n}\nclient = "{HOST}:700{n}"\n'
            text += f'peer = "{HOST}:710{n}"\nadmin = "{HOST}:720{n}"\n'
        if tls:
            self.cli("certs", "init", *(f"--node={n}={HOST}" for n in self.ids))
            text += '[tls]\nca_file = "certs/ca.crt"\ncert_file = "certs/node-{id}.crt"\n'
            text += 'key_file = "certs/node-{id}.key"\n'
            self.tls = ssl.create_default_context(cafile=self.directory / "certs/ca.crt")
            self.scheme, self.env["SEATGRID_TLS_CA"] = "https", "certs/ca.crt"
        self.config.write_text(f"{text}{SLOW_RAFT}[storage]\nsegment_mib = 1\n{settings}\n")
        endpoints = [f"{self.scheme}://{HOST}:700{n}" for n in self.ids]
        self.env["SEATGRID_ENDPOINTS"] = ",".join(endpoints)
        self.start_nodes()
        self.cli("trip", "open", "coach-101", "--layout", LAYOUT)

    def start(self, name: str, *command: object) -> None:
        server = background(self.directory / f"{name}.log", *command, env=self.env)
        self.processes[name] = self.stack.enter_context(server)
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
                metrics = http(f"{self.scheme}://{HOST}:720{n}/metrics", tls=self.tls).splitlines()
                assert {"seatgrid_ready 1", "seatgrid_metadata_has_leader 1"} <= set(metrics)

        until(ready)

    def start_shop(self, settings: Json | None = None, *publish_flags: str) -> None:
        """Starts a node and an edge with these keys of `[edge]`, and puts the trip on sale."""
        keys = {
            "listen": SHOP.removeprefix("http://"),
            "database_url": "sqlite://edge.db",
            "payments.provider": "sandbox",
            "rate_limits.enabled": False,
        } | (settings or {})
        lines = [f"{key} = {json.dumps(value)}" for key, value in keys.items()]
        self.start_cluster(settings="\n".join(["[edge]", *lines]))
        self.start_edge()
        self.cli("trip", "publish", "coach-101", "--currency=EUR", "--price=10", *publish_flags)

    def start_edge(self, *flags: str) -> None:
        self.start("edge", SEATGRID, "edge", *flags)
        until(lambda: http(f"{SHOP}/healthz"))

    def cli(self, *words: object) -> str:
        return run(SEATGRID, "--timeout=30s", "-ojson", *words, env=self.env, cwd=self.directory)

    def restore_node(self, n: int, *source: object) -> None:
        self.kill(f"node-{n}")
        self.cli("backup", "restore", *source, f"--id={n}", f"--data-dir=restored-{n}")
        self.start_node(n, "restored")

    def monitor(self) -> Prometheus:
        nodes = [f"{HOST}:720{n}" for n in self.ids]
        jobs: list[Json] = [{"job_name": "seatgrid-node", "static_configs": [{"targets": nodes}]}]
        if self.tls:
            jobs[0] |= {"scheme": "https", "tls_config": {"ca_file": "certs/ca.crt"}}
        if "edge" in self.processes:
            edges = [SHOP.removeprefix("http://")]
            jobs.append({"job_name": "seatgrid-edge", "static_configs": [{"targets": edges}]})
        return Prometheus(self.stack, self.directory, jobs)

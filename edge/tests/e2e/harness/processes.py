"""The `seatgrid` binary: commands, clusters and edge processes."""

import os

import tomli_w
from prometheus_client.parser import text_string_to_metric_families

from harness.client import Client
from harness.waiting import until
from testkit import cluster
from testkit.ports import free_port
from testkit.processes import BINARY, EDGE_KEY, EDGE_KEY_VARIABLE, ENVIRONMENT, Server
from testkit.processes import run as seatgrid

__all__ = ["BINARY", "ENVIRONMENT", "Clock", "Cluster", "Edge", "Server", "free_port", "seatgrid"]

ENVIRONMENT[EDGE_KEY_VARIABLE] = EDGE_KEY
METRICS_TOKEN = "scraper"
# A release build here saves CPU; only the edge needs a debug build.
NODE_BINARY = os.environ.get("SEATGRID_NODE", BINARY)
SLOW_HEARTBEATS = {
    "heartbeat_ms": 100,
    "election_timeout_min_ms": 300,
    "election_timeout_max_ms": 400,
}


class Clock:
    """Keeps the processes that use it ahead of the system clock. An edge needs a debug build."""

    def __init__(self, file):
        self.file, self._advanced_ms = file, 0

    def advance(self, seconds):
        self._advanced_ms += seconds * 1000
        # A reader must never see a partial file.
        new = self.file.with_suffix(".new")
        new.write_text(str(self._advanced_ms))
        new.replace(self.file)


class Cluster(cluster.Cluster):
    """One node, because elections between debug builds are unreliable on a loaded machine."""

    # With the default heartbeat interval, an idle debug node takes a twentieth of a core.
    defaults = cluster.Cluster.defaults | {"raft": SLOW_HEARTBEATS}

    def __init__(self, directory, clock=None):
        super().__init__(directory, program=NODE_BINARY)
        self.dev.program, self.log = BINARY, self.dev.log
        if clock:
            self.node_flags += (f"--test-clock={clock.file}",)

    def start(self, flags=(), secure=False):
        """With `flags`, runs `seatgrid dev` instead of the node alone."""
        if flags:
            self.start_dev(*flags, *(["--secure"] if secure else []))
        else:
            self.configure(secure=secure)
            self.start_nodes()

    def restart_with(self, *flags, **sections):
        self.stop()
        self.configure(sections, secure=bool(self.tls))
        self.start_nodes(*flags)

    def kill_node(self):
        """Starts it again, without waiting until it is ready."""
        self.nodes[1].kill()
        self.spawn_node(1)


class Edge(Server):
    def __init__(self, directory, settings, clock=None):
        self._env = {"SEATGRID_TEST_CLOCK": str(clock.file)} if clock else {}
        self.port = free_port()
        super().__init__(directory / f"edge-{self.port}.log")
        self.url = f"http://127.0.0.1:{self.port}"
        self.public = Client(self.url)
        self.config = directory / f"edge-{self.port}.toml"
        settings = {"public_url": self.url} | settings | {"listen": f"127.0.0.1:{self.port}"}
        settings["http"] = {"metrics_token": METRICS_TOKEN} | settings.get("http", {})
        self.config.write_text(tomli_w.dumps({"edge": settings}))

    def spawn(self, *args, env=None):
        return super().spawn(*args, env=self._env | (env or {}))

    def start(self, **env):
        self.spawn("edge", "--config", self.config, env=env)
        self.await_port(self.port)
        # During the migrations /healthz is answered too, but without a request id.
        health = until(lambda: self.public.get("/healthz"), lambda it: "X-Request-Id" in it.headers)
        assert health.is_success

    def restart(self, **env):
        self.kill()
        self.start(**env)

    def scrape(self):
        return self.public.bearer(METRICS_TOKEN).get("/metrics")

    def metric(self, name, **labels):
        """The sum of the matching samples. The parser appends `_total` to a counter's name."""
        return sum(
            sample.value
            for family in text_string_to_metric_families(self.scrape().text)
            for sample in family.samples
            if sample.name == name and labels.items() <= sample.labels.items()
        )

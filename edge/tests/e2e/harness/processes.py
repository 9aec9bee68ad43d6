"""The `seatgrid` binary: commands, clusters and edge processes."""

import itertools
import json
import os
import random
import signal
import socket
import subprocess

import tomli_w
from prometheus_client.parser import text_string_to_metric_families

from harness.client import Client
from harness.waiting import DEADLINE_S, until

BINARY = os.environ["SEATGRID"]
# A release build here saves CPU; only the edge needs a debug build.
NODE_BINARY = os.environ.get("SEATGRID_NODE", BINARY)
# The developer's own settings must not redirect a test to real services.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith("SEATGRID") and not name.lower().endswith("_proxy")
}

# Each worker has its own range, below the ephemeral ports, so a port stays free across a restart.
_FIRST_PORT = 10_000 + int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:]) % 10 * 1500
_PORTS = itertools.cycle(random.sample(range(_FIRST_PORT, _FIRST_PORT + 1200), 1200))
_ASSIGNED = set()


def _is_free(port):
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return port not in _ASSIGNED


def free_port(offsets=(0,)):
    port = next(port for port in _PORTS if all(_is_free(port + n) for n in offsets))
    _ASSIGNED.update(port + n for n in offsets)
    return port


def seatgrid(*args, status=0, stdin="", env=None, program=BINARY):
    """Runs a command to its end. `status=None` accepts any exit status."""
    done = subprocess.run(
        [program, *map(str, args)],
        input=stdin,
        env=ENVIRONMENT | (env or {}),
        capture_output=True,
        text=True,
        timeout=2 * DEADLINE_S,
    )
    assert status in (None, done.returncode), f"{args}: {done.stdout}{done.stderr}"
    return done


class Server:
    program = BINARY

    def __init__(self, log):
        self.log = log
        self.process = None

    def spawn(self, *args, env=None):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [self.program, *map(str, args)],
                env=ENVIRONMENT | (env or {}),
                cwd=self.log.parent,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def await_port(self, port):
        def listens():
            assert self.process.poll() is None, self.log.read_text()
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        until(listens)

    def stop(self, signum=signal.SIGINT):
        self.process.send_signal(signum)
        return self.process.wait(DEADLINE_S)


class Cluster(Server):
    """One node, because elections between debug builds are unreliable on a loaded machine."""

    program = NODE_BINARY
    credentials = ()

    def __init__(self, directory):
        super().__init__(directory / "dev.log")
        self.directory = directory / "data"
        self.port = free_port(offsets=(0, 100, 200))
        self.endpoints = [f"http://127.0.0.1:{self.port}"]

    def start(self, flags=("--no-edge", "--no-samples"), secure=False):
        if secure:
            flags, certs = (*flags, "--secure"), self.directory / "certs"
            self.endpoints = [f"https://127.0.0.1:{self.port}"]
            self.credentials = "--tls-ca", certs / "ca.crt", "--tls-cert", certs / "admin.crt"
        size = "--nodes", 1, "--shards", 2, "--reserve-mib", 1
        self.program = NODE_BINARY if "--no-edge" in flags else BINARY
        self.spawn("dev", "--dir", self.directory, "--port", self.port, *size, *flags)
        self._await_ready()

    def restart_with(self, *flags, **sections):
        """Runs the node without `seatgrid dev`, which has no flags for most settings."""
        self.stop()
        config = self.directory / "changed.toml"
        config.write_text((self.directory / "cluster.toml").read_text() + tomli_w.dumps(sections))
        data = "--data-dir", self.directory / "node-1"
        self.spawn("node", "--config", config, "--id", 1, *data, *flags)
        self._await_ready()

    def _await_ready(self):
        self.await_port(self.port)
        until(lambda: self._run("trip", "list", status=None).returncode == 0)

    def _run(self, *args, **options):
        endpoints = "--endpoints", ",".join(self.endpoints), *self.credentials
        return seatgrid(*endpoints, "-o", "json", *args, program=self.program, **options)

    def cli(self, *args):
        return json.loads(self._run("--timeout", f"{DEADLINE_S}s", *args).stdout)

    def kill_node(self):
        """`seatgrid dev` restarts it a second later."""
        os.kill(int((self.directory / "node-1.pid").read_text()), signal.SIGKILL)


class Edge(Server):
    def __init__(self, directory, settings):
        self.port = free_port()
        super().__init__(directory / f"edge-{self.port}.log")
        self.url = f"http://127.0.0.1:{self.port}"
        self.public = Client(self.url)
        self.config = directory / f"edge-{self.port}.toml"
        self.config.write_text(
            tomli_w.dumps({"edge": settings | {"listen": f"127.0.0.1:{self.port}"}})
        )

    def start(self, **env):
        self.spawn("edge", "--config", self.config, env=env)
        self.await_port(self.port)
        # The port opens before the migrations have run.
        assert self.public.get("/healthz").is_success

    def kill(self):
        if self.process:
            self.stop(signal.SIGKILL)

    def restart(self, **env):
        self.kill()
        self.start(**env)

    def metric(self, name, **labels):
        """The sum of the matching samples. The parser appends `_total` to a counter's name."""
        return sum(
            sample.value
            for family in text_string_to_metric_families(self.public.get("/metrics").text)
            for sample in family.samples
            if sample.name == name and labels.items() <= sample.labels.items()
        )

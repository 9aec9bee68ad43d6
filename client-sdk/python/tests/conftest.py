"""The conformance suite covers what all SDKs share. These tests cover the rest, on one node."""

import os
import shutil
import socket
import subprocess
import uuid

import pytest

from seatgrid import Client, Layout, Options


def is_free(port):
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True


@pytest.fixture(scope="session")
def patient():
    return Options(deadline=60, attempt_timeout=20)


class Node:
    ARGUMENTS = ("--config=cluster.toml", "--id=1", "--data-dir=data")

    def __init__(self, directory):
        first = int(os.getenv("SEATGRID_TEST_PORT", 26_100))
        client, peer, admin, *_ = (f"127.0.0.1:{n}" for n in range(first, first + 40) if is_free(n))
        (directory / "cluster.toml").write_text(f"""
            [cluster]
            id = "python"
            shards = 2
            nodes = [{{ id = 1, client = "{client}", peer = "{peer}", admin = "{admin}" }}]
            [memory]
            reserve_mib = 0
        """)
        self.directory, self.endpoint = directory, client
        self.process = self.spawn("node", *self.ARGUMENTS)

    def spawn(self, *arguments):
        with (self.directory / "node.log").open("a") as log:
            command = [os.environ["SEATGRID"], *arguments]
            return subprocess.Popen(command, cwd=self.directory, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def restore(self, backup):
        self.kill()
        shutil.rmtree(self.directory / "data")
        assert self.spawn("backup", "restore", backup, *self.ARGUMENTS).wait() == 0
        self.process = self.spawn("node", *self.ARGUMENTS)


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("node"))
    yield node
    node.kill()


@pytest.fixture(scope="session")
def endpoint(node, patient):
    with Client(node.endpoint, options=patient) as probe:
        # Succeeds once every shard has a leader.
        probe.delete_group("none")
    return node.endpoint


@pytest.fixture
def client(endpoint, patient):
    with Client(endpoint, options=patient) as client:
        yield client


@pytest.fixture
def name():
    return uuid.uuid4().hex


@pytest.fixture
def trip(client, name):
    client.open_trip(name, Layout.grid(12))
    return name


@pytest.fixture
def cli(endpoint):
    """Runs the `seatgrid` command against the test's node."""

    def run(*arguments):
        command = [os.environ["SEATGRID"], "--endpoints", endpoint, *map(str, arguments)]
        environment = {name: it for name, it in os.environ.items() if "SEATGRID" not in name}
        return subprocess.run(command, env=environment, capture_output=True, encoding="utf-8")

    return run

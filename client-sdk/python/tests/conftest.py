"""The conformance suite covers what all SDKs share. These tests cover the rest, on one node."""

import shutil
import uuid
from contextlib import closing
from functools import partial

import pytest

from seatgrid import Client, Layout, Options
from testkit.cluster import Cluster
from testkit.processes import run


@pytest.fixture(scope="session")
def patient():
    return Options(deadline=60, attempt_timeout=20)


class Node(Cluster):
    @property
    def endpoint(self):
        return self.address(1)

    def restore(self, backup):
        self.close()
        shutil.rmtree(self.directory / "node-1")
        run("backup", "restore", backup, *self.node_args(1))
        self.spawn_node(1)
        self.cli("cluster", "reopen")


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    with closing(Node(tmp_path_factory.mktemp("node"))) as node:
        node.configure()
        node.start_nodes()
        yield node


@pytest.fixture(scope="session")
def endpoint(node):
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
    return partial(run, "--endpoints", endpoint, status=None)

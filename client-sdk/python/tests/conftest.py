"""The conformance suite covers what all SDKs share. These tests cover the rest, on one node."""

import os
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


@pytest.fixture(scope="session")
def endpoint(tmp_path_factory, patient):
    directory, first = tmp_path_factory.mktemp("node"), int(os.getenv("SEATGRID_TEST_PORT", 26_100))
    client, peer, admin, *_ = (f"127.0.0.1:{n}" for n in range(first, first + 40) if is_free(n))
    (directory / "cluster.toml").write_text(f"""
        [cluster]
        id = "python"
        shards = 2
        nodes = [{{ id = 1, client = "{client}", peer = "{peer}", admin = "{admin}" }}]
        [memory]
        reserve_mib = 0
    """)
    command = [os.environ["SEATGRID"], "node", "--config=cluster.toml", "--id=1", "--data-dir=data"]
    with (directory / "node.log").open("w") as log:
        node = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
    try:
        with Client(client, options=patient) as probe:
            # Succeeds once every shard has a leader.
            probe.delete_group("none")
        yield client
    finally:
        node.kill()
        node.wait()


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

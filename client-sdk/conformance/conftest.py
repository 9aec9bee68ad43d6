import os
import uuid
from pathlib import Path

import pytest

from harness.cluster import Cluster
from harness.driver import Driver, Handle

# Scenarios that are not about timeouts must not meet one on a slow machine.
PATIENT = {"deadline_ms": 45_000, "attempt_timeout_ms": 20_000}

#: Optional features of an SDK. A scenario names those that it needs in its `needs` mark.
CAPABILITIES = {"guards", "call-deadlines", "final-close"}


def pytest_addoption(parser):
    parser.addoption("--without", action="append", default=[], metavar="NAME=CAPABILITY")
    for option in ("--driver", "--example"):
        parser.addoption(option, action="append", default=[], metavar="NAME=COMMAND")


def commands(config, option):
    return dict(value.split("=", 1) for value in config.getoption(option))


def pytest_generate_tests(metafunc):
    for option in ("driver", "example"):
        if option in metafunc.fixturenames:
            found = commands(metafunc.config, option)
            values = found if option == "driver" else found.values()
            metafunc.parametrize(option, list(values), ids=list(found), indirect=option == "driver")


def pytest_collection_modifyitems(config, items):
    for value in config.getoption("without"):
        name, _, capability = value.partition("=")
        if name not in commands(config, "driver") or capability not in CAPABILITIES:
            raise pytest.UsageError(f"--without {value}: unknown driver or capability")
        for item in items:
            driver = hasattr(item, "callspec") and item.callspec.params.get("driver")
            needed = {it for mark in item.iter_markers("needs") for it in mark.args}
            if driver == name and capability in needed:
                item.add_marker(pytest.mark.skip(reason=f"{name} has no {capability}"))


@pytest.fixture(scope="session")
def working_directory():
    """Where `run` was called, which relative paths in commands refer to."""
    return Path(os.environ.get("CONFORMANCE_DIRECTORY", "."))


@pytest.fixture(scope="session")
def drivers(pytestconfig, working_directory):
    found = commands(pytestconfig, "driver")
    running = {name: Driver(command, working_directory) for name, command in found.items()}
    yield running
    for driver in running.values():
        driver.stop()


@pytest.fixture
def driver(request, drivers):
    return drivers[request.param]


@pytest.fixture
def lacks(request):
    """Tells whether the scenario's driver lacks a capability."""
    name, declared = request.node.callspec.params["driver"], request.config.getoption("without")
    return lambda capability: f"{name}={capability}" in declared


def run_cluster(directory, **settings):
    with Cluster(directory, **settings) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def plain_cluster(tmp_path_factory):
    yield from run_cluster(tmp_path_factory.mktemp("plain"), size=3)


@pytest.fixture(scope="session")
def secure_cluster(tmp_path_factory):
    yield from run_cluster(tmp_path_factory.mktemp("secure"), size=1, secure=True)


@pytest.fixture
def cluster(plain_cluster):
    plain_cluster.start()
    plain_cluster.observer.end_faults()
    return plain_cluster


@pytest.fixture
def observer(cluster):
    return cluster.observer


@pytest.fixture
def proxies(cluster):
    cluster.proxies.forget()
    cluster.proxies.balance()
    yield cluster.proxies
    cluster.proxies.cut()


@pytest.fixture
def unique():
    """A name that no other scenario uses."""
    return uuid.uuid4().hex[:12]


@pytest.fixture
def trip(observer, unique):
    """An open trip with the seats 1A to 12D, and 500 places in the zone Standing."""
    return observer.open_trip(f"trip-{unique}")


@pytest.fixture
def trips(observer, unique):
    """One such trip on each shard, in shard order."""
    found, count = {}, observer.call("Cluster/GetTopology").shard_count
    while len(found) < count:
        trip = observer.open_trip(f"trip-{unique}-{uuid.uuid4().hex[:6]}")
        found[observer.shard(trip)] = trip
    return [found[shard] for shard in range(count)]


@pytest.fixture
def connect_with(cluster, proxies):
    """Connects a driver through one node. The client has to discover the others."""
    clients = []

    def connect(driver, **settings):
        client = Handle(driver, "client")
        settings = PATIENT | {"endpoints": [cluster.endpoints[1]]} | settings
        connected = client.settled("connect", **settings)
        assert not connected.failed, connected
        client.is_open = True
        clients.append(client)
        return client

    yield connect
    proxies.resume()
    for client in clients:
        client.close()


@pytest.fixture
def connect(connect_with, driver):
    return lambda **settings: connect_with(driver, **settings)


@pytest.fixture
def client(connect):
    return connect()


@pytest.fixture
def warm(connect, trip):
    """Connects a client whose streams to the leader of `trip` are open."""

    def warm(**settings):
        client = connect(**settings)
        client.warm_up(trip)
        return client

    return warm

"""A cluster is recreated or restored behind its endpoints. All drivers share each restart."""

import time

import pytest

from harness.cluster import Cluster
from harness.concurrency import check_each
from harness.waiting import until
from harness.workloads import PERSISTENT
from testkit.processes import run

LEASE_MS = 2_000


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        cluster.start()
        cluster.await_uid()
        yield cluster


@pytest.fixture
def clients(connect_with, drivers):
    return {name: connect_with(driver, **PERSISTENT) for name, driver in drivers.items()}


@pytest.mark.parametrize("replacement", ["a new cluster", "a drill"])
def test_clients_stay_with_their_cluster(
    connect_with, drivers, cluster, observer, trip, tmp_path, replacement
):
    clients = {name: connect_with(driver, deadline_ms=700) for name, driver in drivers.items()}
    cluster.back_up(tmp_path / "backup")
    observer.hold(trip, "1A")
    cluster.erase()
    if replacement == "a drill":
        run("backup", "restore", tmp_path / "backup", *cluster.node_args(1), "--drill")
    cluster.start()
    cluster.await_uid()
    if replacement == "a new cluster":
        observer.open_trip(trip)

    def check(name):
        # On a slow machine, a call can end before the other cluster has answered it.
        until(
            lambda: clients[name].error("hold", trip=trip, seats=["1A"]),
            lambda it: it.kind == "unavailable" and "create a new client" in it.message,
        )
        new_client = connect_with(drivers[name], **PERSISTENT)
        assert new_client.open("watch", trip=trip).next().kind == "SNAPSHOT"

    check_each(check, clients)
    assert observer.taken(trip) == {}


def test_positions_of_a_lost_history_are_errors(clients, cluster, observer, trip, tmp_path):
    """The cluster is down for longer than the consumers' leases."""
    seller, shard = next(iter(clients.values())), observer.shard(trip)
    settings = {"start": "end", "lease_ms": LEASE_MS}
    consumers = {name: it.open("consumer", group=name, **settings) for name, it in clients.items()}
    until(lambda: all(shard in observer.groups(name) for name in consumers))
    kept = seller.hold(trip=trip, seats=["1A"])
    cluster.back_up(tmp_path / "backup")
    lost = seller.hold(trip=trip, seats=["2A"])
    calls = {}

    def seats(delivery):
        return {seat for change in delivery.changes for seat in change["seats"]}

    def read_the_lost_change(name):
        seen = set()
        while "2A" not in seen:
            seen |= seats(consumers[name].next())
            consumers[name].start("commit", shard=shard).outcome()
        calls[name] = consumers[name].start("next")

    check_each(read_the_lost_change, clients)
    cluster.erase()
    time.sleep(LEASE_MS / 1000)
    cluster.restore(tmp_path / "backup")
    cluster.start()
    cluster.reopen()
    observer.hold(trip, "3A")

    def check(name):
        outcome = calls[name].outcome()
        # If a commit has failed on a slow machine, its changes were delivered again.
        while not outcome.failed:
            assert "3A" not in seats(outcome), "the consumer has continued without an error"
            consumers[name].start("commit", shard=shard).outcome()
            outcome = consumers[name].start("next").outcome()
        assert (outcome.kind, outcome.code) == ("cursor_expired", "CURSOR_EXPIRED"), outcome

        client = clients[name]
        assert client.get_trip(trip=trip, after=kept.position).seats["1A"] == "HELD"
        assert client.error("get_trip", trip=trip, after=lost.position).code == "HISTORY_CHANGED"

    check_each(check, clients)

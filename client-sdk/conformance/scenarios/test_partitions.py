"""A node is cut off from the other nodes, but not from its clients."""

import pytest

from harness.cluster import Cluster
from harness.concurrency import check_each
from harness.observer import ProblemError, id_bytes
from harness.waiting import until
from harness.workloads import PERSISTENT, run_workloads


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Only these scenarios pay for proxies between the replicas."""
    with Cluster(tmp_path_factory.mktemp("partitions"), size=3, proxy_peers=True) as cluster:
        cluster.start()
        yield cluster


def test_all_workloads_leave_a_cut_off_leader(connect, cluster, observer, trips):
    run_workloads(connect, observer, trips, cluster.isolated(observer.leader(trips[0])))


def test_a_client_behind_a_balancer_leaves_a_cut_off_node(
    connect, cluster, observer, proxies, trip
):
    node = observer.followers(trip)[0]
    proxies.reject()
    settings = PERSISTENT | {"endpoints": [proxies.balance(node)]}
    seller, watch = connect(**settings), connect(**settings).open("watch", trip=trip)
    seller.warm_up(trip)
    version = watch.next().version
    # The balancer has no health check, so it keeps offering the node.
    proxies.balance()
    with cluster.isolated(node):
        event = watch.start("next")
        seller.hold(trip=trip, seats=["1A"])
        assert (event.result().kind, event.result().version) == ("HELD", version + 1)


def test_a_session_read_is_not_answered_from_a_lagging_replica(
    connect, cluster, observer, proxies, trip
):
    lagging = observer.followers(trip)[0]
    reader = connect(**PERSISTENT, endpoints=list(cluster.endpoints.values()))
    with cluster.isolated(lagging):
        held = connect(**PERSISTENT).hold(trip=trip, seats=["1A"])
        before = proxies.received(id_bytes(held.hold_id))[lagging]

        def has_asked_the_replica():
            hold = reader.get_hold(trip=trip, hold_id=held.hold_id, after=held.position)
            assert hold.state == "HELD"
            return proxies.received(id_bytes(held.hold_id))[lagging] > before

        until(has_asked_the_replica)
        for _ in cluster.nodes:
            assert reader.get_trip(trip=trip, after=held.position).held == 1


def test_a_replica_without_a_leader_answers_no_session_read(
    connect_with, drivers, cluster, observer, proxies, trip
):
    """It has the position, but it has missed the cancel. All drivers share the partition."""
    settings = PERSISTENT | {"endpoints": list(cluster.endpoints.values())}
    readers = {name: connect_with(driver, **settings) for name, driver in drivers.items()}
    hold_id, cut_off = observer.hold(trip, "1A"), observer.followers(trip)[0]
    hold = {"trip_id": trip, "hold_id": id_bytes(hold_id)}
    confirmed = observer.call("Inventory/Confirm", **hold).position

    def answers(node, position):
        try:
            observer.call_node(node, "Inventory/GetHold", **hold, min_position=position.index)
        except ProblemError:
            return False
        return True

    def check(name):
        # A client asks the replicas in turn.
        for _ in range(2 * len(cluster.nodes)):
            after = [confirmed.shard, confirmed.index]
            read = readers[name].get_hold(trip=trip, hold_id=hold_id, after=after)
            assert read.state == "CANCELLED"

    until(lambda: answers(cut_off, confirmed))
    with cluster.isolated(cut_off):
        cancelled = observer.call("Inventory/Cancel", **hold).position
        until(lambda: all(answers(it, cancelled) for it in cluster.nodes if it != cut_off))
        until(lambda: not answers(cut_off, confirmed))
        check_each(check, readers)

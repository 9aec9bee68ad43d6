"""Silent connections, slow replies, blocked routes and addresses that lead elsewhere."""

from contextlib import contextmanager, nullcontext

import pytest

from harness.concurrency import check_each
from harness.observer import new_id
from harness.waiting import until
from harness.workloads import PERSISTENT, run_workloads


@contextmanager
def after(fault, *args):
    fault(*args)
    yield


def test_all_workloads_leave_dropped_connections(connect, observer, proxies, trips):
    run_workloads(connect, observer, trips, after(proxies.drop))


def test_one_bundle_call_leaves_a_dropped_connection(
    connect_with, drivers, observer, proxies, trips
):
    """The call waits for half of its deadline before it retries, so all drivers wait together."""
    settings = {"deadline_ms": 12_000, "attempt_timeout_ms": 300}
    clients = {name: connect_with(driver, **settings) for name, driver in drivers.items()}
    seats = {name: f"{row}A" for row, name in enumerate(clients, 1)}
    check_each(lambda name: clients[name].warm_up(trips[0]), clients)
    proxies.drop()
    check_each(lambda name: clients[name].hold_bundle(trips=trips, seats=[seats[name]]), clients)
    assert observer.taken(trips[0]) == dict.fromkeys(seats.values(), "HELD")


def test_a_node_replaces_a_silent_forwarding_connection(connect, observer, proxies, trip):
    follower = observer.followers(trip)[0]
    proxies.reject()
    client = connect(**PERSISTENT, endpoints=[proxies.balance(follower)])
    client.warm_up(trip)
    proxies.drop_forwarding(follower)
    client.hold(trip=trip, seats=["1A"])
    assert observer.taken(trip) == {"1A": "HELD"}


def test_all_workloads_accept_replies_after_the_attempt_timeout(connect, observer, proxies, trips):
    run_workloads(connect, observer, trips, after(proxies.delay, 0.3), attempt_timeout_ms=200)


def test_a_slow_node_completes_a_call_after_the_attempt_timeout(warm, observer, trip):
    # The fault delays the reply to every attempt.
    client = warm(attempt_timeout_ms=200)
    observer.order_fault(scope={"trip_id": trip}, delay_answers={"ms": 600})
    held = client.hold_best(trip=trip, quantity=1)
    assert observer.taken(trip) == dict.fromkeys(held.seats, "HELD")


@pytest.fixture(params=["blackhole", "refuse"])
def block_leader(request, observer, proxies):
    """Blocks the route from the clients to a trip's leader."""

    def block(trip):
        observer.connect_followers(trip)
        getattr(proxies, request.param)(observer.leader(trip))

    return block


def test_all_workloads_avoid_a_blocked_leader(connect, cluster, observer, trips, block_leader):
    endpoints = list(cluster.endpoints.values())
    run_workloads(connect, observer, trips, after(block_leader, trips[0]), endpoints=endpoints)


def test_a_new_client_avoids_a_blocked_leader_until_it_is_reachable(
    connect, cluster, observer, proxies, trip, block_leader
):
    block_leader(trip)
    client = connect(**PERSISTENT, endpoints=list(cluster.endpoints.values()))
    # These are enough to open the circuit breaker.
    for row in range(1, 8):
        client.hold(trip=trip, seats=[f"{row}A"])
    proxies.cut()

    def is_direct():
        marker = new_id()
        client.error("hold", trip=trip, seats=["none"], reference=marker)
        return proxies.nodes_that_received(marker.encode()) == {observer.leader(trip)}

    until(lambda: all(is_direct() for _ in range(3)))


@pytest.mark.parametrize(
    ("entry", "advertised"),
    [("mapped_leader", "reject"), ("mapped_follower", "blackhole"), ("balancer", "reject")],
)
def test_all_workloads_need_only_the_configured_address(
    connect, observer, proxies, trips, entry, advertised
):
    leader, followers = observer.leader(trips[0]), observer.followers(trips[0])
    nodes = {"mapped_leader": [leader], "mapped_follower": followers[:1]}
    endpoint = proxies.balance(*nodes.get(entry, [*followers, leader]))
    getattr(proxies, advertised)()
    run_workloads(connect, observer, trips, nullcontext(), endpoints=[endpoint])


def test_all_workloads_leave_a_paused_leader(connect, cluster, observer, trips):
    run_workloads(connect, observer, trips, cluster.paused(observer.leader(trips[0])))

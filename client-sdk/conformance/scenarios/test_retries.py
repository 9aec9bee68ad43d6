"""Lost requests and replies, deadlines, overload and killed leaders."""

import pytest

from harness.driver import Handle
from harness.observer import ProblemError, id_bytes, new_id
from harness.waiting import until, until_committed

SHORT = {"deadline_ms": 800, "attempt_timeout_ms": 300}


def lose_reply(client, observer, proxies, op, **fields):
    """Lets a command commit, drops its reply, and checks that the retry changes nothing."""
    trip = fields["trip"]
    before = observer.trip(trip).version
    proxies.pause("replies")
    call = client.start(op, **fields)
    until_committed(lambda: observer.trip(trip).version > before)
    proxies.cut()
    result = call.result()
    assert observer.trip(trip).version == before + 1
    return result


@pytest.mark.parametrize("op", ["hold_best", "hold_quantity"])
def test_a_hold_whose_reply_is_lost_is_granted_once(warm, observer, proxies, trip, op):
    zone = {"zone": "Standing"} if op == "hold_quantity" else {}
    held = lose_reply(warm(), observer, proxies, op, trip=trip, quantity=2, **zone)
    assert observer.get_hold(trip, held.hold_id).fence == held.fence
    assert observer.trip(trip).totals.held == 2


def test_a_confirm_and_a_cancel_whose_replies_are_lost_apply_once(warm, observer, proxies, trip):
    client = warm()
    held = client.hold_quantity(trip=trip, zone="Standing", quantity=5)
    hold = {"trip": trip, "hold_id": held.hold_id}
    assert lose_reply(client, observer, proxies, "confirm", **hold).fence == held.fence
    assert lose_reply(warm(), observer, proxies, "cancel", **hold, quantity=2).left == 3
    assert observer.trip(trip).totals.sold == 3


def test_an_overdue_attempt_is_retried_with_the_same_id(warm, observer, trip):
    client = warm(attempt_timeout_ms=200)
    observer.order_fault(scope={"trip_id": trip}, lose_answers={})
    call = client.start("hold_best", trip=trip, quantity=1)
    until(lambda: observer.faults_met() >= 2)
    observer.end_faults()
    assert dict.fromkeys(call.result().seats, "HELD") == observer.taken(trip)


def test_a_lost_reply_is_unknown_at_the_deadline(warm, observer, proxies, trip):
    client = warm(**SHORT)
    request = {"trip": trip, "quantity": 1, "hold_id": new_id()}
    proxies.pause("replies")
    call = client.start("hold_best", **request)
    until_committed(lambda: observer.taken(trip))
    # Later attempts fail for certain, which says nothing about the first.
    proxies.refuse()
    error = call.error()
    assert (error.kind, error.code) == ("unknown", "UNKNOWN_OUTCOME")
    proxies.resume()
    assert dict.fromkeys(client.settled("hold_best", **request).seats, "HELD") == observer.taken(
        trip
    )


@pytest.mark.needs("call-deadlines")
def test_a_call_can_have_a_shorter_deadline_than_its_client(warm, proxies, trip):
    # The runner does not wait as long as this deadline.
    client = warm(deadline_ms=600_000)
    proxies.pause("replies")
    hold = client.start("hold", trip=trip, seats=["1A"], deadline_ms=300)
    read = client.start("get_trip", trip=trip, deadline_ms=300)
    assert hold.error().kind in ("unknown", "unavailable")
    assert read.error().kind in ("deadline_exceeded", "unavailable", "unknown")


@pytest.mark.needs("call-deadlines")
def test_a_call_can_have_a_longer_deadline_than_its_client(connect, observer, trip):
    client = connect(deadline_ms=400)
    observer.order_fault(scope={"trip_id": trip}, delay_answers={"ms": 500})
    client.hold(trip=trip, seats=["1A"], deadline_ms=45_000)
    assert observer.taken(trip) == {"1A": "HELD"}


def test_a_command_that_was_never_sent_is_unavailable(connect, observer, proxies, trip):
    client = connect(**SHORT)
    proxies.refuse()
    error = client.error("hold", trip=trip, seats=["1A"])
    assert (error.kind, error.code) == ("unavailable", "UNAVAILABLE")
    assert observer.taken(trip) == {}


def test_connecting_fails_if_no_node_responds(driver, cluster, proxies):
    proxies.refuse()
    endpoints = list(cluster.endpoints.values())
    error = Handle(driver, "client").error("connect", endpoints=endpoints, deadline_ms=300)
    assert error.kind == "unavailable"


@pytest.mark.parametrize("resender", ["the SDK", "the application"])
def test_a_refused_retry_also_refuses_the_delayed_original(warm, observer, proxies, trip, resender):
    client = warm() if resender == "the SDK" else warm(**SHORT)
    blocker, request = (
        observer.hold(trip, "1A"),
        {"trip": trip, "seats": ["1A"], "hold_id": new_id()},
    )
    proxies.pause("requests")
    call = client.start("hold", **request)
    until(lambda: proxies.nodes_that_received(id_bytes(request["hold_id"])))
    if resender == "the SDK":
        proxies.cut()
        assert call.error().code == "SEAT_TAKEN"
    else:
        assert call.error().kind == "unknown"
        proxies.cut()
        assert client.settled("hold", **request).code == "SEAT_TAKEN"

    observer.release(trip, blocker)
    with pytest.raises(ProblemError, match="SEAT_TAKEN"):
        observer.hold(trip, "1A", hold_id=request["hold_id"])
    assert observer.taken(trip) == {}


def test_overload_is_retried_until_the_deadline(warm, observer, trip):
    patient, hasty = warm(), warm(deadline_ms=400)
    observer.order_fault(scope={"trip_id": trip}, refuse_overloaded={})
    call = patient.start("hold", trip=trip, seats=["1A"])
    until(lambda: observer.faults_met() >= 2)
    # The outcome is unknown if the deadline interrupts an attempt.
    until(lambda: hasty.error("hold", trip=trip, seats=["2A"]).kind == "overloaded")
    observer.end_faults()
    call.result()
    assert observer.taken(trip)["1A"] == "HELD"


def test_a_timeout_keeps_the_cause_that_a_node_has_named(warm, observer, proxies, trip):
    held = warm().hold(trip=trip, seats=["1A"])
    client = warm(deadline_ms=3000)
    observer.order_fault(scope={"trip_id": trip}, refuse_overloaded={})
    # A client may throttle a hold by itself, but not a release.
    call = client.start("release", trip=trip, hold_id=held.hold_id)
    until(lambda: observer.faults_met() >= 1)
    proxies.pause("requests")
    assert "injected fault: the command was not executed" in call.error().message


def test_a_killed_leader_loses_and_repeats_nothing(warm, cluster, observer, proxies, trip):
    """Commands, a watch, a tail and a consumer all continue at the next leader."""
    client = warm()
    watch, tail = client.open("watch", trip=trip), client.open("tail", start="end")
    consumer = client.open("consumer", group=trip, start="end", lease_ms=30_000)
    version, leader = watch.next().version, observer.leader(trip)
    until(lambda: observer.shard(trip) in observer.groups(trip))

    def hold_many():
        request = {"trip": trip, "zone": "Standing", "quantity": 1}
        return [client.start("hold_quantity", **request) for _ in range(20)]

    proxies.pause("replies")
    calls = hold_many()
    until_committed(lambda: observer.trip(trip).totals.held == 20)
    calls += hold_many()
    cluster.kill(leader)
    proxies.cut()
    calls += hold_many()

    for held in [call.result() for call in calls]:
        assert observer.get_hold(trip, held.hold_id).fence == held.fence
    assert observer.trip(trip).totals.held == 60
    assert observer.leader(trip) != leader

    expected = list(range(version + 1, version + 61))
    watched = []
    while expected[-1] not in watched:
        event = watch.next()
        # A snapshot may replace changes.
        first = version + len(watched) + 1 if event.kind == "SNAPSHOT" else event.version
        watched += range(first, event.version + 1)
    assert watched == expected
    tailed, consumed = [], []
    while len(tailed) < 60:
        tailed += [it["version"] for it in tail.next().changes if it["trip"] == trip]
    assert tailed == expected
    while expected[-1] not in consumed:
        delivery = consumer.next()
        consumed += [it["version"] for it in delivery.changes if it["trip"] == trip]
        consumer.start("commit", shard=delivery.shard).outcome()
    assert sorted(set(consumed)) == expected

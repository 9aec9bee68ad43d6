"""Closing a client. Each sentence of the manual's section has a scenario."""

import pytest

from harness.observer import id_bytes
from harness.waiting import until

#: Longer than the runner waits for a response.
NO_LIMIT_MS = 600_000


@pytest.fixture
def begin_close(connect, lacks, trip):
    """Starts `close`, and returns its call once the SDK has begun to close."""

    def begin_close(client):
        other = connect()
        closing = client.start("close", keep=True)
        # The driver answers this only after it has read the request to close.
        other.get_trip(trip=trip)
        if not lacks("final-close"):
            until(lambda: client.start("get_trip", trip=trip).outcome().failed)
        return closing

    return begin_close


def test_close_refuses_new_calls_except_on_clones(client, lacks, observer, trip):
    client.start("close", keep=True).result()
    outcome = client.start("hold", trip=trip, seats=["1A"]).outcome()
    if lacks("final-close"):
        assert observer.taken(trip) == {"1A": "HELD"}, outcome
    else:
        assert "closed" in outcome.message
        assert outcome.kind != "unknown"
        assert observer.taken(trip) == {}


@pytest.mark.parametrize("requests", ["arrive", "are lost"])
def test_close_lets_begun_calls_finish(warm, connect, observer, proxies, trip, requests):
    client, other = warm(), connect()
    holds = [observer.hold(trip, f"{row}A") for row in range(1, 11)]
    proxies.pause("requests")
    calls = [client.start("confirm", trip=trip, hold_id=it) for it in holds]
    until(lambda: all(proxies.nodes_that_received(id_bytes(it)) for it in holds))
    closing = client.start("close")
    # The driver answers this only after it has read the request to close.
    other.shard_of(trip=trip)
    assert not closing.future.done()

    if requests == "arrive":
        proxies.resume()
    else:
        proxies.cut()
    closing.result()
    assert observer.trip(trip).totals.sold == len(holds)
    assert len({call.result().fence for call in calls}) == len(holds)


@pytest.mark.needs("final-close")
def test_close_ends_watches_and_consumers(client, observer, proxies, trip):
    watch, consumer = client.child("watch"), client.child("consumer")
    watch.start("open", trip=trip).result()
    consumer.start("open", group=trip, start="end", lease_ms=NO_LIMIT_MS).result()
    watch.next()
    until(lambda: observer.shard(trip) in observer.groups(trip))
    watch.start("next")
    consumer.start("next")
    assert proxies.connections_with(trip.encode())
    client.close()
    until(lambda: not proxies.connections_with(trip.encode()))


@pytest.mark.needs("guards")
@pytest.mark.parametrize(("ending", "state"), [("confirm", "CONFIRMED"), ("drop", "PAYING")])
def test_close_waits_for_an_open_guard_and_accepts_its_calls(
    connect, begin_close, observer, trip, ending, state
):
    client = connect(close_timeout_ms=NO_LIMIT_MS)
    guard = client.open("guard", trip=trip, seats=["1A"])
    closing = begin_close(client)
    assert guard.extend(ttl_ms=900_000).expires_at_ms > guard.opened.expires_at_ms
    guard.begin_payment()
    assert observer.state(trip, guard.opened.hold_id) == "PAYING"
    assert not closing.future.done()

    guard.start(ending).result()
    closing.result()
    assert observer.state(trip, guard.opened.hold_id) == state


@pytest.mark.needs("guards")
def test_close_waits_for_an_open_guard_only_until_its_timeout(connect, observer, trip):
    client = connect(close_timeout_ms=100, deadline_ms=NO_LIMIT_MS)
    guard = client.open("guard", trip=trip, seats=["1A"])
    guard.begin_payment()
    client.start("close").result()
    assert observer.state(trip, guard.opened.hold_id) == "PAYING"


@pytest.mark.needs("guards", "final-close")
def test_close_does_not_wait_for_the_guard_that_calls_it(connect, trip):
    client = connect(close_timeout_ms=NO_LIMIT_MS)
    assert client.close_in_guard(trip=trip, seats=["1A"]).hold_id


@pytest.mark.needs("guards")
def test_close_waits_for_the_release_of_a_guard(warm, connect, observer, proxies, trip):
    client, other = warm(), connect()
    guard = client.open("guard", trip=trip, seats=["1A"])
    key = id_bytes(guard.opened.hold_id)
    before = proxies.received(key).total()
    proxies.pause("requests")
    dropping = guard.start("drop")
    until(lambda: proxies.received(key).total() > before)
    closing = client.start("close")
    other.shard_of(trip=trip)
    assert not closing.future.done()

    proxies.resume()
    closing.result()
    assert observer.state(trip, guard.opened.hold_id) == "RELEASED"
    dropping.result()


@pytest.mark.needs("guards")
def test_close_gives_up_on_background_work_after_a_deadline(warm, observer, trip):
    client = warm(deadline_ms=600, close_timeout_ms=NO_LIMIT_MS)
    observer.order_fault(scope={"trip_id": trip}, lose_answers={})
    assert client.child("guard").error("open", trip=trip, seats=["1A"]).kind == "unknown"
    # The guard would go on resending the hold for ten minutes.
    client.close()


def test_a_client_that_is_garbage_collected_releases_its_connections(warm, proxies, trip):
    client = warm()
    assert proxies.connections_with(trip.encode())

    def is_released():
        client.discard()
        return not proxies.connections_with(trip.encode())

    until(is_released)

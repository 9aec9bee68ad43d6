"""Leader routing, pipelining and backpressure."""

import pytest

from harness.observer import id_bytes, new_id
from harness.waiting import until, until_committed


def start_holds(client, proxies, trip, count):
    """Returns the calls, and a function that counts them on the stream that has the most."""
    ids = [new_id() for _ in range(count)]
    request = {"trip": trip, "zone": "Standing", "quantity": 1}
    calls = [client.start("hold_quantity", **request, hold_id=it) for it in ids]
    keys = [id_bytes(it) for it in ids]
    return calls, lambda: max(sum(key in body for key in keys) for body in proxies.streams())


@pytest.fixture
def unhurried(connect, observer, proxies, trips):
    """A client with a hedge delay of seconds, so that a slow machine causes no second attempt.

    That delay is four times the average latency, so the proxies delay all replies.
    """
    client = connect()
    for trip in trips:
        client.warm_up(trip)
    proxies.delay(0.4)
    calls, _ = start_holds(client, proxies, trips[-1], 30)
    for call in calls:
        call.result()
    # Those calls were overdue, which has opened the circuit breakers.
    until(lambda: routes(client, proxies, trips) == leaders(observer, trips))
    return client


def routes(client, proxies, trips):
    """Makes a call for each trip, and returns the nodes that it was sent to."""
    markers = {new_id(): trip for trip in trips}
    calls = [
        client.start("hold", trip=trip, seats=["none"], reference=marker)
        for marker, trip in markers.items()
    ]
    for call in calls:
        assert call.error().kind == "refused"
    return [proxies.nodes_that_received(marker.encode()) for marker in markers]


def leaders(observer, trips):
    return [{observer.leader(trip)} for trip in trips]


def test_the_client_computes_the_shard_of_a_trip(client, observer, unique):
    # XXH3 has different code paths for these lengths.
    for length in (2, 7, 15, 30, 70, 128):
        trip = observer.open_trip((unique * 11)[:length], rows=1)
        assert client.shard_of(trip=trip).shard == observer.shard(trip)


def test_requests_go_only_to_the_leader_and_follow_it(unhurried, observer, proxies, trips):
    def assert_direct(terms):
        found, expected = routes(unhurried, proxies, trips * 3), leaders(observer, trips) * 3
        # After an election that the scenario has not asked for, a call has to find the leader.
        assert found == expected or observer.terms() != terms

    assert_direct(observer.terms())

    observer.move_leader(trips[0])
    terms = observer.terms()
    # A read that was forwarded would not teach the client the new leader.
    for read in [unhurried.start("get_trip", trip=trip) for trip in trips]:
        read.result()
    assert_direct(terms)

    observer.move_leader(trips[0])
    unhurried.hold(trip=trips[0], seats=["1A"])
    assert observer.taken(trips[0]) == {"1A": "HELD"}


def test_commands_share_streams_and_do_not_wait_for_each_other(unhurried, observer, proxies, trips):
    proxies.pause("replies")
    calls, most_on_one_stream = start_holds(unhurried, proxies, trips[0], 100)
    until(most_on_one_stream, lambda count: count >= 25)
    proxies.resume()
    assert len({call.result().fence for call in calls}) == 100
    assert observer.trip(trips[0]).totals.held == 100


def test_each_reply_reaches_its_own_caller(client, observer, trips):
    seats = [f"{row}{letter}" for row in range(1, 7) for letter in "ABCD"]
    requests = [(trip, seat) for seat in seats for trip in trips for _ in range(2)]
    calls = [(trip, seat, client.start("hold", trip=trip, seats=[seat])) for trip, seat in requests]
    granted = []
    for trip, seat, call in calls:
        outcome = call.outcome()
        if outcome.failed:
            assert (outcome.code, outcome.blocking) == ("SEAT_TAKEN", [seat])
        else:
            stored = observer.get_hold(trip, outcome.hold_id)
            assert (stored.seats, stored.fence) == ([seat], outcome.fence)
            granted.append((trip, seat))
    assert sorted(granted) == sorted(set(requests))


def test_commands_beyond_the_window_wait(warm, observer, proxies, trip):
    client = warm(window=4)
    proxies.pause("replies")
    calls, most_on_one_stream = start_holds(client, proxies, trip, 40)
    # The driver answers this only after it has read the holds.
    client.shard_of(trip=trip)
    until_committed(lambda: most_on_one_stream() >= 4)
    # The window applies to each stream. Overdue attempts are repeated on other streams.
    assert most_on_one_stream() <= 4
    proxies.resume()
    assert len({call.result().hold_id for call in calls}) == 40
    assert observer.trip(trip).totals.held == 40

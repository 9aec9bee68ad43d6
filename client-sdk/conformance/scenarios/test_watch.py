"""Watches and their resumption."""

import uuid

import pytest

from harness.workloads import PERSISTENT


def test_a_watch_has_a_snapshot_and_then_every_change(client, observer, proxies, trip):
    observer.hold(trip, "1A")
    watch = client.open("watch", trip=trip)
    snapshot = watch.next()
    assert (snapshot.kind, snapshot.version) == ("SNAPSHOT", observer.trip(trip).version)
    hold_id = observer.hold(trip, "2A")
    events = [watch.next()]

    # The client misses these changes and has to ask for them.
    proxies.pause("replies")
    observer.release(trip, hold_id)
    observer.hold(trip, "3A")
    proxies.cut()
    events += [watch.next(), watch.next()]
    assert [event.kind for event in events] == ["HELD", "RELEASED", "HELD"]
    assert [event.version - snapshot.version for event in events] == [1, 2, 3]


def test_another_client_resumes_a_watch(client, connect, observer, trip):
    watch = client.open("watch", trip=trip)
    last = watch.next()
    assert last.incarnation == observer.trip(trip).incarnation
    watch.close()
    observer.hold(trip, "1A")
    position = {"from_version": last.version, "incarnation": last.incarnation}
    event = connect().open("watch", trip=trip, **position).next()
    assert (event.kind, event.version) == ("HELD", last.version + 1)


@pytest.fixture
def delete(observer, trip):
    fields = {"trip_id": trip, "command_id": uuid.uuid4().bytes, "force": True}
    return lambda: observer.call("Management/DeleteTrip", **fields)


def test_a_watch_ends_with_its_trip(client, trip, delete):
    watch = client.open("watch", trip=trip)
    watch.next()
    delete()
    assert watch.next().kind == "DELETED"
    error = watch.error("next")
    assert (error.kind, error.code) == ("refused", "TRIP_NOT_FOUND")


def test_a_resumed_watch_notices_a_reopened_trip(client, observer, trip, delete):
    observer.hold(trip, "1A")
    old = observer.trip(trip)
    delete()
    observer.open_trip(trip)
    watch = client.open("watch", trip=trip, from_version=old.version, incarnation=old.incarnation)
    event, new = watch.next(), observer.trip(trip)
    assert new.version < old.version
    assert (event.kind, event.version, event.incarnation) == (
        "SNAPSHOT",
        new.version,
        new.incarnation,
    )


@pytest.mark.parametrize("outage", ["refuse", "blackhole"])
def test_only_a_watch_with_a_maximum_outage_fails(connect, observer, proxies, trip, outage):
    client = connect(**PERSISTENT)
    unlimited = client.open("watch", trip=trip)
    version = unlimited.next().version

    limited = client.child("watch")
    # A busy machine can need longer than the limit for the snapshot, which is an outage too.
    error = limited.start("open", trip=trip, max_outage_ms=1_000).outcome()
    if not error.failed:
        error = limited.start("next").outcome()
    getattr(proxies, outage)()
    waiting = unlimited.start("next")
    if not error.failed:
        error = limited.error("next")
    assert (error.kind, error.code) == ("unavailable", "UNAVAILABLE")
    observer.hold(trip, "1A")
    proxies.resume()
    assert (waiting.result().kind, waiting.result().version) == ("HELD", version + 1)

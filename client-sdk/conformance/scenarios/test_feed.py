"""The change feed and consumer groups."""

import itertools
import time

from harness.waiting import until


def changes_of(trips, batch):
    return [(it["trip"], it["kind"], it["seats"]) for it in batch.changes if it["trip"] in trips]


def next_for(consumer, trip):
    """Returns the next delivery about `trip`, and commits other trips' changes."""
    while not changes_of([trip], delivery := consumer.next()):
        consumer.commit(shard=delivery.shard)
    return delivery


def owners(observer, group):
    """The member that has each leased shard."""
    states, now_ms = observer.groups(group), time.time() * 1000
    return {shard: it.consumer for shard, it in states.items() if it.lease_until_ms > now_ms}


def test_a_tail_reads_all_shards_and_resumes_from_its_offsets(client, connect, observer, trips):
    tail = client.open("tail", start="end")
    for seat in ("1A", "2A"):
        for trip in trips:
            observer.hold(trip, seat)
        seen = []
        while len(seen) < len(trips):
            seen += changes_of(trips, batch := tail.next())
        assert sorted(seen) == sorted((trip, "HELD", [seat]) for trip in trips)
        tail.close()
        tail = connect().open("tail", offsets=batch.offsets)


def test_a_tail_can_start_at_the_oldest_change(client, trip):
    first = client.open("tail", start="oldest").next().changes[0]
    assert (first["offset"], first["kind"]) == (0, "OPENED")


def test_a_group_redelivers_what_is_not_committed(client, connect, observer, trip):
    group = {"group": trip, "start": "end", "lease_ms": 600_000, "max_changes": 1}
    consumer, shard = client.open("consumer", **group), observer.shard(trip)
    until(lambda: shard in owners(observer, trip))
    observer.hold(trip, "1A")
    observer.hold(trip, "2A")

    first = next_for(consumer, trip)
    assert changes_of([trip], first) == [(trip, "HELD", ["1A"])]
    consumer.abandon(shard=shard)
    assert next_for(consumer, trip) == first
    consumer.commit(shard=shard)
    second = next_for(consumer, trip)
    assert changes_of([trip], second) == [(trip, "HELD", ["2A"])]
    assert first.changes[0]["offset"] < observer.groups(trip)[shard].offset
    assert observer.groups(trip)[shard].offset <= second.changes[0]["offset"]

    # The lease outlasts the scenario unless closing gives it up.
    consumer.close()
    assert next_for(connect().open("consumer", **group), trip) == second


def test_a_commit_fails_after_a_reset_and_the_consumer_follows(client, observer, trip):
    consumer = client.open("consumer", group=trip, start="end", lease_ms=30_000)
    shard = observer.shard(trip)
    until(lambda: shard in owners(observer, trip))
    observer.hold(trip, "1A")
    delivery = next_for(consumer, trip)
    reset = {"action": "GROUP_ACTION_RESET", "cursor": {"offset": delivery.changes[0]["offset"]}}
    observer.call("Feed/UpdateGroup", shard=shard, group=trip, **reset)
    error = consumer.error("commit", shard=shard)
    assert (error.kind, error.code) == ("refused", "GROUP_FENCED")
    assert changes_of([trip], next_for(consumer, trip)) == [(trip, "HELD", ["1A"])]


def test_members_of_different_sdks_share_a_group(driver, drivers, connect_with, observer, trips):
    """The next driver joins, gets its share, and takes over when the first one leaves."""
    following = dict(itertools.pairwise([*drivers.values(), *drivers.values()]))[driver]
    name = trips[0]
    group = {"group": name, "start": "end", "lease_ms": 2_000}
    first = connect_with(driver).open("consumer", **group)
    until(lambda: len(owners(observer, name)) == len(trips))
    second = connect_with(following).open("consumer", **group)

    def is_shared():
        found = owners(observer, name)
        return len(found) == len(trips) and len(set(found.values())) == 2

    until(is_shared)
    first.close()
    for trip in trips:
        observer.hold(trip, "1A")
    seen = set()
    while len(seen) < len(trips):
        delivery = second.next()
        seen |= {trip for trip, _, _ in changes_of(trips, delivery)}
        second.start("commit", shard=delivery.shard).outcome()
    assert len(set(owners(observer, name).values())) == 1

"""Feed reads and consumer groups."""

import pytest

from harness.client import invalid, not_found, ok, refused, unique


@pytest.fixture
def shard(trip):
    [listed] = ok(trip.gateway.get("trips", prefix=trip.id))
    return f"feed/shards/{listed['shard']}"


def test_read_by_offset_and_time(trip, shard):
    def read(start, **query):
        return ok(trip.gateway.get(shard, start=start, **query))

    start = read("end")["next_offset"]
    trip.book("1A", reference="order-1")
    changes = read(start)["changes"]
    assert [change["offset"] for change in changes] == list(range(start, start + len(changes)))
    held, confirmed = (change for change in changes if change["trip_id"] == trip.id)
    assert {"kind": "held", "seats": ["1A"], "reference": "order-1"}.items() <= held.items()
    assert read(held["offset"], limit=1)["changes"] == [held]
    assert confirmed in read(confirmed["at"])["changes"]
    invalid(trip.gateway.get(shard, start="yesterday"))
    not_found(trip.gateway.get("feed/shards/2"))


def test_consumer_group(trip, shard):
    gateway, name = trip.gateway, unique("group")
    path = f"{shard}/groups/{name}"

    def listed():
        return [g for feed in ok(gateway.get("feed")) for g in feed["groups"] if g["name"] == name]

    first = ok(gateway.post(f"{path}/claim", consumer="a", start="end"))
    refused(gateway.post(f"{path}/claim", consumer="b"), 409, "GROUP_FENCED")
    trip.book("1A")
    assert listed()[0]["lag"] >= 2
    commit = {"consumer": "a", "epoch": first["epoch"], "offset": first["offset"] + 1}
    ok(gateway.post(f"{path}/commit", **commit, lease_ms=0))
    assert ok(gateway.post(f"{path}/claim", consumer="b"))["offset"] == commit["offset"]
    refused(gateway.post(f"{path}/commit", **commit), 409, "GROUP_FENCED")
    assert ok(gateway.post(f"{path}/reset", to=first["offset"]))["offset"] == first["offset"]
    ok(gateway.delete(path))
    assert listed() == []
    not_found(gateway.delete(path))


def test_groups_of_sinks_need_the_manage_scope(sqlite_shop, shard):
    booker = sqlite_shop.public.bearer(sqlite_shop.api_key("book"))
    path = f"{shard}/groups/sink.crm"
    refused(booker.post(f"{path}/claim", consumer="a"), 403, "FORBIDDEN")
    refused(booker.post(f"{path}/commit", consumer="a", epoch=1, offset=0), 403, "FORBIDDEN")


def test_feed_and_snapshot_place_a_booking_after_a_stop_is_inserted(sqlite_shop, trip, shard):
    ok(trip.delete())
    start = ok(trip.gateway.get(shard, start="end"))["next_offset"]
    sqlite_shop.trip(trip_id=trip.id)
    booking = trip.book("1A", from_stop=0, to_stop=1)
    before = ok(trip.get("seats"))
    ok(trip.post("update", stops=[{"name": "Depot"}, *before["stops"]]))
    changes = ok(trip.gateway.get(shard, start=start))["changes"]
    opened, _, confirmed, updated = (c for c in changes if c["trip_id"] == trip.id)
    free = [seat | {"state": "free"} for seat in before["seats"]]
    assert opened["definition"]["layout"]["seats"] == free
    assert (confirmed["state"], confirmed["fence"]) == ("sold", booking["fence"])
    assert updated["definition"]["stop_mapping"] == [1, 2, 3]
    snapshot = ok(trip.get("snapshot"))
    assert updated["definition"]["stops"] == snapshot["stops"]
    [owner] = snapshot["owners"]
    assert {"seats": ["1A"], "from_stop": 1, "to_stop": 2, "state": "sold"}.items() <= owner.items()

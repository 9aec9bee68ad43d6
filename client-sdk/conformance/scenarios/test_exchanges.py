"""A booking changes in one step."""

import pytest

from harness.observer import TRAVEL_DAY_MS, new_id


@pytest.fixture
def old(observer, unique):
    """A booking of 1A and 1B."""
    trip = observer.open_train(f"{unique}-old", TRAVEL_DAY_MS)
    return {"trip": trip, "hold_id": observer.book(trip, "1A", "1B")}


def links(replaces=(), replaced_by=()):
    return {"replaces": list(replaces), "replaced_by": list(replaced_by), "rebooked": False}


def feed_changes(tail, trip, count):
    found = []
    while len(found) < count:
        found += [it for it in tail.next().changes if it["trip"] == trip]
    return found


def test_an_exchange_between_trips_links_both_bookings(client, observer, old, trip):
    tail = client.open("tail", start="end")
    held = client.hold_exchange(trips=[trip], seats=["2A"], replaces=[old])
    assert (held.state, held.parts, held.replaces) == ("HELD", {trip: ["2A"]}, [old])
    assert (client.get_hold(**old).state, client.get_hold(**old).exchange) == ("CONFIRMED", None)

    bundle = {"trip": trip, "bundle_id": held.bundle_id}
    assert client.begin_bundle_payment(**bundle).state == "PAYING"
    assert client.confirm_bundle(**bundle).state == "CONFIRMED"
    assert (observer.taken(old["trip"]), observer.taken(trip)) == ({}, {"2A": "SOLD"})
    new = {"trip": trip, "hold_id": held.bundle_id}
    assert client.get_hold(**new).exchange == links(replaces=[old])
    ended = client.get_hold(**old)
    assert (ended.state, ended.exchange) == ("CANCELLED", links(replaced_by=[new]))
    assert client.get_bundle(**bundle).replaces == [old]
    (change,) = feed_changes(tail, old["trip"], 1)
    assert (change["kind"], change["exchange"]) == ("CANCELLED", links(replaced_by=[new]))


def test_an_exchange_on_one_trip_keeps_a_seat(client, observer, old):
    trip = old["trip"]
    watch, tail = client.open("watch", trip=trip), client.open("tail", start="end")
    version = watch.next().version
    held = client.hold_exchange(trips=[trip], seats=["1B", "1C"], replaces=[old])
    assert held.parts == {trip: ["1B", "1C"]}
    assert observer.taken(trip) == {"1A": "SOLD", "1B": "SOLD", "1C": "HELD"}
    client.confirm_bundle(trip=trip, bundle_id=held.bundle_id)
    assert observer.taken(trip) == {"1B": "SOLD", "1C": "SOLD"}

    versions = range(version + 1, observer.trip(trip).version + 1)
    fed, watched = feed_changes(tail, trip, len(versions)), [watch.next() for _ in versions]
    expected = [(it["kind"], number) for it, number in zip(fed, versions, strict=True)]
    assert [(it.kind, it.version) for it in watched] == expected
    assert [(it["kind"], it["seats"]) for it in [fed[0], *fed[-4:]]] == [
        ("HELD", ["1C"]),
        ("RELEASED", ["1C"]),
        ("CANCELLED", ["1A", "1B"]),
        ("HELD", ["1B", "1C"]),
        ("CONFIRMED", ["1B", "1C"]),
    ]
    assert fed[-1]["exchange"] == links(replaces=[old])


def test_one_of_two_exchanges_of_a_booking_succeeds(client, connect, observer, old, trip):
    held = [client.hold_exchange(trips=[trip], seats=[it], replaces=[old]) for it in ("1A", "2A")]
    calls = [
        sender.start("confirm_bundle", trip=trip, bundle_id=it.bundle_id)
        for sender, it in zip((client, connect()), held, strict=True)
    ]
    booked, refusal = sorted((call.outcome() for call in calls), key=lambda it: it.failed)
    assert (booked.failed, refusal.failed) == (False, True), (booked, refusal)
    assert refusal.code in ("VERSION_MISMATCH", "HOLD_CANCELLED")
    assert observer.taken(trip) == dict.fromkeys(booked.parts[trip], "SOLD")
    assert observer.taken(old["trip"]) == {}


def test_a_released_exchange_changes_nothing(client, observer, old, trip):
    before = client.get_hold(**old)
    held = client.hold_exchange(trips=[old["trip"], trip], seats=["1B", "1C"], replaces=[old])
    assert client.release_bundle(trip=trip, bundle_id=held.bundle_id).state == "RELEASED"
    after = client.get_hold(**old)
    for field in ("state", "seats", "fence", "revision", "exchange"):
        assert getattr(after, field) == getattr(before, field)
    assert observer.taken(old["trip"]) == {"1A": "SOLD", "1B": "SOLD"}
    assert observer.taken(trip) == {}


def test_an_exchange_in_one_call_is_replayed_in_every_sdk(
    client, connect_with, drivers, observer, old, trip
):
    request = {"trips": [trip], "seats": ["1A"], "bundle_id": new_id()}
    read = client.get_hold(**old)
    guarded = old | {"fence": read.fence, "if_revision": read.revision}
    booked = client.exchange(**request, replaces=[guarded])
    assert booked.state == "CONFIRMED"
    # A process that reads the cancelled booking again no longer has its revision.
    for other in drivers.values():
        assert connect_with(other).exchange(**request, replaces=[old]) == booked
    assert (observer.taken(old["trip"]), observer.taken(trip)) == ({}, {"1A": "SOLD"})

    client.cancel_bundle(trip=trip, bundle_id=booked.bundle_id)
    replay = client.error("exchange", **request, replaces=[old])
    assert (replay.code, replay.superseded) == ("HOLD_CANCELLED", True)


def test_an_exchange_checks_the_booking_that_was_read(client, observer, old, trip):
    read = client.get_hold(**old)
    client.swap(**old, give=["1A"], take=["1C"])
    guards = {
        "HOLD_FENCED": {"fence": read.fence},
        "VERSION_MISMATCH": {"if_revision": read.revision},
    }
    for code, guard in guards.items():
        refusal = client.error("exchange", trips=[trip], seats=["1A"], replaces=[old | guard])
        assert (refusal.code, refusal.trip) == (code, old["trip"])
    assert observer.taken(trip) == {}


def test_one_of_a_party_moves_to_a_blocked_seat(client, observer, old, trip):
    client.block(trip=trip, seats=["3A"])
    request = {"trips": [trip], "seats": ["3A"], "replaces": [old | {"seats": ["1B"]}]}
    assert client.error("exchange", **request).code == "SEAT_TAKEN"
    client.exchange(**request, take_blocked=True)
    assert (observer.taken(old["trip"]), observer.taken(trip)) == ({"1A": "SOLD"}, {"3A": "SOLD"})


def test_two_parties_trade_seats_in_a_batch(client, observer, old):
    trip = old["trip"]
    other = {"trip": trip, "hold_id": observer.book(trip, "1C", "1D")}
    swaps = [
        {"hold_id": old["hold_id"], "give": ["1B"], "take": ["1C"]},
        {"hold_id": other["hold_id"], "give": ["1C"], "take": ["1B"]},
    ]
    fences = client.batch(trip=trip, swaps=swaps).fences
    traded = [client.get_hold(**it) for it in (old, other)]
    assert [sorted(it.seats) for it in traded] == [["1A", "1C"], ["1B", "1D"]]
    assert [it.fence for it in traded] == fences

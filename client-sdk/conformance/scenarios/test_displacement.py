"""A booking outlives its seat."""

import pytest

from harness.observer import id_bytes

STOPS = ["Ash", "Birch", "Cedar", "Dale"]
ROWS = [["1A", "1B"]]
ONE_SEAT = [["1A"]]


@pytest.fixture
def coach(client, unique):
    client.open_trip(trip=unique, rows=ROWS, stops=STOPS)
    return unique


def book(client, trip, *seats, **fields):
    booking = {"trip": trip, "hold_id": client.hold(trip=trip, seats=seats, **fields).hold_id}
    client.confirm(**booking)
    return booking


def ride(quantity=1, **fields):
    """Of a party that was sold the whole trip."""
    sold = {"from_stop": "Ash", "to_stop": "Dale", "quantity": quantity}
    served = {"legs": [0, 3], "shortened": False, "missing": [], "displaced": False}
    return sold | served | {"groups": [["Standard", quantity]], "other_zones": []} | fields


WITHOUT_SEAT = ride(missing=[[[0, 3], 1]], displaced=True)


def test_a_displaced_booking_gets_the_next_seat_that_becomes_free(client, observer, coach):
    seated, displaced = book(client, coach, "1A"), book(client, coach, "1B")
    fence = client.get_hold(**displaced).fence
    swap = {"trip": coach, "rows": ONE_SEAT}
    plan = client.preview_update(**swap)
    assert (plan.displaced, plan.ends_if_forced, plan.only_shortened) == (1, 1, 0)
    kept = {"is_kept": True, "ends_if_forced": True, "new_ride": WITHOUT_SEAT, "new_segments": []}
    assert plan.moves == [{"hold_id": displaced["hold_id"]} | kept]
    assert client.error("update_trip", **swap).code == "BOOKINGS_AFFECTED"

    receipt = client.update_trip(**swap, displace=True)
    assert (receipt.displaced, receipt.ended) == (1, 0)
    hold = client.get_hold(**displaced)
    assert (hold.state, hold.seats, hold.ride) == ("CONFIRMED", [], WITHOUT_SEAT)
    assert client.get_trip(trip=coach).displaced == [1, 1]
    assert client.list_holds(trip=coach, displaced=True).hold_ids == [displaced["hold_id"]]

    client.cancel(**seated)
    hold = client.get_hold(**displaced)
    assert (hold.seats, hold.ride, hold.fence) == (["1A"], None, fence)
    assert client.get_trip(trip=coach).displaced == [0, 0]
    assert client.list_holds(trip=coach, displaced=True).hold_ids == []
    assert observer.taken(coach) == {"1A": "SOLD"}


@pytest.mark.parametrize(("displace", "state"), [(False, "CANCELLED"), (True, "CONFIRMED")])
def test_force_ends_a_booking_without_a_place_unless_it_may_displace(
    client, coach, displace, state
):
    book(client, coach, "1A")
    booking = book(client, coach, "1B")
    client.update_trip(trip=coach, rows=ONE_SEAT, force=True, displace=displace)
    assert client.get_hold(**booking).state == state


def test_a_payment_in_progress_is_confirmed_without_a_seat(client, coach):
    book(client, coach, "1A")
    paying = {"trip": coach, "hold_id": client.hold(trip=coach, seats=["1B"]).hold_id}
    client.begin_payment(**paying)
    client.update_trip(trip=coach, rows=ONE_SEAT, displace=True)
    confirmed = client.confirm(**paying)
    assert (confirmed.places["seats"], confirmed.ride) == ([], WITHOUT_SEAT)


def test_a_party_uses_another_zone_once_staff_allow_it(client, coach):
    party = book(client, coach, "1A", "1B")
    client.update_trip(trip=coach, rows=ONE_SEAT, standing=5, displace=True)
    hold = client.get_hold(**party)
    assert (hold.seats, hold.ride) == (["1A"], ride(2, missing=[[[0, 3], 1]], displaced=True))

    receipt = client.update_trip(trip=coach, other_zones=[["Standard", "Standing"]])
    assert (receipt.displaced, receipt.seated) == (0, 1)
    hold = client.get_hold(**party)
    assert hold.ride == ride(2, other_zones=["Standing"])
    assert sorted(hold.segments, key=len) == [
        {"seats": ["1A"], "legs": [0, 3]},
        {"seats": [], "legs": [0, 3], "zone": "Standing", "quantity": 1},
    ]


def test_a_cancel_by_quantity_takes_those_without_a_place_first(client, coach):
    party = book(client, coach, "1A", "1B")
    client.update_trip(trip=coach, rows=ONE_SEAT, displace=True)
    assert client.cancel(**party, quantity=1).left == 1
    hold = client.get_hold(**party)
    assert (hold.seats, hold.ride) == (["1A"], None)


def test_a_shortened_ride_is_whole_again_when_the_line_reopens(client, coach):
    booking = book(client, coach, "1A")
    closure = {"trip": coach, "stops": STOPS[1:3]}
    assert client.preview_update(**closure).only_shortened == 1
    assert client.update_trip(**closure, shorten_rides=True).shortened == 1
    hold = client.get_hold(**booking)
    assert (hold.seats, hold.ride) == (["1A"], ride(legs=[0, 1], shortened=True))

    client.update_trip(trip=coach, stops=STOPS)
    hold = client.get_hold(**booking)
    assert (hold.seats, hold.ride, hold.booked_to_stop) == (["1A"], None, "")
    assert client.error("hold", trip=coach, seats=["1A"], from_stop="Cedar").code == "SEAT_TAKEN"


def test_a_block_takes_a_sold_seat_on_its_legs_until_it_is_lifted(client, observer, coach):
    booking = book(client, coach, "1A")
    book(client, coach, "1B")
    rules = observer.trip(coach).rules
    broken = {"trip": coach, "block": {"seats": ["1A"], "legs": [1, 2], "reason": "wet"}}
    assert client.error("update_trip", **broken).code == "BOOKINGS_AFFECTED"
    block_id = client.update_trip(**broken, displace=True).block_id
    (block,) = observer.call("Management/ListBlocks", trip_id=coach).blocks
    assert (block.block_id, block.seats, block.reason) == (id_bytes(block_id), ["1A"], "wet")
    hold = client.get_hold(**booking)
    assert hold.ride == ride(missing=[[[1, 2], 1]], displaced=True)
    assert hold.segments == [{"seats": ["1A"], "legs": legs} for legs in ([0, 1], [2, 3])]
    assert client.list_holds(trip=coach, displaced=True).hold_ids == [booking["hold_id"]]

    assert client.update_trip(trip=coach, unblock=[block_id]).seated == 1
    hold = client.get_hold(**booking)
    assert (hold.seats, hold.segments, hold.ride) == (["1A"], [], None)
    assert observer.trip(coach).rules == rules


def test_a_cancelled_trip_can_keep_its_bookings(client, observer, coach):
    booking = book(client, coach, "1A")
    receipt = client.cancel_trip(trip=coach, displace=True)
    assert (receipt.displaced, receipt.ended, observer.trip(coach).cancelled) == (1, 0, True)
    hold = client.get_hold(**booking)
    assert (hold.state, hold.seats, hold.ride["displaced"]) == ("CONFIRMED", [], True)
    assert client.cancel(**booking).left == 0


def test_a_watch_and_the_feed_show_a_displacement_as_a_swap(client, coach):
    book(client, coach, "1A")
    watch, tail = client.open("watch", trip=coach), client.open("tail", start="end")
    assert watch.next().kind == "SNAPSHOT"
    client.cancel_trip(trip=coach, displace=True)
    watched, fed = [vars(watch.next()) for _ in range(4)], []
    while len(fed) < 4:
        fed += [it for it in tail.next().changes if it["trip"] == coach]
    for changes in (watched, fed):
        swaps = [it["ride"] for it in changes if it["kind"] == "SWAPPED_OUT"]
        assert swaps == [None, WITHOUT_SEAT]


def test_each_command_can_require_the_revision_that_was_read(client, trip):
    def check(op, target, **fields):
        revision = client.get_hold(**target).revision
        refusal = client.error(op, **target, **fields, if_revision=revision + 1)
        assert refusal.code == "VERSION_MISMATCH", op
        getattr(client, op)(**target, **fields, if_revision=revision)
        return revision

    hold, other = (
        {"trip": trip, "hold_id": client.hold(trip=trip, seats=seats).hold_id}
        for seats in (["1A", "1B", "1C"], ["3A"])
    )
    check("release", other)
    check("extend", hold, ttl_ms=900_000)
    revisions = [
        check("begin_payment", hold),
        check("confirm", hold),
        check("swap", hold, give=["1A"], take=["2A"]),
        check("transfer", hold, buyer="bob"),
        check("cancel", hold, seats=["1B"]),
    ]
    assert revisions == sorted(set(revisions))
    # The fence would not notice the first cancel.
    second = client.error("cancel", **hold, seats=["1C"], if_revision=revisions[-1])
    assert second.code == "VERSION_MISMATCH"

"""The next departures, and moving a trip's passengers onto them."""

import pytest

from harness.observer import HOUR_MS, TRAVEL_DAY_MS


def at(hours):
    return TRAVEL_DAY_MS + hours * HOUR_MS


def test_departures_are_listed_by_stop_and_time(client, observer, unique):
    late, early, middle = (
        observer.open_train(f"{unique}-{n}", at(h)) for n, h in enumerate((4, 0, 2))
    )

    def trips(**fields):
        return [it["trip"] for it in client.list_departures(prefix=unique, **fields).departures]

    assert trips(from_stop="Ash") == [early, middle, late]
    assert trips(from_stop="Birch", after_ms=at(3), before_ms=at(5)) == [middle]
    assert trips(from_stop="Birch", to_stop="Ash") == []
    (found,) = client.list_departures(from_stop="Ash", to_stop="Birch", prefix=late).departures
    assert found == {
        "trip": late,
        "title": "Train",
        "legs": [0, 1],
        "from_stop": "Ash",
        "to_stop": "Birch",
        "departure_ms": at(4),
        "arrival_ms": at(5),
        "names_id": client.get_trip(trip=late).names_id,
    }
    assert client.error("list_departures", from_stop="").kind == "invalid"


@pytest.fixture
def trains(observer, unique):
    return [observer.open_train(f"{unique}-{hours}", at(hours)) for hours in (0, 2)]


def book(client, trip, seats, **fields):
    hold_id = client.hold(trip=trip, seats=seats, **fields).hold_id
    client.confirm(trip=trip, hold_id=hold_id)
    return hold_id


def test_the_passengers_of_a_cancelled_train_move_as_planned(client, observer, trains):
    cancelled, later = trains
    party = {"buyer": "ada", "reference": "order-17", "from_stop": "Birch", "to_stop": "Cedar"}
    hold_id = book(client, cancelled, ["1A", "1B"], **party)
    observer.book(later, "1A", "1B")
    client.cancel_trip(trip=cancelled, displace=True)

    ride = {"trip": later, "hold_id": None, "seats": ["1C", "1D"], "other_zones": []}
    ride |= {"departure_ms": at(3), "arrival_ms": at(4), "later_by_ms": 2 * HOUR_MS}
    ride |= {"missed_trips": []}
    planned = party | {"hold_id": hold_id, "quantity": 2, "left": None, "new_ride": ride}
    assert client.rebook(trip=cancelled, to_trips=[later], dry_run=True).bookings == [planned]
    assert observer.taken(later).keys() == {"1A", "1B"}

    result = client.rebook(trip=cancelled, to_trips=[later])
    new = {"trip": later, "hold_id": result.bookings[0]["new_ride"]["hold_id"]}
    assert (result.bookings, result.remaining) == ([planned | {"new_ride": ride | new}], 0)
    old, moved = {"trip": cancelled, "hold_id": hold_id}, client.get_hold(**new)
    assert (moved.state, moved.buyer, moved.reference) == ("CONFIRMED", "ada", "order-17")
    assert moved.exchange == {"replaces": [old], "replaced_by": [], "rebooked": True}
    assert client.get_hold(**old).exchange == {
        "replaces": [],
        "replaced_by": [new],
        "rebooked": True,
    }
    assert client.rebook(trip=cancelled, to_trips=[later]).bookings == []


def test_a_selected_booking_is_left_if_no_target_serves_its_ride(client, observer, trains, unique):
    selected = book(client, trains[0], ["1A"])
    book(client, trains[0], ["1B"])
    client.open_trip(trip=unique, rows=[["1A"]], stops=["Dale", "Elm"])
    (left,) = client.rebook(trip=trains[0], to_trips=[unique], hold_ids=[selected]).bookings
    assert (left["hold_id"], left["left"], left["new_ride"]) == (selected, "NOT_SERVED", None)
    assert observer.state(trains[0], selected) == "CONFIRMED"


def test_without_targets_the_next_departures_are_suggested(client, observer, unique):
    # The trains of other scenarios must not serve this ride.
    stops = [f"{unique}-{end}" for end in ("north", "south")]
    first, second = (f"{unique}-{hours}" for hours in (0, 2))
    for trip, hours in ((first, 0), (second, 2)):
        times = [{"departure_ms": at(hours)}, {"arrival_ms": at(hours + 1)}]
        observer.open_trip(
            trip, stops=[{"name": it} | time for it, time in zip(stops, times, strict=True)]
        )
    hold_id = observer.book(first, "1A")
    suggested = client.rebook(trip=first, all=True).suggestions
    assert suggested == client.list_departures(from_stop=stops[0], prefix=second).departures
    assert [it["trip"] for it in suggested] == [second]
    assert observer.state(first, hold_id) == "CONFIRMED"

"""Changes to a trip that is under way."""

import time

import pytest

STOPS = ["Ash", "Birch", "Cedar", "Dale"]


def departures(*hours):
    return [int((time.time() + 3600 * hour) * 1000) for hour in hours]


@pytest.fixture
def coach(client, unique):
    """Has left Ash and Birch."""
    client.open_trip(trip=unique, rows=[["1A", "1B"]], stops=STOPS)
    client.update_trip(trip=unique, stops=STOPS, departures_ms=departures(-2, -1, 1, 2))
    return unique


def book(client, trip, seat, legs):
    """Books the ride as before the departure."""
    client.update_trip(trip=trip, departed_stops=0)
    booking = {"trip": trip, "hold_id": client.hold(trip=trip, seats=[seat], legs=legs).hold_id}
    client.confirm(**booking)
    client.update_trip(trip=trip, departed_stops=2)
    return booking


def test_the_progress_follows_the_times_and_is_corrected_in_both_directions(client, coach):
    assert client.get_trip(trip=coach).departed_stops == 2
    for stops in (0, 3):
        client.update_trip(trip=coach, departed_stops=stops)
        assert client.get_trip(trip=coach).departed_stops == stops
    assert client.error("update_trip", trip=coach, departed_stops=5).kind == "invalid"


def test_a_delay_leaves_past_departures_alone(client, observer, coach):
    later = departures(1, 2, 4, 5)
    client.update_trip(trip=coach, stops=STOPS, departures_ms=later, keep_past_departures=True)
    assert client.get_trip(trip=coach).departed_stops == 2
    assert [stop.departure_ms for stop in observer.trip(coach).stops][2:] == later[2:]


def test_a_ride_that_is_over_is_not_sold(client, coach):
    assert client.error("hold", trip=coach, seats=["1A"], legs=[0, 1]).code == "SALE_CLOSED"
    client.hold(trip=coach, seats=["1A"], legs=[0, 2])


def test_a_ride_that_is_over_takes_no_seat_of_a_new_vehicle(client, coach):
    arrived, aboard = book(client, coach, "1A", [0, 1]), book(client, coach, "1B", [0, 3])
    swapped = client.update_trip(trip=coach, rows=[["X"]])
    assert (swapped.ended, swapped.rides_over) == (0, 1)
    holds = [client.get_hold(**booking) for booking in (arrived, aboard)]
    assert [(it.seats, it.former_places) for it in holds] == [(["1A"], True), (["X"], False)]


def test_an_early_end_shortens_a_booking_only_on_request(client, coach):
    booking = book(client, coach, "1A", [0, 3])
    end = {"trip": coach, "stops": STOPS[:3], "departures_ms": departures(-2, -1, 1)}
    assert client.error("update_trip", **end).code == "BOOKINGS_AFFECTED"
    assert client.update_trip(**end, shorten_rides=True).shortened == 1
    hold = client.get_hold(**booking)
    assert (hold.state, hold.seats, hold.booked_to_stop) == ("CONFIRMED", ["1A"], "Dale")


def test_a_trip_that_never_departed_has_no_ride_that_is_over(client, coach):
    book(client, coach, "1A", [0, 1])
    assert client.cancel_trip(trip=coach).rides_over == 1
    client.cancel_trip(trip=coach, not_departed=True)
    assert client.get_trip(trip=coach).departed_stops == 0


@pytest.mark.parametrize(("ran", "rides_over"), [({"ran": True}, 1), ({"not_departed": True}, 0)])
def test_a_cancel_after_the_arrival_must_say_whether_the_trip_ran(client, unique, ran, rides_over):
    client.open_trip(trip=unique, rows=[["1A"]], stops=STOPS)
    client.confirm(trip=unique, hold_id=client.hold(trip=unique, seats=["1A"]).hold_id)
    client.update_trip(trip=unique, stops=STOPS, departures_ms=departures(-4, -3, -2, -1))
    assert client.error("cancel_trip", trip=unique).code == "INVALID_ARGUMENT"
    assert client.cancel_trip(trip=unique, **ran).rides_over == rides_over


def test_a_patch_changes_only_what_it_names(client, observer, coach):
    def patch(**fields):
        client.update_trip(trip=coach, stop_patches=[fields])
        return observer.trip(coach)

    before = observer.trip(coach)
    late = before.stops[2].departure_ms + 600_000
    delayed = patch(stop="Cedar", expected_departure_ms=late, no_boarding=True).stops
    assert (delayed[2].expected_departure_ms, delayed[2].no_boarding) == (late, True)
    assert delayed[3].expected_departure_ms == before.stops[3].departure_ms + 600_000

    delayed[2].platform = "4"
    after = patch(index=2, platform="4")
    assert (after.stops, after.rules) == (delayed, before.rules)

    # Zero values are changes too.
    cleared = patch(stop="Cedar", expected_departure_ms=0, platform="", no_boarding=False)
    assert cleared.stops[2] == before.stops[2]
    assert patch(index=0, platform="1").stops[0].platform == "1"
    unknown = [{"stop": "Elm", "platform": "1"}]
    assert client.error("update_trip", trip=coach, stop_patches=unknown).kind == "invalid"


def test_a_missing_trip_is_refused_as_without_the_option(client, unique):
    assert client.error("cancel_trip", trip=unique, not_departed=True).code == "TRIP_NOT_FOUND"

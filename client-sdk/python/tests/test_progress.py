"""A trip's progress in reads, plans and the feed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

import seatgrid as sg
from seatgrid import Layout, Row, Stop, TripUpdate

NOW, HOUR = datetime.now(UTC).replace(microsecond=0), timedelta(hours=1)
TIMES = (NOW - 2 * HOUR, NOW - HOUR, NOW + HOUR, NOW + 2 * HOUR)
STOPS = tuple(Stop(name, time, time) for name, time in zip("ABCD", TIMES, strict=True))


@pytest.fixture
def trip(client, name):
    client.open_trip(name, Layout([Row(["1A", "1B"])]), stops=STOPS)
    return name


def test_a_plan_has_the_departures_that_it_keeps_or_reopens(client, trip):
    progress = client.get_trip(trip).progress
    assert (progress.last_stop_left, progress.left_at, progress.corrected) == (1, TIMES, False)
    assert (progress.has_left(2), progress.at(TIMES[2]).has_left(2)) == (False, True)
    assert progress.at(TIMES[0] - HOUR).last_stop_left is None

    times = zip(STOPS, (time + 3 * HOUR for time in TIMES), strict=True)
    late = [replace(it, expected_arrival=time, expected_departure=time) for it, time in times]
    plan = client.preview_update(trip, TripUpdate(stops=late))
    assert (plan.kept_departures, plan.stops) == (2, (*STOPS[:2], *late[2:]))
    plan = client.preview_update(trip, TripUpdate(stops=late, departed_stops=0))
    assert (plan.reopened_stops, plan.progress.departed_stops) == ((0, 1), 0)


def test_a_view_follows_a_breakdown_and_an_early_end_through_the_feed(client, trip):
    arrived = client.confirm(client.hold(trip, "1A", legs=(0, 1), after_departure=True))
    aboard = client.confirm(client.hold(trip, "1B"))
    swap = TripUpdate(layout=Layout([Row(["X"])]))
    end = TripUpdate(stops=STOPS[:3], shorten_rides=True)
    assert [it.hold.id for it in client.preview_update(trip, swap).moves if it.ride_over] == [
        arrived.id
    ]
    client.update_trip(trip, swap)
    assert [it.hold.id for it in client.preview_update(trip, end).moves if it.shortened] == [
        aboard.id
    ]
    client.update_trip(trip, end)

    feed = client.read_feed(client.shard_of(trip), "oldest", max_changes=10_000).changes
    changes, view = [it for it in feed if it.trip == trip], sg.SeatMapView()
    for change in changes:
        view.apply(change)
    present = client.get_trip(trip, seats=True)
    assert (view.seats(), view.progress) == (present.seats, present.progress)
    assert [it.change.hold_id for it in changes if it.former_places] == [arrived.id]
    assert changes[-1].booked_to_stop == "D"

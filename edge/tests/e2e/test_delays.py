"""Delays of trips that are under way, and edits that would move a sold trip into the past."""

from datetime import UTC, datetime

import pytest

from harness.client import invalid, ok, refused
from harness.fleet import STOPS, Fleet, archive, feed
from harness.order import Order
from harness.shop import PRICES, stops
from harness.waiting import from_now, until


@pytest.fixture
def fleet(sqlite_shop):
    return Fleet(sqlite_shop.org().owner)


def shifts(old, new):
    """The minutes by which each time has moved."""
    return [
        (datetime.fromisoformat(b[call]) - datetime.fromisoformat(a[call])).total_seconds() / 60
        for a, b in zip(old["stops"], new["stops"], strict=True)
        for call in ("arrival", "departure")
        if a[call]
    ]


def noon():
    """A time zone in which it is about noon, and the date there."""
    now = datetime.now(UTC)
    return f"Etc/GMT{now.hour - 12:+}", str(now.date())


@pytest.mark.parametrize(
    ("start", "expected"),
    [({"from_stop": 2}, [0, 0, 0, 20]), ({"from_stop": 1, "from_arrival": True}, [0, 20, 20, 20])],
)
def test_delay_starts_at_an_arrival_as_previewed(sqlite_shop, fleet, start, expected):
    trip = fleet.trip()
    path, body = f"catalog/trips/{trip['id']}/delay", start | {"minutes": 20}
    outdated = ok(fleet.staff.post(f"{path}/preview", **body))
    sqlite_shop.inventory(trip).book("1A")
    refused(fleet.staff.post(path, **body, plan_id=outdated["plan_id"]), 409, "VERSION_MISMATCH")
    plan = ok(fleet.staff.post(f"{path}/preview", **body))
    assert (plan["retimed"], shifts(trip, plan)) == (1, expected)
    assert ok(fleet.staff.post(path, **body, plan_id=plan["plan_id"]))["stops"] == plan["stops"]


def test_delay_reopens_a_stop_only_if_the_vehicle_is_still_there(sqlite_shop, fleet):
    order = Order(sqlite_shop, fleet.trip()).buy()
    path = f"catalog/trips/{order.show['id']}"
    ok(sqlite_shop.inventory(order.show).post("update", stops=stops(-1, 1, 2)))
    until(lambda: ok(order.user.get(order.path))["departs_at"] < from_now())
    left = ok(fleet.staff.get(path))
    late = ok(fleet.staff.post(f"{path}/delay", minutes=90))
    assert shifts(left, late) == [0, 0, 90, 90, 90, 90]
    assert order.user.reserve(late, "2A").is_client_error
    assert order.user.post(f"{order.path}/cancel").is_client_error
    waiting = ok(fleet.staff.post(f"{path}/delay", minutes=90, not_departed=True))
    assert shifts(late, waiting) == [90] * 6
    ok(order.user.reserve(waiting, "2A"), 201)


def test_sold_trip_cannot_be_delayed_or_edited_into_the_past(sqlite_shop, fleet):
    trip, staff = fleet.trip(), fleet.staff
    sqlite_shop.inventory(trip).book("1A")
    path = f"catalog/trips/{trip['id']}"
    assert invalid(staff.post(f"{path}/delay", minutes=-3 * 24 * 60))["field"] == "minutes"
    expected = [trip["stops"][0] | {"expected_departure": from_now(hours=-1)}, *trip["stops"][1:]]
    for past in (stops(-1, 1, 2), expected):
        assert invalid(staff.put(path, stops=past, force=True))["field"] == "stops"
    assert shifts(trip, ok(staff.post(f"{path}/delay", minutes=-5))) == [-5] * 4


def test_schedule_does_not_move_a_sold_trip_into_the_past(sqlite_shop, fleet):
    zone, today = noon()
    route = fleet.route([stop | {"time_zone": zone} for stop in STOPS])
    body = fleet.schedule_body(route_id=route["id"], first_day=today, departure="15:00")
    path, before = f"operator/schedules/{fleet.schedule(body)['id']}", fleet.trips()
    sqlite_shop.inventory(before[0]).book("1A")
    ok(fleet.staff.put(path, **body | {"departure": "11:00", "force": True}))
    assert "in the past" in until(lambda: ok(fleet.staff.get(path))["problem"])
    assert list(map(shifts, before[:2], fleet.trips())) == [[0] * 4, [-240] * 4]


def test_upload_does_not_move_a_sold_trip_into_the_past(sqlite_shop):
    def upload(departure):
        files = feed({"t": [("Aach", departure), ("Bern", "18:00")]})
        return ok(fleet.upload(archive(files), time_zone=zone), 201)

    zone, today = noon()
    fleet = Fleet(sqlite_shop.org(time_zone=zone).owner)
    settings = {"from": today, "days": 1, "bus_id": fleet.bus()["id"], "prices": PRICES}
    fleet.preview(first := upload("13:30"), **settings)
    fleet.apply(first)
    sqlite_shop.inventory(fleet.trips()[0]).book("1A")
    path = f"operator/imports/{upload('11:55')['id']}"
    ok(fleet.staff.post(f"{path}/preview", **settings), 202)
    assert "into the past" in until(lambda: ok(fleet.staff.get(path))["error"])


def test_upload_shortens_the_rides_of_a_trip_that_ends_earlier(sqlite_shop, fleet):
    calls = [("Aach", "08:00"), ("Bern", "09:00"), ("Celle", "10:00")]
    settings = {"days": 1, "bus_id": fleet.bus()["id"]}
    fleet.import_feed(feed({"t": calls}), **settings)
    sqlite_shop.inventory(fleet.trips()[0]).book("1A")
    upload = ok(fleet.upload(archive(feed({"t": calls[:2]}))), 201)
    ending = fleet.preview(upload, **settings)
    assert ending["bookings"] == 1
    assert "rides can be shortened" in ending["trips"][0]["details"]
    assert fleet.preview(upload, shorten_rides=True, **settings)["bookings"] == 0
    applied = fleet.apply(upload)
    assert applied["errors"] == 0
    assert "shortened rides: 1" in applied["trips"][0]["details"]

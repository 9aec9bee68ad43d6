"""Vehicles, routes, schedules and crews."""

from datetime import date, timedelta
from pathlib import Path

import pytest

from harness.client import invalid, ok, refused
from harness.fleet import STOPS, Fleet, day
from harness.order import Order
from harness.shop import LAYOUT, PRICES, REPLACEMENT
from harness.waiting import until, until_equal

MINIBUS = (Path(__file__).parents[3] / "samples/layouts/minibus.txt").read_text()


@pytest.fixture
def fleet(shop):
    return Fleet(shop.org().owner)


def last_sunday(month):
    """Of next year. European clocks change on these days in March and October."""
    last = date(int(day(0)[:4]) + 1, month, 31)
    return last - timedelta(days=last.isoweekday() % 7)


def test_vehicle_from_a_capacity_or_a_layout_file(fleet):
    staff = fleet.staff
    coach = ok(staff.post("/v1/operator/buses", plate="B-SG 101", capacity=6), 201)
    rows = ok(staff.get(f"operator/buses/{coach['id']}"))["plan"]["rows"]
    names = [[seat and seat["name"] for seat in row["places"]] for row in rows]
    assert [[name for name in row if name] for row in names] == [
        ["1A", "1B", "1C", "1D"],
        ["2A", "2B"],
    ]
    assert names[0][2] is None
    refused(staff.post("operator/buses", plate="b sg101", capacity=6), 409, "CONFLICT")
    saved_on_windows = "\ufeff" + MINIBUS.replace("\n", "\r\n")
    plan = ok(staff.post("operator/layouts/preview", layout=saved_on_windows))
    assert plan == ok(staff.post("operator/layouts/preview", layout=MINIBUS))
    assert (plan["capacity"], plan["rows"][1]["places"][3]["name"]) == (15, "2C")
    assert ok(staff.put(f"operator/buses/{coach['id']}", layout=MINIBUS))["capacity"] == 15


def test_bad_layout_names_its_cause_and_adds_no_vehicle(fleet):
    response = fleet.staff.post(
        "operator/buses", plate="X", layout="name: X\nzone: Z\n1A 1B\n2A 1B"
    )
    assert invalid(response)["field"] == "layout"
    assert all(text in response.json()["error"]["message"] for text in ("1B", "row 2"))
    assert ok(fleet.staff.get("operator/buses")) == []


def test_vehicle_and_route_in_use_are_kept(fleet):
    body = fleet.schedule_body()
    schedule, staff = fleet.schedule(body), fleet.staff
    bus, route = f"operator/buses/{body['bus_id']}", f"operator/routes/{body['route_id']}"
    for response in (staff.delete(bus), staff.put(bus, capacity=4), staff.delete(route)):
        refused(response, 409, "CONFLICT")
    ok(staff.delete(f"operator/schedules/{schedule['id']}"))
    until_equal(lambda: ok(staff.get("operator/schedules")), [])
    assert fleet.trips() == []
    ok(staff.delete(bus))
    ok(staff.delete(route))


def test_route_times_must_increase(fleet):
    stops = [*STOPS[:2], {"name": "Coast", "minutes": 62}]
    response = fleet.staff.post("operator/routes", name="Line", stops=stops)
    assert invalid(response)["field"] == "stops[2].minutes"


def test_objects_of_another_organisation_cannot_be_named(shop, fleet):
    foreign = Fleet(shop.org().owner)
    for field, make in (("bus_id", foreign.bus), ("route_id", foreign.route)):
        body = fleet.schedule_body(**{field: make()["id"]})
        assert invalid(fleet.staff.post("operator/schedules", **body))["field"] == field
    crew = [{"user_id": foreign.staff.id, "duty": "driver"}]
    assert invalid(fleet.staff.post("operator/schedules", **fleet.schedule_body(crew=crew)))
    assert fleet.trips() == []


def test_schedule_opens_its_days_as_the_horizon_reaches_them(shop, fleet):
    skipped = date.fromisoformat(day(3)).strftime("%a").lower()
    weekdays = sorted({"mon", "tue", "wed", "thu", "fri", "sat", "sun"} - {skipped})
    fields = {"last_day": None, "weekdays": weekdays, "except": [day(4)], "horizon_days": 6}
    schedule = fleet.schedule(fleet.schedule_body(**fields))

    def days():
        return [trip["trip_id"].rpartition("@")[2] for trip in fleet.trips()]

    assert days()[:2] == [day(2), day(5)]
    assert day(8) not in days()
    # Stands in for the passing of three days.
    advance = "UPDATE trip_schedules SET due_at = 0, definition = REPLACE(definition, ?, ?)"
    shop.db.query(f"{advance} WHERE id = ?", '"horizon_days":6', '"horizon_days":9', schedule["id"])
    until(days, lambda found: found[:5] == [day(n) for n in (2, 5, 6, 7, 8)])
    Order(shop, fleet.trips()[4]).buy().assert_booked()


@pytest.mark.parametrize(
    ("month", "departure", "utc"),
    [
        # The clocks skip 02:30 in March and repeat it in October.
        (3, "02:30", ["01:30", "01:30"]),
        (10, "02:30", ["00:30", "00:30"]),
        (3, "08:00", ["07:00", "06:00"]),
        (10, "08:00", ["06:00", "07:00"]),
    ],
)
def test_departures_keep_their_local_time_when_the_clocks_change(
    sqlite_shop, month, departure, utc
):
    fleet, sunday = Fleet(sqlite_shop.shared_org.owner), last_sunday(month)
    days = [str(sunday - timedelta(days=1)), str(sunday)]
    trips = [fleet.trip(date=one, departure=departure) for one in days]
    assert [trip["starts_at"] for trip in trips] == [
        f"{one}T{time}:00Z" for one, time in zip(days, utc, strict=True)
    ]
    assert [trip["ends_at"][11:16] for trip in trips] == [
        f"{int(t[:2]) + 2:02}{t[2:]}" for t in utc
    ]


def test_schedule_edit_reaches_its_trips_and_keeps_a_delay(shop, fleet):
    body = fleet.schedule_body()
    schedule = fleet.schedule(body)
    first, delayed, _ = fleet.trips()
    order = Order(shop, first).buy()
    delayed = ok(fleet.staff.post(f"catalog/trips/{delayed['id']}/delay", minutes=10))
    changes = {"departure": "09:15", "bus_id": fleet.bus(REPLACEMENT)["id"]}
    fleet.edit(schedule, body | changes | {"prices": [{"amount": 700}]})
    trips = fleet.trips()
    assert [trip["min_price"] for trip in trips] == [700] * 3
    assert trips[1]["stops"] == delayed["stops"]
    assert trips[0]["bus_id"] == changes["bus_id"]
    notice = shop.mail.wait(order.user.email, 2).get_body(("plain",)).get_content()
    assert all(text in notice for text in ("09:15", "08:00", "another vehicle", "(were 1A)"))
    stops = [*STOPS, {"name": "Island", "minutes": 200}]
    ok(fleet.staff.put(f"operator/routes/{body['route_id']}", name="Island line", stops=stops))
    fleet.settled(schedule)
    assert [len(trip["stops"]) for trip in fleet.trips()] == [4] * 3


def test_dropped_day_with_bookings_needs_force(shop, fleet):
    body = fleet.schedule_body()
    schedule = fleet.schedule(body)
    order = Order(shop, fleet.trips()[0]).buy()
    shorter = body | {"except": [day(2), day(3)]}
    response = fleet.staff.put(f"operator/schedules/{schedule['id']}", **shorter)
    assert refused(response, 409, "BOOKINGS_AFFECTED")["bookings"] == 1
    assert [trip["state"] for trip in fleet.trips()] == ["on_sale"] * 3
    fleet.edit(schedule, shorter | {"force": True})
    assert [trip["state"] for trip in fleet.trips()] == ["cancelled", "on_sale"]
    order.assert_refunded()
    fleet.edit(schedule, body)
    assert [trip["state"] for trip in fleet.trips()] == ["cancelled", "on_sale", "on_sale"]
    Order(shop, fleet.trips()[1]).buy()


def test_trip_has_the_crew_of_its_schedule_unless_it_has_its_own(shop):
    org = shop.org()
    fleet, (regular, relief) = Fleet(org.owner), (org.hire("conductor") for _ in range(2))
    fleet.schedule(fleet.schedule_body(crew=[{"user_id": regular.id, "duty": "driver"}]))
    ids = [trip["id"] for trip in fleet.trips()]
    crew = [{"user_id": relief.id, "duty": "driver"}]
    assert ok(org.owner.put(f"catalog/trips/{ids[0]}/crew", crew=crew))["crew"] == crew
    for user, duties in ((relief, ids[:1]), (regular, ids[1:])):
        assert [trip["id"] for trip in Fleet(user).trips(crew=user.id)] == duties


def test_retry_with_the_same_key_opens_one_trip(fleet):
    body = {"route_id": fleet.route()["id"], "bus_id": fleet.bus()["id"], "prices": PRICES}
    staff = fleet.staff.keyed()
    for _ in range(2):
        trip = ok(staff.post("/v1/catalog/trips", **body, date=day(2), departure="08:00"), 201)
    assert fleet.trips(date=day(2), q="riverside") == [trip]
    assert fleet.trips(date=day(3)) == []


def test_plan_limits(new_shop):
    plans = {"small": {"vehicles": 1, "schedules": 1, "trips": 4}}
    fleet = Fleet(new_shop(orgs={"default_plan": "small", "plans": plans}).org().owner)
    body, staff = fleet.schedule_body(), fleet.staff

    def limit(response):
        return refused(response, 409, "PLAN_LIMIT_REACHED")["resource"]

    assert limit(staff.post("operator/buses", plate="2", layout=LAYOUT)) == "vehicles"
    assert limit(staff.post("operator/schedules", **body | {"last_day": day(6)})) == "trips"
    fleet.schedule(body)
    second = body | {"last_day": day(2), "departure": "14:00"}
    assert limit(staff.post("operator/schedules", **second)) == "schedules"
    assert len(fleet.trips()) == 3

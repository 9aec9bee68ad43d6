"""Edits of routes and schedules: stop identity, consent to endings, and overrides."""

import json
from contextlib import suppress
from datetime import datetime

import httpx
import pytest

from harness.client import invalid, ok, refused
from harness.fleet import BERLIN, STOPS, Fleet, day
from harness.order import Order, await_idle
from harness.payments import last_mail
from harness.shop import PRICES, REPLACEMENT, standing
from harness.waiting import until, until_equal


class Timetable(Fleet):
    """A route with a schedule of three trips."""

    def __init__(self, shop, stops=STOPS, **fields):
        super().__init__(shop.org().owner)
        self.shop, route = shop, self.route(stops)
        self.body = self.schedule_body(route_id=route["id"], **fields)
        self.saved, self.stops = self.schedule(self.body), route["stops"]
        self.path = f"operator/schedules/{self.saved['id']}"
        self.route_path = f"operator/routes/{route['id']}"
        self.first = self.trips()[0]
        self.first_path = f"catalog/trips/{self.first['id']}"

    def put(self, **changes):
        return self.staff.put(self.path, **self.body | changes)

    def change(self, **changes):
        self.edit(self.saved, self.body | changes)
        return self.trips()[0]

    def put_route(self, stops, **fields):
        return self.staff.put(self.route_path, name="Coast express", stops=stops, **fields)

    def reroute(self, stops, **fields):
        ok(self.put_route(stops, **fields))
        self.settled(self.saved)
        return self.trips()[0]

    def book_each(self):
        for trip in self.trips():
            self.shop.inventory(trip).book("1A")

    def tickets(self):
        return [trip["tickets"] for trip in self.trips()]

    def problem(self):
        return until(lambda: ok(self.staff.get(self.path))["problem"])


@pytest.fixture
def line(shop):
    return Timetable(shop)


def ending_at(name, stops=STOPS):
    return [*stops[:2], stops[2] | {"name": name}]


def times(trip):
    instants = (stop["departure"] or stop["arrival"] for stop in trip["stops"])
    return [f"{datetime.fromisoformat(it).astimezone(BERLIN):%H:%M}" for it in instants]


def test_stop_with_its_id_keeps_its_bookings_under_any_name(shop, line):
    order, ids = Order(shop, line.first).buy(), [stop["id"] for stop in line.stops]
    assert [[stop["id"] for stop in trip["stops"]] for trip in line.trips()] == [ids] * 3
    stops = ending_at("Harbour", line.stops)
    stops.insert(2, {"name": "Dunes", "minutes": 100})
    last = line.reroute(stops, force=True)["stops"][3]
    assert (last["name"], last["id"]) == ("Harbour", ids[2])
    until(lambda: "Your stop Coast is now Harbour." in last_mail(order))
    booking = order.await_booking("confirmed")
    assert (booking["destination"], booking.get("disruption")) == ("Harbour", None)
    assert [owner["state"] for owner in order.owners()] == ["sold"]
    assert shop.stripe.refunds(order.payment) == []


@pytest.mark.parametrize(
    ("old", "new", "outcome"),
    [
        ("Munchen Hbf", "München Hbf.", "renamed"),
        ("Caost", "Coast", "asked"),
        ("Muenchen Hbf", "München Hbf.", "asked"),
        ("Coast", "Coast Station", "asked"),
        ("Coast", "Airport", "replaced"),
        ("Leeds North", "Leeds South", "replaced"),
        ("Terminal1", "Terminal2", "replaced"),
    ],
)
def test_request_without_ids_must_say_what_a_similar_stop_is(sqlite_shop, old, new, outcome):
    fleet = Fleet(sqlite_shop.shared_org.owner)
    route = fleet.route(ending_at(old))
    response = fleet.staff.put(f"operator/routes/{route['id']}", name="X", stops=ending_at(new))
    if outcome == "asked":
        assert invalid(response)["field"] == "stops[2].id"
        assert route["stops"][2]["id"] in response.text
    else:
        pairs = zip(route["stops"], ok(response)["stops"], strict=True)
        assert [a["id"] == b["id"] for a, b in pairs] == [True, True, outcome == "renamed"]


def test_route_and_trip_stored_without_ids_are_renamed(shop, line):
    stored = json.dumps([stop | {"time_zone": "Europe/Berlin"} for stop in STOPS])
    shop.db.query("UPDATE routes SET stops = ? WHERE id = ?", stored, line.body["route_id"])
    # Stops inherit the ids of their matches, so they are replaced first.
    trip, stops = shop.inventory(line.first), [it | {"id": None} for it in line.first["stops"]]
    ok(trip.post("update", stops=[{"name": "X"}, {"name": "Y"}]))
    ok(trip.post("update", stops=stops))
    trip.book("1A")
    renamed = line.reroute(ending_at("Harbour", ok(line.staff.get(line.route_path))["stops"]))
    assert (renamed["stops"][2]["name"], renamed["tickets"]) == ("Harbour", 1)


def test_trip_without_times_still_follows_its_schedule(shop, line):
    stops = [{"name": it["name"]} for it in line.first["stops"]]
    ok(shop.inventory(line.first).post("update", stops=stops))
    until_equal(lambda: ok(line.staff.get(line.first_path))["starts_at"], None)
    line.reroute(ending_at("Harbour", line.stops))
    assert ok(line.staff.get(line.first_path))["stops"][2]["name"] == "Harbour"


def test_day_excluded_after_a_corrected_spelling_ends_one_booking(line):
    line.book_each()
    line.reroute(ending_at("Coasts", line.stops))
    assert refused(line.put(last_day=day(3)), 409, "BOOKINGS_AFFECTED")["bookings"] == 1
    assert line.change(last_day=day(3), force=True)["stops"][2]["name"] == "Coasts"
    assert line.tickets() == [1, 1, 0]


def test_announcement_includes_the_bookings_of_a_pending_route_change(line):
    line.book_each()
    ok(line.put_route(STOPS[:2]))
    assert "without confirmation" in line.problem()
    assert refused(line.put(last_day=day(3)), 409, "BOOKINGS_AFFECTED")["bookings"] == 3
    assert line.tickets() == [1, 1, 1]


@pytest.mark.parametrize("sends_id", [False, True])
def test_sale_after_the_announcement_is_announced_before_it_ends(shop, line, sends_id):
    def force(plan):
        return line.put(first_day=day(3), force=True, plan_id=plan["plan_id"] if sends_id else None)

    line.book_each()
    plan = refused(line.put(first_day=day(3)), 409, "BOOKINGS_AFFECTED")
    shop.inventory(line.first).book("1B")
    plan = refused(force(plan), 409, "BOOKINGS_AFFECTED")
    assert (plan["bookings"], line.tickets()) == (2, [2, 1, 1])
    ok(force(plan))
    until_equal(line.tickets, [0, 1, 1])


def test_forced_route_change_shortens_the_previewed_bookings(shop, line):
    order = Order(shop, line.first).buy()
    plan = ok(line.staff.post(f"{line.route_path}/preview", name="Coast express", stops=STOPS[:2]))
    assert plan["bookings"] == 1
    shop.inventory(line.first).book("1B", from_stop=0, to_stop=1)
    assert line.reroute(STOPS[:2], force=True, plan_id=plan["plan_id"])["tickets"] == 2
    order.assert_kept(displaced=False)


@pytest.mark.parametrize("edited", ["route", "schedule"])
def test_sale_between_the_request_and_the_job_is_left_alone(new_shop, edited):
    def force():
        if edited == "route":
            return line.put_route(STOPS[:2], force=True)
        return line.staff.delete(line.path, params={"force": True})

    shop = new_shop()
    line = Timetable(shop)
    line.book_each()
    await_idle(shop)
    shop.edge.restart(SEATGRID_CRASH_AT="schedule_saved")
    with suppress(httpx.TransportError):
        force()
    until(lambda: shop.edge.process.poll() is not None)
    shop.edge.start()
    shop.inventory(line.first).book("1B")
    # Ends the lease of the crashed process.
    shop.db.query("UPDATE jobs SET run_at = 0")
    assert day(2) in line.problem()
    if edited == "route":
        assert [len(trip["stops"]) for trip in line.trips()] == [3, 2, 2]
        ok(force())
        until_equal(lambda: [len(trip["stops"]) for trip in line.trips()], [2, 2, 2])
        assert line.tickets() == [2, 1, 1]
    else:
        assert line.tickets() == [2, 0, 0]
        ok(force())
        until_equal(line.tickets, [0, 0, 0])


def test_trip_with_its_own_price_moves_with_its_schedule(line):
    assert ok(line.staff.put(line.first_path, prices=PRICES))["follows_schedule"]
    ok(line.staff.put(line.first_path, prices=[{"amount": 50}], waiting_room=False))
    trip = line.change(departure="07:00", prices=[{"amount": 700}], waiting_room=True)
    assert (trip["overrides"], trip["min_price"]) == (["prices"], 50)
    assert (times(trip)[0], trip["waiting_room"]) == ("07:00", True)
    trip = ok(line.staff.post(f"{line.first_path}/follow", aspects=["prices"]))
    assert (trip["overrides"], trip["min_price"]) == ([], 700)


def test_delayed_trip_gets_a_new_stop_with_its_delay(line):
    ok(line.staff.post(f"{line.first_path}/delay", minutes=10, from_stop=1))
    trip = line.reroute([*STOPS, {"name": "Island", "minutes": 180}])
    assert (trip["overrides"], times(trip)) == (["times"], ["08:00", "09:15", "10:10", "11:10"])


def test_shortened_trip_keeps_its_stops_and_follows_the_times(line):
    ok(line.staff.put(line.first_path, stops=line.first["stops"][1:]))
    trip = line.change(departure="07:00")
    assert (trip["overrides"], times(trip)) == (["stops"], ["08:05", "09:00"])


def test_swapped_trip_keeps_the_prices_that_its_schedule_lacks(shop, line):
    floor = {"bus_id": line.bus(standing(5))["id"], "prices": [{"zone": "Floor", "amount": 90}]}
    bus = line.bus(REPLACEMENT)["id"]
    ok(line.staff.post(f"{line.first_path}/vehicle", bus_id=bus))
    trip = line.change(**floor)
    assert (trip["overrides"], trip["bus_id"]) == (["vehicle"], bus)
    assert (trip["state"], trip["min_price"]) == ("on_sale", 90)
    assert Order(shop, trip, seat="21A").booking["amount"] == 1500


def test_trip_detached_by_an_earlier_release_overrides_what_differs(shop, line):
    ok(line.staff.put(line.first_path, title="Relief coach"))
    detach = "UPDATE shows SET schedule_revision = NULL, overrides = 0 WHERE id = ?"
    shop.db.query(detach, line.first["id"])
    assert line.change()["overrides"] == ["title"]


def test_day_that_is_dropped_and_added_again_is_a_new_trip(shop, line):
    for departure in ("08:00", "09:00"):
        ok(line.staff.put(line.first_path, prices=[{"amount": 50}]))
        line.change(first_day=day(3))
        trip = line.change(departure=departure)
        assert (trip["id"], trip["overrides"], trip["min_price"]) == (line.first["id"], [], 1500)
    Order(shop, trip).buy().assert_booked()
    until_equal(lambda: shop.db.query("SELECT id FROM jobs WHERE kind = 'apply_schedule'"), [])


def test_tickets_of_every_interface_and_leg_are_counted(shop, line):
    Order(shop, line.first).buy()
    trip = shop.inventory(line.first)
    trip.book("2A", "2B", from_stop=0, to_stop=1)
    trip.book("2A", from_stop=1, to_stop=2)
    trip.hold("3A")
    for seen in (line.trips()[0], ok(line.staff.get(line.first_path))):
        assert (seen["tickets"], seen["shop_tickets"], seen["tickets_from_cluster"]) == (4, 1, True)

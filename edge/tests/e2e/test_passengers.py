"""Passengers hear of a change once and are refunded once, wherever the change was made."""

import pytest

from harness.client import invalid, ok, refused, unique
from harness.crashes import run_until
from harness.fleet import Fleet
from harness.order import Order, await_idle
from harness.receivers import body_of
from harness.shop import LAYOUT, REPLACEMENT, standing, stops
from harness.waiting import from_now, until, until_equal


@pytest.fixture
def fleet(shop):
    return Fleet(shop.shared_org.owner)


def settle(shop, trip):
    """Returns once every process has seen the trip's earlier changes and all mail is sent."""
    title = unique("Seen")
    if shop.inventory(trip).post("update", title=title).is_success:
        for edge in shop.edges:
            until_equal(lambda e=edge: ok(e.public.get(f"shows/{trip['id']}"))["title"], title)
    await_idle(shop)


def subjects(shop, order):
    return sorted(mail["Subject"].split(":")[0] for mail in shop.mail.to(order.user.email))


def mail_text(shop, order, subject):
    [mail] = [m for m in shop.mail.to(order.user.email) if m["Subject"].startswith(subject)]
    return body_of(mail)


@pytest.mark.parametrize("place", ["console", "cluster"])
def test_delay_reaches_the_passengers_it_affects(shop, fleet, place):
    trip, user = fleet.trip(), shop.user()
    affected = Order(shop, trip).buy()
    early = Order(shop, trip, user, seat="1B")
    ok(early.cancel())
    early.booking = ok(user.reserve(trip, "1B", from_stop=0, to_stop=1), 201)
    early.path = f"bookings/{early.booking['id']}"
    early.buy()
    if place == "console":
        staff = fleet.staff.keyed()
        for _ in range(2):
            ok(staff.post(f"catalog/trips/{trip['id']}/delay", minutes=25, from_stop=1))
    else:
        late = [dict(stop) for stop in trip["stops"]]
        late[2]["arrival"] = late[2]["arrival"].replace(":00:00Z", ":25:00Z")
        ok(shop.inventory(trip).post("update", stops=late))
    settle(shop, trip)
    assert subjects(shop, affected) == ["Booking confirmed", "New time"]
    assert subjects(shop, early) == ["Booking confirmed"]
    [line] = [line for line in mail_text(shop, affected, "New time").splitlines() if "(was" in line]
    assert line.startswith("Coast: ")
    assert line.index("10:25") < line.index("10:00")


def test_delay_cannot_make_times_run_backwards(fleet):
    path = f"catalog/trips/{fleet.trip()['id']}/delay"
    assert invalid(fleet.staff.post(path, minutes=-10, from_stop=1))["field"] == "minutes"


@pytest.mark.parametrize(
    ("place", "layout"), [("console", REPLACEMENT), ("console", LAYOUT), ("cluster", REPLACEMENT)]
)
def test_vehicle_swap_is_announced_once(shop, fleet, place, layout):
    trip = fleet.trip()
    order = Order(shop, trip).buy()
    if place == "console":
        bus = fleet.bus(layout)
        for _ in range(2):
            swapped = ok(fleet.staff.post(f"catalog/trips/{trip['id']}/vehicle", bus_id=bus["id"]))
        assert swapped["plate"] == bus["plate"]
    else:
        ok(shop.inventory(trip).post("update", layout=layout))
    settle(shop, trip)
    assert subjects(shop, order) == ["Booking confirmed", "New vehicle"]
    [seat] = ok(order.user.get(order.path))["seats"]
    assert f"Seats: {seat}" in mail_text(shop, order, "New vehicle")


def test_forced_swap_keeps_and_tells_those_without_a_seat(shop, fleet):
    trip = fleet.trip()
    kept, first_class = (Order(shop, trip, seat=seat).buy() for seat in ("1A", "9A"))
    path, body = f"catalog/trips/{trip['id']}/vehicle", {"bus_id": fleet.bus(REPLACEMENT)["id"]}
    plan = ok(fleet.staff.post(f"{path}/preview", **body))
    assert (plan["moved"], plan["unfit"], plan["moves"][0]["seats"]) == (1, 1, ["9A"])
    refused(fleet.staff.post(path, **body), 409, "BOOKINGS_AFFECTED")
    ok(fleet.staff.post(path, **body, force=True))
    settle(shop, trip)
    assert subjects(shop, first_class) == ["Booking confirmed", "No seat yet"]
    first_class.assert_kept(displaced=True)
    assert ok(kept.user.get(kept.path))["status"] == "confirmed"
    ok(first_class.cancel())
    first_class.await_payment("refunded")


@pytest.mark.parametrize("seated", [False, True])
def test_prices_and_bookings_follow_a_renamed_zone(shop, fleet, seated):
    def vehicle(zone):
        seats = {"name": "Ferry", "zones": [{"name": zone}], "rows": [["1A", "1B"]]}
        return fleet.bus(
            seats if seated else {"name": "Ferry", "zones": [{"name": zone, "capacity": 5}]}
        )

    trip = fleet.trip(bus_id=vehicle("Floor")["id"], prices=[{"zone": "Floor", "amount": 90}])
    user, bus = shop.user(), vehicle("Deck")
    booking = ok(user.reserve(trip, "1A") if seated else user.reserve(trip, quantity=2), 201)
    swapped = ok(fleet.staff.post(f"catalog/trips/{trip['id']}/vehicle", bus_id=bus["id"]))
    assert (swapped["state"], swapped["zones"], swapped["min_price"]) == ("on_sale", ["Deck"], 90)
    until_equal(lambda: ok(user.get(f"bookings/{booking['id']}"))["zone"], "Deck")


def test_edit_applies_only_the_previewed_plan(shop, fleet):
    trip = fleet.trip()
    Order(shop, trip).buy()
    path, late = f"catalog/trips/{trip['id']}", stops(90, 91, 92)
    named = [stop | {"id": f"s{n}"} for n, stop in enumerate(trip["stops"])]
    ok(fleet.staff.put(path, stops=named))
    plan = ok(fleet.staff.post(f"{path}/preview", stops=late))
    assert [it["new_departure"] for it in plan["retimings"]] == [late[0]["departure"]]
    Order(shop, trip, seat="1B").buy()
    refused(fleet.staff.put(path, stops=late, plan_id=plan["plan_id"]), 409, "VERSION_MISMATCH")
    assert invalid(fleet.staff.put(path, stops=late, plan_id="0"))["field"] == "plan_id"
    plan = ok(fleet.staff.post(f"{path}/preview", stops=late))
    edited = ok(fleet.staff.put(path, stops=late, plan_id=plan["plan_id"]))
    assert [stop["id"] for stop in edited["stops"]] == ["s0", "s1", "s2"]


def test_swap_to_a_vehicle_with_an_unpriced_zone_is_refused(fleet):
    trip = fleet.trip(bus_id=fleet.bus(standing(5))["id"], prices=[{"zone": "Floor", "amount": 90}])
    path, bus = f"catalog/trips/{trip['id']}/vehicle", fleet.bus()["id"]
    assert invalid(fleet.staff.post(path, bus_id=bus))["field"] == "prices"
    assert ok(fleet.staff.post(path, bus_id=bus, prices=[{"amount": 50}]))["state"] == "on_sale"


@pytest.mark.parametrize("place", ["console", "cluster"])
def test_cancellation_refunds_every_passenger_once(shop, fleet, place):
    trip = fleet.trip()
    paid = [Order(shop, trip, seat=seat).buy() for seat in ("1A", "9A")]
    unpaid = Order(shop, trip, seat="2A")
    await_idle(shop)
    for _ in range(2):
        if place == "console":
            ok(fleet.staff.post(f"catalog/trips/{trip['id']}/cancel", reason="Snow <b>"))
        else:
            shop.inventory(trip).post("cancel")
    unpaid.await_booking("cancelled")
    for order in paid:
        order.assert_refunded()
        assert subjects(shop, order) == ["Booking confirmed", "Cancelled", "Payment refunded"]
    assert subjects(shop, unpaid) == []
    assert ("Reason: Snow <b>" in mail_text(shop, paid[0], "Cancelled")) == (place == "console")


def test_cancellation_while_the_edge_is_down_survives_a_crash(new_shop):
    shop = new_shop()
    order = Order(shop).buy()
    await_idle(shop)
    shop.edge.kill()
    shop.cluster.cli("trip", "cancel", order.show["trip_id"])
    run_until(shop, "cancellation_announced")
    shop.db.query("UPDATE jobs SET run_at = 0")
    shop.edge.start()
    order.assert_refunded()
    assert len(order.message_ids()) == 3


def test_deleting_a_trip_that_has_run_refunds_nothing(sqlite_shop):
    order, marker = Order(sqlite_shop).buy(), Order(sqlite_shop).buy()
    trip = sqlite_shop.inventory(order.show)
    ok(trip.post("update", stops=stops(-3, -2, -1)))
    until(lambda: ok(order.user.get(order.path))["departs_at"] < from_now())
    ok(trip.delete(force=True))
    ok(sqlite_shop.inventory(marker.show).delete(force=True))
    marker.await_payment("refunded")
    until_equal(lambda: sqlite_shop.public.get(f"shows/{order.show['id']}").status_code, 404)
    await_idle(sqlite_shop)
    assert ok(order.user.get(order.path))["payment_status"] == "success"


def test_show_is_rescheduled_repriced_and_cancelled(shop):
    organizer = shop.organizer
    show = organizer.show(organizer.event())
    order, path, start = Order(shop, show).buy(), f"shows/{show['id']}", from_now(days=8)
    edited = ok(organizer.put(path, starts_at=start, prices=[{"amount": 9900}]))
    assert (edited["starts_at"], edited["min_price"]) == (start, 9900)
    assert edited["ends_at"] > start
    assert "Starts: " in body_of(shop.mail.wait(order.user.email, 2))
    assert ok(order.user.get(order.path))["amount"] == 4500
    ok(organizer.post(f"{path}/cancel"))
    order.assert_refunded()

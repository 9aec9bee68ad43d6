"""Reserving, listing and cancelling."""

from collections import Counter
from functools import partial

from harness.client import invalid, ok, refused
from harness.order import Order
from harness.shop import standing, stops
from harness.waiting import concurrently, from_now, until


def test_booking_is_priced_by_zone_and_legs(shop):
    show, user = shop.show(), shop.user()
    booking = ok(user.reserve(show, "1A", "9A", from_stop=1, to_stop=2), 201)
    expected = {
        "show_id": show["id"],
        "trip_id": show["trip_id"],
        "title": "Coast express",
        "origin": "Riverside",
        "destination": "Coast",
        "seats": ["1A", "9A"],
        "quantity": 2,
        "amount": 1250 + 3500,
        "currency": "EUR",
        "status": "reserved",
        "payment_id": None,
    }
    assert {name: booking[name] for name in expected} == expected
    assert ok(user.at(shop.other_edge).get(f"bookings/{booking['id']}")) == booking


def test_reserve_by_quantity(shop):
    show, user = shop.show(), shop.user()
    seated = ok(user.reserve(show, zone="First", quantity=2), 201)
    assert (seated["seats"], seated["amount"]) == (["9A", "9B"], 8000)
    floor = ok(user.reserve(show, zone="Floor", quantity=2), 201)
    assert (floor["seats"], floor["zone"], floor["amount"]) == ([], "Floor", 3000)
    invalid(user.reserve(show, quantity=1))


def test_lock_and_order_aliases(shop):
    show, user = shop.show(), shop.user()
    booking = ok(user.post("/v1/inventory/lock", trip_id=show["trip_id"], seats=["1A"]), 201)
    assert ok(user.post("/v1/orders", booking_id=booking["id"]), 201)["amount"] == 1500


def test_concurrent_buyers_do_not_oversell(shop):
    show = shop.organizer.show(shop.organizer.event(), layout=standing(10))
    users = [shop.user() for _ in range(6)]
    clients = [user.at(edge) for user in users for edge in (shop.edge, shop.other_edge)] * 2
    responses = concurrently(*[partial(client.reserve, show, quantity=1) for client in clients])
    assert Counter(response.status_code for response in responses) == {201: 10, 409: 14}
    assert sum(len(ok(user.get("bookings"))) for user in users) == 10


def test_lists_contain_only_own_bookings(shop):
    show, user = shop.show(), shop.user()
    orders = [Order(shop, show, user, seat) for seat in ("1A", "1B", "1C", "1D")]
    Order(shop, show, seat="2A")
    orders[0].buy()
    ok(orders[1].cancel())
    orders[2].begin()
    assert {b["status"] for b in ok(user.get("bookings/pending"))} == {"paying", "reserved"}
    pages = [user.get("bookings", page=page, per_page=3) for page in (1, 2)]
    assert [b["seats"] for page in pages for b in ok(page)] == [["1D"], ["1C"], ["1B"], ["1A"]]
    assert pages[1].json()["meta"] == {"page": 2, "per_page": 3, "total": 4}


def test_expired_reservation_cannot_be_paid(shop):
    order = Order(shop, shop.show(rules={"default_hold_ttl_ms": 1000})).expire()
    refused(order.user.pay(order.booking), 410, "RESERVATION_EXPIRED")
    refused(order.confirm(), 410, "RESERVATION_EXPIRED")
    assert ok(order.user.get("bookings/pending")) == []
    assert ok(order.user.get(order.path))["payment_id"] is None


def test_cancelled_reservation_cannot_be_paid(shop):
    order = Order(shop)
    for _ in range(2):
        assert ok(order.cancel())["status"] == "cancelled"
    refused(order.user.pay(order.booking), 410, "BOOKING_CANCELLED")
    shop.await_taken(order.show, {})


def test_only_stops_ahead_are_on_sale(shop):
    show, user = shop.show(stops=stops(-1, 1, 2)), shop.user()
    refused(user.reserve(show, "1A"), 403, "SALE_CLOSED")
    ok(user.reserve(show, "1A", from_stop=1, to_stop=2), 201)


def test_only_an_admin_cancels_after_departure(shop):
    event, user = shop.organizer.event(), shop.user()
    order = Order(shop, shop.organizer.show(event, starts_at=from_now(seconds=4)), user).buy()
    until(lambda: from_now() >= order.booking["departs_at"])
    refused(order.cancel(), 403, "FORBIDDEN")
    refused(order.user.post(f"payments/{order.payment['id']}/refund"), 403, "FORBIDDEN")
    order.assert_booked()
    ok(shop.admin.post(f"{order.path}/cancel"))
    order.assert_refunded()


def test_configured_hold_times_are_clamped_to_the_trip(new_shop):
    shop = new_shop(checkout={"hold_ttl_ms": 1_200_000, "payment_window_ms": 3_600_000})
    assert from_now(minutes=19) < Order(shop).booking["expires_at"] < from_now(minutes=21)
    rules = {"default_hold_ttl_ms": 60_000, "max_hold_ttl_ms": 300_000}
    order = Order(shop, shop.show(rules=rules))
    assert from_now(minutes=4) < order.booking["expires_at"] < from_now(minutes=6)
    extended = order.begin().await_booking("paying")
    assert from_now(minutes=14) < extended["expires_at"] < from_now(minutes=16)


def test_canonically_equal_names_are_one_name(sqlite_shop):
    zones = [{"name": "First"}, {"name": "Caf\u00e9", "capacity": 5}]
    rows = [{"row": "\u00c9", "pattern": "AB", "zone": "First"}]
    show = sqlite_shop.show(layout={"name": "Hall", "zones": zones, "rows": rows})
    order = Order(sqlite_shop, show, seat="E\u0301A").buy()
    ok(order.user.reserve(show, zone="Cafe\u0301", quantity=1), 201)
    sqlite_shop.inventory(show).hold(zone="Cafe\u0301", quantity=1)

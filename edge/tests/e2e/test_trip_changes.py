"""The shop while its trips are changed through the inventory API."""

import pytest

from harness.client import not_found, ok, refused, unique
from harness.order import Order
from harness.shop import ACCESSIBLE, LAYOUT, PRICES, REPLACEMENT, standing, stops
from harness.waiting import from_now, until, until_equal


def publish(shop, trip, **fields):
    return shop.admin.post(
        "shows", trip_id=trip.id, **{"currency": "EUR", "prices": PRICES} | fields
    )


def await_off_sale(shop, show):
    until_equal(lambda: shop.public.get(f"shows/{show['id']}").status_code, 404)
    until_equal(lambda: ok(shop.public.get("shows", trip_id=show["trip_id"])), [])


def zones(client, show, field):
    return {zone["name"]: zone[field] for zone in ok(client.get(f"shows/{show['id']}/zones"))}


def test_publishing_closes_stops_at_departure(sqlite_shop):
    fields = {"stops": stops(-1, 1, 2), "rules": {"max_seats_per_hold": 3}}
    trip, exempt = sqlite_shop.trip(**fields), sqlite_shop.trip(**fields)
    rules = ok(trip.get("seats"))["rules"]
    ok(publish(sqlite_shop, trip), 201)
    ok(publish(sqlite_shop, exempt, close_at_departure=False), 201)
    assert ok(trip.get("seats"))["rules"] == rules | {"close_at_departure": True}
    refused(trip.post("holds", seats=["1A"]), 403, "SALE_CLOSED")
    trip.hold("1A", from_stop=1, to_stop=2)
    exempt.hold("1A")


def test_show_and_bookings_follow_new_stops(shop):
    show, title = shop.show(), unique("Diverted")
    paid, unpaid, ended = (Order(shop, show, seat=seat) for seat in ("1A", "1B", "1C"))
    paid.buy()
    ok(ended.cancel())
    route = [{"name": "Depot", "departure": from_now(hours=29)}, *stops(30, 31, 32)]
    ok(shop.inventory(show).post("update", title=title, stops=route))
    unpaid.buy().assert_booked()
    [listed] = until(lambda: ok(shop.other_edge.public.get("shows", q=f"{title} depot")))
    assert listed["starts_at"] == route[0]["departure"]
    until_equal(lambda: ok(paid.user.get(paid.path))["departs_at"], route[1]["departure"])
    for order in (paid, unpaid, ended):
        booking = ok(order.user.get(order.path))
        assert (booking["origin"], booking["destination"]) == ("Central", "Coast")


def test_bookings_and_prices_follow_a_vehicle_swap(shop):
    show = shop.show()
    trip, paid = shop.inventory(show), Order(shop, show).buy()
    paying = Order(shop, show, seat="1B").begin().capture()
    ok(trip.post("update", layout=REPLACEMENT))
    ok(paying.confirm())
    for order in (paid, paying):
        [order.seat] = trip.lookup({"hold_id": order.booking["id"]})["seats"]
        assert ok(order.user.get(order.path))["seats"] == [order.seat]
        assert [owner["state"] for owner in order.owners()] == ["sold"]
    paying.assert_booked()
    prices = {"Floor": 1500, "Panorama": 1500, "Standard": 1500}
    until_equal(lambda: zones(shop.other_edge.public, show, "price"), prices)
    until_equal(lambda: zones(shop.public, show, "price"), prices)
    assert ok(paid.user.reserve(show, "30A"), 201)["zone"] == "Panorama"


def test_standing_order_is_confirmed_after_its_zone_is_renamed(shop):
    show, user = shop.show(), shop.user()
    booking = ok(user.reserve(show, zone="Floor", quantity=2), 201)
    shop.stripe.capture(ok(user.pay(booking), 201))
    hall = {"name": "Hall", "zones": [{"name": "Stalls", "capacity": 5}]}
    ok(shop.inventory(show).post("update", layout=hall, zone_mapping={"Floor": "Stalls"}))
    confirmed = ok(user.post(f"bookings/{booking['id']}/confirm"))
    assert (confirmed["status"], confirmed["zone"]) == ("confirmed", "Stalls")


def test_zone_without_a_price_suspends_the_show(sqlite_shop):
    trip = sqlite_shop.trip(layout=standing(5))
    show = ok(publish(sqlite_shop, trip, prices=[{"zone": "Floor", "amount": 100}]), 201)
    ok(trip.post("update", layout=LAYOUT))
    await_off_sale(sqlite_shop, show)
    ok(publish(sqlite_shop, trip), 201)
    assert Order(sqlite_shop, show, seat="9A").booking["amount"] == 4000


def test_reserved_places_are_not_offered(sqlite_shop):
    show = sqlite_shop.show(layout=ACCESSIBLE, rules={"entitlements": ["accessible"]})
    trip, public = sqlite_shop.inventory(show), sqlite_shop.public
    ok(trip.set_channel("box", seats=["1A"]))
    ok(trip.set_channel("agent", zone="Floor", quota=4, release_at=from_now(hours=1)))
    trip.hold(zone="Floor", quantity=1, channel="agent")
    assert zones(public, show, "available") == {"Standard": 30, "First": 2, "Floor": 6}
    seat_map = ok(public.get(f"shows/{show['id']}/seats"))
    assert [seat["name"] for seat in seat_map["seats"] if seat["state"] != "free"] == ["1A", "2A"]
    assert (seat_map["channels"], seat_map["totals"]["free"]) == ([], 38)
    refused(sqlite_shop.user().reserve(show, "1A"), 409, "WRONG_CHANNEL")
    ok(trip.set_channel("box", seats=["1A"], release_at=from_now(seconds=1)))
    until_equal(lambda: zones(public, show, "available")["Standard"], 31)


@pytest.mark.parametrize(
    ("command", "body", "refusal"),
    [
        ("cancel", {}, (410, "BOOKING_CANCELLED")),
        ("transfer", {"buyer_id": "buyer-2"}, (409, "SUPERSEDED")),
    ],
)
def test_retries_report_a_change_outside_the_shop(sqlite_shop, command, body, refusal):
    order = Order(sqlite_shop).buy()
    ok(sqlite_shop.inventory(order.show).post(f"holds/{order.booking['id']}/{command}", **body))
    refused(order.confirm(), *refusal)
    refused(order.reserve(), *refusal)


def test_publishing_by_prefix_skips_cancelled_trips(sqlite_shop):
    prefix = unique("line")
    cancelled, trip = (sqlite_shop.trip(trip_id=f"{prefix}/{n}") for n in (1, 2))
    ok(cancelled.post("cancel"))
    flags = f"--prefix={prefix}", "--currency=EUR", "--price=5", "--keep-rules"
    result = sqlite_shop.cli("trip", "publish", *flags)
    assert result == {"published": 1, "already_on_sale": 0, "cancelled": 1}
    assert not ok(trip.get("seats"))["rules"]["close_at_departure"]


@pytest.mark.parametrize("delete", [False, True])
def test_cancelled_or_deleted_trip_leaves_the_shop(shop, delete):
    show = shop.show()
    trip, paid = shop.inventory(show), Order(shop, show).buy()
    paying = Order(shop, show, seat="1B").begin().capture()
    ok(trip.delete(force=True) if delete else trip.post("cancel"))
    paying.webhook().await_payment("refunded")
    await_off_sale(shop, show)
    not_found(paid.user.reserve(show, "2A"))
    assert publish(shop, trip).status_code == (404 if delete else 410)
    refused(paid.confirm(), 410, "BOOKING_CANCELLED")
    paid.await_payment("refunded")


def test_trip_reopened_while_the_edge_is_down_must_be_published_again(new_shop, sqlite_shop):
    shop = new_shop()
    order = Order(shop).buy()
    shop.edge.kill()
    ok(sqlite_shop.inventory(order.show).delete(force=True))
    trip = sqlite_shop.trip(trip_id=order.show["trip_id"], stops=[{"name": "A"}, {"name": "B"}])
    shop.edge.start()
    await_off_sale(shop, order.show)
    assert Order(shop, ok(publish(shop, trip), 201)).booking["destination"] == "B"
    assert ok(order.user.get(order.path))["destination"] == "Coast"


def test_archived_trip_needs_no_reconciliation(new_shop):
    shop = new_shop()
    order = Order(shop).buy()
    trip = shop.inventory(order.show)
    ok(trip.post("update", stops=stops(-3, -2, -1)))
    until(lambda: ok(order.user.get(order.path))["departs_at"] < from_now())
    ok(trip.post("archive", force=True))
    await_off_sale(shop, order.show)
    assert shop.cli("saga", "reconcile") == {"checked": 1, "repaired": [], "unresolved": []}

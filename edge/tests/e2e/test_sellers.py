"""Receipts, reports by show and route, vehicle overlaps, and a venue's catalog entry."""

import csv
import json

import pytest

from harness.client import cause, invalid, ok, unique
from harness.fleet import Fleet, day
from harness.order import Order
from harness.shop import Shop, performance
from harness.tickets import fonts_of, org_show, pdf_of, text_of
from harness.waiting import until

SELLER = {
    "legal_name": "Coast Coaches Ltd",
    "address": "1 Quay\nCoast",
    "tax_id": "DE123",
    "tax_name": "VAT",
    "tax_percent": 19,
}


def tickets_of(order: Order) -> bytes:
    link = ok(order.user.get(f"bookings/{order.booking['id']}/tickets"))["pdf_url"]
    return pdf_of(order.shop.public.get(link))


def test_receipt_keeps_the_seller_and_rate_of_its_order(shop: Shop) -> None:
    org = shop.org()
    ok(org.owner.put("orgs/current", seller=SELLER))
    show = org_show(shop, org, [{"amount": 2500}])
    first = Order(shop, show).buy()
    ok(org.owner.put("orgs/current", name="Renamed", seller={"tax_percent": 14.975}))
    second = Order(shop, show, seat="2A").buy()
    [old] = ok(first.user.get(f"orders/{first.booking['id']}/receipts"))
    assert (old["seller"], old["total"], old["tax"]) == (SELLER, 2500, 399)
    assert ok(org.owner.get(f"operator/orders/{old['reference']}/receipts")) == [old]
    [new] = ok(second.user.get(f"orders/{second.booking['id']}/receipts"))
    assert (new["seller"]["legal_name"], new["tax"]) == ("Renamed", 326)
    text = " ".join(text_of(tickets_of(first)).split())
    assert "Includes 19% VAT: 3.99 EUR. Sold by Coast Coaches Ltd, 1 Quay, Coast, tax ID" in text


def test_bad_settings_change_nothing(sqlite_shop: Shop) -> None:
    owner = sqlite_shop.org().owner
    saved = ok(owner.put("orgs/current", reply_to="Help@example.com", guest_checkout=True))
    assert (saved["reply_to"], saved["guest_checkout"]) == ("help@example.com", True)
    for rate in -1, 101, 7.0001:
        invalid(owner.put("orgs/current", name="Other", seller={"tax_percent": rate}))
    invalid(owner.put("orgs/current", reply_to="a@example.com\nBcc: b@example.com"))
    assert ok(owner.put("orgs/current")) == saved
    assert ok(owner.put("orgs/current", reply_to=""))["reply_to"] is None


def test_installed_font_draws_a_script_that_the_built_in_one_lacks(sqlite_shop: Shop) -> None:
    order = Order(sqlite_shop, sqlite_shop.show(title="สมชาย \U00050000")).buy()
    pdf = tickets_of(order)
    assert any("Thai" in font for font in fonts_of(pdf))
    assert "สมชาย ?" in text_of(pdf)


def test_sales_by_show_and_by_route(shop: Shop) -> None:
    fleet = Fleet(shop.org().owner)
    schedule = fleet.schedule(fleet.schedule_body(last_day=day(3), prices=[{"amount": 1001}]))
    trips = [*fleet.trips(), fleet.trip(date=day(4), prices=[{"amount": 700}])]
    for trip in trips:
        Order(shop, trip).buy()
    days = {"from": day(-1), "to": day(0)}
    until(lambda: ok(fleet.staff.get("operator/reports/sales", **days))["up_to_date"])
    shows, routes = (
        ok(fleet.staff.get(f"operator/reports/{by}", **days)) for by in ("shows", "routes")
    )
    assert [(it["id"], it["revenue"]) for it in shows] == [
        (it["id"], it["min_price"]) for it in trips
    ]
    expected = {schedule["route_id"]: 2002, trips[2]["route_id"]: 700}
    assert {it["id"]: it["revenue"] for it in routes} == expected
    for by, amounts in ("shows", ["10.01", "10.01", "7.00"]), ("routes", ["20.02", "7.00"]):
        lines = fleet.staff.get(f"operator/reports/{by}.csv", **days).text.splitlines()
        assert sorted(row["revenue"] for row in csv.DictReader(lines)) == amounts


def test_vehicle_with_two_trips_at_once_is_refused_or_reported(shop: Shop) -> None:
    fleet = Fleet(shop.org().owner)
    staff, daily = fleet.staff, fleet.schedule_body(last_day=None, horizon_days=3)
    fleet.edit(fleet.schedule(daily), daily)
    run = {key: daily[key] for key in ("route_id", "bus_id", "prices")}
    swap = f"catalog/trips/{fleet.trip()['id']}/vehicle"
    for reply in (
        staff.post("catalog/trips", date=day(2), departure="09:59", **run),
        staff.post("catalog/trips", date=day(60), departure="06:01", **run),
        staff.post("operator/schedules", first_day=day(90), departure="09:00", **run),
        staff.post(swap, bus_id=run["bus_id"]),
    ):
        assert "Coast express" in cause(reply, 409, "VEHICLE_BUSY")
    early = fleet.trip(departure="06:00", **run)
    assert early["vehicle_conflict"] is None
    delayed = ok(staff.post(f"catalog/trips/{early['id']}/delay", minutes=5))
    assert "at 08:00" in delayed["vehicle_conflict"]
    shared = ok(staff.post("operator/schedules", **daily, if_vehicle_free=False), 201)
    assert shared["vehicle_conflict"]


def test_catalog_ignores_accents_and_uses_the_date_at_the_venue(shop: Shop) -> None:
    def found(date: str) -> list[str]:
        return [it["id"] for it in ok(shop.public.get("shows", q=f"MISERABLES {slug}", date=date))]

    staff, slug = shop.org(time_zone="America/Toronto").owner, unique("e")
    name, opens = f"Les Misérables {slug}", f"{day(5)}T15:00:00Z"
    ok(staff.post("catalog/events", slug=slug, name=name, sale_start_at=opens), 201)
    body = performance(starts_at=f"{day(10)}T01:00:00Z", ends_at=None)
    show = ok(staff.post(f"catalog/events/{slug}/shows", **body), 201)
    assert (found(day(9)), found(day(10))) == ([show["id"]], [])
    assert opens in cause(shop.user().reserve(show, "1A"), 403, "SALE_NOT_OPEN")
    earlier_release = f"starts_on = NULL, search_text = '{name.lower()}'"
    shop.db.query(f"UPDATE shows SET {earlier_release} WHERE id = '{show['id']}'")
    shop.edge.restart()
    assert found(day(9)) == [show["id"]]


@pytest.mark.parametrize("when", ["passenger == 'Student'", "passenger in ['child', 'kid']"])
def test_price_rule_with_an_unknown_passenger_type(sqlite_shop: Shop, when: str) -> None:
    org, rules = sqlite_shop.org(), [{"name": "Free", "when": when, "price": "0"}]
    assert "is never" in cause(org.owner.put("operator/pricing", rules=rules))
    # An earlier release could store it, and its shows stay on sale.
    document = json.dumps(rules).replace("'", "''")
    sqlite_shop.db.query(
        "INSERT INTO rule_sets (tenant_id, kind, version, document)"
        f" VALUES ('{org.id}', 'pricing', 1, '{document}')"
    )
    show = org_show(sqlite_shop, org, [{"amount": 900}])
    assert ok(org.owner.get(f"shows/{show['id']}/fares"))[0]["prices"]["student"] == 900

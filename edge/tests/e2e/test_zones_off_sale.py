"""A zone that is not for sale, when its show gets another plan."""

from typing import Any

from harness.client import cause, ok, unique
from harness.order import Order
from harness.shop import Shop, performance
from harness.tickets import org_show
from harness.waiting import until_equal

PRICES = [{"zone": "Press", "amount": 0, "for_sale": False}, {"zone": "Stalls", "amount": 2000}]


def plan(*zones: str) -> dict[str, Any]:
    rows = [{"row": row, "pattern": "AB", "zone": zone} for row, zone in enumerate(zones, 1)]
    return {"name": "Studio", "zones": [{"name": zone} for zone in zones], "rows": rows}


def test_its_tickets_follow_a_new_name_and_it_cannot_be_the_only_zone(sqlite_shop: Shop) -> None:
    owner, slug = sqlite_shop.org().owner, unique("gala")
    hall = ok(owner.post("catalog/halls", name="Studio", layout=plan("Press", "Stalls")), 201)
    ok(owner.post("catalog/events", slug=slug, name="Gala"), 201)
    request = performance(hall_id=hall["id"])
    del request["layout"]
    show = ok(owner.post(f"catalog/events/{slug}/shows", **request), 201)
    trip, edit = f"catalog/trips/{show['id']}", f"catalog/halls/{hall['id']}"
    order = Order(sqlite_shop, show).buy()
    ok(owner.put(trip, prices=PRICES))

    ok(owner.put(edit, if_version=1, rename_zones={"Press": "Circle"}))
    ok(owner.post(f"{trip}/hall", hall_id=hall["id"]))
    until_equal(lambda: ok(order.user.get(order.path))["zone"], "Circle")

    ok(owner.put(edit, if_version=2, layout=plan("Circle")))
    assert "at least one zone" in cause(owner.post(f"{trip}/hall", hall_id=hall["id"]))


def test_a_trip_that_is_left_with_only_that_zone_is_not_sold(sqlite_shop: Shop) -> None:
    org = sqlite_shop.org()
    show = org_show(sqlite_shop, org, PRICES, layout=plan("Press", "Stalls"))
    trip = f"catalog/trips/{show['id']}"
    ok(sqlite_shop.inventory(show).post("update", layout=plan("Press")))
    until_equal(lambda: ok(org.owner.get(trip))["state"], "unpriced")
    assert ok(org.owner.put(trip, prices=[{"amount": 900}]))["state"] == "on_sale"

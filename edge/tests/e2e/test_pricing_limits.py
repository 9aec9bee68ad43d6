"""The work of pricing is bounded, whatever zones and rules an organisation has saved."""

from harness.client import ok, refused
from harness.journey import FARE, org_show
from harness.waiting import until

SEATS = [f"{row}A" for row in range(1, 1001)]
NAMES = ["First", *(f"Zone {row}" for row in range(2, 1001))]
LAYOUT = {
    "name": "One zone per seat",
    "zones": [{"name": name} for name in NAMES],
    "rows": [{"row": row, "pattern": "A", "zone": name} for row, name in enumerate(NAMES, 1)],
}
LONG_ZERO = "+".join(["(" + "+".join("0" * 8) + ")"] * 7)


def org_with_long_rules(shop, when):
    """The rules add 10 to each fare."""
    org, rule = shop.org(), {"name": "Long", "when": when, "price": f"price + 1 + ({LONG_ZERO})"}
    ok(org.owner.put("operator/pricing", rules=[rule] * 10))
    return org


def test_zones_that_the_rules_cannot_tell_apart_are_priced_once(sqlite_shop):
    show = org_show(org_with_long_rules(sqlite_shop, "legs == 2"), layout=LAYOUT)
    _, *zones = ok(sqlite_shop.public.get(f"shows/{show['id']}/fares"))
    assert {price for zone in zones for price in zone["prices"].values()} == {FARE + 10}


def test_lists_are_estimated_beyond_the_limit_and_reservations_are_not(sqlite_shop):
    org = org_with_long_rules(sqlite_shop, "zone != ''")
    ok(org.owner.put("operator/fraud", limits={"unpaid_tickets": 2 * len(SEATS)}))
    show = org_show(org, layout=LAYOUT)
    user, expected = sqlite_shop.user(), {(FARE + 10, None), (FARE, True)}
    _, *zones = ok(user.get(f"shows/{show['id']}/zones"))
    assert {(zone["price"], zone.get("estimated")) for zone in zones} == expected
    _, *fares = ok(user.get(f"shows/{show['id']}/fares"))
    assert {(zone["prices"]["child"], zone.get("estimated")) for zone in fares} == expected
    assert ok(user.reserve(show, SEATS[-1]), 201)["amount"] == FARE + 10
    too_many = user.reserve(show, *SEATS)
    refused(too_many, 413, "TOO_LARGE")
    assert "to price" in too_many.text


def test_the_trips_of_a_search_share_the_limit_equally(new_shop):
    shop = new_shop()
    org = org_with_long_rules(shop, "zone != ''")
    [*_, small] = shows = [*(org_show(org, layout=LAYOUT) for _ in range(8)), org_show(org)]
    query = {"from": "Central", "to": "Coast", "date": small["starts_at"][:10]}
    results = until(
        lambda: shop.public.get("search", **query).json().get("data") or [],
        lambda results: len(results) == len(shows),
    )
    for [part] in (result["parts"] for result in results):
        is_estimated = any("estimated" in zone for zone in part["zones"])
        expected = (3, 44, False) if part["show_id"] == small["id"] else (64, 1000, True)
        assert (len(part["zones"]), part["free"], is_estimated) == expected
        assert part["price"] == FARE + 10

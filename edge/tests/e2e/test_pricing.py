"""Price rules: saving, previewing, and the prices that buyers pay."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from harness.client import invalid, ok, refused
from harness.journey import FARE, org_show
from harness.order import Order
from harness.shop import stops
from harness.waiting import until_equal

PATH = "operator/pricing"
CHILDREN = {"name": "Children", "when": "passenger == 'child'", "price": "price / 2"}


def rule(price, when=None):
    return {"name": "Rule", "when": when, "price": price}


def fares(client, show, zone="Standard", **query):
    zones = ok(client.get(f"shows/{show['id']}/fares", **query))
    return next(entry["prices"] for entry in zones if entry["zone"] == zone)


def test_rules_price_each_ticket_in_order(shop):
    org = shop.org()
    show, foreign = org_show(org), org_show(shop.org())
    first = rule("price + 101", "zone == 'First' && legs == 2")
    ok(org.owner.put(PATH, rules=[first, CHILDREN]))
    assert fares(shop.public, show, "First") == {
        "adult": 4101,
        "child": 2050,
        "student": 4101,
        "senior": 4101,
    }
    assert fares(shop.public, show, "First", from_stop=0, to_stop=1)["child"] == 1750
    assert fares(shop.public, foreign)["child"] == FARE
    until_equal(lambda: fares(shop.public.at(shop.other_edge), show)["child"], 750)
    user, passengers = shop.user(), ["adult", "child", "child", "child"]
    booking = ok(user.reserve(show, "1A", "1B", "1C", "9A", passengers=passengers), 201)
    assert booking["fares"] == [
        {"passenger": "adult", "zone": "Standard", "quantity": 1, "price": 1500},
        {"passenger": "child", "zone": "Standard", "quantity": 2, "price": 750},
        {"passenger": "child", "zone": "First", "quantity": 1, "price": 2050},
    ]
    assert booking["amount"] == 5050
    assert ok(user.reserve(show, zone="Floor", passengers=["child"] * 2), 201)["amount"] == 1500
    assert invalid(user.reserve(show, "2A", passengers=passengers))["field"] == "passengers"
    invalid(user.reserve(show, "2A", passengers=["dog"]))


def test_reserved_price_is_the_price_paid(shop):
    org = shop.org()
    ok(org.owner.put(PATH, rules=[rule("price + occupancy_percent * 100 + seats_left")]))
    order = Order(shop, org_show(org))
    assert order.booking["amount"] == FARE + 32
    trip = shop.inventory(order.show)
    trip.hold(zone="Floor", quantity=10)
    until_equal(lambda: fares(shop.public, order.show)["adult"], FARE + 25 * 100 + 31)
    zones = ok(shop.public.get(f"shows/{order.show['id']}/zones"))
    assert zones[0]["price"] == FARE + 25 * 100 + 31
    ok(org.owner.put(PATH, rules=[rule("99999")]))
    assert ok(order.reserve(), 201)["amount"] == FARE + 32
    order.buy().assert_booked()
    assert order.payment["amount"] == FARE + 32


def test_rules_see_the_boarding_stop(new_shop):
    shop = new_shop(time_zone="Asia/Tokyo")
    org = shop.org(time_zone="Asia/Tokyo")
    show = org_show(org, stops=stops(2.5, 50.5, 51))
    when = "origin == 'Riverside' && destination == 'Coast' && currency == 'EUR'"
    price = "weekday * 1000000 + hour * 10000 + days_to_departure * 100 + hours_to_departure"
    ok(org.owner.put(PATH, rules=[rule(price, when)]))
    local = datetime.fromisoformat(show["stops"][1]["departure"]).astimezone(ZoneInfo("Asia/Tokyo"))
    expected = local.isoweekday() * 1_000_000 + local.hour * 10_000 + 250
    assert fares(shop.public, show, from_stop=1, to_stop=2)["adult"] == expected
    assert fares(shop.public, show)["adult"] == FARE


def test_failing_rule_stops_the_sale_and_prices_stay_payable(sqlite_shop):
    org = sqlite_shop.org()
    show = org_show(org)
    free, huge = (
        rule("-5", "passenger == 'child'"),
        rule("price * price * price", "zone == 'First'"),
    )
    ok(org.owner.put(PATH, rules=[rule("price / (legs - 1)"), free, huge]))
    assert fares(sqlite_shop.public, show) | {"student": 0, "senior": 0} == {
        "adult": FARE,
        "child": 0,
        "student": 0,
        "senior": 0,
    }
    assert fares(sqlite_shop.public, show, "First")["adult"] == 2**32 - 1
    one_leg = {"from_stop": 0, "to_stop": 1}
    assert ok(sqlite_shop.public.get(f"shows/{show['id']}/fares", **one_leg)) == []
    refusal = refused(sqlite_shop.user().reserve(show, "1A", **one_leg), 409, "NOT_FOR_SALE")
    assert refusal == {"zone": "Standard", "reason": "rule_failed"}
    assert sqlite_shop.edge.metric("rule_failures_total", kind="pricing") > 0


@pytest.mark.parametrize(
    ("bad", "field", "line", "column", "words"),
    [
        (rule("price *"), "price", 1, 8, "incomplete"),
        (rule("price", "legs > 1 &&\n  ocupancy > 5"), "when", 2, 3, "unknown variable ocupancy"),
        (rule("price * 1.2"), "price", 1, 7, "whole numbers"),
        (rule("zone"), "price", 1, 1, "must be int, not string"),
        (rule("price", "legs"), "when", 1, 1, "must be bool, not int"),
        (rule("price", "[1, 2].all(x, x > 0)"), "when", 1, 11, "macros"),
        (rule("(" * 200 + "1" + ")" * 200), "price", 1, 18, "16 levels"),
        (rule("1 + " * 100_000 + "1"), "price", 1, 501, "500 characters"),
    ],
    ids=range(8),
)
def test_bad_rule_is_refused_with_its_position(sqlite_shop, bad, field, line, column, words):
    owner = sqlite_shop.shared_org.owner
    before = ok(owner.get(PATH))
    preview = owner.post(f"{PATH}/preview", rules=[CHILDREN, bad], scenarios=[{}])
    for response in (owner.put(PATH, rules=[CHILDREN, bad]), preview):
        assert invalid(response) == {"field": f"rules[1].{field}", "line": line, "column": column}
        assert words in response.json()["error"]["message"]
    assert ok(owner.get(PATH)) == before


def test_saves_are_versioned_bounded_and_audited(shop):
    org = shop.org()
    assert ok(org.owner.get(PATH))["version"] == 0
    assert ok(org.owner.put(PATH, rules=[CHILDREN], if_version=0))["version"] == 1
    refused(org.owner.put(PATH, rules=[], if_version=0), 409, "CONFLICT")
    assert invalid(org.owner.put(PATH, rules=[CHILDREN] * 51))["field"] == "rules"
    assert ok(org.owner.get(PATH))["rules"] == [CHILDREN]
    sql = "SELECT * FROM audit_entries WHERE tenant_id = ? AND action = 'pricing.update'"
    [entry] = shop.db.query(sql, org.id)
    assert (entry["user_id"], "price / 2" in entry["details"]) == (org.owner.id, True)


def test_preview_explains_draft_rules_without_saving(sqlite_shop):
    owner = sqlite_shop.org().owner
    ok(owner.put(PATH, rules=[CHILDREN]))
    draft = [rule("price + 500", "occupancy_percent >= 80"), rule("price / (legs - 1)"), CHILDREN]
    child = {"base_price": 1000, "passenger": "child", "occupancy_percent": 80}
    scenarios = [child | {"legs": 2}, child, {"legs": 2}]
    full, failing, default = ok(owner.post(f"{PATH}/preview", rules=draft, scenarios=scenarios))
    assert (full["base_price"], full["current_price"], full["price"]) == (1000, 500, 750)
    assert [step["price"] for step in full["steps"]] == [1500, 1500, 750]
    assert (failing["current_price"], failing["price"]) == (500, None)
    assert [(step["price"], step["error"]) for step in failing["steps"]] == [
        (1500, None),
        (None, "division by zero"),
    ]
    assert default["price"] == default["base_price"]
    assert ok(owner.get(PATH))["rules"] == [CHILDREN]
    invalid(owner.post(f"{PATH}/preview", scenarios=[{}] * 51))
    invalid(owner.post(f"{PATH}/preview", scenarios=[{"occupancy_percent": 101}]))


def test_admin_sets_rules_for_shows_without_an_organisation(new_shop):
    shop = new_shop()
    org = shop.org()
    refused(org.owner.header("X-Organisation", "default").put(PATH, rules=[]), 403, "FORBIDDEN")
    ok(shop.admin.header("X-Organisation", "default").put(PATH, rules=[CHILDREN]))
    assert fares(shop.public, shop.show())["child"] == FARE // 2
    assert fares(shop.public, org_show(org))["child"] == FARE

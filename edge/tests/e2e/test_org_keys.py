"""API keys of an organisation, and the plan's limits on trips and places."""

import re
from functools import partial

import pytest

from harness.client import not_found, ok, refused, unauthorized, unique
from harness.routes import operations
from harness.shop import LAYOUT, performance, standing
from harness.tenancy import SANDBOX, OrgKey, over_limit
from harness.tickets import Purchase, org_show
from harness.waiting import concurrently

SMALL = {"plans": {"small": {"trips": 5, "places": 50}}, "default_plan": "small"}
STADIUM = {
    "name": "Stadium",
    "zones": [{"name": "Stand"}],
    "rows": [{"from": 1, "to": 20_000, "pattern": "ABCDEFGHJK"}],
}


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def backend(request):
    return request.param


@pytest.fixture(scope="module")
def shop(backend, run_shop):
    edges = 2 if backend == "postgres" else 1
    with run_shop(backend, edges=edges, payments=SANDBOX, orgs=SMALL) as shop:
        yield shop


def test_a_key_is_listed_without_its_secret_until_it_is_revoked(shop):
    key = OrgKey(org := shop.org(), "read")
    [listed] = ok(org.owner.get("orgs/api-keys"))
    assert (listed["id"], listed["organisation_id"]) == (key.id, org.id)
    assert "sg_" not in str(listed)
    refused(key.open(), 403, "FORBIDDEN")
    ok(org.owner.delete(f"orgs/api-keys/{key.id}"))
    unauthorized(key.client.get("trips"))
    actions = {entry["action"] for entry in ok(org.owner.get("orgs/audit"))}
    assert {"api_key.create", "api_key.revoke"} <= actions


def test_the_number_of_keys_is_limited(shop):
    create = partial(shop.org().owner.post, "orgs/api-keys", name="Gate", scope="read")
    statuses = sorted(reply.status_code for reply in concurrently(*[create] * 22))
    assert statuses == [201] * 20 + [409] * 2


def test_no_route_reaches_a_foreign_trip(shop):
    key = OrgKey(shop.org())
    routes = [it for it in operations(shop).values() if it["path"].startswith("/api/v1/trips/")]
    assert len(routes) > 20
    for trip in (shop.trip().id, OrgKey(shop.org()).trip().id, f"org.{key.org.id}x:absent"):
        refused(key.client.post("trips", trip_id=trip, layout=LAYOUT), 403, "FORBIDDEN")
        for route in routes:
            path = re.sub(r"{\w+}", "1", route["path"].replace("{trip}", trip))
            refused(key.client.request(route["method"], path), 403, "FORBIDDEN")


def test_lists_and_the_feed_have_only_own_trips(shop):
    key = OrgKey(shop.org())
    own, foreign = key.trip(), OrgKey(shop.org()).trip()
    for trip in (own, foreign, shop.trip()):
        trip.book("1A")
    for prefix, expected in [("", [own.id]), ("org.", [own.id]), (foreign.id, []), ("trip", [])]:
        trips = ok(key.client.get("trips", prefix=prefix, after="a"))
        page = ok(key.client.get("holds", trip_prefix=prefix))
        holds = page["holds"]
        while token := page["next_page_token"]:
            page = ok(key.client.get("holds", trip_prefix=prefix, page_token=token))
            holds += page["holds"]
        assert [it["trip_id"] for it in trips] == [it["trip_id"] for it in holds] == expected
    start = ok(key.org.owner.get("orgs/current"))["created_at"]
    pages = [ok(key.client.get(f"feed/shards/{shard}", start=start)) for shard in (0, 1)]
    assert {change["trip_id"] for page in pages for change in page["changes"]} == {own.id}


def test_consumer_groups_are_separate_and_limited(shop):
    client, name = OrgKey(shop.org()).client, unique("group")
    path = f"feed/shards/0/groups/{name}"
    ok(shop.gateway.post(f"{path}/claim", consumer="shop"))
    not_found(client.delete(path))
    assert ok(client.post(f"{path}/claim", consumer="own"))["name"] == name
    groups = [group for shard in ok(client.get("feed")) for group in shard["groups"]]
    assert [(group["name"], group["consumer"]) for group in groups] == [(name, "own")]
    claims = [partial(client.post, f"{path}{n}/claim", consumer="own") for n in range(10)]
    assert sum(reply.is_success for reply in concurrently(*claims)) == 7
    ok(client.post(f"{path}/claim", consumer="own"))


def test_a_key_admits_only_own_tickets(shop):
    show = org_show(shop, org := shop.org())
    scan = {"code": Purchase(shop, show, "1A").codes()[0], "trip_id": show["trip_id"]}
    assert OrgKey(shop.org(), "check_in").client.post("check-ins", **scan).status_code == 404
    ok(OrgKey(org, "check_in").client.post("check-ins", **scan))


def test_concurrent_requests_fill_the_plan_exactly(shop):
    key, slug = OrgKey(org := shop.org()), unique("gala")
    ok(org.owner.post("catalog/events", slug=slug, name="Gala"), 201)
    first = partial(key.client.keyed().post, "trips", trip_id=f"{org.trip_prefix}1", layout=LAYOUT)
    ok(first(), 201)
    staff = org.owner.at(shop.other_edge)
    show = partial(staff.post, f"catalog/events/{slug}/shows", **performance())
    replies = concurrently(*[key.open, show] * 8)
    assert [over_limit(reply) for reply in replies if reply.is_error] == ["trips"] * 12
    assert ok(org.owner.get("orgs/usage"))["used"]["trips"] == 5
    assert first().json()["data"]["replayed"]


def test_places_are_limited_on_every_path(shop):
    key, slug = OrgKey(shop.org()), shop.organizer.event()["slug"]
    trip = key.trip()
    # The last row is invalid, and is not reached.
    unread = STADIUM | {"rows": [*STADIUM["rows"], {"pattern": 1}]}
    for layout in (STADIUM, unread, standing(51)):
        replies = [
            shop.organizer.post(f"events/{slug}/shows", **performance(layout=layout)),
            key.org.owner.post("operator/buses", plate="B 1", layout=layout),
            key.open(layout),
            trip.post("update", layout=layout),
            trip.post("update/preview", layout=layout),
        ]
        assert {over_limit(reply) for reply in replies} == {"places"}
    assert over_limit(trip.post("update", capacities={"Floor": 17})) == "places"
    assert over_limit(trip.post("update", layout=LAYOUT, capacities={"Floor": 17})) == "places"
    ok(trip.post("update", capacities={"Floor": 16}))

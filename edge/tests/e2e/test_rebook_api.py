"""Departures, and rebooking a trip's passengers, in the inventory API."""

from datetime import UTC, datetime, timedelta
from functools import partial

from harness.client import Client, invalid, ok, unique
from harness.inventory import feed, forbidden, link, parts
from harness.shop import LAYOUT, Shop, Trip
from harness.tenancy import OrgKey, suspend, suspended

HOUR_MS = 3_600_000
PAIR = {"name": "Pair", "zones": [{"name": "Standard"}], "rows": [{"row": 1, "pattern": "AB"}]}
TOMORROW = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)


def at(hour: int) -> str:
    return (TOMORROW + timedelta(hours=hour)).strftime("%Y-%m-%dT%H:%M:%SZ")


def new_route() -> list[str]:
    """Stops at which the trips of no other test call."""
    return [unique(name) for name in ("Ash", "Birch", "Cedar")]


def run(client: Client, route: list[str], hour: int, prefix: str = "", **fields: object) -> Trip:
    """Opens a trip that leaves at `hour`, and takes an hour for each leg."""
    stops = [
        {"name": name, "arrival": at(hour + index), "departure": at(hour + index)}
        for index, name in enumerate(route)
    ]
    body = {"trip_id": unique(f"{prefix}trip"), "layout": LAYOUT, "stops": stops} | fields
    return Trip(client, ok(client.post("trips", **body), 201)["trip_id"])


def departures(client: Client, **query: object) -> list[str]:
    return [it["trip_id"] for it in ok(client.get("departures", **query))["departures"]]


def test_departures_are_listed_by_stop_and_time(sqlite_shop: Shop) -> None:
    gateway, route = sqlite_shop.gateway, new_route()
    late, early = run(gateway, route, 4), run(gateway, route, 0, title="Early")
    short = run(gateway, route[:2], 2)
    page = ok(gateway.get("departures", origin=route[1], limit=1))
    expected = {"trip_id": early.id, "title": "Early", "from_stop": 1, "to_stop": 2}
    expected |= {"origin": route[1], "destination": route[2], "departure": at(1), "arrival": at(2)}
    assert page["departures"] == [expected | {"names_id": ok(early.get("seats"))["names_id"]}]
    assert departures(gateway, origin=route[1], page_token=page["next_page_token"]) == [late.id]

    leaving = partial(departures, gateway, origin=route[0])
    assert leaving() == [early.id, short.id, late.id]
    assert leaving(destination=route[2]) == [early.id, late.id]
    assert leaving(after=at(2), before=at(4)) == leaving(trip_prefix=short.id) == [short.id]
    invalid(gateway.get("departures"))
    for field in ("origin", "destination"):
        query = {"origin": route[0], field: ""}
        assert invalid(gateway.get("departures", **query))["field"] == field


def test_a_cancelled_trip_is_planned_and_then_rebooked(sqlite_shop: Shop) -> None:
    gateway, route = sqlite_shop.gateway, new_route()
    source, target = run(gateway, route, 0), run(gateway, route, 2, layout=PAIR)
    pair = source.book("5A", "5B", buyer_id="ada", reference="order-1")
    single = source.book("6A")
    ok(source.post("cancel", displace=True))
    suggested = ok(source.post("rebook"))["suggestions"]
    assert [(it["trip_id"], it["departure"]) for it in suggested] == [(target.id, at(2))]

    rebook = partial(source.post, "rebook", to_trip_ids=[target.id])
    planned, left = ok(rebook(dry_run=True))["bookings"]
    ride = planned.pop("new_ride")
    party = {"hold_id": pair["hold_id"], "buyer_id": "ada", "reference": "order-1", "quantity": 2}
    assert planned == party | {"origin": route[0], "destination": route[2], "left": None}
    assert (ride["trip_id"], ride["hold_id"]) == (target.id, None)
    assert (ride["departure"], ride["arrival"], ride["later_by_ms"]) == (at(2), at(4), 2 * HOUR_MS)
    assert (ride["places"]["seats"], ride["missed_trip_ids"]) == (["1A", "1B"], [])
    assert (left["hold_id"], left["left"], left["new_ride"]) == (single["hold_id"], "no_room", None)
    assert target.taken() == {}

    result = ok(rebook())
    new = link(target, result["bookings"][0]["new_ride"]["hold_id"])
    assert (result["bookings"][1], result["remaining"]) == (left, 0)
    assert target.taken() == {"1A": "sold", "1B": "sold"}
    assert target.lookup(new)["reference"] == "order-1"
    assert target.lookup(new)["exchange"]["replaces"] == [link(source, pair["hold_id"])]
    [ended] = [change for change in feed(source) if "exchange" in change]
    assert ended["exchange"] == {"replaces": [], "replaced_by": [new], "rebooked": True}
    assert ok(rebook())["bookings"] == [left]


def test_bookings_with_places_move_only_if_they_are_selected(sqlite_shop: Shop) -> None:
    gateway, route = sqlite_shop.gateway, new_route()
    source, target = run(gateway, route, 0), run(gateway, route, 1)
    first, _ = source.book("1A"), source.book("1B")
    rebook = partial(source.post, "rebook", to_trip_ids=[target.id])
    assert ok(rebook())["bookings"] == []
    assert invalid(rebook(hold_ids=[]))["field"] == "hold_ids"
    assert invalid(rebook(to_trip_ids=[target.id] * 17))["field"] == "to_trip_ids"
    ok(rebook(hold_ids=[first["hold_id"]]))
    assert source.taken() == {"1B": "sold"}
    ok(rebook(all=True))
    assert (source.taken(), target.totals()["sold"]) == ({}, 2)


def test_an_organisation_sees_and_uses_only_its_own_trips(shop_with_orgs: Shop) -> None:
    org, gateway, route = shop_with_orgs.org(), shop_with_orgs.gateway, new_route()
    key = OrgKey(org).client
    source, target = (run(key, route, hour, org.trip_prefix) for hour in (0, 4))
    foreign, onward = run(gateway, route, 1), run(gateway, [route[2], unique("Dale")], 3)
    journey = ok(gateway.post("bundles", parts=parts(source, onward, seats=["1A"])), 201)
    ok(onward.post(f"bundles/{journey['bundle_id']}/confirm"))
    ok(source.post("cancel", displace=True))
    assert departures(key, origin=route[0]) == [target.id]
    assert departures(key, origin=route[0], trip_prefix=foreign.id) == []
    assert [it["trip_id"] for it in ok(source.post("rebook"))["suggestions"]] == [target.id]
    suggested = ok(gateway.post(f"{source.path}/rebook"))["suggestions"]
    assert [it["trip_id"] for it in suggested] == [foreign.id, target.id]
    forbidden(source.post("rebook", to_trip_ids=[target.id, foreign.id]))

    plan = ok(gateway.post(f"{source.path}/rebook", to_trip_ids=[target.id], dry_run=True))
    assert plan["bookings"][0]["new_ride"]["missed_trip_ids"] == [onward.id]
    [moved] = ok(source.post("rebook", to_trip_ids=[target.id]))["bookings"]
    assert moved["new_ride"]["missed_trip_ids"] == []
    audit = [it["details"] for it in ok(org.owner.get("orgs/audit")) if "rebook" in it["action"]]
    assert audit == [{"moved": 1, "left": 0}]
    suspend(shop_with_orgs, org.id)
    suspended(foreign.post("rebook", to_trip_ids=[target.id], all=True))

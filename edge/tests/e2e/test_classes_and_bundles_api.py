"""Fare classes, selection rules, split seats, bundles and seasons in the inventory API."""

from functools import partial

import pytest

from harness.client import invalid, ok, refused, unique
from harness.inventory import feed, forbidden, parts
from harness.shop import LAYOUT, Trip, stops
from harness.tenancy import OrgKey, suspend, suspended
from harness.waiting import from_now

TABLE = ["1A", "1B", "2A", "2B"]
PAIR = {"name": "Pair", "zones": [{"name": "Standard"}], "rows": [{"row": 1, "pattern": "AB"}]}


@pytest.fixture(scope="module")
def shop(run_shop):
    with run_shop(gateway_only=True, payments=None, stripe=None, email=None, sms=None) as shop:
        yield shop


def open_trip(client, prefix="trip", layout=LAYOUT, **fields):
    opened = ok(client.post("trips", trip_id=unique(prefix), layout=layout, **fields), 201)
    return Trip(client, opened["trip_id"])


def set_class(trip, name, **fields):
    return ok(trip.gateway.put(f"{trip.path}/classes/{name}", **fields))


def classes(trip, **query):
    return {it["name"]: it for it in ok(trip.get("classes", **query))}


def test_a_class_limits_each_leg_and_names_its_successor(shop):
    trip = open_trip(shop.gateway, stops=stops(1, 2, 3))
    set_class(trip, "saver", limit=1)
    set_class(trip, "flex")
    set_class(trip, "saver", limit=2, from_stop=1, to_stop=2)
    hold = trip.hold(quantity=1, cheapest_class=True)
    assert hold["fare_class"] == trip.lookup(hold)["fare_class"] == "saver"
    saver = partial(trip.post, "holds", seats=["5A"], fare_class="saver")
    assert refused(saver(), 409, "CLASS_CLOSED")["next_class"] == "flex"
    last_leg = classes(trip, from_stop=1, to_stop=2)["saver"]
    assert (last_leg["limit"], last_leg["used"], last_leg["available"]) == (1, 1, 1)
    assert last_leg["leg_limits"] == [{"leg": 1, "limit": 2}]
    assert trip.hold(quantity=2, zone="Floor", fare_class="flex")["fare_class"] == "flex"

    booker = Trip(shop.public.bearer(shop.api_key("book")), trip.id)
    override = {"seats": ["5A"], "fare_class": "saver", "override_rules": True}
    forbidden(booker.post("holds", **override))
    forbidden(booker.post("batch", commands=[{"command": "hold", "body": override}]))
    forbidden(booker.gateway.post("bundles", parts=parts(trip, **override)))
    ok(trip.post("holds", **override), 201)

    set_class(trip, "saver", limit=None, opens_at=from_now(days=1))
    assert [classes(trip)["saver"][name] for name in ("limit", "available")] == [None, 0]
    set_class(trip, "saver", opens_at=None)
    trip.hold("6A", fare_class="saver")
    ok(trip.gateway.delete(f"{trip.path}/classes/saver"))
    refused(trip.post("holds", seats=["7A"], fare_class="saver"), 404, "UNKNOWN_CLASS")
    changes = feed(trip)
    assert next(it for it in changes if it["kind"] == "held")["fare_class"] == "saver"
    assert [it["name"] for it in changes[-1]["definition"]["classes"]] == ["flex"]


def test_classes_change_together_and_count_what_a_seller_can_hold(shop):
    trip = open_trip(shop.gateway, stops=stops(1, 2, 3))
    changes = [
        {"name": "saver", "set": {"limit": 3}},
        {"name": "flex", "set": {"rank": 9, "closed": True}},
    ]
    unknown = {"name": "gold", "remove": True}
    refused(trip.post("classes", changes=[*changes, unknown]), 404, "UNKNOWN_CLASS")
    assert classes(trip) == {}
    ok(trip.post("classes", changes=changes))
    on_leg = {"name": "flex", "remove": True, "set": {"limit": 1, "from_stop": 0, "to_stop": 1}}
    assert "only from all legs" in trip.post("classes", changes=[on_leg]).text
    set_class(trip, "flex", closed=False, from_stop=0, to_stop=1)
    ok(trip.gateway.put(f"{trip.path}/channels/agent", seats=["1A", "1B"]))
    found = ok(trip.get("availability", channel="agent", fare_class="saver", seats="true"))
    assert (sum(it["available"] for it in found["zones"]), found["seats"]) == (2, ["1A", "1B"])
    assert [(it["available"], it["closed_legs"]) for it in found["classes"]] == [(2, []), (0, [1])]
    assert invalid(trip.get("availability", entitlements="vip"))["field"] == "entitlements"


def test_each_item_of_an_enquiry_has_its_own_answer_or_error(shop) -> None:
    trip = open_trip(shop.gateway, layout=PAIR, stops=[{"name": it} for it in "ABC"])
    ok(trip.post("holds", seats=["1A"], from_stop=0, to_stop=1), 201)
    items = [
        {"trip_id": trip.id, "party_size": 2},
        {"trip_id": "missing"},
        {"trip_id": trip.id, "origin": "B", "party_size": 2},
        {"trip_id": trip.id, "from_stop": 1},
    ]
    for freshness in ({}, {"max_staleness_ms": 1}):
        whole, missing, later, bad = ok(shop.gateway.post("enquiries", items=items, **freshness))
        zone = {"name": "Standard", "available": 1, "free": 1, "taken": 1, "together": False}
        assert (whole["answer"]["sale"], whole["answer"]["zones"]) == ("open", [zone])
        assert (missing["trip_id"], missing["error"]["code"]) == ("missing", "TRIP_NOT_FOUND")
        assert (later["answer"]["from_stop"], later["answer"]["zones"][0]["together"]) == (1, True)
        assert "to_stop" in bad["error"]["message"]
    (too_large,) = ok(shop.gateway.post("enquiries", items=[{**items[0], "party_size": 101}]))
    assert too_large["error"]["details"]["field"] == "party_size"
    assert invalid(shop.gateway.post("enquiries", items=items[:1] * 257))["field"] == "items"


def test_an_organisation_enquires_only_about_its_own_trips(sqlite_shop) -> None:
    items = [{"trip_id": open_trip(sqlite_shop.gateway).id}]
    (foreign,) = ok(OrgKey(sqlite_shop.org()).client.post("enquiries", items=items))
    assert foreign["error"]["code"] == "FORBIDDEN"


def test_only_a_managing_key_swaps_past_the_gap_rule(shop):
    trip = open_trip(shop.gateway, rules={"no_single_gaps": True})
    hold, swap = trip.hold("2A", "2B"), {"give": ["2A"], "take": ["2C"]}
    refused(trip.command(hold, "swap", **swap), 409, "SELECTION_RULE")
    booker = Trip(shop.public.bearer(shop.api_key("book")), trip.id)
    forbidden(booker.command(hold, "swap", **swap, override_rules=True))
    ok(trip.command(hold, "swap", **swap, override_rules=True))


def test_a_table_is_sold_whole_until_the_rule_is_lifted(shop):
    trip = open_trip(shop.gateway, layout=LAYOUT | {"units": [TABLE]}, rules={"whole_units": True})
    seat_map = ok(trip.get("seats"))
    assert seat_map["rules"]["whole_units"]
    assert [seat["name"] for seat in seat_map["seats"] if "unit" in seat] == TABLE
    details = refused(trip.post("holds", seats=TABLE[:3]), 409, "SELECTION_RULE")
    ok(trip.command(trip.hold(*details["alternatives"]), "release"))
    ok(trip.post("update", rules={"no_single_gaps": True}))
    rules = ok(trip.get("seats"))["rules"]
    assert rules["no_single_gaps"]
    assert rules["whole_units"]
    ok(trip.post("update", rules={"whole_units": False}))
    trip.hold("1A", "1B")


def test_a_split_booking_shows_where_to_change(shop):
    trip = open_trip(shop.gateway, layout=PAIR, stops=stops(1, 2, 3))
    trip.hold("1A", from_stop=1, to_stop=2)
    trip.hold("1B", from_stop=0, to_stop=1)
    assert invalid(trip.post("holds", seats=["1A"], split_seats=True))["field"] == "split_seats"
    hold = trip.book(quantity=1, split_seats=True)
    segments = hold["places"]["segments"]
    assert [(it["seats"], it["from_stop"]) for it in segments] == [(["1A"], 0), (["1B"], 1)]
    assert trip.lookup(hold)["segments"] == segments
    [row] = ok(trip.get("manifest"))["bookings"]
    assert (row["origin"], row["destination"], row["segments"]) == ("Central", "Coast", segments)
    assert feed(trip)[-1]["split_of"] == hold["hold_id"]


def test_a_bundle_is_held_once_and_confirmed_as_a_whole(shop):
    first, second = open_trip(shop.gateway), open_trip(shop.gateway)
    wanted = parts(first, seats=["1A"]) + parts(second, quantity=2, zone="Floor")
    keyed = shop.gateway.keyed()
    bundle = ok(keyed.post("bundles", parts=wanted), 201)
    assert [it["hold"]["quantity"] for it in bundle["parts"]] == [1, 2]
    replay = keyed.post("bundles", parts=wanted)
    assert ok(replay, 201) == bundle | {"replayed": True}
    assert replay.headers["Idempotent-Replayed"] == "true"
    refused(keyed.post("bundles", parts=wanted[::-1]), 422, "IDEMPOTENCY_MISMATCH")
    taken = shop.gateway.post("bundles", parts=parts(second, first, seats=["1A"]))
    assert refused(taken, 409, "SEAT_TAKEN")["trip_id"] == first.id
    assert second.taken() == {}

    path = f"bundles/{bundle['bundle_id']}"
    refused(first.command(bundle["parts"][0]["hold"], "confirm"), 409, "NOT_SUPPORTED")
    assert ok(first.post(f"{path}/extend", ttl_ms=900_000))["expires_at"] != bundle["expires_at"]
    assert ok(second.post(f"{path}/begin-payment"))["state"] == "paying"
    assert ok(second.post(f"{path}/confirm")) == ok(first.get(path))
    assert first.taken() == {"1A": "sold"}
    assert feed(first)[-1]["bundle_id"] == bundle["bundle_id"]
    refused(first.post(f"{path}/release"), 409, "HOLD_CONFIRMED")
    assert ok(first.post(f"{path}/cancel"))["state"] == "cancelled"
    assert refused(keyed.post("bundles", parts=wanted), 410, "BOOKING_CANCELLED")["superseded"]


def test_a_season_sells_seats_that_are_free_on_every_date(shop):
    dates = [open_trip(shop.gateway, layout=PAIR) for _ in range(3)]
    name, ids = unique("season"), [trip.id for trip in dates]
    path = f"seasons/{name}"
    season = ok(shop.gateway.put(path, trip_ids=ids))
    assert ok(shop.gateway.get("seasons", prefix=name))["seasons"] == [season]
    dates[1].book("1A")
    assert ok(shop.gateway.get(path, seats=True))["free_seats"] == ["1B"]
    assert ok(shop.gateway.get(path, trip_id=ids[::2]))["zones"][0]["free"] == 2
    hold = partial(shop.gateway.keyed().post, f"{path}/holds", hold={"quantity": 1})
    ticket = ok(hold(), 201)
    assert [it["hold"]["seats"] for it in ticket["parts"]] == [["1B"]] * 3
    assert ok(hold(), 201) == ticket | {"replayed": True}
    ok(dates[0].post(f"bundles/{ticket['bundle_id']}/confirm"))
    ok(dates[2].post(f"holds/{ticket['bundle_id']}/cancel"))
    assert [trip.taken().get("1B") for trip in dates] == ["sold", "sold", None]
    ok(shop.gateway.delete(path))
    refused(shop.gateway.post(f"{path}/holds", hold={"quantity": 1}), 404, "UNKNOWN_SEASON")


def test_a_season_gains_a_date(shop):
    first, new = (open_trip(shop.gateway, layout=PAIR) for _ in range(2))
    path = f"seasons/{unique('season')}"
    ok(shop.gateway.put(path, trip_ids=[first.id]))
    for seat in ("1A", "1B"):
        ticket = ok(shop.gateway.post(f"{path}/holds", hold={"seats": [seat]}), 201)
        ok(first.post(f"bundles/{ticket['bundle_id']}/confirm"))
    new.book("1B")
    for _ in range(2):
        added = ok(shop.gateway.post(f"{path}/trips", trip_id=new.id))
        [left] = added["unserved"]
        assert (added["trip_ids"], added["served"]) == ([first.id, new.id], 1)
        assert (left["code"], left["part"]["hold_id"]) == ("SEAT_TAKEN", ticket["bundle_id"])
    assert new.taken() == {"1A": "sold", "1B": "sold"}
    other_layout = shop.gateway.post(f"{path}/trips", trip_id=open_trip(shop.gateway).id)
    assert "different seats or zones" in other_layout.text


def test_an_organisation_reaches_only_its_own_bundles_and_seasons(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    key, prefix = OrgKey(org).client, org.trip_prefix
    own, foreign = open_trip(key, prefix), open_trip(shop.gateway)
    both, seat = [own.id, foreign.id], {"seats": ["2A"]}
    forbidden(key.post("bundles", parts=parts(own, foreign, **seat)))
    mixed = ok(shop.gateway.post("bundles", parts=parts(own, foreign, seats=["1A"])), 201)
    path = f"bundles/{mixed['bundle_id']}"
    actions = ("extend", "begin-payment", "confirm", "release", "cancel")
    for response in [own.get(path), *(own.post(f"{path}/{action}") for action in actions)]:
        forbidden(response)
        assert foreign.id not in response.text
    assert foreign.id not in own.get("holds").text

    forbidden(key.put("seasons/open", trip_ids=[own.id]))
    forbidden(key.put(f"seasons/{prefix}own", trip_ids=both))
    season = ok(key.put(f"seasons/{prefix}own", trip_ids=[own.id]))
    for name in ("open", f"{prefix}mixed"):
        ok(shop.gateway.put(f"seasons/{name}", trip_ids=both))
        forbidden(key.get(f"seasons/{name}", trip_id=own.id))
        forbidden(key.post(f"seasons/{name}/holds", hold=seat, trip_ids=[own.id]))
        forbidden(key.put(f"seasons/{name}", trip_ids=[own.id]))
        forbidden(key.delete(f"seasons/{name}"))
    forbidden(key.post(f"seasons/{prefix}own/holds", hold=seat, trip_ids=both))
    assert ok(key.get("seasons"))["seasons"] == [season]
    assert foreign.taken() == own.taken() == {"1A": "held"}

    set_class(own, "saver", limit=3)
    audit = {it["action"]: it["details"] for it in ok(org.owner.get("orgs/audit"))}
    assert (audit["class.set"]["class"], audit["class.set"]["limit"]) == ("saver", 3)
    assert foreign.id not in str(audit["season.set"])
    suspend(shop, org.id)
    suspended(shop.gateway.post("bundles", parts=parts(foreign, own, **seat)))
    suspended(shop.gateway.post("seasons/open/holds", hold=seat))


def test_an_organisation_has_a_limited_number_of_seasons(sqlite_shop):
    org = sqlite_shop.org()
    key = OrgKey(org).client
    trips = [open_trip(key, org.trip_prefix).id]
    replies = [key.put(f"seasons/{org.trip_prefix}{n}", trip_ids=trips) for n in [*range(33), 0]]
    assert [reply.is_success for reply in replies] == [True] * 32 + [False, True]
    assert replies[32].json()["error"]["code"] == "QUOTA_EXCEEDED"

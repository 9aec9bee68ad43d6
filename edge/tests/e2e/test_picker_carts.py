"""The cart of a picker token: versions, checkout, renewal, ticket types and labels."""

import csv
from collections.abc import Callable
from datetime import datetime
from functools import partial

import httpx
import pytest

from harness.client import cause, not_found, ok, refused, unauthorized
from harness.counter import Json
from harness.crashes import crash_at
from harness.processes import seatgrid
from harness.seating import PickerToken, follow, free_names, picker_path, select, terms
from harness.shop import LAYOUT, Shop, Trip, standing, stops
from harness.tenancy import OrgKey
from harness.waiting import concurrently

FLOOR = {"zone": "Floor"}
TYPES = [{"name": "adult", "label": "Adult"}, {"name": "child", "label": None}]


def priced(trip: Trip, *prices: Json, **fields: object) -> Json:
    listed = {"trip_id": trip.id, "prices": prices or [{"amount": 2500}]} | fields
    return {"trips": [listed], "currency": "EUR"}


def cart(response: httpx.Response) -> Json:
    return ok(response)["cart"]


def column(cart: Json, name: str) -> list:
    return [place[name] for place in cart["places"]]


def test_a_stale_tab_is_refused_and_gets_the_cart(shop: Shop) -> None:
    trip = shop.trip()
    token = PickerToken(trip, **priced(trip))
    empty = token.cart()
    one = cart(token.change(trip, "1A"))
    three = cart(token.change(trip, "2A", "2B"))
    assert [it["total"] for it in (empty, one, three)] == [0, 2500, 7500]
    assert empty["version"] < one["version"] < three["version"]
    assert three["places"][0] == one["places"][0]
    token.browser = token.browser.at(shop.other_edge)
    stale = token.change(trip, "3A", version=one["version"], remove=column(one, "id"))
    assert refused(stale, 409, "CART_CHANGED")["session"] == token.session()
    assert refused(token.checkout(one["version"]), 409, "CART_CHANGED")["cart"] == three
    assert cart(token.checkout(three["version"]))["places"] == three["places"]


def test_one_place_is_released_and_the_others_stay(trip: Trip) -> None:
    ok(trip.gateway.put(f"{trip.path}/classes/saver", rank=1, limit=5))
    ok(trip.gateway.put(f"{trip.path}/classes/flex", rank=2))
    token = PickerToken(trip, max_places=6, cheapest_class=True)
    add = [{"seat": "1A"}, {"seat": "1B"}, FLOOR, FLOOR, FLOOR]
    before = cart(token.change(trip, add=add))
    assert column(cart(token.change(trip, "2A")), "fare_class") == ["saver"] * 5 + ["flex"]
    trip.hold("3A")
    gone = [before["places"][at]["id"] for at in (0, 2)]
    refused(token.change(trip, "3A", remove=gone), 409, "SEAT_TAKEN")
    assert token.session()["places"] == 6
    ok(trip.gateway.put(f"{trip.path}/classes/saver", rank=1, limit=0))
    ok(trip.post("sale", action="close"))
    after = {place["id"]: place for place in cart(token.change(trip, remove=gone))["places"]}
    assert sorted(place["label"] for place in after.values()) == ["1B", "2A", "Floor", "Floor"]
    kept = [after[place["id"]] for place in before["places"] if place["id"] not in gone]
    assert [place["fare_class"] for place in kept] == ["saver"] * 3
    assert trip.taken().keys() == {"1B", "2A", "3A"}


def test_a_place_that_stays_keeps_its_deadline(trip: Trip) -> None:
    token = PickerToken(trip, ttl_ms=3_600_000)
    [hold] = ok(token.change(trip, "1A", "1B"))["holds"]
    extended = ok(trip.command(hold, "extend", ttl_ms=2_400_000))["expires_at"]
    [kept] = column(cart(token.remove(trip, "1A")), "expires_at")
    # The alternatives, the trip's default and the token's lifetime, are 20 minutes or more away.
    assert abs(datetime.fromisoformat(kept) - datetime.fromisoformat(extended)).seconds < 600


def test_releases_follow_the_selection_rules(sqlite_shop: Shop) -> None:
    rows = [{"row": 1, "pattern": "ABCDEFGH"}, {"row": 2, "pattern": "AB"}]
    layout = {"name": "Hall", "zones": [{"name": "All"}], "rows": rows, "units": [["2A", "2B"]]}
    trip = sqlite_shop.trip(layout=layout, rules={"whole_units": True, "no_single_gaps": True})
    token = PickerToken(trip, max_places=5)
    for seats in (["1A"], ["1B"], ["1C"], ["2A", "2B"]):
        ok(token.change(trip, *seats))
    for seat in ("1B", "2A"):
        refused(token.remove(trip, seat), 409, "SELECTION_RULE")
    assert column(cart(token.remove(trip, "1C", "2A", "2B")), "seat") == ["1A", "1B"]


def test_more_holds_than_fit_in_a_batch_can_be_released(sqlite_shop: Shop) -> None:
    zones = [{"name": f"Zone {number}", "capacity": 5} for number in range(16)]
    trip = sqlite_shop.trip(layout=standing(1) | {"zones": zones})
    token = PickerToken(trip, max_places=80)
    for _ in range(5):
        ids = column(cart(token.change(trip, add=[{"zone": it["name"]} for it in zones])), "id")
    assert "64 holds at most" in cause(token.change(trip, remove=ids, add=[{"zone": "Zone 1"}]))
    assert cart(token.change(trip, remove=ids))["places"] == []
    assert trip.totals()["held"] == 0


def test_the_version_follows_the_cluster(trip: Trip) -> None:
    prices = [{"amount": 1000}, {"zone": "First", "amount": 3000}]
    token = PickerToken(trip, ticket_types=TYPES, **priced(trip, *prices))
    add = [{"seat": "9A", "ticket_type": "child"}, {"seat": "1A"}, FLOOR]
    [seats, floor] = ok(token.change(trip, add=add))["holds"]
    seen = token.cart()

    def changed() -> Json:
        nonlocal seen
        seen = refused(token.checkout(seen["version"]), 409, "CART_CHANGED")["cart"]
        assert seen == token.cart()
        return seen

    ok(trip.command(floor, "release"))
    assert column(changed(), "label") == ["1A", "9A"]
    ids = column(seen, "id")
    zones = {20: "First", 21: "Standard"}
    rows = [{"row": row, "pattern": "AB", "zone": zone} for row, zone in zones.items()]
    ok(trip.post("update", layout=LAYOUT | {"rows": rows}))
    assert column(changed(), "zone") == ["First", "Standard"]
    assert (column(seen, "ticket_type"), column(seen, "id")) == (["child", "adult"], ids[::-1])
    ok(trip.command(seats, "extend"))
    ok(token.checkout(seen["version"]))
    ok(trip.delete(force=True))
    assert changed()["places"] == []
    refused(token.checkout(seen["version"]), 409, "CART_EMPTY")


def test_checkout_freezes_the_cart_until_it_is_reopened(shop: Shop) -> None:
    trip = shop.trip()
    token = PickerToken(trip, **priced(trip))
    version, first_tab = cart(token.change(trip, "1A", "1B"))["version"], token.browser
    frozen = ok(token.checkout(version))
    assert (frozen["cart"]["state"], frozen["cart"]["checkout_version"]) == ("checkout", version)
    assert ok(token.checkout(version)) == frozen
    token.renew()
    for response in (token.remove(trip, "1A"), select(token.browser, trip)):
        assert refused(response, 409, "CART_FROZEN")["session"]["cart"] == frozen["cart"]
    dearer = terms(**priced(trip, {"amount": 3000}))
    refused(token.server.post(f"{token.path}/renew", terms=dearer), 409, "CART_FROZEN")
    token.renew("reopen", terms=dearer)
    assert ok(first_tab.get("picker/session"))["cart"]["total"] == 6000
    refused(token.checkout(version), 409, "CART_CHANGED")
    [hold] = ok(token.checkout(cart(token.remove(trip, "1A"))["version"]))["holds"]
    ok(trip.command(hold, "confirm", fence=hold["fence"]))
    token.renew("reopen")
    refused(token.remove(trip, "1B"), 409, "CONFLICT")
    assert trip.taken() == {"1B": "sold"}


def test_a_sold_place_keeps_its_price_and_is_not_due_again(trip: Trip) -> None:
    prices = [{"amount": 2500}, {"zone": "Standard", "ticket_type": "child", "amount": 1000}]
    token = PickerToken(trip, ticket_types=TYPES, **priced(trip, *prices))
    seen = cart(token.change(trip, add=[{"seat": "1A", "ticket_type": "child"}, FLOOR]))
    [seat, floor] = ok(token.checkout(seen["version"]))["holds"]
    ok(trip.command(seat, "confirm"))
    ok(trip.command(floor, "begin-payment"))
    ok(trip.command(seat, "swap", give=["1A"], take=["9A"]))
    assert column(token.cart(), "zone") == ["First", "Floor"]
    token.renew("reopen", terms=terms(**priced(trip, {"amount": 4000})))
    second = cart(token.checkout(cart(token.change(trip, add=[FLOOR]))["version"]))
    assert column(second, "ticket_type") == ["child", "adult", None]
    assert (column(second, "price"), second["total"]) == ([1000, 2500, 4000], 7500)
    assert second["due"] == 6500
    ok(trip.command(floor, "confirm"))
    assert cart(token.checkout(second["version"]))["due"] == 4000
    dollars = terms(**priced(trip) | {"currency": "USD"})
    refused(token.server.post(f"{token.path}/reopen", terms=dollars), 409, "CONFLICT")


def test_an_ended_token_is_renewed_with_its_holds(sqlite_shop: Shop) -> None:
    key = OrgKey(sqlite_shop.org())
    trip = key.trip()
    ok(trip.post("update", stops=stops(24, 25, 26)))
    keyed = trip.keyed()
    token = PickerToken(keyed)
    held, ended = cart(token.change(trip, "1A", "9A")), token.browser
    ok(token.server.delete(token.path))
    create = partial(keyed.gateway.post, "picker-tokens")
    details = refused(create(**terms(trip)), 410, "TOKEN_ENDED")
    assert details == refused(create(**terms(trip, max_places=5)), 422, "IDEMPOTENCY_MISMATCH")
    assert token.path == f"picker-tokens/{details['id']}"
    for route in ("renew", "reopen"):
        not_found(OrgKey(sqlite_shop.org()).client.post(f"{token.path}/{route}"))
    token.renew()
    unauthorized(ended.get("picker/session"))
    assert token.cart() == held
    ride = {"from_stop": 0, "to_stop": 1, "names_id": ok(trip.gateway.get(trip.path))["names_id"]}
    for fields, status, code in [
        ({"buyer_id": "grace"}, 400, "VALIDATION_ERROR"),
        ({"max_places": 1}, 409, "TOKEN_LIMIT_EXCEEDED"),
        ({"trips": [{"trip_id": key.trip().id}]}, 409, "CONFLICT"),
        ({"trips": [{"trip_id": trip.id} | ride]}, 409, "CONFLICT"),
        ({"trips": [{"trip_id": trip.id, "not_for_sale": ["First"]}]}, 409, "CONFLICT"),
        ({"trips": [{"trip_id": sqlite_shop.shared_trip.id}]}, 403, "FORBIDDEN"),
    ]:
        refused(token.server.post(f"{token.path}/renew", terms=terms(trip) | fields), status, code)
    assert column(cart(token.remove(trip, "1A")), "seat") == ["9A"]


def test_each_place_has_a_ticket_type_and_its_price(trip: Trip) -> None:
    prices = [
        {"zone": "Standard", "amount": 2000, "per_leg": 100},
        {"zone": "Standard", "ticket_type": "child", "amount": 800},
        {"zone": "First", "ticket_type": "adult", "amount": 5000},
        {"zone": "Floor", "ticket_type": "child", "amount": 300},
    ]
    token = PickerToken(trip, max_places=5, ticket_types=TYPES, **priced(trip, *prices))
    assert token.session()["ticket_types"] == TYPES
    best = {"quantity": 1, "zone": "Standard", "ticket_type": "child"}
    first = cart(token.change(trip, add=[{"seat": "8A"}, {"seat": "9A"}, FLOOR], best=best))
    assert column(first, "ticket_type") == ["adult", "adult", "child", "child"]
    assert (column(first, "price"), first["total"]) == ([2200, 5000, 800, 300], 8300)

    def set_type(at: int, version: int) -> httpx.Response:
        path = f"picker/cart/places/{first['places'][at]['id']}"
        return token.browser.put(path, version=version, ticket_type="child")

    assert "on offer" in cause(set_type(1, first["version"]))
    second = cart(set_type(0, first["version"]))
    assert (second["total"], column(second, "hold_id")) == (6900, column(first, "hold_id"))
    refused(set_type(0, first["version"]), 409, "CART_CHANGED")
    for place in ({"seat": "9B", "ticket_type": "child"}, FLOOR | {"ticket_type": "dog"}):
        assert "on offer" in cause(token.change(trip, add=[place]))
    assert "either a seat or a zone" in cause(token.change(trip, add=[{}]))
    assert "has no place" in cause(token.change(trip, remove=["absent"]))
    assert cart(token.remove(trip, "9A"))["total"] == 1900


def test_a_zone_can_be_left_off_sale(sqlite_shop: Shop) -> None:
    zones = [*LAYOUT["zones"], {"name": "Caf\u00e9", "capacity": 2}]
    trip = sqlite_shop.trip(layout=LAYOUT | {"zones": zones})
    token = PickerToken(trip, **priced(trip, not_for_sale=["First", "Caf\u00e9"]))
    with follow(token.browser, picker_path(trip, "seating")) as stream:
        shown = [(zone["free"], zone.get("for_sale")) for zone in stream.state["zones"]]
    assert shown == [(32, None), (0, False), (10, None), (0, False)]
    assert "9A" not in free_names(
        token.browser, ok(token.browser.get(picker_path(trip, "seating")))
    )
    for response in (
        token.change(trip, "1A", "9A"),
        token.change(trip, add=[{"zone": "Cafe\u0301"}]),
        token.change(trip, best={"quantity": 1, "zone": "First"}),
        select(token.browser, trip, "9B"),
    ):
        refused(response, 409, "NOT_FOR_SALE")
    assert "best.zone" in cause(token.change(trip, best={"quantity": 1}))
    assert trip.totals()["held"] == 0
    ok(PickerToken(trip).change(trip, "9A"))


@pytest.mark.parametrize(
    ("fields", "listed", "message"),
    [
        ({"ticket_types": TYPES * 2}, {}, '"adult" is listed twice'),
        ({"ticket_types": [{"name": ""}]}, {}, "ticket_types.name: must be 1 to 32 bytes"),
        ({}, {"prices": [{"ticket_type": "dog", "amount": 1}]}, "dog is not in ticket_types"),
        ({}, {"not_for_sale": ["Box"]}, 'has no zone "Box"'),
    ],
)
def test_invalid_terms(sqlite_shop: Shop, fields: Json, listed: Json, message: str) -> None:
    body = terms(trips=[{"trip_id": sqlite_shop.shared_trip.id} | listed], currency="EUR") | fields
    assert message in cause(sqlite_shop.gateway.post("picker-tokens", **body))


def test_a_refusal_says_how_many_places_a_class_has_left(trip: Trip) -> None:
    ok(trip.gateway.put(f"{trip.path}/classes/saver", limit=2))
    token = PickerToken(trip, fare_class="saver")
    for response in (
        token.change(trip, "1A", "1B", "1C"),
        token.change(trip, best={"quantity": 3}),
        token.change(trip, add=[FLOOR] * 3),
    ):
        details = refused(response, 409, "CLASS_CLOSED")
        assert (details["requested"], details["available"]) == (3, 2)


def test_best_available_says_whether_the_seats_are_together(sqlite_shop: Shop) -> None:
    rows = [{"from": 1, "to": 2, "pattern": "ABC"}]
    trip = sqlite_shop.trip(layout={"name": "Box", "zones": [{"name": "All"}], "rows": rows})
    trip.hold("1B", "2A")
    token = PickerToken(trip)
    ok(token.change(trip, best={"quantity": 2}))
    holds = ok(token.change(trip, best={"quantity": 2}))["holds"]
    found = [(hold["seats"], hold["together"]) for hold in holds]
    assert found == [(["2B", "2C"], True), (["1A", "1C"], False)]


def test_holds_seat_maps_and_manifests_have_the_labels(sqlite_shop: Shop) -> None:
    seats = [
        {
            "seat_guid": f"F-{number}",
            "seat_number": str(number),
            "category": "Stalls",
            "position": {"x": 25 * number, "y": 0},
        }
        for number in (15, 16)
    ]
    origin = {"position": {"x": 0, "y": 0}}
    zone = origin | {"name": "Stalls", "rows": [origin | {"row_number": "D", "seats": seats}]}
    plan = {"name": "Hall", "categories": [{"name": "Stalls"}], "zones": [zone]}
    trip, label = sqlite_shop.trip(layout=plan), "Row D, seat 16"
    token = PickerToken(trip)
    session = ok(token.change(trip, "F-16"))
    assert column(session["cart"], "label") == [label]
    ok(trip.command(session["holds"][0], "confirm"))
    cli = partial(seatgrid, *sqlite_shop.cluster.client_flags(), "trip", "manifest", trip.id)
    for [hold] in (
        session["holds"],
        token.holds(),
        [trip.lookup(session["holds"][0])],
        ok(trip.get("holds"))["holds"],
        ok(trip.gateway.get("holds", trip_prefix=trip.id))["holds"],
        ok(trip.get("manifest"))["bookings"],
        sqlite_shop.cluster.cli("trip", "manifest", trip.id)["bookings"],
    ):
        assert (hold["seats"], hold["seat_labels"]) == (["F-16"], [label])
    assert [it["label"] for it in ok(trip.get("seats"))["seats"]] == ["Row D, seat 15", label]
    assert f"F-16 ({label})" in cli().stdout
    for text in (trip.get("manifest.csv").text, cli("--csv").stdout):
        assert [row["seat_labels"] for row in csv.DictReader(text.splitlines())] == [label]


def test_two_processes_accept_one_request_per_version(postgres_shop: Shop) -> None:
    trips = [postgres_shop.trip() for _ in range(2)]
    token = PickerToken(*trips, max_places=3)
    browsers = [token.browser.at(edge) for edge in postgres_shop.edges]
    ok(token.change(trips[0], "1A"))
    for _ in range(4):
        seen = token.cart()
        body = {"version": seen["version"], "best": {"quantity": 1}}
        calls = [
            partial(browser.keyed().post, picker_path(trip, "cart"), **body)
            for browser in browsers
            for trip in trips
        ]
        replies = concurrently(*calls, partial(token.checkout, seen["version"]))
        assert sum(reply.is_success for reply in replies) == 1
        owners = [owner for trip in trips for owner in ok(trip.get("snapshot"))["owners"]]
        assert len(owners) == len(seen["places"]) + replies[-1].is_error <= 3
        assert {it["hold_id"] for it in owners} == set(column(token.cart(), "hold_id"))
        token.renew("reopen")


@pytest.mark.parametrize("point", ["picker_cart_locked", "picker_selection_sent"])
def test_a_change_survives_a_crash(sqlite_shop: Shop, point: str) -> None:
    trip = sqlite_shop.trip()
    token = PickerToken(trip, ticket_types=TYPES)
    seen = cart(token.change(trip, add=[{"seat": "1A"}, {"seat": "1B", "ticket_type": "child"}]))
    body = {"version": seen["version"], "remove": column(seen, "id")[:1], "add": [FLOOR]}
    request = partial(token.browser.keyed().post, picker_path(trip, "cart"), **body)
    with crash_at(sqlite_shop, point):
        request()
    was_sent = point == "picker_selection_sent"
    assert column(token.cart(), "label") == (["1B", "Floor"] if was_sent else ["1A", "1B"])
    # Waiting for the dead process's lock would only make the test longer.
    sqlite_shop.db.query("UPDATE picker_tokens SET locked_until = 0")
    retry = request()
    assert ("Idempotent-Replayed" in retry.headers) == was_sent
    assert column(cart(retry), "ticket_type") == ["child", "adult"]
    assert trip.totals()["held"] == 2


def test_a_gateway_continues_a_token_of_an_earlier_release(new_shop: Callable) -> None:
    shop = new_shop(gateway_only=True)
    trip = shop.trip()
    token = PickerToken(trip, **priced(trip))
    ok(select(token.browser, trip, "1A", "1B"))
    # The migration leaves these defaults in a row that was written before it.
    defaults = "places = '[]', cart_version = 1, cart_digest = '', trip_versions = '[]'"
    shop.db.query(f"UPDATE picker_tokens SET {defaults}")
    assert token.cart()["total"] == 5000
    left = cart(token.remove(trip, "1A"))
    assert [hold["seats"] for hold in ok(token.checkout(left["version"]))["holds"]] == [["1B"]]

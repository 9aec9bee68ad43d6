"""Picker tokens: what a buyer's browser can and cannot do with one."""

import random
from functools import partial

import pytest

from harness.client import cause, not_found, ok, refused, unauthorized
from harness.counter import Json
from harness.crashes import crash_at
from harness.seating import PickerToken, follow, free_names, picker_path, select, terms, version
from harness.shop import ACCESSIBLE, LAYOUT, Shop, Trip
from harness.tenancy import OrgKey, suspend, suspended
from harness.waiting import concurrently, until, until_equal

FLOOR = [{"zone": "Floor", "quantity": 2}]


def held(*seats: str) -> dict[str, str]:
    return dict.fromkeys(seats, "held")


def test_the_browser_holds_and_the_server_confirms(shop: Shop) -> None:
    trip, prices = shop.trip(), [{"zone": "First", "class": None, "amount": 900, "per_leg": 50}]
    prices.append({"zone": None, "class": None, "amount": 500, "per_leg": 0})
    listed = [{"trip_id": trip.id, "prices": prices}]
    token = PickerToken(trip, trips=listed, currency="eur", reference="cart-17")
    session = ok(select(token.browser, trip, "1A", "9A", standing=FLOOR, from_stop=1, to_stop=2))
    assert session == token.session()
    assert (session["places"], session["currency"]) == (4, "EUR")
    assert session["trips"][0]["prices"] == prices
    assert "ada" not in session.values()
    assert "cart-17" not in str(session)
    holds = ok(token.server.at(shop.other_edge).delete(token.path))["holds"]
    unauthorized(select(token.browser, trip))
    assert ok(token.server.delete(token.path))["holds"] == holds
    assert [it["places_by_zone"] for it in holds] == [{"Standard": 1, "First": 1}, {"Floor": 2}]
    for hold in holds:
        assert (hold["buyer_id"], hold["reference"], hold["from_stop"]) == ("ada", "cart-17", 1)
        ok(trip.command(hold, "confirm", fence=hold["fence"]))
    assert trip.totals()["sold"] == 4
    assert token.secret not in str(shop.db.dump()) + shop.logs()


def test_a_refused_selection_keeps_the_old_seats(sqlite_shop: Shop) -> None:
    table = ["5A", "5B", "6A", "6B"]
    trip = sqlite_shop.trip(layout=LAYOUT | {"units": [table]}, rules={"whole_units": True})
    token = PickerToken(trip)
    trip.hold("2A", buyer_id="grace")
    before = ok(select(token.browser, trip, "1A", "1B"))
    response = select(token.browser, trip, "1A", "2A")
    details = refused(response, 409, "SEAT_TAKEN")
    assert [it["seat"] for it in details["blocking"]] == ["2A"]
    assert details["alternatives"]
    assert "grace" not in response.text
    assert "batch" not in response.text
    details = refused(select(token.browser, trip, "5A"), 409, "SELECTION_RULE")
    assert sorted(details["alternatives"]) == table
    refused(select(token.browser, trip, *table, "1A"), 409, "TOKEN_LIMIT_EXCEEDED")
    assert token.session() == before
    ok(select(token.browser, trip, *details["alternatives"]))
    assert trip.taken() == held("2A", *table)
    [_, best] = ok(select(token.browser, trip, "1A", best={"quantity": 2, "zone": "First"}))[
        "holds"
    ]
    assert best["seats"] == ["9A", "9B"]
    assert ok(select(token.browser, trip))["holds"] == []
    assert trip.taken() == held("2A")


def test_the_limit_covers_all_trips_and_states(sqlite_shop: Shop) -> None:
    out, back = sqlite_shop.trip(), sqlite_shop.trip()
    token = PickerToken(out, back)
    [booking] = ok(select(token.browser, out, "1A"))["holds"]
    ok(out.command(booking, "confirm"))
    [_, paying] = ok(select(token.browser, out, "1B"))["holds"]
    ok(out.command(paying, "begin-payment"))
    ok(select(token.browser, out, "1C"))
    details = refused(select(token.browser, back, standing=FLOOR), 409, "TOKEN_LIMIT_EXCEEDED")
    assert details == {"requested": 2, "available": 1, "max_places": 4}
    huge = [{"zone": "Floor", "quantity": 2**32 - 1}] * 2
    refused(select(token.browser, back, "1A", "1B", standing=huge), 409, "TOKEN_LIMIT_EXCEEDED")
    ok(select(token.browser, out))
    assert out.taken() == {"1A": "sold", "1B": "paying"}
    assert ok(select(token.browser, back, standing=FLOOR))["places"] == 4
    ok(out.command(booking, "transfer", buyer_id="grace"))
    assert booking["hold_id"] not in str(token.session())


def test_concurrent_requests_to_two_processes_keep_the_limit(postgres_shop: Shop) -> None:
    trips, rng = [postgres_shop.trip() for _ in range(3)], random.Random(1)
    token = PickerToken(*trips)
    browsers = [token.browser.at(edge) for edge in postgres_shop.edges]
    for _ in range(2):
        calls = [
            partial(select, browsers[n % 2].keyed(), trips[n % 3], best={"quantity": quantity})
            for n, quantity in enumerate(rng.choices([2, 3], k=12))
        ]
        replies = concurrently(*calls)
        codes = {it.json()["error"]["code"] for it in replies if it.is_error}
        assert codes <= {"TOKEN_LIMIT_EXCEEDED", "IDEMPOTENCY_IN_FLIGHT"}
        assert max(ok(it)["places"] for it in replies if it.is_success) <= 4
        owners = [owner for trip in trips for owner in ok(trip.get("snapshot"))["owners"]]
        assert 2 <= sum(owner["quantity"] for owner in owners) <= 4
        assert {it["hold_id"] for it in owners} == {it["hold_id"] for it in token.holds()}
        for trip in trips:
            ok(select(token.browser, trip))


def test_a_retry_changes_nothing(shop: Shop) -> None:
    trip = shop.trip()
    token = PickerToken(trip)
    first, release = token.browser.keyed(), token.browser.keyed()
    calls = [partial(select, first.at(it), trip, best={"quantity": 2}) for it in shop.edges * 2]
    replies = [it for it in concurrently(*calls) if it.status_code != 409]
    assert len({ok(it)["holds"][0]["hold_id"] for it in replies}) == 1
    assert sum("Idempotent-Replayed" not in it.headers for it in replies) <= 1
    refused(select(first, trip, "8A"), 422, "IDEMPOTENCY_MISMATCH")
    ok(select(release, trip))
    latest = ok(select(token.browser, trip, "8D"))
    for late in (calls[0](), select(release, trip)):
        assert (ok(late), late.headers["Idempotent-Replayed"]) == (latest, "true")
    assert trip.taken() == held("8D")


def test_holds_count_after_a_crash_before_they_were_recorded(sqlite_shop: Shop) -> None:
    trip, other = sqlite_shop.trip(), sqlite_shop.trip()
    token = PickerToken(trip, other)
    request = partial(select, token.browser.keyed(), trip, best={"quantity": 3})
    with crash_at(sqlite_shop, "picker_selection_sent"):
        request()
    assert token.session()["places"] == 3
    refused(select(token.browser, other, "1A", "1B"), 409, "IDEMPOTENCY_IN_FLIGHT")
    assert request().headers["Idempotent-Replayed"] == "true"
    refused(select(token.browser, other, "1A", "1B"), 409, "TOKEN_LIMIT_EXCEEDED")
    assert len(trip.taken()) == 3


def test_a_token_reaches_only_its_own_trips_legs_and_holds(sqlite_shop: Shop) -> None:
    trip, foreign = sqlite_shop.trip(), sqlite_shop.trip()
    token = PickerToken(trip, trips=[{"trip_id": trip.id, "from_stop": 1, "to_stop": 2}])
    neighbour = PickerToken(trip)
    ok(select(neighbour.browser, trip, "3A"))
    for other in (foreign, Trip(trip.gateway, "absent")):
        refused(select(token.browser, other, "1A"), 403, "FORBIDDEN")
        for name in ("seating", "seating/stream"):
            refused(token.browser.get(picker_path(other, name)), 403, "FORBIDDEN")
    refused(select(token.browser, trip, "1A", from_stop=0, to_stop=2), 403, "FORBIDDEN")
    for field in ("buyer_id", "channel", "ttl_ms", "override_rules", "entitlements"):
        assert "unknown field" in cause(select(token.browser, trip, "1A", **{field: "x"}))
    [hold] = ok(select(token.browser, trip, "1A"))["holds"]
    assert (hold["from_stop"], hold["to_stop"]) == (1, 2)
    for name in ("confirm", "extend", "begin-payment", "release"):
        unauthorized(Trip(token.browser, trip.id).command(hold, name))
    ok(select(token.browser, trip))
    assert trip.taken() == held("3A")
    (own_id, expiry, signature), other_id = token.secret.split("."), neighbour.secret.split(".")[0]
    for parts in ([other_id, expiry, signature], [own_id, f"{expiry}0", signature], [own_id]):
        unauthorized(token.browser.bearer(".".join(parts)).get("picker/session"))


def test_a_token_sells_from_its_channel_with_its_entitlements(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip(layout=ACCESSIBLE, rules={"entitlements": ["accessible"]})
    ok(trip.set_channel("web", seats=["1A", "1B"]))
    ok(trip.set_channel("agency", zone="First", quota=2))

    def offer(**fields: object) -> tuple[set[str], list[int]]:
        browser = PickerToken(trip, **fields).browser
        seating = ok(browser.get(picker_path(trip, "seating")))
        return free_names(browser, seating), [zone["free"] for zone in seating["zones"]]

    general, counts = offer()
    assert counts == [29, 0, 10]
    assert len(general) == 29
    assert not general & {"1A", "1B", "2A", "9A", "9B"}
    assert offer(entitlements=["accessible"]) == (general | {"2A"}, [30, 0, 10])
    assert offer(channel="web") == ({"1A", "1B"}, [2, 0, 0])
    assert offer(channel="agency") == ({"9A", "9B"}, [0, 2, 0])
    refused(select(PickerToken(trip).browser, trip, "1A"), 409, "WRONG_CHANNEL")
    ok(select(PickerToken(trip, channel="web").browser, trip, "1A"))
    ok(select(PickerToken(trip, entitlements=["accessible"]).browser, trip, "2A"))


def test_a_token_takes_the_cheapest_class(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    ok(trip.gateway.put(f"{trip.path}/classes/saver", zone="Standard", limit=1))
    ok(trip.gateway.put(f"{trip.path}/classes/flex", zone="Standard"))
    token = PickerToken(trip, cheapest_class=True)
    with follow(token.browser, picker_path(trip, "seating")) as stream:
        assert [zone["class"] for zone in stream.state["zones"]] == ["saver", None, None]
        assert ok(select(token.browser, trip, "1A"))["holds"][0]["fare_class"] == "saver"
        assert stream.step()
        assert stream.state["zones"][0]["class"] == "flex"


def test_the_seating_tells_which_class_a_selection_gets(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    for name, settings in {
        "flex": {"rank": 2, "limit": 5000},
        "saver": {"rank": 1, "limit": 3, "zone": "Standard"},
        "early": {"rank": 1, "limit": 1},
        "closed": {"rank": 0, "limit": 0},
    }.items():
        ok(trip.gateway.put(f"{trip.path}/classes/{name}", **settings))
    ok(trip.post("update", rules={"max_seats_per_hold": 6}))
    trip.hold("3A", fare_class="saver", from_stop=0, to_stop=1)
    token, path = PickerToken(trip, cheapest_class=True), picker_path(trip, "seating")

    def places(seating: Json) -> list[tuple[str, str | None, int]]:
        return [(it["name"], it["zone"], it["places"]) for it in seating["classes"]]

    assert (token.session()["fare_class"], token.session()["cheapest_class"]) == (None, True)
    early, flex = ("early", None, 1), ("flex", None, 6)
    later = ok(token.browser.get(path, from_stop=1, to_stop=2))
    assert places(later) == [early, ("saver", "Standard", 3), flex]
    with follow(token.browser, path) as stream:
        assert places(stream.state) == [early, ("saver", "Standard", 2), flex]
        for seats, fare_class, left in [
            (["1A", "1B", "1C"], "flex", [early, ("saver", "Standard", 2), flex]),
            (["1A", "1B"], "saver", [early, flex]),
            (["1A"], "early", [("saver", "Standard", 2), flex]),
        ]:
            [hold] = ok(select(token.browser, trip, *seats))["holds"]
            assert (hold["fare_class"], places(stream.reach(version(trip)))) == (fare_class, left)
        assert set(stream.kinds[1:]) == {"delta"}


def test_errors_name_the_trip_and_the_zone(sqlite_shop: Shop) -> None:
    first, trip = sqlite_shop.shared_trip, sqlite_shop.trip()
    for name in ("saver", "flex"):
        ok(trip.gateway.put(f"{trip.path}/classes/{name}"))

    def error(**listed: object) -> Json:
        trips = [{"trip_id": first.id}, {"trip_id": trip.id} | listed]
        response = trip.gateway.post("picker-tokens", **terms(trips=trips, currency="EUR"))
        return response.json()["error"]

    misspelt = error(prices=[{"class": "saver", "amount": 1}, {"class": "flx", "amount": 2}])
    assert misspelt["message"] == f'prices: {trip.id} has no class "flx"; it has "flex", "saver"'
    twice = error(prices=[{"class": "saver", "amount": 1}] * 2)
    assert 'two have the zone null and the class "saver"' in twice["message"]
    for found in (misspelt, twice, error(from_stop=0, to_stop=99), error(from_stop=1)):
        assert trip.id in found["message"]
        assert found["details"]["trip_id"] == trip.id
    assert error(trip_id="nowhere")["message"] == "nowhere: the trip is not on sale"
    assert error(trip_id="a b")["message"].startswith("trips[1]: ")

    browser = PickerToken(trip).browser
    assert first.id in select(browser, first).json()["error"]["message"]
    standing = select(browser, trip, standing=[{"zone": "Standard", "quantity": 1}])
    assert standing.json()["error"]["message"] == "zone Standard is sold by seat, not by quantity"


def test_holds_and_streams_end_with_the_token(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    token = PickerToken(trip, ttl_ms=8000)
    ok(select(token.browser, trip, "1A"))
    with follow(token.browser, picker_path(trip, "seating")) as stream:
        stream.drain()
    unauthorized(until(partial(token.browser.get, "picker/session"), lambda it: it.is_error))
    until_equal(trip.taken, {})
    assert token.holds() == []


def test_a_token_is_bound_by_its_key(sqlite_shop: Shop) -> None:
    key, rival = OrgKey(sqlite_shop.org()), OrgKey(sqlite_shop.org())
    trip = key.trip()
    token = PickerToken(trip)
    refused(rival.client.post("picker-tokens", **terms(trip)), 403, "FORBIDDEN")
    not_found(rival.client.get(token.path))
    not_found(rival.client.delete(token.path))
    with follow(token.browser, picker_path(trip, "seating")) as stream:
        ok(key.org.owner.delete(f"orgs/api-keys/{key.id}"))
        unauthorized(token.browser.get("picker/session"))
        Trip(sqlite_shop.gateway, trip.id).hold("1A")
        assert not stream.step()
    token = PickerToken(trip := rival.trip())
    suspend(sqlite_shop, rival.org.id)
    suspended(select(token.browser, trip, "1A"))


def test_the_same_key_returns_the_same_token(shop: Shop) -> None:
    trip = shop.trip().keyed()
    token = PickerToken(trip)
    ok(select(token.browser, trip, "1A"))
    reloaded = PickerToken(Trip(trip.gateway.at(shop.other_edge), trip.id))
    assert (reloaded.secret, reloaded.session()["places"]) == (token.secret, 1)
    more = terms(trip, max_places=5)
    refused(trip.gateway.post("picker-tokens", **more), 422, "IDEMPOTENCY_MISMATCH")
    ok(token.server.delete(token.path))
    refused(trip.gateway.post("picker-tokens", **terms(trip)), 410, "TOKEN_ENDED")


def test_holds_follow_an_update_and_not_a_reused_id(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    token = PickerToken(trip)
    ok(select(token.browser, trip, "1A", "1B"))
    rows = [{"from": 21, "to": 22, "pattern": "AB", "zone": "Standard"}]
    ok(trip.post("update", layout={"name": "Van", "zones": [{"name": "Standard"}], "rows": rows}))
    assert token.session()["holds"][0]["seats"] == sorted(trip.taken()) != ["1A", "1B"]
    ok(trip.delete(force=True))
    assert token.session()["holds"] == []
    sqlite_shop.trip(trip_id=trip.id)
    assert ok(select(token.browser, trip, "1A", "1B", "1C", "1D"))["places"] == 4


@pytest.mark.parametrize(
    ("fields", "listed", "message"),
    [
        ({"max_places": 0}, {}, "max_places: must be between 1 and 100"),
        ({"ttl_ms": 3_600_001}, {}, "ttl_ms: must be between"),
        ({"buyer_id": "é" * 33}, {}, "buyer_id: must be 1 to 64 bytes"),
        ({"trips": []}, {}, "trips: must have 1 to 16"),
        ({"channel": "web"}, {}, 'has no channel "web"'),
        ({"fare_class": "saver"}, {}, 'has no class "saver"'),
        ({}, {"from_stop": 1}, "give both"),
        ({}, {"prices": [{"amount": 1}]}, "currency: must be"),
        ({"currency": "EUR"}, {"prices": [{"zone": "Box", "amount": 1}]}, 'has no zone "Box"'),
    ],
)
def test_invalid_terms(sqlite_shop: Shop, fields: Json, listed: Json, message: str) -> None:
    body = terms(trips=[{"trip_id": sqlite_shop.shared_trip.id} | listed]) | fields
    assert message in cause(sqlite_shop.gateway.post("picker-tokens", **body))


def test_a_gateway_serves_the_picker_to_any_site_within_rate_limits(new_shop) -> None:
    limits = {"enabled": True, "general": {"per_minute": 1, "burst": 3}}
    origins = {"cors_origins": ["https://own.example"]}
    shop = new_shop(gateway_only=True, rate_limits=limits, http=origins)
    trip, site = shop.trip(), shop.public.header("Origin", "https://other.example")
    token, other = PickerToken(trip), PickerToken(trip)
    browser = site.bearer(token.secret)
    asking = site.header("Access-Control-Request-Method", "PUT")
    preflight = asking.request("OPTIONS", picker_path(trip, "selection"))
    assert "authorization" in preflight.headers["Access-Control-Allow-Headers"]
    seating, script = browser.get(picker_path(trip, "seating")), site.get("/picker.js")
    module = site.get(script.text.split('"')[1].removeprefix("."))
    plan = site.request("GET", ok(seating)["plan_url"])
    assert all("javascript" in it.headers["Content-Type"] for it in (script, module))
    replies = [preflight, seating, script, module, plan]
    replies += [select(browser, trip, "1A") for _ in range(4)]
    assert [it.status_code for it in replies] == [204] + [200] * 7 + [429]
    assert {it.headers["Access-Control-Allow-Origin"] for it in replies} == {"*"}
    assert token.session()["places"] == ok(select(other.browser, trip, "1B"))["places"] == 1
    for path in (token.path, trip.path):
        assert "Access-Control-Allow-Origin" not in site.get(path).headers
    for path in ("/assets/js/main.js", "/assets/picker/..%2Findex.html"):
        not_found(site.get(path))

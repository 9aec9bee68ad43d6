"""Commands and reads of the inventory API."""

import json
import uuid
from collections import Counter

import pytest

from harness.client import invalid, ok, refused, unique
from harness.shop import CAPACITY, LAYOUT, Trip
from harness.waiting import concurrently, from_now, until_equal


def test_hold_lifecycle(trip):
    hold = trip.hold("1A", "1B", buyer_id="buyer-1", ttl_ms=60_000)
    assert hold["seats"] == ["1A", "1B"]
    assert trip.taken() == {"1A": "held", "1B": "held"}
    assert ok(trip.command(hold, "extend", ttl_ms=300_000))["expires_at"] > hold["expires_at"]
    ok(trip.command(hold, "begin-payment", window_ms=600_000))
    assert trip.taken() == {"1A": "paying", "1B": "paying"}
    ok(trip.command(hold, "confirm"))
    assert trip.taken() == {"1A": "sold", "1B": "sold"}
    booking = ok(trip.get(f"holds/{hold['hold_id']}"))
    assert (booking["state"], booking["buyer_id"]) == ("confirmed", "buyer-1")
    assert [owner["hold_id"] for owner in ok(trip.get("seats/1A"))["owners"]] == [hold["hold_id"]]
    refused(trip.command(hold, "release"), 409, "HOLD_CONFIRMED")
    ok(trip.command(hold, "cancel", seats=["1A"]))
    assert trip.taken() == {"1B": "sold"}
    ok(trip.command(hold, "cancel"))
    assert trip.taken() == {}


def test_reference_is_stored_with_the_hold(trip):
    hold = trip.hold("1A", reference="order 42/é")
    assert ok(trip.get(f"holds/{hold['hold_id']}"))["reference"] == "order 42/é"
    assert trip.post("holds", seats=["1B"], reference="x" * 129).status_code == 400
    assert trip.taken() == {"1A": "held"}


def test_release_needs_no_body(trip):
    hold = trip.hold("1A")
    ok(trip.gateway.request("POST", f"{trip.path}/holds/{hold['hold_id']}/release"))
    assert trip.taken() == {}
    refused(trip.command(hold, "confirm"), 410, "HOLD_RELEASED")


def test_taken_seat_is_explained_without_its_owner(trip):
    hold = trip.hold("1A", buyer_id="buyer-1")
    response = trip.post("holds", seats=["1A", "1B"])
    details = refused(response, 409, "SEAT_TAKEN")
    assert [blocking["seat"] for blocking in details["blocking"]] == ["1A"]
    assert details["alternatives"]
    assert details["retry_at"]
    assert hold["hold_id"] not in response.text
    assert trip.taken() == {"1A": "held"}


def test_one_of_many_concurrent_holds_is_granted(trip):
    responses = concurrently(*[lambda: trip.post("holds", seats=["1A"])] * 20)
    assert Counter(response.status_code for response in responses) == {201: 1, 409: 19}


@pytest.mark.parametrize(
    ("wish", "columns"),
    [({"require": ["window"]}, "AD"), ({"avoid": ["window"]}, "BC"), ({"prefer": ["aisle"]}, "BC")],
)
def test_best_seats_follow_attributes(trip, wish, columns):
    [seat] = trip.hold(quantity=1, zone="Standard", **wish)["seats"]
    assert seat[-1] in columns


def test_best_seats_follow_ranks(sqlite_shop):
    trip = sqlite_shop.trip(layout=LAYOUT | {"ranks": {"1": ["5C"]}})
    assert {s["name"]: s["rank"] for s in ok(trip.get("seats"))["seats"] if s["rank"]} == {"5C": 1}
    assert trip.hold(quantity=1, zone="Standard")["seats"] == ["5C"]


def test_adjacent_seats(trip):
    first, second = trip.hold(quantity=2, zone="Standard", adjacent=True)["seats"]
    assert first[0] == second[0]
    refused(trip.post("holds", quantity=5, zone="Standard", adjacent=True), 409, "NOT_ADJACENT")


def test_general_admission(trip):
    hold = trip.hold(zone="Floor", quantity=9)
    details = refused(trip.post("holds", zone="Floor", quantity=4), 409, "INSUFFICIENT_STOCK")
    assert (details["requested"], details["available"]) == (4, 1)
    ok(trip.command(hold, "confirm"))
    for sold in (8, 7):
        ok(trip.keyed().command(hold, "cancel", quantity=1))
        assert trip.totals()["sold"] == sold


def test_legs_are_sold_separately(trip):
    trip.hold("1A", from_stop=0, to_stop=1)
    assert trip.taken(from_stop=1, to_stop=2) == {}
    assert trip.taken(from_stop=0, to_stop=1) == {"1A": "held"}
    assert ok(trip.gateway.get(trip.path, from_stop=1, to_stop=2))["totals"]["free"] == CAPACITY
    refused(trip.post("holds", seats=["1A"]), 409, "SEAT_TAKEN")
    trip.hold("1A", from_stop=1, to_stop=2)
    invalid(trip.post("holds", seats=["1B"], from_stop=1))


def test_swap_invalidates_the_old_fence(trip):
    hold = trip.hold("1A")
    swapped = ok(trip.command(hold, "swap", give=["1A"], take=["2A"], fence=hold["fence"]))
    refused(trip.command(hold, "confirm", fence=hold["fence"]), 409, "HOLD_FENCED")
    ok(trip.command(hold, "confirm", fence=swapped["fence"]))
    assert trip.taken() == {"2A": "sold"}


def test_late_confirm(trip):
    strict, free, lost = (trip.hold(seat, ttl_ms=1000) for seat in ("1A", "1B", "1C"))
    until_equal(trip.taken, {})
    trip.hold("1C")
    refused(trip.command(strict, "confirm", late="refuse"), 410, "RESERVATION_EXPIRED")
    ok(trip.command(free, "confirm", late="reacquire"))
    assert trip.command(lost, "confirm", late="reacquire").status_code == 410
    assert trip.taken() == {"1B": "sold", "1C": "held"}


@pytest.mark.parametrize("keyed", [False, True])
def test_repeated_confirm_reports_a_cancelled_booking(trip, keyed):
    hold, sender = trip.hold("1A"), trip.keyed() if keyed else trip
    ok(sender.command(hold, "confirm"))
    ok(sender.command(hold, "confirm"))
    ok(trip.command(hold, "cancel"))
    ok(trip.command(trip.hold("1A"), "confirm"))
    refused(sender.command(hold, "confirm"), 410, "BOOKING_CANCELLED")


def test_blocks(trip):
    seats = ok(trip.post("blocks", seats=["1A", "1B"], reason="crew"), 201)["block_id"]
    floor = ok(trip.post("blocks", zone="Floor", quantity=5, reason="press"), 201)["block_id"]
    assert trip.totals()["blocked"] == 7
    ok(trip.post(f"blocks/{seats}/unblock", seats=["1A"]))
    ok(trip.keyed().post(f"blocks/{floor}/unblock", quantity=2))
    assert trip.taken() == {"1B": "blocked"}
    assert trip.totals()["blocked"] == 4


def test_freeze_thaw_and_close(trip):
    for seat in ("1A", "1B"):
        ok(trip.post("sale", action="freeze"))
        assert ok(trip.get("seats"))["frozen"]
        refused(trip.post("holds", seats=[seat]), 423, "TRIP_FROZEN")
        ok(trip.post("sale", action="thaw"))
        trip.hold(seat)
    ok(trip.post("sale", action="close"))
    assert ok(trip.get("seats"))["closed"]
    refused(trip.post("holds", seats=["2A"]), 403, "SALE_CLOSED")


def test_sale_rules(sqlite_shop):
    early = sqlite_shop.trip(rules={"sale_opens_at": from_now(hours=1)})
    refused(early.post("holds", seats=["1A"]), 403, "SALE_NOT_OPEN")
    limited = sqlite_shop.trip(rules={"max_seats_per_buyer": 1})
    assert ok(limited.gateway.get(limited.path))["rules"]["max_seats_per_buyer"] == 1
    limited.hold("1A", buyer_id="buyer-1")
    refused(limited.post("holds", seats=["1B"], buyer_id="buyer-1"), 409, "MAX_PER_USER_EXCEEDED")


def hold_and_confirm(seat):
    hold_id = str(uuid.uuid4())
    return [
        {"command": "hold", "id": hold_id, "body": {"seats": [seat]}},
        {"command": "confirm", "id": hold_id, "body": {}},
    ]


def test_batch_is_all_or_none(trip):
    ok(trip.post("batch", commands=hold_and_confirm("1A")))
    conflicting = hold_and_confirm("2A") + hold_and_confirm("1A")
    refused(trip.post("batch", commands=conflicting), 409, "SEAT_TAKEN")
    assert trip.post("batch", commands=hold_and_confirm("3A") * 33).status_code in (400, 413)
    assert trip.taken() == {"1A": "sold"}


def test_repeated_batch_reports_a_cancelled_booking(trip):
    commands, sender = hold_and_confirm("1A"), trip.keyed()
    ok(sender.post("batch", commands=commands))
    ok(trip.post(f"holds/{commands[0]['id']}/cancel"))
    refused(sender.post("batch", commands=commands), 410, "BOOKING_CANCELLED")


def test_batch_needs_the_scope_of_each_command(sqlite_shop, trip):
    commands = [{"command": "block", "body": {"seats": ["2A"], "reason": "crew"}}]
    booker = Trip(sqlite_shop.public.bearer(sqlite_shop.api_key("book")), trip.id)
    refused(booker.post("batch", commands=hold_and_confirm("1A") + commands), 403, "FORBIDDEN")
    ok(trip.post("batch", commands=commands))
    assert trip.taken() == {"2A": "blocked"}


@pytest.mark.parametrize("suffix", ["/7#1@2027-01-04", "/holds", "%2F", "?a=b&c+d", "/../x"])
def test_trip_ids_with_reserved_characters(sqlite_shop, suffix):
    trip = sqlite_shop.trip(trip_id=unique("ice") + suffix)
    ok(trip.command(trip.hold("1A"), "confirm"))
    assert ok(trip.gateway.get(trip.path))["trip_id"] == trip.id
    assert sqlite_shop.cluster.cli("trip", "show", trip.id)["totals"]["sold"] == 1


def test_trips_are_listed_in_pages(sqlite_shop):
    prefix = unique("line")
    ids = [sqlite_shop.trip(trip_id=f"{prefix}/{n}").id for n in range(5)]
    first = ok(sqlite_shop.gateway.get("trips", prefix=prefix, limit=3))
    rest = ok(sqlite_shop.gateway.get("trips", prefix=prefix, limit=3, after=first[-1]["trip_id"]))
    assert [trip["trip_id"] for trip in first + rest] == ids


def test_layout_as_text(sqlite_shop):
    trip = sqlite_shop.trip(layout=json.dumps(LAYOUT))
    seat_map = ok(trip.get("seats"))
    assert seat_map["totals"]["capacity"] == CAPACITY
    assert [stop["name"] for stop in seat_map["stops"]] == ["Central", "Riverside", "Coast"]
    assert [zone["general_admission"] for zone in seat_map["zones"]] == [False, False, True]
    position = {"name": "1D", "zone": "Standard", "deck": 0, "row": 0, "place": 4, "rank": None}
    assert seat_map["seats"][3] == position | {"state": "free", "attributes": ["window"]}


def test_existing_trip_is_not_replaced(trip):
    response = trip.gateway.post("trips", trip_id=trip.id, layout=LAYOUT, title="Other")
    refused(response, 409, "TRIP_EXISTS")


def test_unknown_names(trip):
    responses = [
        trip.gateway.get("trips/missing"),
        trip.gateway.get("trips/missing/changes"),
        trip.get("seats/99Z"),
        trip.get(f"holds/{uuid.uuid4()}"),
        trip.post("holds", seats=["99Z"]),
        trip.post("holds", zone="Roof", quantity=1),
        trip.post(f"blocks/{uuid.uuid4()}/unblock"),
    ]
    assert [response.status_code for response in responses] == [404] * len(responses)


def test_etag(trip):
    etag = trip.get("seats").headers["ETag"]
    conditional = trip.gateway.header("If-None-Match", etag)
    unchanged = conditional.get(f"{trip.path}/seats")
    assert (unchanged.status_code, unchanged.content, unchanged.headers["ETag"]) == (304, b"", etag)
    trip.hold("1A")
    changed = conditional.get(f"{trip.path}/seats")
    assert ok(changed)["totals"]["held"] == 1
    assert changed.headers["ETag"] != etag


def test_min_version_skips_another_edges_cache(postgres_shop):
    trip = postgres_shop.trip()
    remote = Trip(trip.gateway.at(postgres_shop.other_edge), trip.id)
    for seat in ("1A", "1B", "1C"):
        version = ok(trip.get("seats"))["version"]
        assert seat not in remote.taken()
        trip.hold(seat)
        assert seat in remote.taken(min_version=version + 1)


def test_a_list_of_trips_says_where_it_continues(trip):
    prefix = unique("paged")
    for suffix in "ab":
        ok(trip.gateway.post("trips", trip_id=f"{prefix}-{suffix}", layout=LAYOUT), 201)
    first = trip.gateway.get("trips", prefix=prefix, limit=1).json()
    assert first["next_after"] == f"{prefix}-a"
    last = trip.gateway.get("trips", prefix=prefix, limit=1, after=first["next_after"]).json()
    assert ([it["trip_id"] for it in last["data"]], last["next_after"]) == ([f"{prefix}-b"], None)


def test_a_misplaced_argument_ends_nothing(trip):
    booking = trip.book("1A", "1B")
    invalid(trip.post(f"holds/{booking['hold_id']}/cancel?seats=1A"))
    invalid(trip.post("cancel?dry_run=true"))
    invalid(trip.gateway.delete(trip.path, params={"force": "true"}, json={"if_version": 1}))
    assert trip.taken() == {"1A": "sold", "1B": "sold"}


def test_an_empty_or_mistyped_filter_does_not_match_every_hold(trip):
    trip.book("1A")
    invalid(trip.get("holds", reference=""))
    invalid(trip.gateway.get("holds", buyer_id=""))
    invalid(trip.gateway.get("holds", buyer="ann"))

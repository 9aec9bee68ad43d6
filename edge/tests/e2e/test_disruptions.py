"""Displaced bookings, stop patches and revisions in the inventory API."""

import pytest

from harness.client import invalid, ok, refused, unique
from harness.counter import Json
from harness.seating import PickerToken
from harness.shop import Shop, Trip, stops
from harness.waiting import from_now

VAN = "name: Van\nzone: Standard\n1A 1B"
ONE_SEAT = "name: Van\nzone: Standard\n1A"
ONLY_FIRST = "name: Van\nzone: First\nF1 F2"


def displaced(trip: Trip) -> list[str]:
    return [hold["hold_id"] for hold in ok(trip.get("holds", displaced="true"))["holds"]]


def column(trip: Trip, name: str) -> list[str | None]:
    return [stop.get(name) for stop in ok(trip.get("seats"))["stops"]]


def departed_stops(trip: Trip) -> int:
    return ok(trip.get("seats"))["progress"]["departed_stops"]


def one_stop(route: list[Json], form: str, index: int, **fields: object) -> Json:
    """An update that changes one stop, as a patch or in a list of all."""
    if form == "stop_patches":
        return {form: [{"stop": route[index]["name"], **fields}]}
    return {form: [stop | fields if at == index else stop for at, stop in enumerate(route)]}


def test_a_booking_outlives_its_seat(sqlite_shop: Shop) -> None:
    prefix = unique("line")
    trip = sqlite_shop.trip(trip_id=f"{prefix}/1")
    first, pair = trip.book("1A"), trip.book("2A", "2B")
    plan = ok(trip.post("update/preview", layout=VAN))
    assert (plan["unfit"], plan["displaced"], plan["ends_if_forced"]) == (1, 1, 0)
    [move] = [move for move in plan["moves"] if move["unfit_reason"]]
    assert (move["is_kept"], [it["seats"] for it in move["new_segments"]]) == (True, [["1B"]])
    refused(trip.post("update", layout=VAN), 409, "BOOKINGS_AFFECTED")
    receipt = ok(trip.post("update", layout=VAN, displace=True, if_plan=plan["plan_id"]))
    assert (receipt["displaced"], receipt["ended"]) == (1, 0)

    ride = {"origin": "Central", "destination": "Coast", "from_stop": 0, "to_stop": 2}
    ride |= {"shortened": False, "displaced": True, "other_zones": [], "quantity": 2}
    ride |= {"groups": [{"zone": "Standard", "quantity": 2, "needs": []}]}
    ride |= {"missing": [{"from_stop": 0, "to_stop": 2, "quantity": 1}]}
    found = trip.lookup(pair)
    assert (found["state"], found["seats"], found["ride"]) == ("confirmed", ["1B"], ride)
    assert move["new_ride"] == ride
    assert [it.get("ride") for it in ok(trip.get("manifest"))["bookings"]].count(ride) == 1
    assert ok(trip.get("seats"))["displaced"] == {"bookings": 1, "passengers": 1}
    everywhere = ok(trip.gateway.get("holds", trip_prefix=prefix, displaced="true"))["holds"]
    assert [hold["hold_id"] for hold in everywhere] == displaced(trip) == [pair["hold_id"]]

    ok(trip.command(first, "cancel"))
    found = trip.lookup(pair)
    assert (found["seats"], found.get("ride"), displaced(trip)) == (["1A", "1B"], None, [])
    assert "displaced" not in ok(trip.get("seats"))


def test_only_the_gateway_s_stream_has_the_ride(sqlite_shop: Shop) -> None:
    show = sqlite_shop.show(layout=f"{VAN}\nzone: First\nF1")
    trip = sqlite_shop.inventory(show)
    first, second = trip.book("1A"), trip.book("1B")
    ok(trip.post("update", block={"seats": ["1B"]}, displace=True))
    with (
        trip.gateway.events(f"{trip.path}/changes") as own,
        sqlite_shop.public.events(f"shows/{show['id']}/changes") as public,
    ):
        next(own), next(public)
        ok(trip.command(second, "transfer", buyer_id="buyer-2"))
        change = next(own)
        assert (change["seats"], change["ride"]["displaced"]) == ([], True)
        assert "ride" not in next(public)
        ok(trip.command(first, "cancel"))
        seated = next(change for change in own if change["kind"] == "swapped_in")
        assert (seated["hold_id"], seated["seats"]) == (second["hold_id"], ["1A"])


def test_the_feed_swaps_a_displaced_booking_out(trip: Trip) -> None:
    booking = trip.book("1A")
    ends = {it["shard"]: it["end_offset"] for it in ok(trip.gateway.get("feed"))}
    ok(trip.post("update", layout=ONLY_FIRST, displace=True))
    pages = [ok(trip.gateway.get(f"feed/shards/{it}", start=end)) for it, end in ends.items()]
    changes = [change for page in pages for change in page["changes"]]
    own = [change for change in changes if change.get("hold_id") == booking["hold_id"]]
    assert [(it["kind"], it["seats"]) for it in own] == [
        ("swapped_out", ["1A"]),
        ("swapped_out", []),
    ]
    assert (own[-1]["ride"]["displaced"], own[-1]["former_places"]) == (True, True)


def test_a_block_takes_a_sold_seat(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip(layout=ONE_SEAT)
    booking = trip.book("1A")
    block = {"seats": ["1A"], "from_stop": 1, "to_stop": 2, "reason": "broken"}
    refused(trip.post("blocks", **block), 409, "SEAT_TAKEN")
    refused(trip.post("update", block=block), 409, "BOOKINGS_AFFECTED")
    sender = trip.keyed()
    block_id = ok(sender.post("update", block=block, displace=True))["block_id"]
    assert ok(sender.post("update", block=block, displace=True))["block_id"] == block_id
    [listed] = ok(trip.get("blocks"))["blocks"]
    assert (block | {"block_id": block_id}).items() <= listed.items()
    found = trip.lookup(booking)
    assert (found["seats"], found["to_stop"]) == (["1A"], 1)
    assert found["ride"]["missing"] == [{"from_stop": 1, "to_stop": 2, "quantity": 1}]
    assert ok(trip.post("update", unblock=[block_id]))["seated"] == 1
    assert (trip.lookup(booking)["to_stop"], displaced(trip)) == (2, [])
    invalid(trip.post("update", block={}))
    invalid(trip.post("update", unblock=["1A"]))


def test_staff_allow_another_zone(trip: Trip) -> None:
    booking = trip.book("9A")
    layout = "name: Van\nzone: Standard\n1A\nzone: First\nF1"
    ok(trip.post("update", layout=layout, block={"seats": ["F1"]}, displace=True))
    assert (trip.lookup(booking)["quantity"], displaced(trip)) == (0, [booking["hold_id"]])
    allowed = [{"sold": "First", "allowed": "Standard"}]
    assert ok(trip.post("update", other_zones=allowed))["seated"] == 1
    found = trip.lookup(booking)
    assert (found["seats"], found["ride"]["other_zones"]) == (["1A"], ["Standard"])


def test_a_ride_is_shortened_and_becomes_whole_again(sqlite_shop: Shop) -> None:
    route = stops(24, 25, 26)
    trip = sqlite_shop.trip(stops=route)
    booking = trip.book("1A")
    assert ok(trip.post("update/preview", stops=route[:2]))["only_shortened"] == 1
    ok(trip.post("update", stops=route[:2], shorten_rides=True))
    found = trip.lookup(booking)
    assert (found["booked_to_stop"], found["ride"]["shortened"]) == ("Coast", True)
    ok(trip.post("update", stops=route))
    found = trip.lookup(booking)
    assert (found["seats"], found["to_stop"], found.get("ride")) == (["1A"], 2, None)


@pytest.mark.parametrize("form", ["stop_patches", "stops"])
def test_a_late_departure_carries_on_to_later_stops(sqlite_shop: Shop, form: str) -> None:
    route = [*stops(-3, -0.2, -0.1), {"name": "Dale", "arrival": from_now(hours=1)}]
    trip = sqlite_shop.trip(stops=route, rules={"close_at_departure": True})
    refused(trip.post("holds", seats=["1A"], from_stop=2, to_stop=3), 403, "SALE_CLOSED")
    for minutes in (20, 30):
        time, sender = from_now(minutes=minutes), trip.keyed()
        update = one_stop(route, form, 1, expected_departure=time)
        receipt = ok(sender.post("update", **update))
        assert ok(sender.post("update", **update)) == receipt | {"replayed": True}
        central, riverside, coast, _ = column(trip, "expected_departure")
        assert (central, riverside, coast > time) == (None, time, True)
    trip.hold("1A", from_stop=2, to_stop=3)


@pytest.mark.parametrize("form", ["stop_patches", "stops"])
def test_a_stop_is_not_left_before_it_is_reached(sqlite_shop: Shop, form: str) -> None:
    route = stops(-1, -0.01, 1)
    trip = sqlite_shop.trip(stops=route)
    assert departed_stops(trip) == 2
    ok(trip.post("update", **one_stop(route, form, 1, expected_arrival=from_now(minutes=30))))
    assert departed_stops(trip) == 1


@pytest.mark.parametrize("form", ["stop_patches", "stops"])
def test_a_new_platform_keeps_the_delay(sqlite_shop: Shop, form: str) -> None:
    route = stops(24, 25, 26)
    trip = sqlite_shop.trip(stops=route)
    late = from_now(hours=25, minutes=20)
    ok(trip.post("update", stop_patches=[{"index": 1, "expected_arrival": late}]))
    before = ok(trip.get("seats"))["stops"]
    ok(trip.post("update", **one_stop(route, form, 2, platform="4")))
    assert ok(trip.get("seats"))["stops"] == [*before[:2], before[2] | {"platform": "4"}]


def test_a_list_keeps_expected_times_until_null_removes_them(sqlite_shop: Shop) -> None:
    route = stops(24, 25, 26)
    trip = sqlite_shop.trip(stops=route)
    late = from_now(hours=25, minutes=20)
    ok(trip.post("update", **one_stop(route, "stop_patches", 1, expected_arrival=late)))
    before = column(trip, "expected_arrival")
    longer, sender = [{"name": "Depot"}, *route], trip.keyed()
    ok(sender.post("update", stops=longer))
    assert ok(sender.post("update", stops=longer))["replayed"]
    refused(sender.post("update", stops=route), 422, "IDEMPOTENCY_MISMATCH")
    assert column(trip, "expected_arrival") == [None, *before]
    on_time = {"expected_arrival": None, "expected_departure": None}
    ok(trip.post("update", stops=[stop | on_time for stop in longer]))
    assert column(trip, "expected_arrival") == [None] * 4


def test_invalid_patches_change_nothing(trip: Trip) -> None:
    before = ok(trip.get("snapshot"))
    for patch in ({}, {"stop": "Nowhere"}, {"index": 3}, {"stop": "Coast", "name": "Sea"}):
        invalid(trip.post("update", stop_patches=[patch | {"platform": "1"}]))
    patches = [{"stop": "Coast", "platform": "1"}]
    invalid(trip.post("update", stop_patches=patches, stops=before["stops"]))
    assert ok(trip.get("snapshot")) == before


@pytest.mark.parametrize(("answer", "rides_over"), [("ran", 1), ("not_departed", 0)])
def test_a_late_cancel_says_whether_the_trip_ran(trip: Trip, answer: str, rides_over: int) -> None:
    trip.book("1A")
    ok(trip.post("update", stops=stops(-3, -2, -1)))
    invalid(trip.post("cancel"))
    invalid(trip.post("cancel", ran=True, not_departed=True))
    receipt = ok(trip.post("cancel", **{answer: True}))
    assert (receipt["ended"], receipt["rides_over"]) == (1, rides_over)


def test_a_cancelled_trip_can_keep_its_bookings(trip: Trip) -> None:
    booking = trip.book("1A", "1B")
    assert ok(trip.post("cancel", displace=True))["displaced"] == 1
    assert (trip.lookup(booking)["state"], displaced(trip)) == ("confirmed", [booking["hold_id"]])
    assert ok(trip.keyed().command(booking, "cancel", quantity=1))["left"] == 1
    assert ok(trip.command(booking, "cancel"))["left"] == 0
    assert displaced(trip) == []


def test_every_command_can_require_a_revision(trip: Trip) -> None:
    def guarded(hold: Json, name: str, **body: object) -> None:
        seen = trip.lookup(hold)["revision"]
        refused(trip.command(hold, name, if_revision=seen + 1, **body), 409, "VERSION_MISMATCH")
        assert trip.lookup(hold)["revision"] == seen
        ok(trip.command(hold, name, if_revision=seen, **body))

    hold = trip.hold("1A", "1B", "1C")
    for name in ("extend", "begin-payment", "confirm"):
        guarded(hold, name)
    guarded(hold, "swap", give=["1C"], take=["1D"])
    guarded(hold, "transfer", buyer_id="buyer-2")
    guarded(trip.hold("2A"), "release")

    seen = trip.lookup(hold)["revision"]
    guarded(hold, "cancel", seats=["1A"])
    second = {"seats": ["1B"], "if_revision": seen}
    refused(trip.command(hold, "cancel", **second), 409, "VERSION_MISMATCH")
    batch = [{"command": "cancel", "id": hold["hold_id"], "body": second}]
    refused(trip.post("batch", commands=batch), 409, "VERSION_MISMATCH")
    assert trip.lookup(hold)["seats"] == ["1B", "1D"]


@pytest.mark.parametrize(("layout", "seats"), [(ONE_SEAT, ["1A", None]), (ONLY_FIRST, [None] * 2)])
def test_a_cart_keeps_a_displaced_payment(trip: Trip, layout: str, seats: list[str | None]) -> None:
    prices = [{"zone": "Standard", "amount": 2500}, {"zone": "First", "amount": 4000}]
    token = PickerToken(trip, trips=[{"trip_id": trip.id, "prices": prices}], currency="EUR")
    before = ok(token.change(trip, "1A", "1B"))["cart"]
    [hold] = ok(token.checkout(before["version"]))["holds"]
    ok(trip.command(hold, "begin-payment"))
    ok(trip.post("update", layout=layout, displace=True))

    cart = token.cart()
    assert (cart["due"], cart["version"] > before["version"]) == (5000, True)
    assert [(it["id"], it["zone"], it["seat"], it.get("displaced")) for it in cart["places"]] == [
        (place["id"], "Standard", seat, None if seat else True)
        for place, seat in zip(before["places"], seats, strict=True)
    ]
    assert ok(trip.command(hold, "confirm"))["places"]["ride"]["displaced"]
    assert token.holds()[0]["ride"]["quantity"] == 2

    ok(trip.post("update", layout=VAN))
    cart = token.cart()
    assert (cart["total"], cart["due"]) == (5000, 0)
    assert [(it["seat"], it.get("displaced")) for it in cart["places"]] == [
        ("1A", None),
        ("1B", None),
    ]

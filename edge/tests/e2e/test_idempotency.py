"""The three scopes of `Idempotency-Key`."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from harness.client import invalid, ok, refused, unique
from harness.order import Order
from harness.shop import LAYOUT, SHORT_HOLDS, Trip
from harness.waiting import concurrently, until


def mismatch(response):
    refused(response, 422, "IDEMPOTENCY_MISMATCH")


def replayed(response):
    assert response.headers.get("Idempotent-Replayed") == "true", response.text
    return ok(response, 201)


def test_inventory_key_is_scoped_to_api_key_and_trip(sqlite_shop, trip):
    first = trip.keyed("k").hold("1A")
    assert (first["replayed"], first["state"]) == (False, "held")
    assert replayed(trip.keyed("k").post("holds", seats=["1A"])) == first | {"replayed": True}
    mismatch(trip.keyed("k").post("holds", seats=["1B"]))
    sqlite_shop.trip().keyed("k").hold("1B")
    Trip(sqlite_shop.public.bearer(sqlite_shop.api_key("book")), trip.id).keyed("k").hold("1C")
    assert trip.taken() == {"1A": "held", "1C": "held"}


def test_a_final_refusal_keeps_its_key_from_succeeding_later(trip):
    taken = trip.hold("1A")
    keyed = trip.keyed("order")
    assert "is_final" not in refused(keyed.post("holds", seats=["1A"]), 409, "SEAT_TAKEN")
    asking = Trip(keyed.gateway.header("Final-Refusal", "true"), trip.id)
    assert refused(asking.post("holds", seats=["1A"]), 409, "SEAT_TAKEN")["is_final"]
    ok(trip.command(taken, "release"))
    # This is what a delayed first request through another gateway would get.
    assert refused(keyed.post("holds", seats=["1A"]), 409, "SEAT_TAKEN")["replayed"]
    assert trip.taken() == {}


@pytest.mark.parametrize("value", ["true", "yes"])
def test_a_final_refusal_needs_a_key_and_a_valid_value(trip, value):
    gateway = trip.gateway.keyed() if value == "yes" else trip.gateway
    response = Trip(gateway.header("Final-Refusal", value), trip.id).post("holds", seats=["1A"])
    assert invalid(response)["field"] == "Final-Refusal"


def test_repeated_inventory_commands_apply_once(trip):
    hold, other = trip.hold(zone="Floor", quantity=4), unique("trip")
    ok(trip.command(hold, "confirm"))
    batch = [{"command": "hold", "body": {"zone": "Floor", "quantity": 1}}] * 2
    for _ in range(2):
        ok(trip.keyed("cancel").command(hold, "cancel", quantity=1))
        ok(trip.keyed("block").post("blocks", zone="Floor", quantity=1, reason="crew"), 201)
        ok(trip.keyed("batch").post("batch", commands=batch))
        ok(trip.gateway.keyed("open").post("trips", trip_id=other, layout=LAYOUT), 201)
    mismatch(trip.keyed("cancel").command(hold, "cancel", quantity=2))
    assert {"sold": 3, "blocked": 1, "held": 2}.items() <= trip.totals().items()


@pytest.mark.parametrize(
    "places", [{"seats": ["1A", "1B"]}, {"quantity": 2}, {"zone": "Floor", "quantity": 2}], ids=str
)
def test_replayed_hold_reports_what_became_of_it(trip, places):
    retry = partial(trip.keyed().post, "holds", **places)
    hold = ok(retry(), 201)
    ok(trip.command(hold, "confirm"))
    assert replayed(retry())["state"] == "confirmed"
    part = {"seats": hold["seats"][:1]} if hold["seats"] else {"quantity": 1}
    cancel = partial(trip.keyed().command, hold, "cancel", **part)
    ok(cancel())
    status = {"replayed": True, "superseded": True, "state": "confirmed"}
    assert refused(retry(), 409, "SUPERSEDED") == hold | status
    ok(trip.command(hold, "cancel"))
    refused(retry(), 410, "BOOKING_CANCELLED")
    assert (status | {"state": "cancelled", "left": 1}).items() <= ok(cancel()).items()


def test_no_replay_promises_places_that_are_gone(trip):
    hold = trip.keyed("k").hold("1A")
    retries = [
        partial(trip.keyed("k").post, "holds", seats=["1A"]),
        partial(trip.keyed().command, hold, "extend"),
        partial(trip.keyed().command, hold, "swap", give=["1A"], take=["1B"]),
        partial(trip.keyed().command, hold, "begin-payment"),
    ]
    assert all(retry().is_success for retry in retries)
    assert [ok(trip.command(hold, "release"))["replayed"] for _ in range(2)] == [False, True]
    for retry in retries:
        assert refused(retry(), 410, "HOLD_RELEASED")["state"] == "released"
    block = partial(trip.keyed().post, "blocks", seats=["2A"])
    ok(trip.post(f"blocks/{ok(block(), 201)['block_id']}/unblock"))
    refused(block(), 409, "SUPERSEDED")
    short = partial(trip.keyed().post, "holds", seats=["3A"], ttl_ms=1000)
    refused(until(short, lambda response: response.is_error), 410, "RESERVATION_EXPIRED")


def test_reserve_key_is_scoped_to_the_user(shop):
    show, other_show, user = shop.show(), shop.show(), shop.user().keyed("k")
    first = user.reserve(show, "1A")
    assert "Idempotent-Replayed" not in first.headers
    assert replayed(user.at(shop.other_edge).reserve(show, "1A")) == ok(first, 201)
    mismatch(user.reserve(show, "1B"))
    mismatch(user.reserve(other_show, "1A"))
    ok(shop.user().keyed("k").reserve(show, "1C"), 201)
    shop.await_taken(show, {"1A": "held", "1C": "held"})
    shop.await_taken(other_show, {})


def test_concurrent_retries_make_one_booking(shop):
    show, user = shop.show(), shop.user().keyed()
    calls = [partial(user.at(e).reserve, show, zone="Floor", quantity=2) for e in shop.edges] * 5
    assert len({ok(response, 201)["id"] for response in concurrently(*calls)}) == 1
    assert len(ok(user.get("bookings"))) == 1
    assert shop.inventory(show).totals()["held"] == 2


def test_reserve_retry_reports_the_present_state(shop):
    order = Order(shop, shop.show(rules=SHORT_HOLDS)).begin()
    assert replayed(order.reserve())["status"] == "paying"
    order.expire().pay_late().webhook().await_booking("confirmed")
    assert replayed(order.reserve())["status"] == "confirmed"
    order.assert_booked()


def test_retry_of_a_finished_reservation_is_gone(shop):
    show, user = shop.show(rules={"default_hold_ttl_ms": 1500}), shop.user()
    cancelled = ok(user.keyed("a").reserve(show, "1A"), 201)
    ok(user.post(f"bookings/{cancelled['id']}/cancel"))
    ok(user.keyed("b").reserve(show, "1B"), 201)
    shop.await_taken(show, {})
    refused(user.keyed("a").reserve(show, "1A"), 410, "BOOKING_CANCELLED")
    refused(user.keyed("b").reserve(show, "1B"), 410, "RESERVATION_EXPIRED")
    shop.await_taken(show, {})


def test_other_writes_replay_their_first_success(shop):
    key, body = unique("key"), {"slug": unique("event"), "name": "Concert"}
    organizer = shop.organizer.keyed(key)
    invalid(organizer.post("events", **body | {"name": ""}))
    first = ok(organizer.post("events", **body), 201)
    assert replayed(organizer.at(shop.other_edge).post("events", **body)) == first
    mismatch(organizer.post("events", **body | {"name": "Other"}))
    mismatch(organizer.delete(f"events/{body['slug']}"))
    refused(shop.admin.keyed(key).post("events", **body), 409, "CONFLICT")


def test_retry_while_the_first_request_runs(new_shop, backend):
    shop = new_shop(backend)
    order = Order(shop)
    pay = partial(order.user.keyed().pay, order.booking)
    shop.stripe.stalling = "POST /v1/payment_intents"
    with ThreadPoolExecutor() as pool:
        first = pool.submit(pay)
        until(shop.stripe.intents)
        second = pay()
        shop.stripe.stalling = None
    refused(second, 409, "IDEMPOTENCY_IN_FLIGHT")
    assert replayed(pay()) == ok(first.result(), 201)
    assert len(shop.stripe.intents()) == 1


@pytest.mark.parametrize("key", ["", "k" * 256, "a\tb", "é".encode()], ids=len)
def test_malformed_key(sqlite_shop, key):
    show, user = sqlite_shop.show(), sqlite_shop.organizer.header("Idempotency-Key", key)
    trip = Trip(sqlite_shop.gateway.header("Idempotency-Key", key), show["trip_id"])
    invalid(trip.post("holds", seats=["1A"]))
    invalid(user.reserve(show, "1A"))
    invalid(user.post("events", slug=unique("event"), name="Concert"))
    assert trip.keyed("k" * 255).hold("1A")


def test_freeing_a_quantity_needs_a_key(trip):
    booking = trip.book(zone="Floor", quantity=3)
    block = ok(trip.post("blocks", zone="Floor", quantity=2, reason="crew"), 201)["block_id"]
    cancel = {"command": "cancel", "id": booking["hold_id"], "body": {"quantity": 1}}
    for response in (
        trip.command(booking, "cancel", quantity=1),
        trip.post(f"blocks/{block}/unblock", quantity=1),
        trip.post("batch", commands=[cancel]),
    ):
        assert invalid(response)["field"] == "Idempotency-Key"
    assert trip.totals()["sold"] == 3

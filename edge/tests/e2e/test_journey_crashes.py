"""A crash in the middle of a journey leaves all its bookings or none, and the money matches."""

import pytest

from harness.client import ok, refused
from harness.crashes import crash_at, recover, stopped_at
from harness.journey import FARE, Journey, connecting_shows, trips


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def shop(request, run_shop):
    edges = 2 if request.param == "postgres" else 1
    saga = {"step_timeout_ms": 1000, "max_retries": 6}
    with run_shop(request.param, edges=edges, saga=saga) as shop:
        yield shop
        assert shop.cli("saga", "reconcile")["repaired"] == []


def states(shop, shows):
    """The states of seat 1A, read from the cluster without the edge."""
    seats = [shop.cluster.cli("seat", "explain", show["trip_id"], "1A") for show in shows]
    return [[owner["state"] for owner in seat["owners"]] for seat in seats]


@pytest.mark.parametrize(("point", "second"), [("hold_granted", []), ("holds_granted", ["held"])])
def test_retry_completes_an_interrupted_reserve(shop, point, second):
    shows, user = connecting_shows(shop), shop.user()
    with crash_at(shop, point):
        user.keyed("k").post("journeys", trips=trips(shows))
    assert states(shop, shows) == [["held"], second]
    assert ok(user.get("bookings")) == []
    Journey(shop, shows, user, key="k").pay().assert_settled("confirmed", "confirmed")


def test_retry_releases_the_first_hold_if_the_second_seat_is_gone(shop):
    shows, user = connecting_shows(shop), shop.user().keyed()
    with crash_at(shop, "hold_granted"):
        user.post("journeys", trips=trips(shows))
    shop.inventory(shows[1]).book("1A")
    refused(user.post("journeys", trips=trips(shows)), 409, "SEAT_TAKEN")
    assert shop.inventory(shows[0]).taken() == {}
    assert ok(user.get("bookings")) == []


def test_interrupted_reserve_expires_without_a_retry(shop):
    shows, user = connecting_shows(shop, rules={"default_hold_ttl_ms": 1000}), shop.user().keyed()
    with crash_at(shop, "hold_granted"):
        user.post("journeys", trips=trips(shows))
    shop.await_taken(shows[0], {})
    refused(user.post("journeys", trips=trips(shows)), 410, "RESERVATION_EXPIRED")
    assert states(shop, shows) == [[], []]
    assert ok(user.get("bookings")) == []


def test_crash_between_the_payment_windows(shop):
    journey = Journey(shop)
    with crash_at(shop, "payment_begun"):
        journey.begin()
    assert states(shop, journey.shows) == [["paying"], ["held"]]
    journey.pay().assert_settled("confirmed", "confirmed")


@pytest.mark.parametrize("second_is_lost", [False, True])
def test_crash_between_the_confirms(shop, second_is_lost):
    journey = Journey(shop).begin().capture()
    with stopped_at(shop, "seats_confirmed"):
        journey.webhook(shop.edge)
    assert states(shop, journey.shows) == [["sold"], ["paying"]]
    if second_is_lost:
        shop.cluster.cli("release", journey.shows[1]["trip_id"], journey.booking_ids[1])
    recover(shop)
    if second_is_lost:
        journey.assert_settled("expired", "expired")
        assert "confirmed" not in journey.events(0)
    else:
        journey.assert_settled("confirmed", "confirmed")


@pytest.mark.parametrize("point", ["cancel_recorded", "refund_sent"])
def test_crash_during_a_partial_refund(shop, point):
    journey = Journey(shop).pay()
    with crash_at(shop, point):
        journey.user.post(f"bookings/{journey.booking_ids[1]}/cancel")
    journey.assert_settled("confirmed", "cancelled")
    assert shop.stripe.refunds(journey.payment) == [FARE]

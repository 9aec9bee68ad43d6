"""A crash in the middle of a journey leaves all its bookings or none, and the money matches."""

import pytest

from harness.client import ok, refused
from harness.crashes import crash_at, recover, stopped_at
from harness.journey import FARE, Journey, connecting_shows, trips


@pytest.fixture(autouse=True)
def _nothing_to_reconcile(shop):
    yield
    assert shop.cli("saga", "reconcile")["repaired"] == []


def states(shop, shows):
    """The states of seat 1A, read from the cluster without the edge."""
    seats = [shop.cluster.cli("seat", "explain", show["trip_id"], "1A") for show in shows]
    return [[owner["state"] for owner in seat["owners"]] for seat in seats]


def test_retry_completes_an_interrupted_reserve(shop):
    shows, user = connecting_shows(shop), shop.user()
    with crash_at(shop, "hold_granted"):
        user.keyed("k").post("journeys", trips=trips(shows))
    assert states(shop, shows) == [["held"], ["held"]]
    assert ok(user.get("bookings")) == []
    Journey(shop, shows, user, key="k").pay().assert_settled("confirmed", "confirmed")


def test_retry_releases_the_first_hold_if_the_second_seat_is_gone(shop):
    shows, user = connecting_shows(shop), shop.user().keyed()
    with crash_at(shop, "hold_granted"):
        user.post("journeys", trips=trips(shows))
    second = shop.inventory(shows[1])
    ok(second.command(ok(second.get("holds"))["holds"][0], "release"))
    second.book("1A")
    refused(user.post("journeys", trips=trips(shows)), 410, "RESERVATION_EXPIRED")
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


def test_crash_after_the_payment_window_begins(shop):
    journey = Journey(shop)
    with crash_at(shop, "payment_begun"):
        journey.begin()
    assert states(shop, journey.shows) == [["paying"], ["paying"]]
    journey.pay().assert_settled("confirmed", "confirmed")


@pytest.mark.parametrize("second_is_lost", [False, True])
def test_crash_after_the_confirm(shop, second_is_lost):
    journey = Journey(shop).begin().capture()
    if second_is_lost:
        shop.cluster.cli("release", journey.shows[1]["trip_id"], journey.id)
    with stopped_at(shop, "seats_confirmed"):
        journey.webhook(shop.edge)
    assert states(shop, journey.shows) == [[] if second_is_lost else ["sold"]] * 2
    recover(shop)
    journey.assert_settled(*["expired" if second_is_lost else "confirmed"] * 2)


def journey_of_plain_holds(shop):
    """As release 0.1.0 stored it: each booking has a hold of its own."""
    journey = Journey(shop)
    for show, booking in zip(journey.shows, journey.booking_ids, strict=True):
        ok(shop.inventory(show).command({"hold_id": journey.id}, "release"))
        hold = shop.inventory(show).hold("1A", buyer_id=journey.user.id)["hold_id"]
        # The cluster still knows the first booking's id, so the holds cannot have the same ids.
        shop.db.query("UPDATE bookings SET hold_id = ? WHERE id = ?", hold, booking)
    return journey


@pytest.mark.parametrize("second_is_lost", [False, True])
def test_crash_between_the_confirms_of_plain_holds(shop, second_is_lost):
    journey = journey_of_plain_holds(shop).begin().capture()
    second = journey.bookings()[1]["hold_id"]
    with stopped_at(shop, "seats_confirmed"):
        journey.webhook(shop.edge)
    assert states(shop, journey.shows) == [["sold"], ["paying"]]
    if second_is_lost:
        shop.cluster.cli("release", journey.shows[1]["trip_id"], second)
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

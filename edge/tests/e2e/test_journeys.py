"""Journeys: several trips reserved and paid as one order."""

from functools import partial

from harness.client import invalid, not_found, ok, refused
from harness.journey import FARE, Journey, connecting_shows, trips
from harness.order import Order, await_idle, outlast_cancellation
from harness.shop import PRICES, SHORT_HOLDS, stops
from harness.waiting import concurrently, until


def test_one_payment_buys_all_trips(shop):
    journey = Journey(shop, connecting_shows(shop, 3))
    assert (journey.reserved["status"], journey.reserved["amount"]) == ("reserved", 3 * FARE)
    bookings = journey.reserved["bookings"]
    assert [b["show_id"] for b in bookings] == [show["id"] for show in journey.shows]
    assert {b["journey_id"] for b in bookings} == {journey.id}
    journey.begin()
    assert ok(journey.user.pay(bookings[2]), 201)["id"] == journey.payment["id"]
    ok(journey.capture().user.post(f"bookings/{bookings[1]['id']}/confirm"))
    journey.assert_settled("confirmed", "confirmed", "confirmed")
    assert journey.events(2) == ["reserved", "paying", "paid", "confirmed"]
    assert len(shop.mail.to(journey.user.email)) == 3
    assert ok(journey.user.get(f"journeys/{bookings[2]['id']}"))["id"] == journey.id
    not_found(shop.user().get(journey.path))


def test_refusal_on_one_trip_reserves_nothing(shop):
    shows, user = connecting_shows(shop, 3), shop.user()
    hold = shop.inventory(shows[2]).hold("1A")
    reserve = partial(user.keyed().post, "journeys", trips=trips(shows))
    assert refused(reserve(), 409, "SEAT_TAKEN")["trip"] == 2
    assert [shop.inventory(show).taken() for show in shows[:2]] == [{}, {}]
    # The first trips' holds are gone, so the same key cannot complete the journey later.
    ok(shop.inventory(shows[2]).command(hold, "release"))
    assert reserve().status_code in (409, 410)
    assert [shop.inventory(show).taken() for show in shows] == [{}, {}, {}]
    assert ok(user.get("bookings")) == []
    Journey(shop, shows, user)


def test_competing_journeys_get_all_seats_or_none(shop):
    shows = connecting_shows(shop)
    shop.inventory(shows[1]).hold(zone="Floor", quantity=7)
    users = [shop.user().at(edge) for edge in (shop.edge, shop.other_edge) * 3]
    body = trips(shows, zone="Floor", quantity=1)
    responses = concurrently(*[partial(user.post, "journeys", trips=body) for user in users])
    assert sorted(response.status_code for response in responses) == [201] * 3 + [409] * 3
    assert [shop.inventory(show).totals()["held"] for show in shows] == [3, 10]
    until(lambda: not shop.db.query("SELECT 1 FROM order_events WHERE seq IS NULL"))
    numbers = [row["seq"] for row in shop.db.query("SELECT seq FROM order_events ORDER BY seq")]
    assert numbers == list(range(1, len(numbers) + 1))


def test_key_stands_for_one_journey(shop):
    *shows, third = connecting_shows(shop, 3)
    journey = Journey(shop, shows, key="k")
    for again in concurrently(*[journey.reserve] * 4):
        assert again.headers["Idempotent-Replayed"] == "true"
        assert ok(again, 201) == journey.reserved
    user = journey.user.keyed("k")
    for other in ([*shows, third], [shows[0], third], shows[:1]):
        refused(user.post("journeys", trips=trips(other)), 422, "IDEMPOTENCY_MISMATCH")
    shop.inventory(third).hold("1A")
    refused(user.post("journeys", trips=trips([*shows, third])), 422, "IDEMPOTENCY_MISMATCH")
    journey.pay().assert_settled("confirmed", "confirmed")
    assert len(ok(user.get("bookings"))) == 2


def test_trips_must_fit_together(sqlite_shop):
    shop, user = sqlite_shop, sqlite_shop.user()
    first, second = connecting_shows(shop)
    trip = shop.trip(stops=stops(30, 31, 32))
    francs = ok(shop.admin.post("shows", trip_id=trip.id, currency="CHF", prices=PRICES), 201)
    for shows, field in [
        ([], "trips"),
        ([first] * 7, "trips"),
        ([second, first], "trips[1]"),
        ([first, first], "trips[1]"),
        ([first, francs], "trips[1]"),
    ]:
        assert invalid(user.post("journeys", trips=trips(shows)))["field"] == field
    unknown = [*trips([first]), *trips([second], seats=["99Z"])]
    assert user.post("journeys", trips=unknown).json()["error"]["details"]["trip"] == 1
    assert shop.inventory(first).taken() == {}


def test_a_trip_can_be_in_a_journey_twice(sqlite_shop):
    shop, show, user = sqlite_shop, sqlite_shop.show(), sqlite_shop.user()
    rides = [trips([show], seats=[f"{n + 1}A"], from_stop=n, to_stop=n + 1)[0] for n in (0, 1)]
    taken = shop.inventory(show).hold("2A")
    assert refused(user.post("journeys", trips=rides), 409, "SEAT_TAKEN")["trip"] == 1
    assert shop.inventory(show).taken() == {"2A": "held"}
    ok(shop.inventory(show).command(taken, "release"))
    Journey(shop, [show, show], user, rides=rides).pay().assert_settled("confirmed", "confirmed")


def test_tickets_follow_a_change_of_one_part(shop):
    journey = Journey(shop).pay()
    assert {booking["hold_id"] for booking in journey.bookings()} == {journey.id}
    second, part = shop.inventory(journey.shows[1]), {"hold_id": journey.id}
    ok(second.command(part, "swap", give=["1A"], take=["2B"]))
    until(journey.bookings, lambda found: [b["seats"] for b in found] == [["1A"], ["2B"]])
    assert journey.reserve().headers["Idempotent-Replayed"] == "true"
    ok(second.command(part, "cancel"))
    journey.assert_settled("confirmed", "cancelled")


def test_unpaid_journey_is_cancelled_whole(shop):
    journey = Journey(shop).begin().capture()
    ok(journey.user.post(f"bookings/{journey.booking_ids[1]}/cancel"))
    assert [shop.inventory(show).taken() for show in journey.shows] == [{}, {}]
    refused(journey.reserve(), 410, "BOOKING_CANCELLED")
    journey.webhook().assert_settled("cancelled", "cancelled")


def test_confirmed_trips_are_cancelled_one_by_one_or_together(shop):
    journey = Journey(shop, connecting_shows(shop, 3)).pay()
    cancel = partial(journey.user.post, f"bookings/{journey.id}/cancel")
    assert all(response.is_success for response in concurrently(cancel, cancel))
    journey.assert_settled("cancelled", "confirmed", "confirmed")
    assert ok(journey.user.get(journey.path))["status"] == "confirmed"
    assert shop.cli("saga", "reconcile")["unresolved"] == []
    assert ok(journey.user.post(f"{journey.path}/cancel"))["status"] == "cancelled"
    journey.assert_settled("cancelled", "cancelled", "cancelled")
    assert sorted(shop.stripe.refunds(journey.payment)) == [FARE, 2 * FARE]
    assert journey.events(1)[-2:] == ["cancelled", "refunded"]
    assert len(shop.mail.to(journey.user.email)) == 6


def test_cancelled_trip_refunds_only_its_share(shop):
    journey, unpaid = Journey(shop).pay(), shop.user()
    other = ok(unpaid.post("journeys", trips=trips(journey.shows, seats=["2A"])), 201)
    ok(shop.inventory(journey.shows[1]).post("cancel"))
    journey.assert_settled("confirmed", "cancelled")
    assert shop.stripe.refunds(journey.payment) == [FARE]
    unpaid.await_status(f"journeys/{other['id']}", "cancelled")
    shop.await_taken(journey.shows[0], {"1A": "sold"})


def test_late_payment_is_refunded_if_one_seat_is_gone(shop):
    journey = Journey(shop, connecting_shows(shop, rules=SHORT_HOLDS)).begin()
    journey.user.await_status(journey.path, "expired")
    shop.await_taken(journey.shows[1], {})
    rival = Order(shop, journey.shows[1]).buy()
    outlast_cancellation(shop, journey.payment)
    journey.capture().webhook().user.await_status(f"payments/{journey.payment['id']}", "refunded")
    journey.assert_settled("expired", "expired")
    rival.assert_booked()


def test_sandbox_refunds_parts(new_shop, backend):
    shop = new_shop(backend, payments={"provider": "sandbox"})
    journey = Journey(shop).begin()
    payment = f"payments/{journey.payment['id']}"
    ok(journey.user.post(f"{payment}/sandbox", outcome="succeed"), 202)
    journey.user.await_status(journey.path, "confirmed")
    ok(journey.user.post(f"bookings/{journey.booking_ids[1]}/cancel"))
    partly = until(lambda: ok(journey.user.get(payment)), lambda it: it["refunded_amount"])
    assert (partly["status"], partly["refunded_amount"]) == ("success", FARE)
    ok(shop.admin.post(f"{payment}/refund"))
    assert journey.user.await_status(payment, "refunded")["refunded_amount"] == 2 * FARE
    await_idle(shop)
    report = shop.cli("saga", "reconcile")
    assert (report["repaired"], report["unresolved"]) == ([], [])
    audited = shop.db.query("SELECT subject FROM audit_entries WHERE action = 'booking.cancel'")
    assert audited == [{"subject": journey.id}]

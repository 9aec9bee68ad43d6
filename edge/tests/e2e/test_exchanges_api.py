"""Exchanges and trades of seats in the inventory API."""

from functools import partial

from httpx import Response

from harness.client import Client, invalid, ok, refused
from harness.counter import Json
from harness.inventory import feed, forbidden, link, parts
from harness.shop import Shop, Trip
from harness.tenancy import OrgKey, suspend, suspended


def exchange(client: Client, old: Json, new: list[Json], **fields: object) -> Response:
    return client.post("bundles/exchange", replaces=[old], parts=new, **fields)


def booked(trip: Trip, *seats: str, **fields: object) -> Json:
    return link(trip, trip.book(*seats, **fields)["hold_id"])


def confirm(trip: Trip, bundle: Json) -> Response:
    return trip.post(f"bundles/{bundle['bundle_id']}/confirm")


def test_the_old_booking_stays_until_the_confirm_and_is_then_linked(sqlite_shop: Shop) -> None:
    first, second = sqlite_shop.trip(), sqlite_shop.trip()
    old = booked(first, "1A")
    hold = partial(exchange, sqlite_shop.gateway, old, parts(second, seats=["2A"]))
    released = ok(hold(), 201)
    ok(second.post(f"bundles/{released['bundle_id']}/release"))
    assert "exchange" not in first.lookup(old)

    bundle = ok(hold(), 201)
    new = link(second, bundle["bundle_id"])
    assert (bundle["state"], bundle["replaces"]) == ("held", [old])
    assert (first.taken(), second.taken()) == ({"1A": "sold"}, {"2A": "held"})
    refused(second.command(new, "confirm"), 409, "NOT_SUPPORTED")
    assert ok(second.post(f"bundles/{new['hold_id']}/begin-payment"))["state"] == "paying"
    assert ok(confirm(second, bundle))["state"] == "confirmed"
    assert (first.taken(), second.taken()) == ({}, {"2A": "sold"})
    assert ok(second.get(f"bundles/{new['hold_id']}"))["replaces"] == [old]

    forward = {"replaces": [], "replaced_by": [new], "rebooked": False}
    back = {"replaces": [old], "replaced_by": [], "rebooked": False}
    assert (first.lookup(old)["state"], first.lookup(old)["exchange"]) == ("cancelled", forward)
    assert second.lookup(new)["exchange"] == back
    assert (feed(first)[-1]["kind"], feed(first)[-1]["exchange"]) == ("cancelled", forward)
    assert (feed(second)[-1]["kind"], feed(second)[-1]["exchange"]) == ("confirmed", back)
    ok(second.command(new, "cancel"))
    assert (feed(second)[-1]["kind"], feed(second)[-1]["exchange"]) == ("cancelled", back)


def test_one_request_extends_a_ride_in_its_seat_and_is_replayed(trip: Trip) -> None:
    old = booked(trip, "1A", from_stop=0, to_stop=1)
    change = partial(exchange, trip.gateway.keyed(), old, confirm=True)
    bundle = ok(change(parts(trip, seats=["1A"])), 201)
    [new] = [part["hold"] for part in bundle["parts"]]
    assert (new["state"], new["seats"], new["to_stop"]) == ("confirmed", ["1A"], 2)
    assert trip.lookup(old)["state"] == "cancelled"
    replay = change(parts(trip, seats=["1A"]))
    assert ok(replay, 201) == bundle | {"replayed": True}
    assert replay.headers["Idempotent-Replayed"] == "true"
    refused(change(parts(trip, seats=["1B"])), 422, "IDEMPOTENCY_MISMATCH")
    ok(trip.command(new, "cancel"))
    assert refused(change(parts(trip, seats=["1A"])), 410, "BOOKING_CANCELLED")["superseded"]


def test_only_one_of_two_exchanges_of_a_booking_succeeds(sqlite_shop: Shop) -> None:
    first, second = sqlite_shop.trip(), sqlite_shop.trip()
    old = booked(first, "1A")
    hold = partial(exchange, sqlite_shop.gateway, old)
    winner, loser = (ok(hold(parts(second, seats=[seat])), 201) for seat in ("2A", "2B"))
    ok(confirm(second, winner))
    refused(confirm(second, loser), 410, "BOOKING_CANCELLED")
    assert (first.taken(), second.taken()) == ({}, {"2A": "sold"})


def test_a_refused_exchange_changes_nothing(sqlite_shop: Shop) -> None:
    first, second = sqlite_shop.trip(), sqlite_shop.trip()
    old, gateway = booked(first, "1A"), sqlite_shop.gateway
    before = first.lookup(old)
    ok(first.command(old, "transfer", buyer_id="bob"))
    change = partial(exchange, gateway, new=parts(second, seats=["2A"]), confirm=True)
    refused(change(old | {"fence": before["fence"]}), 409, "HOLD_FENCED")
    stale = change(old | {"if_revision": before["revision"]})
    assert refused(stale, 409, "VERSION_MISMATCH")["trip_id"] == first.id

    rival = second.hold("2A")
    final = gateway.keyed().header("Final-Refusal", "true")
    attempt = partial(exchange, final, old, parts(second, seats=["2A"]), confirm=True)
    assert refused(attempt(), 409, "SEAT_TAKEN")["is_final"]
    ok(second.command(rival, "release"))
    refused(attempt(), 409, "SEAT_TAKEN")
    assert (first.taken(), second.taken()) == ({"1A": "sold"}, {})


def test_some_places_are_replaced_only_if_they_are_selected(trip: Trip) -> None:
    pair, standing = booked(trip, "1A", "1B"), booked(trip, quantity=3, zone="Floor")
    change = partial(exchange, new=parts(trip, seats=["2A"]), confirm=True)
    invalid(change(trip.gateway, pair | {"seats": []}))
    invalid(change(trip.gateway.keyed(), standing | {"quantity": 0}))
    assert invalid(change(trip.gateway, standing | {"quantity": 1}))["field"] == "Idempotency-Key"
    for replaces in ([], [pair] * 17):
        response = trip.gateway.post("bundles/exchange", replaces=replaces, parts=[])
        assert invalid(response)["field"] == "replaces"

    keyed = trip.gateway.keyed()
    for _ in range(2):
        ok(change(keyed, standing | {"quantity": 1}), 201)
    ok(change(trip.gateway, pair | {"seats": ["1B"]}, new=parts(trip, seats=["2B"])), 201)
    assert (trip.lookup(pair)["seats"], trip.lookup(standing)["quantity"]) == (["1A"], 2)
    assert trip.taken() == {"1A": "sold", "2A": "sold", "2B": "sold"}


def test_only_a_managing_key_takes_a_blocked_seat(sqlite_shop: Shop, trip: Trip) -> None:
    old, new = booked(trip, "1A"), parts(trip, seats=["2A"])
    block = ok(trip.post("blocks", seats=["2A"], reason="crew"), 201)
    booker = sqlite_shop.public.bearer(sqlite_shop.api_key("book"))
    forbidden(exchange(booker, old, new, take_blocked=True))
    forbidden(exchange(booker, old, parts(trip, seats=["3A"], override_rules=True)))
    refused(exchange(booker, old, new), 409, "SEAT_TAKEN")
    assert exchange(booker, link(trip, block["block_id"]), new, confirm=True).is_client_error
    assert trip.taken() == {"1A": "sold", "2A": "blocked"}
    ok(exchange(trip.gateway, old, new, take_blocked=True, confirm=True), 201)
    assert (trip.taken(), ok(trip.get("blocks"))["blocks"]) == ({"2A": "sold"}, [])


def test_two_parties_trade_seats_in_a_batch(trip: Trip) -> None:
    ada, bob = trip.book("1A", "1C"), trip.book("1B", "1D")
    swaps = [
        {"command": "swap", "id": ada["hold_id"], "body": {"give": ["1C"], "take": ["1B"]}},
        {"command": "swap", "id": bob["hold_id"], "body": {"give": ["1B"], "take": ["1C"]}},
    ]
    refused(trip.post("batch", commands=swaps[:1]), 409, "SEAT_TAKEN")
    ok(trip.post("batch", commands=swaps))
    assert [sorted(trip.lookup(it)["seats"]) for it in (ada, bob)] == [["1A", "1B"], ["1C", "1D"]]
    ok(trip.command(bob, "swap", give=["1C", "1D"], take=["1D", "2D"]))
    assert sorted(trip.lookup(bob)["seats"]) == ["1D", "2D"]


def test_an_organisation_replaces_only_bookings_on_its_own_trips(shop_with_orgs: Shop) -> None:
    key, gateway = OrgKey(shop_with_orgs.org()), shop_with_orgs.gateway
    own, foreign = key.trip(), shop_with_orgs.trip()
    mine, theirs = booked(own, "1A"), booked(foreign, "1A")
    forbidden(exchange(key.client, theirs, parts(own, seats=["2A"])))
    forbidden(exchange(key.client, mine, parts(foreign, seats=["2A"])))
    ok(exchange(key.client, mine, parts(own, seats=["1B"]), confirm=True), 201)

    # All its new places are the organisation's, but its confirm cancels a foreign booking.
    mixed = ok(exchange(gateway, theirs, parts(own, seats=["2A"])), 201)
    path = f"bundles/{mixed['bundle_id']}"
    actions = ("extend", "begin-payment", "confirm", "release", "cancel")
    for response in [own.get(path), *(own.post(f"{path}/{action}") for action in actions)]:
        # A secure cluster refuses the tenant before the gateway sees the bundle.
        assert response.json()["error"]["code"] in ("FORBIDDEN", "PERMISSION_DENIED")
        assert foreign.id not in response.text
    assert (foreign.taken(), own.taken()) == ({"1A": "sold"}, {"1B": "sold", "2A": "held"})

    ok(gateway.post(f"{own.path}/{path}/confirm"))
    new = link(own, mixed["bundle_id"])
    assert own.lookup(new)["exchange"]["replaces"] == [theirs | {"trip_id": None}]
    assert foreign.lookup(theirs)["exchange"]["replaced_by"] == [new]
    assert foreign.id not in f"{own.get('holds').text}{own.get('manifest').text}{feed(own)}"


def test_a_booking_can_leave_a_suspended_organisation_but_not_join_it(sqlite_shop: Shop) -> None:
    key, gateway = OrgKey(sqlite_shop.org()), sqlite_shop.gateway
    own, other = key.trip(), sqlite_shop.trip()
    mine, theirs = booked(own, "1A"), booked(other, "1A")
    suspend(sqlite_shop, key.org.id)
    suspended(exchange(key.client, mine, parts(own, seats=["2A"])))
    suspended(exchange(gateway, theirs, parts(own, seats=["2A"])))
    ok(exchange(gateway, mine, parts(other, seats=["2A"]), confirm=True), 201)
    assert own.taken() == {}

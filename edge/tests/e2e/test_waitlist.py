"""The waitlist: joining, offers, and offers made while the edge is down."""

from functools import partial

import pytest

from harness.client import invalid, not_found, ok, refused
from harness.crashes import crash_at
from harness.order import await_idle
from harness.receivers import body_of
from harness.shop import PASSWORD, standing, stops
from harness.tenancy import lift, suspend
from harness.waiting import concurrently, until, until_equal
from harness.waitlist import Party, SoldOut

PAIR = ["adult", "child"]


def subjects(shop, party):
    await_idle(shop)
    return [message["Subject"].split(":")[0] for message in shop.mail.to(party.user.email)]


def stop_edges(shop):
    for edge in shop.edges:
        edge.kill()


def test_a_freed_seat_is_offered_and_can_be_paid(shop):
    sale = SoldOut(shop)
    first, second = sale.join(), sale.join()
    assert [(p.entry["status"], p.entry["position"]) for p in (first, second)] == [
        ("waiting", 1),
        ("waiting", 2),
    ]

    sale.free("1B")
    refused(shop.user().reserve(sale.show, "1B"), 409, "SEAT_TAKEN")
    booking = first.await_offer()
    assert (booking["status"], booking["seats"], booking["amount"]) == ("reserved", ["1B"], 1500)
    assert second.read()["position"] == 1
    mail = shop.mail.wait(first.user.email)
    for subtype in ("plain", "html"):
        assert booking["id"] in body_of(mail, subtype)
        assert "Pay by" in body_of(mail, subtype)

    payment = ok(first.user.pay(booking), 201)
    shop.stripe.capture(payment)
    shop.stripe.deliver(shop.other_edge, shop.stripe.event(payment, "payment_intent.succeeded"))
    until(first.read, lambda entry: entry["offer"]["status"] == "confirmed")
    assert subjects(shop, first) == ["Tickets are waiting for you", "Booking confirmed"]
    assert subjects(shop, second) == []


def test_a_declined_offer_goes_to_the_next_party(shop):
    sale = SoldOut(shop)
    first, second = sale.join(), sale.join()
    sale.free("1A")
    booking = first.await_offer()
    assert refused(first.leave(), 409, "OFFER_MADE") == {"booking_id": booking["id"]}
    ok(first.user.post(f"bookings/{booking['id']}/cancel"))
    assert second.await_offer()["seats"] == ["1A"]
    assert sale.join(first.user).entry["position"] == 1


@pytest.fixture
def cluster(run_cluster, clock):
    with run_cluster(clock=clock) as cluster:
        yield cluster


def test_an_ignored_offer_goes_to_the_next_party(cluster, new_shop, clock):
    shop = new_shop(cluster=cluster, clock=clock, waitlist={"offer_ttl_s": 5})
    sale = SoldOut(shop)
    first, second = sale.join(), sale.join()
    sale.free("1A")
    first.await_offer()
    clock.advance(5)
    assert second.await_offer()["seats"] == ["1A"]
    assert first.read()["offer"]["status"] == "expired"


def test_a_group_gets_all_its_seats_or_none(shop):
    sale = SoldOut(shop)
    pair, single = sale.join(passengers=PAIR, adjacent=True), sale.join()
    sale.free("1A")
    booking = single.await_offer()
    sale.free("1B")
    assert pair.read()["position"] == 1
    ok(single.user.post(f"bookings/{booking['id']}/cancel"))
    booking = pair.await_offer()
    assert booking["seats"] == ["1A", "1B"]
    assert [fare["passenger"] for fare in booking["fares"]] == PAIR


def test_parties_on_different_legs_share_a_seat(shop):
    sale = SoldOut(shop)
    parties = [sale.join(from_stop=stop, to_stop=stop + 1) for stop in (1, 0)]
    sale.free("1A")
    offers = [party.await_offer() for party in parties]
    assert [(offer["origin"], offer["seats"], offer["amount"]) for offer in offers] == [
        ("Riverside", ["1A"], 1250),
        ("Central", ["1A"], 1250),
    ]


def test_free_places_are_offered_at_once(shop):
    show, user = shop.organizer.show(shop.organizer.event(), layout=standing(2)), shop.user()
    entry = ok(user.post("waitlist", show_id=show["id"], passengers=PAIR), 201)
    assert (entry["status"], entry["zone"], entry["offer"]["amount"]) == ("offered", "Floor", 9000)


def test_joining_is_idempotent(shop):
    sale, user = SoldOut(shop), shop.user()
    keyed = user.keyed()
    party = sale.join(keyed)
    retries = concurrently(*[partial(sale.request, user.at(edge)) for edge in shop.edges * 3])
    assert {ok(response, 201)["id"] for response in retries} == {party.id}
    refused(sale.request(keyed, PAIR), 422, "IDEMPOTENCY_MISMATCH")
    assert refused(sale.request(user, PAIR), 409, "ALREADY_WAITING") == {"entry_id": party.id}
    assert len(sale.queue()) == 1

    sale.free("1A")
    party.await_offer()
    assert sale.join(keyed).entry["status"] == "offered"
    assert sale.queue() == []


def test_concurrent_first_requests_make_one_entry(shop):
    sale, user = SoldOut(shop), shop.user()
    responses = concurrently(*[partial(sale.request, user.at(edge)) for edge in shop.edges * 4])
    assert len({ok(response, 201)["id"] for response in responses}) == 1
    assert len(sale.queue()) == 1


def test_leaving_gives_up_the_position(shop):
    sale = SoldOut(shop)
    first, second = sale.join(), sale.join()
    for _ in range(2):
        assert ok(first.leave())["status"] == "left"
    second.await_position(1)
    again = sale.join(first.user)
    listed = ok(first.user.get("waitlist"))
    assert [(entry["id"], entry["position"]) for entry in listed] == [
        (again.id, 2),
        (first.id, None),
    ]
    assert subjects(shop, first) == []


def test_leaving_during_an_offer_leaves_no_seat_behind(shop):
    for _ in range(3):
        sale = SoldOut(shop)
        party = sale.join()
        sale.free("1A")
        if party.leave().is_success:
            shop.await_taken(sale.show, {"1B": "sold"})
            until_equal(lambda party=party: ok(party.user.get("bookings/pending")), [])
        else:
            assert party.await_offer()["status"] == "reserved"


def test_an_erased_user_leaves_the_waitlist(shop):
    sale = SoldOut(shop)
    party = sale.join()
    [exported] = ok(party.user.get("auth/me/export"))["records"]["waitlist_entries"]
    assert exported["id"] == party.id
    ok(party.user.post("auth/me/erase", password=PASSWORD), 202)
    until_equal(lambda: shop.db.query("SELECT id FROM waitlist_entries WHERE id = ?", party.id), [])
    assert sale.queue() == []


def test_a_refused_request_leaves_no_entry(shop):
    sale, user = SoldOut(shop), shop.user()
    assert invalid(sale.request(user, []))["field"] == "passengers"
    assert invalid(sale.request(user, zone="Roof"))["field"] == "zone"
    invalid(sale.request(user, from_stop=0, to_stop=3))
    invalid(sale.request(user, ["adult"] * 3))
    not_found(user.post("waitlist", show_id="missing", passengers=PAIR))
    ok(sale.trip.post("sale", action="close"))
    assert sale.request(user).is_client_error
    assert ok(user.get("waitlist")) == []


def test_limits_apply_when_joining(new_shop):
    shop = new_shop(waitlist={"max_entries_per_user": 1})
    org, user = shop.org(), shop.user()
    limited = SoldOut(shop, org)
    ok(org.owner.put("operator/fraud", limits={"unpaid_tickets": 1}))
    refused(limited.request(user, PAIR), 409, "BUYER_LIMIT_EXCEEDED")
    party, other = limited.join(user), SoldOut(shop)
    refused(other.request(user), 409, "TOO_MANY_WAITLISTS")
    ok(party.leave())
    other.join(user)


def test_the_waitlist_does_not_bypass_a_waiting_room(sqlite_shop):
    sale = SoldOut(sqlite_shop, waiting_room=True)
    sale.free("1A")
    user = sqlite_shop.user()
    for passengers in (["adult"], PAIR):
        refused(sale.request(user, passengers), 429, "QUEUE_REQUIRED")
    granted = ok(sqlite_shop.admin.post("queue/bypass", show_id=sale.show["id"], user_id=user.id))
    admitted = user.header("Queue-Token", granted["queue_token"])
    assert sale.join(admitted, passengers=PAIR).entry["position"] == 1


@pytest.mark.parametrize("end", ["close", "cancel", "leave"])
def test_a_buyer_is_told_when_the_cluster_drops_the_entry(shop, end):
    sale = SoldOut(shop)
    party = sale.join()
    if end == "leave":
        shop.cluster.cli("waitlist", "leave", sale.trip.id, sale.queue()[0]["hold"])
    else:
        ok(sale.trip.post("sale", action="close") if end == "close" else sale.trip.post("cancel"))
    party.await_status("closed")
    assert subjects(shop, party) == ["No longer on the waitlist"]


def test_an_entry_follows_its_stops_to_a_new_route(shop):
    sale = SoldOut(shop)
    party = sale.join(from_stop=1, to_stop=2)
    ok(sale.trip.post("update", stops=[{"name": "Depot"}, *stops(24, 25, 26)]))
    until(lambda: ok(shop.public.get(f"shows/{sale.show['id']}"))["stops"][3:])
    sale.free("1A")
    booking = party.await_offer()
    assert (booking["origin"], booking["destination"]) == ("Riverside", "Coast")


def test_an_offer_made_while_the_edge_is_down_is_delivered(new_shop, backend):
    shop = new_shop(backend)
    sale = SoldOut(shop)
    party = sale.join()
    stop_edges(shop)
    sale.free("1A")
    shop.edge.start()
    assert party.await_offer()["status"] == "reserved"
    assert subjects(shop, party) == ["Tickets are waiting for you"]


def test_an_offer_that_expired_while_the_edge_was_down_is_repeated(
    cluster, new_shop, backend, clock
):
    shop = new_shop(backend, cluster, clock=clock, waitlist={"offer_ttl_s": 4})
    sale = SoldOut(shop)
    party = sale.join()
    [missed] = sale.queue()
    stop_edges(shop)
    sale.free("1A")
    clock.advance(4)
    until(lambda: shop.cluster.cli("seat", "explain", sale.trip.id, "1A")["owners"] == [])
    shop.edge.start()
    booking = party.await_offer()
    assert booking["id"] != missed["hold"]
    assert booking["id"] in body_of(shop.mail.wait(party.user.email))


def test_sent_offers_outlast_a_suspension_during_which_the_edge_is_down(
    cluster, new_shop, backend, clock
):
    shop = new_shop(backend, cluster, clock=clock, waitlist={"offer_ttl_s": 60})
    org = shop.org()
    sale = SoldOut(shop, org)
    parties = [sale.join() for _ in range(4)]
    sale.free("1A")
    sale.free("1B")
    expired = [party.await_offer()["id"] for party in parties[:2]]
    suspend(shop, org.id)
    stop_edges(shop)
    clock.advance(60)
    until_equal(sale.queue, [])
    shop.edge.start()

    def states():
        return [(entry["status"], entry["position"]) for entry in map(Party.read, parties)]

    until_equal(states, [("waiting", None), ("waiting", None), ("waiting", 1), ("waiting", 2)])
    lift(shop, org.id)
    offers = [party.await_offer() for party in parties[:2]]
    assert sorted(seat for offer in offers for seat in offer["seats"]) == ["1A", "1B"]
    assert not any(offer["id"] in expired for offer in offers)
    assert states()[2:] == [("waiting", 1), ("waiting", 2)]
    assert [len(subjects(shop, party)) for party in parties[2:]] == [0, 0]


def test_an_offer_is_found_without_the_feed(new_shop):
    shop = new_shop(waitlist={"check_interval_s": 1}, saga={"step_timeout_ms": 2000})
    sale = SoldOut(shop)
    party = sale.join()
    stop_edges(shop)
    sale.free("1A")
    shop.db.query("DELETE FROM catalog_offsets")
    shop.edge.start()
    assert party.await_offer()["status"] == "reserved"


def test_crashes_neither_lose_nor_repeat_anything(new_shop, backend):
    shop = new_shop(backend, saga={"step_timeout_ms": 2000})
    sale, user = SoldOut(shop), shop.user()
    with crash_at(shop, "waitlist_recorded"):
        sale.request(user)
    party = Party(user, *ok(user.get("waitlist")))
    party.await_position(1)
    with crash_at(shop, "waitlist_offer_reserved"):
        sale.free("1A")
    assert [party.await_offer()] == ok(user.get("bookings"))
    assert subjects(shop, party) == ["Tickets are waiting for you"]


def test_staff_see_the_demand_and_can_remove_a_party(shop):
    org = shop.org()
    sale = SoldOut(shop, org)
    served, pair, single = sale.join(), sale.join(passengers=PAIR), sale.join()
    sale.free("1A")
    served.await_offer()
    [summary] = ok(org.owner.get("operator/waitlists"))
    counts = [summary[name] for name in ("waiting_parties", "waiting_passengers", "offers")]
    assert counts == [2, 3, 1]
    assert ok(shop.org().owner.get("operator/waitlists")) == []

    parties = ok(org.owner.get(f"operator/waitlists/{sale.show['id']}"))
    assert [(party["id"], party["position"]) for party in parties] == [
        (pair.id, 1),
        (single.id, 2),
        (served.id, None),
    ]
    assert ok(org.owner.post(f"operator/waitlist-entries/{pair.id}/remove"))["status"] == "closed"
    single.await_position(1)
    assert subjects(shop, pair) == ["No longer on the waitlist"]

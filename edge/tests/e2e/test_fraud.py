"""Buyer limits, risk rules, the review queue and the external hook."""

import json
from contextlib import closing
from functools import partial

import pytest
from standardwebhooks import Webhook

from harness.accounts import verify
from harness.client import invalid, not_found, ok, refused
from harness.crashes import crash_at
from harness.journey import FARE, Journey, org_show, trips
from harness.receivers import RiskService
from harness.shop import SHORT_HOLDS, stops
from harness.waiting import concurrently, until, until_equal

PATH = "operator/fraud"


def rule(when="true", decision="review", name="Suspicious"):
    return {"name": name, "when": when, "decision": decision}


def guarded_org(shop, *rules, **limits):
    """The organisation is new, so no edge process has cached an older policy."""
    org = shop.org()
    ok(org.owner.put(PATH, rules=rules, limits=limits))
    return org


def reviews(org, **query):
    return ok(org.owner.get("operator/reviews", **query))


def decide(org, verb):
    return org.owner.post(f"operator/reviews/{reviews(org)[0]['id']}/{verb}")


def over(response):
    return refused(response, 409, "BUYER_LIMIT_EXCEEDED")["limit"]


def test_unpaid_places_of_a_trip_are_limited_by_default(shop):
    show, user = shop.show(), shop.user()
    reserve = partial(user.reserve, show, zone="Standard", quantity=4)
    responses = concurrently(*[reserve] * 7)
    assert sorted(response.status_code for response in responses) == [201] * 5 + [409] * 2
    assert over(user.at(shop.other_edge).reserve(show, "9A")) == "unpaid_places_per_trip"


def test_unpaid_tickets_are_limited_across_trips_and_processes(shop):
    org, user = guarded_org(shop, unpaid_tickets=3), shop.user()
    shows = [org_show(org), org_show(org)]
    calls = [
        partial(user.at(edge).reserve, show, zone="Floor", quantity=1)
        for edge in (shop.edge, shop.other_edge)
        for show in shows * 2
    ]
    responses = concurrently(*calls)
    granted = [ok(response, 201) for response in responses if response.is_success]
    assert len(granted) == 3
    assert {over(response) for response in responses if response.is_error} == {"unpaid_tickets"}
    assert sum(shop.inventory(show).totals()["held"] for show in shows) == 3
    ok(user.reserve(shop.show(), "1A"), 201)
    ok(shop.user().reserve(shows[0], "1A"), 201)
    ok(user.post(f"bookings/{granted[0]['id']}/cancel"))
    ok(user.reserve(shows[0], "2A"), 201)


def test_buyer_over_a_limit_takes_no_seats_but_can_retry(shop):
    org, user = guarded_org(shop, orders_per_hour=1), shop.user()
    show = org_show(org)
    booking = ok(user.keyed("k").reserve(show, "1A"), 201)
    assert over(user.reserve(show, "1B")) == "orders_per_hour"
    version = ok(shop.inventory(show).get("seats"))["version"]
    assert over(user.reserve(show, "1B")) == "orders_per_hour"
    assert ok(user.keyed("k").reserve(show, "1A"), 201) == booking
    assert ok(shop.inventory(show).get("seats", min_version=version + 1))["version"] == version
    shop.db.query(
        "UPDATE bookings SET created_at = created_at - 3600000 WHERE user_id = ?", user.id
    )
    ok(user.reserve(show, "1B"), 201)


def test_paid_tickets_count_per_day_but_not_as_unpaid(shop):
    org = guarded_org(shop, tickets_per_day=3, unpaid_tickets=2)
    shows = [org_show(org), org_show(org, stops=stops(30, 31, 32))]
    user = Journey(shop, shows).pay().user
    assert over(user.post("journeys", trips=trips(shows, seats=["2A"]))) == "tickets_per_day"
    assert [shop.inventory(show).taken() for show in shows] == [{"1A": "sold"}] * 2
    ok(user.reserve(shows[0], "2A"), 201)


def test_abandoned_holds_use_up_the_budget(shop):
    org, user = guarded_org(shop, unpaid_seat_minutes_per_day=40), shop.user()
    show = org_show(org)
    age = "UPDATE bookings SET created_at = created_at - ? WHERE id = ?"
    paid = Journey(shop, [show], user).pay()
    shop.db.query(age, 60 * 60_000, paid.id)
    ok(user.post(f"{paid.path}/cancel"))
    for _ in range(2):
        booking = ok(user.reserve(show, zone="Floor", quantity=4), 201)
        shop.db.query(age, 5 * 60_000, booking["id"])
        ok(user.post(f"bookings/{booking['id']}/cancel"))
    assert over(user.reserve(show, "2A")) == "unpaid_seat_minutes_per_day"


def test_bad_policy_is_refused(sqlite_shop):
    owner = sqlite_shop.org().owner
    details = invalid(owner.put(PATH, rules=[rule("tickets > 1 && price > 2")]))
    assert details == {"field": "rules[0].when", "line": 1, "column": 16}
    assert (
        invalid(owner.put(PATH, limits={"unpaid_tickets": 0}))["field"] == "limits.unpaid_tickets"
    )
    invalid(owner.put(PATH, rules=[rule(decision="block")]))
    assert ok(owner.get(PATH))["version"] == 0


def test_first_matching_rule_decides(shop):
    trusted = rule("has_phone", "allow")
    deny = rule(f"amount == {FARE} && email_domain == 'example.com' && tickets == 1", "deny", "Odd")
    org = guarded_org(shop, trusted, deny)
    show = org_show(org)
    denied = Journey(shop, [show]).pay("cancelled")
    denied.assert_settled("cancelled")
    assert denied.events() == ["reserved", "paying", "paid", "cancelled", "refunded"]
    assert "Odd" not in json.dumps(denied.bookings()) + str(shop.mail.wait(denied.user.email))
    user = shop.user(phone="+4915112345678")
    verify(shop, user, "sms")
    Journey(shop, [show], user).pay().assert_settled("confirmed")
    assert [(it["status"], it["reasons"]) for it in reviews(org)] == [("denied", ["Odd"])]
    assert len(reviews(org, status="allowed")) == 1


def test_unverified_contact_details_allow_nothing(sqlite_shop):
    trusted = rule("has_phone || email_domain == 'example.com'", "allow")
    org, user = guarded_org(sqlite_shop, trusted, rule()), sqlite_shop.user(phone="+4915112345679")
    Journey(sqlite_shop, [org_show(org)], user).pay("review")
    verify(sqlite_shop, user, "email")
    Journey(sqlite_shop, [org_show(org)], user).pay("confirmed")


def test_review_outlasts_the_hold(shop):
    org = guarded_org(shop, rule("confirmed_bookings == 0 && account_age_minutes < 60"))
    show = org_show(org, rules=SHORT_HOLDS)
    journey = Journey(shop, [show]).pay("review")
    assert ok(journey.user.post(f"bookings/{journey.id}/confirm"), 202)["status"] == "review"
    # A hold granted later expires later.
    shop.inventory(show).hold("2A")
    shop.await_taken(show, {"1A": "sold"})
    refused(shop.user().reserve(show, "1A"), 409, "SEAT_TAKEN")
    journey.assert_settled("review")
    assert shop.mail.to(journey.user.email) == []
    [pending] = reviews(org, status="pending")
    assert (pending["buyer_email"], pending["facts"]["amount"]) == (journey.user.email, FARE)
    not_found(shop.org().owner.post(f"operator/reviews/{pending['id']}/approve"))
    for _ in range(2):
        assert ok(decide(org, "approve"))["status"] == "approved"
    refused(decide(org, "reject"), 409, "CONFLICT")
    journey.assert_settled("confirmed")
    assert journey.events() == ["reserved", "paying", "paid", "review", "confirmed"]
    assert len(shop.mail.to(journey.user.email)) == 1
    sql = "SELECT user_id FROM audit_entries WHERE action = 'review.approve' AND subject = ?"
    assert shop.db.query(sql, pending["id"]) == [{"user_id": org.owner.id}]
    Journey(shop, [org_show(org)], journey.user).pay("confirmed")


@pytest.mark.parametrize("ending", ["rejected", "buyer", "trip"])
def test_order_that_ends_under_review_is_refunded(shop, ending):
    org = guarded_org(shop, rule("1 / (trips - 1) > 0", "allow"))
    journey = Journey(shop, [org_show(org)]).pay("review")
    assert reviews(org)[0]["reasons"] == ["Suspicious: division by zero"]
    if ending == "rejected":
        ok(decide(org, "reject"))
    elif ending == "buyer":
        ok(journey.user.post(f"{journey.path}/cancel"))
    else:
        ok(shop.inventory(journey.shows[0]).post("cancel"))
    journey.assert_settled("cancelled")
    assert reviews(org)[0]["status"] == ("rejected" if ending == "rejected" else "withdrawn")
    refused(decide(org, "approve"), 409, "CONFLICT")


@pytest.mark.parametrize(("verb", "status"), [("approve", "confirmed"), ("reject", "cancelled")])
def test_journey_needs_the_approval_of_each_organisation(shop, verb, status):
    orgs = [guarded_org(shop, rule()) for _ in range(2)]
    shows = [org_show(orgs[0]), org_show(orgs[1], stops=stops(30, 31, 32))]
    journey = Journey(shop, shows).pay("review")
    assert [b["id"] for b in reviews(orgs[1])[0]["bookings"]] == journey.booking_ids[1:]
    ok(decide(orgs[0], "approve"))
    journey.assert_settled("review", "review")
    ok(decide(orgs[1], verb))
    journey.assert_settled(status, status)


def test_undecided_review_times_out(new_shop):
    shop = new_shop(fraud={"review_timeout_s": 1})
    org = guarded_org(shop, rule())
    Journey(shop, [org_show(org)]).pay("cancelled").assert_settled("cancelled")
    assert reviews(org)[0]["status"] == "timed_out"


def test_decisions_survive_a_crash(new_shop):
    shop = new_shop(saga={"step_timeout_ms": 1000})
    org = guarded_org(shop, rule())
    journey = Journey(shop, [org_show(org)]).begin().capture()
    with crash_at(shop, "order_screened"):
        journey.webhook()
    journey.assert_settled("review")
    with crash_at(shop, "review_closed"):
        decide(org, "approve")
    journey.assert_settled("confirmed")


@pytest.fixture(scope="module")
def hooked(run_shop):
    with closing(RiskService()) as service, run_shop(fraud=service.settings) as shop:
        yield shop, service


@pytest.mark.parametrize(
    ("answer", "status"),
    [
        ((200, {"decision": "allow", "score": 3}), "confirmed"),
        ((200, {"decision": "deny", "reason": "stolen\x00card"}), "cancelled"),
        ((200, {"decision": "review"}), "review"),
        ((200, {"decision": "maybe"}), "review"),
        ((200, {"decision": "allow", "padding": "x" * 20_000}), "review"),
        ((500, {"decision": "allow"}), "review"),
    ],
    ids=["allow", "deny", "review", "unknown", "oversized", "failure"],
)
def test_hook_decides_before_the_confirmation(hooked, answer, status):
    shop, service = hooked
    service.answer = answer
    journey = Journey(shop, [shop.show()]).pay(status)
    journey.assert_settled(status)
    event = Webhook(service.settings["hook_secret"]).verify(*service.requests[-1])
    assert event["data"]["order_id"] == journey.id
    assert event["data"]["buyer"]["email"] == journey.user.email
    assert event["data"]["facts"]["amount"] == FARE
    if status == "review":
        admin = shop.admin.header("X-Organisation", "default")
        [pending] = ok(admin.get("operator/reviews", status="pending"))
        ok(admin.post(f"operator/reviews/{pending['id']}/approve"))
        journey.assert_settled("confirmed")


def test_stricter_of_rule_and_hook_applies(hooked):
    shop, service = hooked
    service.answer = 200, {"decision": "deny", "reason": "listed"}
    org = guarded_org(shop, rule(decision="allow"))
    Journey(shop, [org_show(org)]).pay("cancelled")
    assert reviews(org)[0]["reasons"] == ["Risk service: listed"]


def test_silent_hook_gets_the_configured_decision(new_shop):
    with closing(RiskService()) as service:
        service.may_answer.clear()
        settings = service.settings | {"hook_timeout_ms": 100, "on_hook_error": "deny"}
        shop = new_shop(fraud=settings)
        Journey(shop, [shop.show()]).pay("cancelled").assert_settled("cancelled")
        until(lambda: shop.edge.metric("risk_hook_failures_total"))
        until_equal(lambda: shop.edge.metric("risk_checks_total", status="denied"), 1)
        service.may_answer.set()

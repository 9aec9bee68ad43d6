"""What happens to money after its capture: failed, pending and outside refunds, and disputes."""

import time

import pytest

from harness.client import invalid, not_found, ok, refused
from harness.journey import FARE, Journey, org_show
from harness.order import Order, await_saga
from harness.payments import announce, await_issue, balance, issues, last_mail, platform, resolve
from harness.shop import stops
from harness.waiting import until

DAY_S = 86_400


@pytest.fixture
def one(sqlite_shop):
    """For situations in which the databases do not differ."""
    return sqlite_shop


def cancel_part(journey, position):
    ok(journey.user.post(f"bookings/{journey.booking_ids[position]}/cancel"))
    await_saga(journey.shop)


def cancelled(shop, show=None):
    order = Order(shop, show).buy()
    ok(order.cancel())
    await_saga(shop)
    return order


def fail_refund(order, position=-1, status="failed"):
    refund = order.shop.stripe.change_refund(order.payment, position, status=status)
    announce(order.shop, "refund.updated", refund)


def unresolved(order):
    report = order.shop.cli("saga", "reconcile", status=None)
    return [line for line in report["unresolved"] if order.payment["transaction_id"] in line]


def sales(org):
    report = until(lambda: ok(org.owner.get("operator/reports/sales")), lambda r: r["up_to_date"])
    total = report["currencies"][0]["total"]
    return total["refunded"], total.get("other_returns"), total["revenue"]


def test_refund_that_fails_later_is_owed_until_staff_pay_it(shop):
    org = shop.org()
    order = cancelled(shop, org_show(org))
    before = shop.edge.metric("payment_issues_open")
    fail_refund(order)
    issue = await_issue(order, "refund_failed", org.owner)
    assert (issue["amount"], issue["buyer_email"]) == (FARE, order.user.email)
    assert ok(order.user.get(order.path))["payment_status"] == "refunding"
    assert (balance(order), sales(org)) == ({"due": FARE}, (0, None, FARE))
    assert "could not be made to your payment method" in last_mail(order)
    assert len(order.message_ids()) == 3
    assert shop.other_edge.metric("payment_issues_open") == before + 1
    assert issue["id"] in shop.run("saga", "list").stdout
    assert issue["id"] in shop.run("saga", "reconcile", status=1).stdout

    not_found(resolve(shop.shared_org.owner, issue, "paid"))
    invalid(resolve(org.owner, issue, "dismiss"))
    refused(resolve(org.owner, issue, "paid", if_amount=1), 409, "CONFLICT")
    for _ in range(2):
        assert ok(resolve(org.owner, issue, "paid", note="Transfer 17"))["note"] == "Transfer 17"
    refused(resolve(org.owner, issue, "refund"), 409, "CONFLICT")
    fail_refund(order)
    assert (balance(order), sales(org)) == ({"refunded": FARE}, (FARE, None, 0))
    assert (shop.stripe.refunds(order.payment), issues(order, org.owner)) == ([FARE], [])
    [entry] = shop.db.query("SELECT * FROM audit_entries WHERE subject = ?", issue["id"])
    assert (entry["tenant_id"], entry["user_id"]) == (org.id, org.owner.id)


def test_failure_and_chargeback_of_old_payments_are_found_without_events(one):
    refunded, disputed = cancelled(one), Order(one).buy()
    for order in (refunded, disputed):
        one.db.query("UPDATE payments SET created_at = 1 WHERE id = ?", order.payment["id"])
    created = int(time.time()) - 29 * DAY_S
    one.stripe.change_refund(refunded.payment, status="failed", created=created)
    one.stripe.dispute(disputed.payment, "lost")
    assert unresolved(refunded)
    assert (balance(refunded), balance(disputed)) == ({"due": FARE}, {"refunded": FARE})


def test_refund_cancelled_at_the_provider_is_sent_again_only_on_request(one):
    order = cancelled(one)
    fail_refund(order, status="canceled")
    assert unresolved(order)
    assert (balance(order), one.stripe.refunds(order.payment)) == ({"due": FARE}, [FARE])
    one.cli("saga", "resolve", await_issue(order, "refund_failed")["id"], "--as", "refund")
    assert (balance(order), issues(order)) == ({"refunded": FARE}, [])


def test_failure_reopens_the_booking_that_the_refund_was_for(one):
    journey = Journey(one).pay()
    cancel_part(journey, 0)
    cancel_part(journey, 1)
    fail_refund(journey, 0)
    assert [it["payment_status"] for it in journey.bookings()] == ["refunding", "refunded"]


def test_dashboard_refund_replaces_a_failed_one(one):
    journey = Journey(one).pay()
    cancel_part(journey, 0)
    fail_refund(journey)
    issue = await_issue(journey, "refund_failed")
    one.stripe.refund(journey.payment, amount=FARE)
    refused(resolve(platform(one), issue, "refund"), 409, "CONFLICT")
    assert (balance(journey), issues(journey)) == ({"tickets": FARE, "refunded": FARE}, [])


def test_pending_refund_is_polled_less_and_less_and_reported_after_a_week(one, monkeypatch):
    monkeypatch.setattr(one.stripe, "refund_status", "pending")
    order = cancelled(one)
    job = f"watch_payment.{order.payment['id']}"

    def poll(**changes):
        one.stripe.change_refund(order.payment, **changes)
        one.db.query("UPDATE jobs SET run_at = 0 WHERE id = ?", job)
        await_saga(one)
        rows = one.db.query("SELECT run_at FROM jobs WHERE id = ?", job)
        return [round((row["run_at"] / 1000 - time.time()) / 3600) for row in rows]

    assert poll(created=int(time.time()) - 3600) == [1]
    assert (balance(order), issues(order)) == ({"due": FARE}, [])
    assert poll(created=int(time.time()) - 8 * DAY_S) == [6]
    await_issue(order, "refund_pending")
    assert poll(status="succeeded") == []
    assert (balance(order), issues(order)) == ({"refunded": FARE}, [])


def test_goodwill_is_recorded_apart_and_the_mail_states_what_was_sent(shop):
    org = shop.org()
    journey = Journey(shop, [org_show(org), org_show(org, stops=stops(27, 28, 29))]).pay()
    shop.stripe.refund(journey.payment, amount=1000)
    cancel_part(journey, 0)
    assert balance(journey) == {"tickets": FARE, "refunded": FARE, "other": 1000}
    assert sales(org) == (FARE, 1000, 500)
    assert "We refunded 15.00 EUR" in last_mail(journey)
    cancel_part(journey, 1)
    assert (balance(journey), sales(org)) == ({"refunded": 2 * FARE}, (2 * FARE, None, 0))
    assert "We refunded 5.00 EUR" in last_mail(journey)
    assert "The other 10.00 EUR had already been returned" in last_mail(journey)


def test_refund_of_the_last_money_after_goodwill_ends_no_other_booking(one):
    journey = Journey(one).pay()
    one.stripe.refund(journey.payment, amount=FARE)
    cancel_part(journey, 0)
    assert balance(journey.webhook()) == {"tickets": FARE, "refunded": FARE, "other": FARE}
    fail_refund(journey, 0)
    await_issue(journey, "goodwill_failed")
    assert balance(journey) == {"tickets": FARE, "refunded": FARE}


def test_unmarked_refund_of_an_earlier_release_is_neither_goodwill_nor_repeated(one):
    journey = Journey(one).pay()
    cancel_part(journey, 0)
    one.stripe.change_refund(journey.payment, metadata={})
    as_migrated = """UPDATE payments SET provider_refunds = '[]', captured_amount = NULL,
        outside_credit = refunded_amount, unmarked_due = refund_due WHERE id = ?"""
    one.db.query(as_migrated, journey.payment["id"])
    assert balance(journey.webhook()) == {"tickets": FARE, "refunded": FARE}


def test_lost_dispute_voids_the_tickets_and_counts_as_returned(shop):
    order = Order(shop).buy()
    opened = shop.stripe.dispute(order.payment, "needs_response")
    announce(shop, "charge.dispute.created", opened)
    await_issue(order, "dispute")
    assert balance(order) == {"tickets": FARE}
    announce(shop, "charge.dispute.closed", shop.stripe.dispute(order.payment, "lost"))
    announce(shop, "charge.dispute.created", opened)
    assert balance(order) == {"refunded": FARE}
    assert (order.owners(), issues(order), shop.stripe.refunds(order.payment)) == ([], [], [])
    assert "after a dispute. Their price of 15.00 EUR has already" in last_mail(order)

    # A bank can reverse its decision. The shop then does not refund by itself.
    announce(shop, "charge.dispute.closed", shop.stripe.dispute(order.payment, "won"))
    ok(resolve(platform(shop), await_issue(order, "refund_failed"), "withhold"))
    assert (balance(order.webhook()), issues(order)) == ({"withheld": FARE}, [])


@pytest.mark.parametrize(("result", "sent"), [("won", [FARE]), ("lost", [])])
def test_cancellation_during_a_dispute_waits_for_its_result(one, result, sent):
    order = Order(one).buy()
    one.stripe.dispute(order.payment, "under_review")
    ok(order.cancel())
    assert (balance(order), one.jobs("--dead")) == ({"due": FARE}, [])
    assert "the refund waits for the result" in last_mail(order)
    announce(one, "charge.dispute.closed", one.stripe.dispute(order.payment, result))
    assert (balance(order), one.stripe.refunds(order.payment)) == ({"refunded": FARE}, sent)


def test_inquiry_allows_a_refund_and_a_chargeback_on_top_is_reported(one):
    order = Order(one).buy()
    one.stripe.dispute(order.payment, "warning_needs_response")
    ok(order.cancel())
    assert balance(order) == {"refunded": FARE}
    announce(one, "charge.dispute.closed", one.stripe.dispute(order.payment, "lost"))
    ok(resolve(platform(one), await_issue(order, "overpaid"), "dismiss"))
    assert (balance(order.webhook()), issues(order)) == ({"refunded": FARE, "other": FARE}, [])


def test_partial_chargeback_of_a_journey_with_two_sellers_goes_to_an_admin(one):
    org = one.shared_org
    journey = Journey(one, [org_show(org), org_show(one.org(), stops=stops(27, 28, 29))]).pay()
    announce(one, "charge.dispute.closed", one.stripe.dispute(journey.payment, "lost", amount=FARE))
    await_issue(journey, "partial_chargeback")
    assert issues(journey, org.owner) == []
    assert balance(journey) == {"tickets": 2 * FARE, "other": FARE}
    cancel_part(journey, 1)
    assert (balance(journey), issues(journey)) == ({"tickets": FARE, "refunded": FARE}, [])

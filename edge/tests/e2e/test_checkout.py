"""Every captured payment ends in one booking or one refund."""

import time
from functools import partial

import pytest

from harness.client import cause, not_found, ok, refused
from harness.order import Order, await_saga
from harness.payments import last_mail
from harness.shop import COUNTER_ONLY, SHORT_HOLDS
from harness.waiting import concurrently, from_now, until, until_equal


def test_purchase(shop):
    order = Order(shop).begin()
    payment, intent = order.payment, shop.stripe.intent(order.payment)
    assert (payment["status"], payment["attempt"], payment["provider"]) == ("pending", 1, "stripe")
    assert (intent["currency"], intent["client_secret"]) == ("eur", payment["client_secret"])
    assert order.await_booking("paying")["expires_at"] > order.booking["expires_at"]
    shop.await_taken(order.show, {"1A": "paying"})
    order.capture().webhook().assert_booked()
    refused(order.user.pay(order.booking), 409, "CONFLICT")


def test_concurrent_orders_share_one_payment(shop):
    order = Order(shop)
    calls = [partial(order.user.at(edge).pay, order.booking) for edge in shop.edges] * 3
    payments = [ok(response, 201) for response in concurrently(*calls)]
    assert payments == [order.begin().payment] * len(calls)
    order.capture().webhook().assert_booked()


def test_confirm_asks_the_provider(shop):
    order = Order(shop)
    assert "no payment has been started" in cause(order.confirm(), 402, "PAYMENT_FAILED")
    assert refused(order.begin().confirm(), 402, "PAYMENT_FAILED") == {"reason": "pending"}
    order.decline()
    assert refused(order.confirm(), 402, "PAYMENT_FAILED") == {"reason": "failed"}
    order.begin()
    order.capture()
    for response in concurrently(*[order.confirm] * 4):
        assert ok(response)["status"] == "confirmed"
    order.assert_booked()


def test_new_attempt_after_a_decline(shop):
    order = Order(shop).begin()
    failed = order.decline()
    assert "declined" in failed["failed_reason"]
    order.buy().assert_booked()
    assert order.payment["attempt"] == 2
    assert order.payment["id"] != failed["id"]


def test_abandoned_decline_frees_the_seat_and_takes_no_money(shop):
    order = Order(shop, shop.show(rules=SHORT_HOLDS)).begin()
    order.decline()
    order.expire()
    until_equal(lambda: shop.stripe.intent(order.payment)["status"], "canceled")
    refused(order.confirm(), 410, "RESERVATION_EXPIRED")
    assert (shop.stripe.refunds(order.payment), order.message_ids()) == ([], set())
    Order(shop, order.show).buy().assert_booked()


def test_intent_cancelled_at_the_provider(shop):
    order = Order(shop).begin()
    shop.stripe.cancel(order.payment)
    order.webhook("payment_intent.canceled").await_payment("failed")
    order.buy().assert_booked()


@pytest.mark.parametrize("delivery", ["oldest first", "newest first", "concurrent"])
def test_one_of_two_captured_attempts_is_refunded(shop, delivery):
    order = Order(shop).begin()
    attempts = [order.decline(), order.begin().payment]
    webhooks = []
    for payment, edge in zip(attempts, (shop.edge, shop.other_edge), strict=True):
        shop.stripe.capture(payment)
        webhooks.append(partial(shop.stripe.deliver, edge, shop.stripe.event(payment)))
    if delivery != "concurrent":
        webhooks.pop(0 if delivery == "oldest first" else 1)()
        order.await_booking("confirmed")
    concurrently(*webhooks)
    order.assert_booked(refunds=1)
    # Asking to refund the surplus payment must not cancel the ticket that the other one paid for.
    [order.payment] = filter(shop.stripe.refunds, attempts)
    order.user.post(f"payments/{order.payment['id']}/refund")
    order.webhook("charge.refunded").assert_booked(refunds=1)


def test_late_payment_takes_free_seats_back(shop):
    order = Order(shop, shop.show(rules=SHORT_HOLDS)).begin().expire()
    order.pay_late().webhook().assert_booked()


def test_late_payment_for_a_resold_seat_is_refunded(shop):
    late = Order(shop, shop.show(rules=SHORT_HOLDS)).begin().expire()
    rival = Order(shop, late.show).buy()
    late.pay_late().webhook().assert_refunded("expired")
    refused(late.confirm(), 410, "RESERVATION_EXPIRED")
    assert len(late.message_ids()) == 1
    rival.assert_booked()


def test_the_time_of_the_charge_decides_if_the_edge_was_down(new_shop):
    shop = new_shop()
    shows = [shop.show(rules=SHORT_HOLDS | {"default_hold_ttl_ms": 8000}) for _ in range(2)]
    timely, late = orders = [Order(shop, show).begin() for show in shows]
    deadline = ok(late.user.get(late.path))["expires_at"]
    shop.edge.kill()
    timely.capture()
    for order in orders:
        until_equal(order.owners, [])
        shop.cluster.cli("sale", "freeze", order.show["trip_id"])
    # Stripe counts in whole seconds.
    until(lambda: from_now(seconds=-2) > deadline)
    late.capture()
    shop.edge.start()
    timely.assert_booked()
    late.assert_refunded("expired")


def test_missed_webhook_is_noticed_when_the_window_ends(shop):
    Order(shop, shop.show(rules=SHORT_HOLDS)).begin().capture().assert_booked()


def test_payment_after_cancel_is_refunded(shop):
    order = Order(shop).begin().capture()
    ok(order.cancel())
    order.webhook().assert_refunded()
    assert len(order.message_ids()) == 1


def test_payment_for_a_hold_released_by_an_operator_is_refunded(shop):
    order = Order(shop).begin()
    shop.cluster.cli("release", order.show["trip_id"], order.owners()[0]["hold"])
    order.capture().webhook().assert_refunded("expired")


@pytest.mark.parametrize("action", ["freeze", "close"])
def test_running_checkout_survives_the_end_of_the_sale(shop, action):
    order = Order(shop).begin()
    ok(shop.inventory(order.show).post("sale", action=action))
    order.capture().webhook().assert_booked()
    ok(order.cancel())
    order.assert_refunded()


def test_payment_of_another_amount_is_refunded(shop):
    order = Order(shop).begin()
    shop.stripe.api.post(f"/v1/payment_intents/{order.payment['transaction_id']}", amount=1)
    order.capture().webhook().await_payment("refunded")
    assert shop.stripe.refunds(order.payment) == [1]
    assert refused(order.confirm(), 402, "PAYMENT_FAILED") == {"reason": "refunded"}


def test_payment_in_another_currency_is_recorded_as_it_was_paid(shop):
    order = Order(shop).begin()
    intent = f"/v1/payment_intents/{order.payment['transaction_id']}"
    shop.stripe.api.post(intent, amount=99900, currency="usd")
    payment = order.capture().webhook().await_payment("refunded")
    assert shop.stripe.refunds(order.payment) == [99900]
    assert (payment["refunded_amount"], payment["other_returns"]) == (99900, 0)
    assert payment["currency"] == "USD"
    await_saga(shop)
    assert "We refunded 999.00 USD" in last_mail(order)


def test_cancel_racing_payment(shop):
    def cancel_after(order, delay_s):
        time.sleep(delay_s)
        ok(order.cancel())

    show = shop.show()
    orders = [Order(shop, show, seat=f"{row}A").begin().capture() for row in range(1, 9)]
    for step, order in enumerate(orders):
        # The delays spread the cancellations over the steps of the saga.
        concurrently(order.webhook, order.confirm, partial(cancel_after, order, step * 0.008))
    for order in orders:
        order.assert_refunded()


def test_concurrent_cancels_refund_once(shop):
    order = Order(shop).buy()
    refund = partial(order.user.at(shop.other_edge).post, f"payments/{order.payment['id']}/refund")
    for response in concurrently(*[order.cancel, refund] * 3):
        ok(response)
    order.assert_refunded()
    assert all(key for call, key in shop.stripe.calls if call.startswith("POST"))


def test_repeated_webhook_after_cancel_issues_nothing(shop):
    order = Order(shop).begin().capture()
    deliver = partial(shop.stripe.deliver, shop.edge, shop.stripe.event(order.payment))
    deliver()
    order.assert_booked()
    ok(order.cancel())
    order.assert_refunded()
    rival = Order(shop, order.show).buy()
    deliver()
    refused(order.webhook().confirm(), 410, "BOOKING_CANCELLED")
    order.assert_refunded()
    assert len(shop.mail.to(order.user.email)) == 2
    rival.assert_booked()


def test_partial_refund_at_the_provider_keeps_the_booking(shop):
    order = Order(shop).buy()
    shop.stripe.refund(order.payment, amount=100)
    assert ok(order.webhook("charge.refunded").confirm())["status"] == "confirmed"
    ok(order.cancel())
    order.assert_refunded()


@pytest.mark.parametrize("selector", ["id", "--all"])
def test_dead_letter_is_listed_and_retried(new_shop, backend, selector):
    shop = new_shop(backend, saga={"max_retries": 2})
    order = Order(shop).buy()
    shop.stripe.failing = "POST /v1/refunds"
    ok(order.cancel())
    [job] = until(lambda: shop.jobs("--dead"))
    assert (job["kind"], job["state"], job["attempts"]) == ("refund_payment", "dead", 3)
    assert job["subject"] == order.await_payment("refunding")["id"]
    assert job["last_error"]
    assert job in shop.jobs()
    assert "refund_payment" in shop.run("saga", "list").stdout
    until_equal(lambda: shop.edge.metric("dlq_size"), 1)
    shop.stripe.failing = None
    assert shop.cli("saga", "retry", job.get(selector, selector)) == {"retried": 1}
    order.assert_refunded()
    assert shop.jobs("--dead") == []


def test_refund_whose_response_is_lost_is_not_repeated(new_shop, backend):
    shop = new_shop(backend, saga={"step_timeout_ms": 1500})
    order = Order(shop).buy()
    shop.stripe.stalling = "POST /v1/refunds"
    ok(order.cancel())
    order.assert_refunded()
    shop.stripe.stalling = None


def test_sandbox_provider(new_shop, backend):
    shop = new_shop(backend, payments={"provider": "sandbox"})
    assert ok(shop.public.get("shop"))["payment_provider"] == "sandbox"
    order = Order(shop)
    for outcome, status in (("decline", "failed"), ("succeed", "success")):
        path = f"payments/{order.begin().payment['id']}"
        ok(order.user.post(f"{path}/sandbox", outcome=outcome), 202)
        assert order.await_payment(status)["provider"] == "sandbox"
    shop.await_taken(order.show, {"1A": "sold"})
    ok(order.user.post(f"{path}/refund"))
    order.await_payment("refunded")
    shop.await_taken(order.show, {})
    order.user.post(f"{path}/sandbox", outcome="succeed")
    assert shop.cli("saga", "reconcile") == {"checked": 2, "repaired": [], "unresolved": []}
    assert shop.stripe.calls == []


def test_sandbox_route_cannot_settle_a_stripe_payment(shop):
    order = Order(shop).begin()
    not_found(order.user.post(f"payments/{order.payment['id']}/sandbox", outcome="succeed"))
    refused(order.confirm(), 402, "PAYMENT_FAILED")


def test_a_counter_only_shop_takes_no_online_payment(new_shop):
    shop = new_shop(payments=COUNTER_ONLY)
    assert ok(shop.public.get("shop"))["payment_provider"] is None
    order = Order(shop)
    refused(order.user.pay(order.booking), 503, "UNAVAILABLE")
    assert ok(order.user.get(order.path))["status"] == "reserved"

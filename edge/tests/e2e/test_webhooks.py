"""Stripe webhooks. The `stripe` package makes the signatures and is the reference verifier."""

import json
from functools import partial

import pytest
import stripe

from harness.client import ok, refused
from harness.order import Order, await_idle
from harness.provider import post_webhook, sign
from harness.waiting import concurrently, until

SIGNATURES = {
    "fresh": (True, sign),
    "four minutes old": (True, partial(sign, age_s=240)),
    "second of two": (True, lambda p, s: sign(p, s).replace(",", f",v1={'0' * 64},")),
    "with another scheme": (True, lambda p, s: sign(p, s) + ",v0=00"),
    "six minutes old": (False, partial(sign, age_s=360)),
    "other secret": (False, lambda p, s: sign(p, s + "x")),
    "other payload": (False, lambda p, s: sign(p + " ", s)),
    "other timestamp": (False, lambda p, s: sign(p, s).replace("t=", "t=1")),
    "only another scheme": (False, lambda p, s: sign(p, s).replace("v1", "v0")),
    "truncated": (False, lambda p, s: sign(p, s)[:-2]),
    "no digest": (False, lambda p, s: sign(p, s)[:-64]),
    "no timestamp": (False, lambda p, s: sign(p, s).partition(",")[2]),
    "extreme timestamp": (False, lambda p, s: f"t={-(2**63)},v1=00"),
    "empty": (False, lambda p, s: ""),
}


@pytest.mark.parametrize("case", SIGNATURES)
def test_signature_check_agrees_with_the_stripe_package(sqlite_shop, case):
    valid, make = SIGNATURES[case]
    order, secret = Order(sqlite_shop).begin().capture(), sqlite_shop.stripe.secret
    payload = sqlite_shop.stripe.event(order.payment)
    signature = make(payload, secret)
    response = post_webhook(sqlite_shop.edge, payload, signature)
    if valid:
        assert stripe.Webhook.construct_event(payload, signature, secret)
        order.assert_booked()
    else:
        with pytest.raises(stripe.SignatureVerificationError):
            stripe.Webhook.construct_event(payload, signature, secret)
        refused(response, 400, "INVALID_SIGNATURE")
        await_idle(sqlite_shop)
        assert ok(order.user.get(order.path))["status"] == "paying"


def test_deliveries_by_localstripe(shop):
    order = Order(shop).begin()
    with shop.stripe.own_webhooks(shop.other_edge):
        shop.stripe.decline(order.payment)
        order.await_payment("failed")
        order.begin().capture().assert_booked()


def test_duplicate_and_stale_events(shop):
    order = Order(shop).begin()
    shop.stripe.decline(order.payment)
    failed = shop.stripe.event(order.payment, "payment_intent.payment_failed")
    succeeded = shop.stripe.event(order.capture().payment)
    concurrently(*[partial(shop.stripe.deliver, edge, succeeded) for edge in shop.edges] * 4)
    order.assert_booked()
    shop.stripe.deliver(shop.edge, failed)
    order.assert_booked()
    assert len(shop.mail.to(order.user.email)) == 1


def test_event_content_is_not_trusted(shop):
    order = Order(shop).begin()
    payload = shop.stripe.event(order.payment).replace("requires_payment_method", "succeeded")
    shop.stripe.deliver(shop.edge, payload)
    await_idle(shop)
    assert ok(order.user.get(order.path))["payment_status"] == "pending"


def test_event_during_a_provider_read_is_not_lost(new_shop, backend):
    shop = new_shop(backend)
    order = Order(shop).begin()
    shop.stripe.decline(order.payment)
    shop.stripe.stalling = "GET /v1/payment_intents/"
    order.webhook("payment_intent.payment_failed")
    until(lambda: shop.stripe.stalling in shop.stripe.calls[-1][0])
    order.capture().webhook()
    shop.stripe.stalling = None
    order.assert_booked()


@pytest.mark.parametrize("confirmed", [True, False])
def test_refund_at_the_provider_frees_the_seats(shop, confirmed):
    order = Order(shop).buy() if confirmed else Order(shop).begin().capture()
    shop.stripe.refund(order.payment)
    order.webhook("charge.refunded").webhook().await_payment("refunded")
    if not confirmed:
        assert order.confirm().is_client_error
        ok(order.cancel())
    order.assert_refunded()


@pytest.mark.parametrize("kind", ["customer.created", "payment_intent.succeeded"])
def test_unrelated_events_are_acknowledged(shop, kind):
    subject = {"id": "pi_other", "object": kind.partition(".")[0], "metadata": {}}
    event = {"id": f"evt_{kind}", "type": kind, "data": {"object": subject}}
    shop.stripe.deliver(shop.edge, json.dumps(event))
    await_idle(shop)
    assert shop.jobs("--dead") == []

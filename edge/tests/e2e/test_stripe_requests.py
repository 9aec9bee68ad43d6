"""How many requests Stripe gets, and under which idempotency keys."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.client import Client, ok, refused, unique
from harness.order import Order, await_saga
from harness.payments import announce, await_issue
from harness.restore import hide_loss, lost
from harness.sale import FARE, Sale, show_at
from harness.shop import Shop
from harness.waiting import until

CREATE = "POST /v1/payment_intents"


def calls_for(order: Order) -> list[str]:
    """Leaves out reconciliation, which lists the whole account."""
    ids = order.booking["id"], order.payment["transaction_id"]
    requests = list(order.shop.stripe.requests)
    return [f"{it[0]} {it[1]}" for it in requests if any(name in str(it) for name in ids)]


def confirm_then_webhook(order: Order) -> None:
    ok(order.confirm())
    order.webhook()


def webhook_then_confirm(order: Order) -> None:
    order.webhook().await_booking("confirmed")
    ok(order.confirm())


def both_at_once(order: Order) -> None:
    """Both reads begin before either is recorded."""
    account = order.shop.stripe
    account.stalling = "GET /v1/payment_intents/"
    with ThreadPoolExecutor() as pool:
        confirmed = pool.submit(order.confirm)
        until(lambda: len(calls_for(order)) >= 2)
        order.webhook()
        until(lambda: len(calls_for(order)) >= 3)
        account.recover()
    ok(confirmed.result())


@pytest.mark.parametrize(
    ("finish", "reads"), [(confirm_then_webhook, 2), (webhook_then_confirm, 1), (both_at_once, 2)]
)
def test_a_sale_takes_at_most_three_requests(shop, finish, reads):
    order = Order(shop).begin().capture()
    finish(order)
    order.assert_booked()
    read = f"GET /v1/payment_intents/{order.payment['transaction_id']}"
    assert calls_for(order) == [CREATE] + [read] * reads
    assert shop.db.query("SELECT id FROM jobs WHERE subject = ?", order.payment["id"]) == []


def test_a_failed_refund_is_found_although_the_charge_has_nothing_refunded(sqlite_shop):
    account, order = sqlite_shop.stripe, Order(sqlite_shop).buy()
    ok(order.cancel())
    order.await_payment("refunded")
    announce(sqlite_shop, "refund.failed", account.change_refund(order.payment, status="failed"))
    await_issue(order, "refund_failed")
    intent = [it for it in account.responses if it["object"] == "payment_intent"][-1]
    assert intent["latest_charge"]["amount_refunded"] == 0


def test_a_surcharge_after_a_restore_gets_a_new_intent(new_shop, tmp_path: Path):
    shop: Shop = new_shop()
    sale, dearer = Sale(shop), show_at(shop, FARE + 500)

    def exchange(ticket: int, seat: str) -> dict:
        body = {"tickets": [f"{sale.id}.{ticket}"], "show_id": dearer["id"], "seats": [seat]}
        booking = ok(sale.user.keyed().post(f"{sale.path}/exchanges", **body), 201)
        payment = sale.capture(booking)
        assert ok(sale.confirm(booking))["status"] == "confirmed"
        return payment

    with lost(shop, tmp_path):
        first = exchange(1, "5A")
    shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown", status=None)
    shop.edge.start()
    second = exchange(2, "5B")
    assert (second["id"], second["amount"]) == (first["id"], 500)
    assert second["transaction_id"] != first["transaction_id"]
    await_saga(shop)
    assert shop.stripe.refunds(second) == []


def test_a_refusal_from_before_a_restore_does_not_stop_a_refund(new_shop, tmp_path: Path):
    shop: Shop = new_shop()
    order = Order(shop).buy()
    with lost(shop, tmp_path):
        shop.stripe.reject("POST /v1/refunds", 400)
        ok(order.cancel())
        await_issue(order, "refund_failed")
    shop.stripe.recover()
    hide_loss(shop)
    shop.edge.start()
    ok(order.cancel())
    order.assert_refunded()


def test_a_payment_of_an_earlier_release_keeps_its_id_as_the_key(sqlite_shop):
    account, order = sqlite_shop.stripe, Order(sqlite_shop)
    account.reject(CREATE, 401)
    refused(order.user.pay(order.booking), 503, "UNAVAILABLE")
    account.recover()
    forget = "UPDATE payments SET idempotency_key = NULL WHERE booking_id = ?"
    sqlite_shop.db.query(forget, order.booking["id"])
    payment = order.begin().payment
    assert [key for call, key in account.calls if call == CREATE][-1] == payment["id"]


def test_the_mock_replays_a_key_and_refuses_it_for_other_parameters(sqlite_shop):
    settings = sqlite_shop.stripe.settings
    client = Client(settings["api_url"]).bearer(settings["secret_key"]).keyed(unique("key"))
    first, retry, other = (
        client.request("POST", "/v1/payment_intents", data={"amount": amount, "currency": "eur"})
        for amount in (100, 100, 200)
    )
    assert (retry.json(), retry.headers["Idempotent-Replayed"]) == (first.json(), "true")
    assert (other.status_code, other.json()["error"]["type"]) == (400, "idempotency_error")

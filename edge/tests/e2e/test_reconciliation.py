"""Reconciliation of provider, database and cluster."""

import pytest

from harness.client import ok
from harness.order import Order, await_idle
from harness.waiting import until, until_equal


@pytest.fixture
def shop(new_shop, backend):
    return new_shop(backend, saga={"max_retries": 1})


def reconcile(shop, repaired=0, unresolved=0, **options):
    await_idle(shop)
    report = shop.cli("saga", "reconcile", status=int(unresolved > 0), **options)
    assert (len(report["repaired"]), len(report["unresolved"])) == (repaired, unresolved), report
    return report


def test_consistent_payments_need_no_repair(shop):
    Order(shop).begin()
    Order(shop).begin().decline()
    Order(shop).buy()
    ok(Order(shop).buy().cancel())
    assert reconcile(shop)["checked"] == 4


def test_missed_webhook_among_other_payments_of_the_account(shop):
    foreign = {"amount": 1, "currency": "eur", "payment_method": "pm_card_visa"}
    for n in range(101):  # More than one page.
        shop.stripe.api.post("/v1/payment_intents", **foreign, confirm=n == 0).raise_for_status()
    order = Order(shop).begin().capture()
    reconcile(shop, repaired=1)
    order.assert_booked()
    reconcile(shop)


def test_a_ledger_that_differs_from_the_provider_is_reported(shop):
    order = Order(shop).buy()
    change = "UPDATE ledger_entries SET amount = amount + ? WHERE order_id = ? AND number = 1"
    shop.db.query(change, 1, order.booking["id"])
    assert "the ledger differs" in reconcile(shop, unresolved=1)["unresolved"][0]
    shop.db.query(change, -1, order.booking["id"])
    reconcile(shop)


def test_dead_refund_job(shop):
    order = Order(shop).buy()
    shop.stripe.failing = "POST /v1/refunds"
    ok(order.cancel())
    until(lambda: shop.jobs("--dead"))
    shop.stripe.failing = None
    reconcile(shop, repaired=1)
    order.assert_refunded()
    assert shop.jobs("--dead") == []


def test_dead_sync_job_of_an_old_payment(shop):
    order = Order(shop).begin().capture()
    shop.db.query("UPDATE payments SET created_at = 1")
    shop.stripe.failing = "/v1"
    order.webhook()
    until(lambda: shop.jobs("--dead"))
    shop.stripe.failing = None
    reconcile(shop, repaired=1)
    order.assert_booked()


def test_refund_made_at_the_provider(shop):
    order = Order(shop).buy()
    shop.stripe.refund(order.payment)
    assert "refunded at the provider" in shop.cli("saga", "reconcile")["repaired"][0]
    order.assert_refunded()
    reconcile(shop)


def test_booking_cancelled_in_the_cluster(shop):
    order = Order(shop).buy()
    await_idle(shop)
    # A running edge would refund it as soon as the change feed reports it.
    shop.edge.stop()
    shop.cluster.cli("cancel", order.show["trip_id"], order.owners()[0]["hold"])
    reconcile(shop, repaired=1)
    shop.edge.start()
    order.assert_refunded()


def test_payment_missing_from_the_database_is_only_reported(shop):
    order = Order(shop).begin().capture()
    shop.db.query("DELETE FROM payments")
    assert order.payment["transaction_id"] in reconcile(shop, unresolved=1)["unresolved"][0]
    shop.edge.restart(SEATGRID_EDGE__SAGA__RECONCILE_INTERVAL_S="1")
    until_equal(lambda: shop.edge.metric("reconciliation_unresolved"), 1)
    assert shop.stripe.refunds(order.payment) == []


def test_booking_changed_in_the_cluster_gets_its_new_seat(shop):
    order = Order(shop).buy()
    await_idle(shop)
    shop.edge.stop()
    shop.cluster.cli("swap", order.show["trip_id"], order.booking["id"], "--give=1A", "--take=2A")
    assert order.booking["id"] in shop.cli("saga", "reconcile")["repaired"][0]
    shop.edge.start()
    booking = ok(order.user.get(order.path))
    assert (booking["seats"], booking["payment_status"]) == (["2A"], "success")
    reconcile(shop)


def test_wrong_cluster_refunds_nothing(new_shop, run_cluster):
    order = Order(new_shop()).buy()
    with run_cluster() as empty:
        env = {"SEATGRID_EDGE__ENDPOINTS": empty.endpoints[0]}
        refusal = order.shop.run("saga", "reconcile", env=env, status=5)
    assert "the cluster is not the one that the edge's database describes" in refusal.stderr
    order.assert_booked()


def test_payments_before_the_window_are_skipped(shop):
    Order(shop).buy()
    env = {"SEATGRID_EDGE__SAGA__RECONCILE_WINDOW_S": "1"}
    until_equal(lambda: reconcile(shop, env=env)["checked"], 0)


def test_reconciliation_runs_periodically(new_shop, backend):
    Order(new_shop(backend, saga={"reconcile_interval_s": 1})).begin().capture().assert_booked()

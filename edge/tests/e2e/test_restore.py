"""Reconciliation after the cluster or the database was restored from a backup."""

import shutil

import pytest

from harness.client import ok
from harness.order import Order, await_idle
from harness.processes import seatgrid


@pytest.fixture
def shop(run_cluster, run_shop, backend):
    with run_cluster() as cluster, run_shop(backend, cluster=cluster) as shop:
        yield shop


def restore_cluster(cluster, backup):
    cluster.stop()
    data = cluster.directory / "node-1"
    shutil.rmtree(data)
    config = cluster.directory / "cluster.toml"
    seatgrid("backup", "restore", backup, "--config", config, "--id", 1, "--data-dir", data)
    cluster.start()


def test_every_payment_ends_in_a_booking_or_a_refund_after_a_cluster_restore(shop, tmp_path):
    show = shop.show()
    kept, cancelled = (Order(shop, show, seat=seat).buy() for seat in ("1A", "2A"))
    confirmed_later = Order(shop, show, seat="3A")
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    confirmed_later.buy()
    ok(cancelled.cancel())
    cancelled.assert_refunded()
    resold, lost, taken = (Order(shop, show, seat=seat).buy() for seat in ("2A", "4A", "5A"))
    ok(shop.inventory(show).post("update", title="Renamed"))
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    shop.cluster.cli("hold", show["trip_id"], "5A")

    report = shop.cli("saga", "reconcile", "--after-restore")
    assert (len(report["repaired"]), report["unresolved"]) == (5, []), report
    shop.edge.start()
    for order in (kept, confirmed_later, resold, lost):
        order.assert_booked()
    cancelled.assert_refunded()
    taken.assert_refunded()
    assert ok(kept.user.get(kept.path))["title"] == "Coast express"
    assert shop.cli("saga", "reconcile", "--after-restore")["repaired"] == []


def test_a_payment_that_the_restored_database_lacks_is_refunded_on_request(shop):
    show = shop.show()
    kept, lost = (Order(shop, show, seat=seat).buy() for seat in ("1A", "2A"))
    shop.inventory(show).book("3A")
    await_idle(shop)
    shop.db.query("DELETE FROM payments WHERE booking_id = ?", lost.booking["id"])
    shop.db.query("DELETE FROM bookings WHERE id = ?", lost.booking["id"])

    assert len(shop.cli("saga", "reconcile", "--after-restore", status=1)["unresolved"]) == 1
    assert shop.stripe.refunds(lost.payment) == []
    for _ in range(2):
        shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown")
        assert shop.stripe.refunds(lost.payment) == [lost.booking["amount"]]
    shop.await_taken(show, {"1A": "sold", "3A": "sold"})
    kept.assert_booked()

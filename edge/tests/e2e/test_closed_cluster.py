"""A restored cluster is closed until the shop has repaired its trips and an operator reopens it."""

from harness.client import ok, refused
from harness.order import Order, await_idle
from harness.restore import await_reconciled, reopen, restore_cluster, try_reopen
from harness.waiting import until, until_equal


def assert_confirmation_uses_no_retries(shop):
    select = "SELECT run_at, attempts FROM jobs WHERE kind = 'confirm_booking'"
    seen = set()

    def count_states():
        seen.update((job["run_at"], job["attempts"]) for job in shop.db.query(select))
        return len(seen)

    until(count_states, lambda count: count >= 6)
    assert max(attempts for _, attempts in seen) <= 1


def test_the_shop_repairs_a_closed_cluster_and_sells_only_once_it_is_reopened(
    run_cluster, run_shop, tmp_path
):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        show, buyer = shop.show(), shop.user()
        unpaid, paying = Order(shop, show, seat="2A"), Order(shop, show, seat="3A").begin()
        cluster.cli("backup", "create", tmp_path / "backup")
        lost = Order(shop, show).buy()
        await_idle(shop)
        shop.edge.kill()
        restore_cluster(cluster, tmp_path / "backup")
        refusal = try_reopen(cluster)
        assert refusal.returncode != 0
        assert "sg_" in refusal.stdout + refusal.stderr

        shop.edge.start()
        await_reconciled(shop)
        lost.assert_booked()
        until_equal(lambda: shop.public.get("/readyz").json().get("data"), {"cluster_closed": True})
        # These are enough to open a circuit breaker, which would stop the reads too.
        for _ in range(6):
            refused(buyer.reserve(show, "4A"), 503, "CLUSTER_CLOSED")
        assert shop.inventory(show).taken().keys() == {"1A", "2A", "3A"}
        refused(shop.inventory(show).post("holds", seats=["4A"]), 503, "CLUSTER_CLOSED")
        refused(buyer.header("Prefer", "respond-async").reserve(show, "4A"), 503, "CLUSTER_CLOSED")
        for order in (unpaid, paying):
            refused(order.user.pay(order.booking), 503, "CLUSTER_CLOSED")
        payments = "SELECT id FROM payments WHERE booking_id = ?"
        assert shop.db.query(payments, unpaid.booking["id"]) == []

        # This buyer still has the provider's form from before the restore.
        paying.capture().webhook().await_booking("confirming")
        refused(paying.confirm(), 503, "CLUSTER_CLOSED")
        assert_confirmation_uses_no_retries(shop)
        assert [shop.stripe.refunds(order.payment) for order in (lost, paying)] == [[], []]

        reopen(cluster)
        paying.assert_booked()
        until_equal(lambda: ok(shop.public.get("/readyz")), {"cluster_closed": False})
        unpaid.buy().assert_booked()
        refused(buyer.reserve(show, "1A"), 409, "SEAT_TAKEN")


def test_a_gateway_does_not_keep_the_cluster_closed(run_cluster, run_shop, tmp_path):
    settings = {"gateway_only": True, "payments": None, "stripe": None, "email": None, "sms": None}
    with run_cluster() as cluster, run_shop(cluster=cluster, **settings) as shop:
        trip = shop.trip()
        cluster.cli("backup", "create", tmp_path / "backup")
        restore_cluster(cluster, tmp_path / "backup")
        await_reconciled(shop)
        until(lambda: "CLUSTER_CLOSED" in trip.post("holds", seats=["1A"]).text)
        shop.edge.kill()

        assert try_reopen(cluster).returncode == 0
        shop.edge.start()
        trip.book("1A")

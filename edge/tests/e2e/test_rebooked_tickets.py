"""Tickets follow `seatgrid trip rebook`, also across a crash and a restore of either store."""

from collections.abc import Callable
from pathlib import Path

from harness.client import ok
from harness.crashes import crash_at
from harness.order import await_saga
from harness.restore import await_followed, lost, reopen_when_reconciled, restore_cluster
from harness.sale import FARE, Sale, show_at
from harness.shop import Shop
from harness.waiting import until_equal


def rebook(shop: Shop, sale: Sale, target: dict) -> None:
    shop.cluster.cli("trip", "rebook", sale.show["trip_id"], "--to", target["trip_id"])


def cancel_and_keep(shop: Shop, sale: Sale) -> None:
    ok(shop.shared_org.owner.post(f"catalog/trips/{sale.show['id']}/cancel", keep_bookings=True))
    await_followed(shop)
    await_saga(shop)


def assert_rebooked(shop: Shop, sale: Sale, target: dict) -> None:
    def confirmed() -> list[tuple[str, int]]:
        bookings = ok(sale.user.get(f"orders/{sale.id}"))["bookings"]
        return [(it["show_id"], it["amount"]) for it in bookings if it["status"] == "confirmed"]

    until_equal(confirmed, [(target["id"], 3 * FARE)])
    await_saga(shop)
    order = ok(sale.user.get(f"orders/{sale.id}"))
    valid = [it["seat"] for it in order["tickets"] if it["state"] == "valid"]
    assert len(valid) == 3
    assert shop.inventory(target).taken() == dict.fromkeys(valid, "sold")
    assert shop.stripe.refunds(sale.payment) == []
    report = shop.cli("saga", "reconcile")
    assert (report["repaired"], report["unresolved"]) == ([], [])


def test_a_rebooking_survives_a_crash_and_a_restore_of_the_cluster(
    new_shop: Callable, tmp_path: Path
) -> None:
    shop = new_shop()
    sale, target = Sale(shop), show_at(shop, 2 * FARE)
    cancel_and_keep(shop, sale)
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    with crash_at(shop, "exchange_followed"):
        rebook(shop, sale, target)
    assert_rebooked(shop, sale, target)

    await_followed(shop)
    restore_cluster(shop.cluster, tmp_path / "backup")
    reopen_when_reconciled(shop)
    # The old booking has ended again, so this finds nobody to move.
    rebook(shop, sale, target)
    assert_rebooked(shop, sale, target)


def test_a_restored_database_follows_a_rebooking_again(new_shop: Callable, tmp_path: Path) -> None:
    shop = new_shop()
    sale, target = Sale(shop), show_at(shop, 2 * FARE)
    cancel_and_keep(shop, sale)
    with lost(shop, tmp_path):
        rebook(shop, sale, target)
        assert_rebooked(shop, sale, target)
        new = ok(sale.user.get(f"orders/{sale.id}"))["bookings"][1]["id"]
        code = ok(sale.user.get(f"bookings/{new}/tickets"))["tickets"][0]["code"]
    report = shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown")
    assert (report["unresolved"], report.get("refunded")) == ([], None)
    shop.edge.start()
    assert_rebooked(shop, sale, target)
    ok(shop.shared_org.owner.post("operator/check-ins", code=code, any_time=True))

"""The shop follows `seatgrid trip restore`, also if the edge was down or crashes."""

from collections.abc import Callable
from pathlib import Path

from harness.client import ok
from harness.crashes import recover, run_until
from harness.order import await_saga
from harness.shop import Shop
from harness.tickets import Purchase, org_show
from harness.waiting import until_equal


def test_only_the_refunded_booking_loses_its_ticket(
    new_shop: Callable[..., Shop], backend: str, tmp_path: Path
) -> None:
    shop = new_shop(backend, payments={"provider": "sandbox"})
    refunded, kept = (Purchase(shop, org_show(shop), "1A") for _ in range(2))
    codes, backup = kept.codes(), tmp_path / "backup"
    shop.cluster.cli("backup", "create", backup)
    shop.cluster.cli("trip", "delete", refunded.show["trip_id"], "--force")
    refunded.user.await_status(f"payments/{refunded.payment['id']}", "refunded")
    await_saga(shop)
    shop.edge.kill()
    shop.cluster.cli("trip", "delete", kept.show["trip_id"], "--force")
    for sale in (kept, refunded):
        shop.cluster.cli("trip", "restore", sale.show["trip_id"], "--from", backup)
    run_until(shop, "refunded_booking_listed")
    recover(shop)

    shop.await_taken(refunded.show, {})
    issues = ok(shop.shared_org.owner.get("operator/payment-issues"))
    assert [(it["kind"], it["bookings"][0]["id"]) for it in issues] == [
        ("refunded_booking", refunded.id)
    ]
    shop.cli("saga", "resolve", issues[0]["id"], "--as", "dismiss")
    assert (kept.codes(), shop.inventory(kept.show).taken()) == (codes, {"1A": "sold"})
    ok(shop.gate.post("check-ins", code=codes[0], any_time=True))
    assert ok(kept.user.get(f"payments/{kept.payment['id']}"))["status"] == "success"
    until_equal(lambda: shop.public.get(f"shows/{refunded.show['id']}").status_code, 200)
    assert Purchase(shop, refunded.show, "1A").amount == refunded.amount
    assert shop.cli("saga", "reconcile")["unresolved"] == []

"""The shop follows `seatgrid trip restore`, also after a crash of the edge or damage to a trip."""

from collections.abc import Callable
from pathlib import Path
from uuid import UUID

from harness.client import ok, refused
from harness.crashes import recover, run_until
from harness.order import await_saga
from harness.restore import shard_of
from harness.shop import Shop
from harness.tickets import Purchase, org_show
from harness.waiting import until, until_equal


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


def damage(cluster, sale):
    """Changes a byte in each stored record of a sale's trip, and in no page of the feed."""
    hold, in_feed = UUID(sale.id).bytes, b"\x32\x10"
    for path in (cluster.directory / "node-1/snapshots/long").glob("*/*"):
        parts = path.read_bytes().split(in_feed + hold)
        changed = (part.replace(hold, bytes(len(hold))) for part in parts)
        path.write_bytes((in_feed + hold).join(changed))


def test_a_damaged_trip_is_refunded_if_deleted_and_keeps_its_tickets_if_restored(
    run_cluster: Callable, run_shop: Callable, tmp_path: Path
) -> None:
    sandbox = {"provider": "sandbox"}
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=sandbox) as shop:
        # Shard 0 also has the shop's counter.
        show = until(lambda: org_show(shop), lambda it: shard_of(shop.inventory(it)) == 0)
        deleted, restored = Purchase(shop, org_show(shop), "1A"), Purchase(shop, show, "1A")
        codes, backup = restored.codes(), tmp_path / "backup"
        await_saga(shop)
        # After two snapshots, the log no longer has the sales.
        for _ in range(2):
            other = org_show(shop)
            cluster.cli("cluster", "snapshot")
        cluster.cli("backup", "create", backup, "--max-rate=0")
        # The restarted node skips this sale, and withholds the shard's feed.
        latest = Purchase(shop, show, "2A")
        codes += latest.codes()
        await_saga(shop)
        shop.edge.kill()
        cluster.stop()
        for sale in (deleted, restored):
            damage(cluster, sale)
        cluster.start_nodes()
        shop.edge.start()
        until_equal(lambda: shop.public.get("/readyz").status_code, 200)

        def read():
            return shop.gateway.get(f"trips/{deleted.show['trip_id']}/holds/{deleted.id}")

        until(read, lambda response: "TRIP_DAMAGED" in response.text)
        # More failures than open the shard's circuit breaker.
        for _ in range(6):
            refused(read(), 503, "TRIP_DAMAGED")
        Purchase(shop, other, "1A")

        cluster.cli("trip", "restore", restored.show["trip_id"], "--from", backup)
        cluster.cli("trip", "delete", deleted.show["trip_id"], "--force")
        deleted.user.await_status(f"payments/{deleted.payment['id']}", "refunded")
        deleted.user.await_status(deleted.path, "cancelled")
        await_saga(shop)
        assert restored.codes() + latest.codes() == codes
        ok(shop.gate.post("check-ins", code=codes[0], any_time=True))
        for sale in (restored, latest):
            assert ok(sale.user.get(f"payments/{sale.payment['id']}"))["status"] == "success"
        assert shop.cli("saga", "reconcile")["unresolved"] == []

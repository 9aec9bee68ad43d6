"""Live shops, tests and drills never mix, and a shop does not start without what it needs."""

import shutil
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from harness.client import ok, refused
from harness.counter import sold
from harness.databases import Sqlite
from harness.order import Order, await_idle
from harness.processes import Edge, seatgrid
from harness.receivers import WebhookReceiver
from harness.restore import await_reconciled, copy_sqlite, reopen, restore_cluster
from harness.sale import FARE, Sale, show_at
from harness.shop import Shop
from harness.tickets import Purchase, org_show
from harness.waiting import until

NewShop = Callable[..., Shop]
USAGE, REFUSED = 2, 4
SANDBOX = {"SEATGRID_EDGE__PAYMENTS__PROVIDER": "sandbox"}
STRIPE = {"SEATGRID_EDGE__PAYMENTS__PROVIDER": "stripe"}
DRILL = {"SEATGRID_EDGE__DRILL": "true"}
RECONCILE = "saga", "reconcile", "--after-restore", "--refund-unknown"


def refusal(shop: Shop, *settings: dict[str, str]) -> str:
    env = {name: value for each in settings for name, value in each.items()}
    return shop.run("edge", "--listen", "127.0.0.1:0", env=env, status=REFUSED).stderr


def database(db: Sqlite) -> dict[str, str]:
    return {"SEATGRID_EDGE__DATABASE_URL": db.url}


def copy_of(shop: Shop, path: Path) -> Sqlite:
    copy_sqlite(shop.db.path, path)
    return Sqlite(path)


def as_of_an_earlier_release(shop: Shop) -> None:
    shop.edge.kill()
    shop.db.query("UPDATE cluster_history SET mode = ''")


def test_a_live_database_takes_no_test_payments(new_shop: NewShop) -> None:
    shop = new_shop(live=True)
    order = Order(shop).buy()
    assert "belongs to a live shop, but the settings are those of a sandbox" in refusal(
        shop, SANDBOX
    )
    assert "Stripe's test keys" in refusal(shop, {"SEATGRID_EDGE__STRIPE__SECRET_KEY": "rk_test_1"})
    assert "live shop" in shop.run(*RECONCILE, env=SANDBOX, status=REFUSED).stderr
    order.assert_booked()

    as_of_an_earlier_release(shop)
    assert "a real payment provider" in refusal(shop, SANDBOX)
    shop.edge.start()
    assert shop.db.query("SELECT mode FROM cluster_history") == [{"mode": "live"}]


def test_a_test_database_does_not_go_live_once_it_has_sold(new_shop: NewShop) -> None:
    shop = new_shop(live=True, payments={"provider": "sandbox"})
    show = org_show(shop)
    shop.edge.restart(**STRIPE)
    assert ok(shop.public.get("shop"))["payment_provider"] == "stripe"
    shop.edge.restart()
    [code] = Purchase(shop, show, "1A").codes()
    assert "belongs to a sandbox shop, but the settings are those of a live" in refusal(
        shop, STRIPE
    )
    as_of_an_earlier_release(shop)
    assert "belongs to a sandbox shop" in refusal(shop, STRIPE)

    inspector = new_shop(live=True).shared_org.owner
    scan = inspector.post("operator/check-ins", code=code, trip_id=show["trip_id"])
    assert scan.json()["error"]["code"] == "INVALID_TICKET"


def test_an_edge_halts_when_another_changes_the_mode(new_shop: NewShop) -> None:
    shop = new_shop("postgres", live=True, edges=2, payments={"provider": "sandbox"})
    order = Order(shop)
    shop.other_edge.restart(**STRIPE)
    until(lambda: "same payment settings" in shop.public.get("/readyz").text)
    refused(order.user.pay(order.booking), 503, "RECONCILING")


def test_a_live_shop_refuses_the_sandbox_tickets_of_an_earlier_release(new_shop: NewShop) -> None:
    shop = new_shop(live=True)
    show = org_show(shop)
    real, test = (Sale(shop, show=show, seats=[seat]) for seat in ("1A", "2A"))
    await_idle(shop)
    as_of_an_earlier_release(shop)
    shop.db.query("UPDATE payments SET provider = 'sandbox' WHERE id = ?", test.payment["id"])
    shop.edge.start()

    def scan(sale: Sale) -> dict:
        [ticket] = ok(sale.user.get(f"{sale.path}/tickets"))["tickets"]
        body = {"code": ticket["code"], "trip_id": show["trip_id"]}
        return shop.shared_org.owner.post("operator/check-ins", **body).json()

    assert "error" not in scan(real)
    assert "paid in the sandbox" in scan(test)["error"]["message"]


def test_a_shop_does_not_start_without_a_provider_or_mail(
    sqlite_shop: Shop, tmp_path: Path
) -> None:
    shop = sqlite_shop
    stores = {"endpoints": shop.cluster.endpoints, "database_url": shop.db.url}
    stripe = {"payments": {"provider": "stripe"}, "stripe": shop.stripe.settings}
    for settings, key in [
        ({}, "edge.payments.provider"),
        (stripe, "edge.email"),
        ({"payments": {"counter_only": True}}, "edge.email"),
    ]:
        edge = Edge(tmp_path, stores | settings)
        for command in (["edge"], ["saga", "reconcile"]):
            done = seatgrid(*command, "--config", edge.config, status=USAGE)
            assert f"{key}: is not set" in done.stderr


def test_an_empty_database_does_not_start_beside_the_orders_of_another(
    run_cluster: Callable, run_shop: Callable, migrated_database: Callable
) -> None:
    with run_cluster() as cluster, run_shop(cluster=cluster, new_shop=None) as shop:
        order = Order(shop).buy()
        ok(order.cancel())
        order.assert_refunded()
        shop.edge.kill()
        empty = database(migrated_database("sqlite"))
        # Neither a refused start nor a new account makes the database an accepted one.
        assert "check edge.database_url and its volume" in refusal(shop, empty)
        shop.run("user", "create", "admin@example.com", env=empty)
        assert "edge.new_shop" in refusal(shop, empty)

        shop.edge.start(**empty, SEATGRID_EDGE__NEW_SHOP="true")
        until(lambda: shop.public.get("/readyz").is_success)
        shop.edge.restart()
        Order(shop, order.show).buy().assert_booked()


def test_a_drill_with_the_live_settings_reaches_no_live_peer(
    run_cluster: Callable, run_shop: Callable, tmp_path: Path
) -> None:
    with closing(WebhookReceiver()) as receiver, run_cluster() as cluster:
        sinks = {"books": {"source": "orders", "webhook": receiver.settings}}
        sinks["seats"] = {"webhook": receiver.settings}
        settings = {"live": True, "sinks": sinks, "webhook_origins": [receiver.url]}
        with run_shop(cluster=cluster, **settings) as shop:
            show, staff = show_at(shop, FARE), shop.shared_org.owner
            known = Sale(shop, show=show, seats=["1A"])
            await_idle(shop)
            copy = DRILL | database(copy_of(shop, tmp_path / "copy.db"))
            Sale(shop, show=show, seats=["2A"])
            await_idle(shop)
            assert "was not restored with --drill" in refusal(shop, copy)
            cluster.cli("backup", "create", tmp_path / "backup")
            restore_cluster(cluster, tmp_path / "backup", "--drill")
            assert "another edge runs on this database" in refusal(shop, DRILL)
            shop.edge.kill()

            def sent() -> tuple[int, int, int]:
                mails = shop.mail.to(known.user.email)
                return len(shop.stripe.calls), len(mails), len(receiver.requests)

            before = sent()
            assert "edge.drill" in shop.run(*RECONCILE, status=REFUSED).stderr
            report = shop.cli(*RECONCILE, env=copy, status=1)
            assert any("stripe were not checked" in note for note in report["notes"])
            reopen(cluster)
            shop.edge.start(**copy)
            await_reconciled(shop)
            [ticket] = ok(known.user.get(f"{known.path}/tickets"))["tickets"]
            ok(known.user.post(f"{known.path}/cancel"))
            sold(staff.keyed(), show, "3A")
            shop.await_taken(show, {"2A": "sold", "3A": "sold"})
            assert shop.edge.stop() == 0
            assert sent() == before

            cluster.stop()
            shutil.rmtree(cluster.directory / "node-1")
            shutil.move(tmp_path / "lost", cluster.directory / "node-1")
            cluster.start()
            copy.pop("SEATGRID_EDGE__DRILL")
            assert "belongs to a drill" in refusal(shop, copy)
            shop.edge.start()
            scan = staff.post("operator/check-ins", code=ticket["code"], trip_id=show["trip_id"])
            assert scan.json()["error"]["code"] == "INVALID_TICKET"
            assert ok(known.user.get(known.path))["status"] == "confirmed"

"""A shop halts on a database that has lost changes, and on no other."""

import shutil
import signal
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from harness.client import invalid, ok, refused
from harness.counter import sell
from harness.databases import Sqlite
from harness.order import Order, await_saga
from harness.receivers import WebhookReceiver
from harness.restore import back_up, put_back, reopen, restore_cluster, try_reopen
from harness.sale import FARE, Sale, show_at
from harness.shop import Shop
from harness.waiting import concurrently, until

RECONCILE = "saga", "reconcile", "--after-restore", "--refund-unknown"
NewShop = Callable[..., Shop]


@pytest.fixture
def receiver() -> Iterator[WebhookReceiver]:
    with closing(WebhookReceiver()) as receiver:
        yield receiver


def await_halt(shop: Shop) -> None:
    for edge in shop.edges:
        until(lambda edge=edge: "has lost changes" in edge.public.get("/readyz").text)


def await_ready(shop: Shop) -> None:
    for edge in shop.edges:
        until(lambda edge=edge: edge.public.get("/readyz").is_success)


def await_polls(shop: Shop) -> None:
    """Lets the edges run their background tasks a few times."""
    [row] = shop.db.query("SELECT heartbeat FROM cluster_history")
    later = row["heartbeat"] + 2 * len(shop.edges)
    until(lambda: shop.db.query("SELECT 1 FROM cluster_history WHERE heartbeat > ?", later))


def provider_writes(shop: Shop) -> list[str]:
    return [call for call, _key in shop.stripe.calls if not call.startswith("GET")]


@pytest.mark.parametrize("edges_run", [False, True], ids=["stopped", "running"])
def test_no_money_moves_until_an_older_database_is_reconciled(
    new_shop: NewShop, backend: str, edges_run: bool, receiver: WebhookReceiver, tmp_path: Path
) -> None:
    shop = new_shop(
        backend,
        live=True,
        edges=2 if backend == "postgres" else 1,
        sinks={"books": {"source": "orders", "webhook": receiver.settings, "lease_ms": 1000}},
        webhook_origins=[receiver.url],
        tickets={"storage": "none"},
    )
    staff, show, later = shop.shared_org.owner, show_at(shop, FARE), show_at(shop, FARE)
    kept, exchanged, returned = (Sale(shop, show=show, seats=[f"{n}A", f"{n}B"]) for n in (1, 2, 3))
    reserved, paying = Order(shop, show, seat="6A"), Order(shop, show, seat="7A").begin()
    await_saga(shop)
    back_up(shop, tmp_path)
    ok(exchanged.confirm(ok(exchanged.exchange(1, later), 201)))
    ok(returned.give_back(1))
    lost = Sale(shop, show=show, seats=["4A"])
    await_saga(shop)
    until(lambda: any(lost.id in body and "order.confirmed" in body for body in receiver.accepted))
    unsent = "SELECT 1 FROM order_events, sink_cursors WHERE seq IS NULL OR seq > position"
    until(lambda: not shop.db.query(unsent))

    def sent() -> tuple[list[str], int, int]:
        buyers = (kept, exchanged, returned, lost, reserved, paying)
        mails = sum(len(shop.mail.to(buyer.user.email)) for buyer in buyers)
        return provider_writes(shop), mails, len(receiver.requests)

    stopped = [] if edges_run else shop.edges
    for edge in stopped:
        edge.kill()
    before = sent()
    put_back(shop, tmp_path)
    for edge in stopped:
        edge.start()
    await_halt(shop)

    # The sale goes on at the provider, and buyers and staff try what would move money.
    paying.capture().webhook()
    ok(shop.public.post("auth/forgot-password", email=kept.user.email), 202)
    for attempt in (
        reserved.user.pay(reserved.booking),
        kept.give_back(1),
        returned.give_back(1),
        staff.keyed().post(f"operator/{kept.path}/refunds", amount=100),
        sell(staff.keyed(), show, "8A"),
    ):
        refused(attempt, 503, "RECONCILING")
    assert "has lost changes" in shop.run("saga", "reconcile", status=None).stderr
    [ticket, _] = ok(kept.user.get(f"{kept.path}/tickets"))["tickets"]
    ok(staff.post("operator/check-ins", code=ticket["code"], trip_id=show["trip_id"]))
    await_polls(shop)
    assert sent() == before

    # Nothing tells what became of the exchanged ticket, so its money still waits for staff.
    shop.cli(*RECONCILE, status=1)
    await_ready(shop)
    paying.assert_booked()
    issues = {issue["kind"]: issue for issue in shop.cli("saga", "list")["issues"]}
    assert issues.keys() == {"lost_action", "unknown_booking"}
    assert shop.stripe.refunds(exchanged.payment) == []
    shop.cli("saga", "resolve", issues["lost_action"]["id"], "--as", "refund")
    shop.cli("saga", "resolve", issues["unknown_booking"]["id"], "--as", "release")
    reserved.buy().assert_booked()

    assert shop.cli(*RECONCILE)["unresolved"] == []
    await_saga(shop)
    refunds = [shop.stripe.refunds(it.payment) for it in (kept, exchanged, returned, lost)]
    assert refunds == [[], [FARE], [FARE], [FARE]]
    shop.await_taken(show, dict.fromkeys(["1A", "1B", "2B", "3B", "6A", "7A"], "sold"))
    assert shop.inventory(later).taken() == {}
    assert len(shop.mail.to(kept.user.email)) == 2
    until(lambda: any(reserved.booking["id"] in body for body in receiver.accepted))


def test_a_restored_database_is_noticed_if_it_lacks_only_the_last_request(
    new_shop: NewShop, tmp_path: Path
) -> None:
    shop = new_shop()
    sale, later = Sale(shop), show_at(shop, FARE)
    await_saga(shop)
    await_polls(shop)
    back_up(shop, tmp_path)
    ok(sale.confirm(ok(sale.exchange(1, later), 201)))
    shop.edge.kill()
    put_back(shop, tmp_path)
    shop.edge.start()
    await_halt(shop)
    shop.edge.restart()
    await_halt(shop)

    # The shop knows of the loss, so it holds the refund back without --refund-unknown too.
    shop.cli("saga", "reconcile", "--after-restore", status=1)
    await_ready(shop)
    await_saga(shop)
    assert shop.stripe.refunds(sale.payment) == []
    assert shop.inventory(later).taken() == {"5A": "sold"}

    shop.edge.kill()
    put_back(shop, tmp_path)
    shop.edge.start()
    await_halt(shop)


def test_a_backup_can_be_older_than_the_reconciliation_window(
    new_shop: NewShop, tmp_path: Path
) -> None:
    shop = new_shop(saga={"reconcile_window_s": 1})
    show = shop.show()
    back_up(shop, tmp_path)
    lost = Order(shop, show).buy()
    await_polls(shop)
    shop.edge.kill()
    put_back(shop, tmp_path)
    shop.edge.start()
    await_halt(shop)
    shop.cli(*RECONCILE)
    assert (shop.stripe.refunds(lost.payment), lost.owners()) == ([lost.booking["amount"]], [])


def test_a_restored_cluster_still_shows_that_the_database_is_older(
    run_cluster: Callable, run_shop: Callable, tmp_path: Path
) -> None:
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        sale, later = Sale(shop), show_at(shop, FARE)
        await_saga(shop)
        back_up(shop, tmp_path)
        ok(sale.confirm(ok(sale.exchange(1, later), 201)))
        await_polls(shop)
        shop.edge.kill()
        cluster.cli("backup", "create", tmp_path / "backup")
        restore_cluster(cluster, tmp_path / "backup")
        put_back(shop, tmp_path)
        shop.edge.start()
        await_halt(shop)
        await_polls(shop)
        assert try_reopen(cluster).returncode != 0

        shop.cli(*RECONCILE, status=1)
        reopen(cluster)
        await_ready(shop)
        await_saga(shop)
        assert shop.stripe.refunds(sale.payment) == []


def test_several_edges_and_their_crashes_are_not_taken_for_a_restore(new_shop: NewShop) -> None:
    shop = new_shop("postgres", edges=2, tickets={"storage": "none"})
    show = shop.show()
    buyers = [shop.user().at(edge) for edge in shop.edges * 2]
    orders = [Order(shop, show, user, f"{row}A") for row, user in enumerate(buyers, 1)]
    concurrently(*(partial(lambda order: ok(order.buy().cancel()), order) for order in orders))
    for order in orders:
        order.assert_refunded()
    for edge in shop.edges:
        edge.kill()
    # As if they had stopped between the write to the database and that to the cluster.
    shop.db.query("UPDATE cluster_history SET counter = counter + 2")
    concurrently(*(edge.start for edge in shop.edges))
    Order(shop, show).buy().assert_booked()
    await_polls(shop)
    assert "was restored" not in shop.logs()

    # The counter is no consumer that could lag, and no key can change it.
    assert shop.cluster.cli("feed", "groups")["groups"] == []
    assert shop.cluster.metric("feed_group_lag", 1) == []
    assert [group for shard in ok(shop.gateway.get("feed")) for group in shard["groups"]] == []
    reset = shop.gateway.post("feed/shards/0/groups/_shop.sg_0.9/reset", to="end")
    assert invalid(reset)["field"] == "group"


def test_an_edge_halts_when_a_copy_of_its_database_sells(new_shop: NewShop, tmp_path: Path) -> None:
    shop = new_shop("postgres", edges=2)
    show, buyer = shop.show(), shop.user()
    copy = back_up(shop, tmp_path)
    shop.other_edge.restart(SEATGRID_EDGE__DATABASE_URL=copy.url)
    Order(shop, show, buyer.at(shop.other_edge)).buy()
    until(lambda: "has lost changes" in shop.public.get("/readyz").text)
    ok(shop.other_edge.public.get("/readyz"))


def test_the_sqlite_file_of_a_stopped_edge_is_whole(new_shop: NewShop, tmp_path: Path) -> None:
    shop = new_shop()
    Sale(shop)
    # An open connection keeps SQLite from removing its log when the edge closes the database.
    with closing(sqlite3.connect(shop.db.path)) as other:
        other.execute("SELECT COUNT(*) FROM payments").fetchall()
        assert shop.edge.stop(signal.SIGTERM) == 0
        copy = Sqlite(shutil.copy(shop.db.path, tmp_path / "copy.db"))
    assert len(copy.query("SELECT id FROM payments")) == 1
    shop.edge.start()

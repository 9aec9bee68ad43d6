"""Reconciliation after the cluster or the database was restored from a backup."""

import shutil
from functools import partial
from uuid import uuid4

import pytest

from harness import stripe_types
from harness.client import Client, ok, refused
from harness.counter import sold, totals
from harness.crashes import run_until
from harness.journey import Journey, trips
from harness.order import Order, await_idle
from harness.payments import announce, await_issue, balance, issues, platform, resolve
from harness.processes import free_port
from harness.restore import (
    await_followed,
    await_reconciled,
    copy_sqlite,
    hide_loss,
    reopen,
    reopen_when_reconciled,
    restore_cluster,
)
from harness.shop import COUNTER_ONLY, stops
from harness.tickets import org_show
from harness.waiting import until, until_equal


@pytest.fixture
def shop(run_cluster, run_shop, backend):
    with run_cluster() as cluster, run_shop(backend, cluster=cluster) as shop:
        yield shop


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
    await_followed(shop)
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    reopen(shop.cluster, "--force")
    shop.cluster.cli("hold", show["trip_id"], "5A")

    report = shop.cli("saga", "reconcile", "--after-restore")
    bookings = [line for line in report["repaired"] if line.startswith("booking")]
    assert (len(bookings), report["unresolved"]) == (5, []), report
    shop.edge.start()
    for order in (kept, confirmed_later, resold, lost, taken):
        order.assert_booked()
    cancelled.assert_refunded()
    assert ok(kept.user.get(kept.path))["title"] == "Renamed"
    assert shop.cli("saga", "reconcile", "--after-restore")["repaired"] == []


def test_a_restore_leaves_no_hold_from_before_or_after_a_change(shop, tmp_path):
    show = shop.show()
    grown, moved, paid, twice = (Order(shop, show, seat=f"{row}A") for row in range(1, 5))
    twice.change("4B")
    shop.inventory(show).hold("5A", buyer_id=grown.user.id)
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    grown.change("1A", "1B")
    moved.change("2B")
    paid.change("3B").buy()
    twice.change("4B", "4C")
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    shop.cli("saga", "reconcile", "--after-restore")
    reopen(shop.cluster)
    shop.edge.start()
    expected = dict.fromkeys(["1A", "1B", "2B", "4B", "4C", "5A"], "held") | {"3B": "sold"}
    shop.await_taken(show, expected)
    grown.buy().assert_booked()
    paid.assert_booked()

    # The database loses a change.
    [row] = shop.db.query("SELECT * FROM bookings WHERE id = ?", moved.booking["id"])
    moved.change("2C")
    await_idle(shop)
    update = "UPDATE bookings SET hold_id = ?, seats = ?, amendments = ? WHERE id = ?"
    shop.db.query(update, row["hold_id"], row["seats"], row["amendments"], row["id"])
    shop.cli("saga", "reconcile", "--after-restore")
    moved.await_booking("cancelled")
    assert moved.owners() == []


def test_journeys_survive_a_restore_whatever_is_left_of_their_bundles(shop, tmp_path):
    kept = Journey(shop).pay()
    paid_later, halved, unpaid = (Journey(shop) for _ in range(3))
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    lost = Journey(shop).pay()
    paid_later.pay()
    ok(halved.pay().user.post(f"bookings/{halved.booking_ids[1]}/cancel"))
    await_followed(shop)
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    # Neither bundle can be confirmed now.
    shop.cluster.cli("--while-closed", "release", paid_later.shows[0]["trip_id"], paid_later.id)
    shop.cluster.cli("--while-closed", "release", unpaid.shows[1]["trip_id"], unpaid.id)

    report = shop.cli("saga", "reconcile", "--after-restore")
    assert (report["unresolved"], report.get("refunded")) == ([], None), report
    reopen(shop.cluster)
    shop.edge.start()
    for journey in (kept, paid_later, lost, unpaid.pay()):
        journey.assert_settled("confirmed", "confirmed")
    halved.assert_settled("confirmed", "cancelled")
    assert shop.cli("saga", "reconcile", "--after-restore")["repaired"] == []
    hold = lost.bookings()[1]
    ok(shop.inventory(lost.shows[1]).command(hold, "cancel"))
    lost.assert_settled("confirmed", "cancelled")


def test_a_journey_is_booked_again_after_a_crash_while_leaving_its_bundle(shop, tmp_path):
    journey = Journey(shop)
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    journey.pay()
    await_followed(shop)
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    run_until(shop, "booking_unbundled")
    shop.db.query("UPDATE cluster_history SET lease_until = 0")
    shop.edge.start()
    reopen_when_reconciled(shop)
    journey.assert_settled("confirmed", "confirmed")
    assert [shop.inventory(show).taken() for show in journey.shows] == [{"1A": "sold"}] * 2


def test_split_rides_are_kept_booked_again_or_refunded_after_a_restore(shop, tmp_path):
    layout = {"name": "Taxi", "zones": [{"name": "Standard"}]}
    layout["rows"] = [{"row": 1, "pattern": "AB", "zone": "Standard"}]
    offer = {"currency": "EUR", "prices": [{"amount": 1500}]}

    def reserve(show):
        ride = trips([show], quantity=1, split_seats=True)
        return Journey(shop, [show], rides=ride)

    def assert_split(journey):
        journey.assert_settled("confirmed")
        [booking] = journey.bookings()
        assert (booking["seats"], booking["seat_changes"][0]["seats"]) == (["1A"], ["1B"])

    shows = []
    for trip in (shop.trip(layout=layout) for _ in range(4)):
        trip.book("1A", from_stop=1, to_stop=2)
        trip.book("1B", from_stop=0, to_stop=1)
        shows.append(ok(shop.admin.post("shows", trip_id=trip.id, **offer), 201))
    kept, paid_later = reserve(shows[0]).pay(), reserve(shows[1])
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    paid_later.pay()
    lost, taken = reserve(shows[2]).pay(), reserve(shows[3]).pay()
    await_followed(shop)
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, tmp_path / "backup")
    reopen(shop.cluster, "--force")
    shop.cluster.cli("hold", shows[2]["trip_id"], "--best", 1, "--split")
    sold = uuid4()
    shop.cluster.cli("hold", shows[3]["trip_id"], "--best", 1, "--split", "--id", sold)
    shop.cluster.cli("confirm", shows[3]["trip_id"], sold)

    report = shop.cli("saga", "reconcile", "--after-restore")
    assert (report["unresolved"], len(report["refunded"])) == ([], 1), report
    shop.edge.start()
    for journey in (kept, paid_later, lost):
        assert_split(journey)
    taken.assert_settled("cancelled")
    assert shop.cli("saga", "reconcile", "--after-restore")["repaired"] == []


def test_cash_sales_and_their_changes_survive_a_restore(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=COUNTER_ONLY) as shop:
        org = shop.org()
        show, departed = org_show(shop, org), org_show(shop, org, stops=stops(-1, 1, 2))
        order = sold(org.owner, show, "1A", "2A", "3A")["id"]
        cluster.cli("backup", "create", tmp_path / "backup")
        path = f"operator/bookings/{order}"
        ok(org.owner.post(f"{path}/returns", tickets=[f"{order}.1"]))
        ok(org.owner.post(f"{path}/seat-changes", ticket=f"{order}.2", seat="4A"))
        request = {"tickets": [f"{order}.3"], "show_id": departed["id"], "seats": ["5A"]}
        new = ok(org.owner.post(f"{path}/exchanges", **request), 201)["id"]
        ok(org.owner.post(f"operator/exchanges/{new}/complete", settlement="cash"))
        sold(org.owner, show, "1A")
        await_idle(shop)
        takings = totals(org.owner)
        shop.edge.kill()
        restore_cluster(cluster, tmp_path / "backup")

        assert shop.cli("saga", "reconcile", "--after-restore")["unresolved"] == []
        reopen(cluster)
        shop.edge.start()
        shop.await_taken(show, {"1A": "sold", "4A": "sold"})
        shop.await_taken(departed, {"5A": "sold"})
        assert totals(org.owner) == takings
        assert shop.cli("saga", "reconcile") == {"checked": 2, "repaired": [], "unresolved": []}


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


def test_nothing_is_sold_before_reconciliation_or_in_an_older_history(
    run_cluster, run_shop, tmp_path
):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        show, buyer = shop.show(), shop.user()
        cluster.cli("backup", "create", tmp_path / "backup")
        first = Order(shop, show).buy()
        # Another process has the lease, and makes no progress.
        shop.db.query("UPDATE cluster_history SET lease_until = ?", 2**60)
        restore_cluster(cluster, tmp_path / "backup")
        assert buyer.reserve(show, "1A").status_code == 503
        until_equal(lambda: shop.edge.metric("restore_blocked_trips"), 1)
        refused = shop.inventory(show).post("holds", seats=["1A"])
        assert refused.json()["error"]["code"] == "RECONCILING"
        assert "await reconciliation" in shop.public.get("/readyz").text
        shop.db.query("UPDATE cluster_history SET lease_until = 0")
        reopen_when_reconciled(shop)
        second = Order(shop, show, seat="2A").buy()

        cluster.stop()
        shutil.rmtree(cluster.directory / "node-1")
        shutil.move(tmp_path / "lost", cluster.directory / "node-1")
        cluster.start()
        until_equal(lambda: shop.edge.metric("cluster_history_refused"), 1)
        assert "saga reconcile --after-restore" in shop.public.get("/readyz").text
        assert buyer.reserve(show, "2A").status_code >= 503
        shop.cli("saga", "reconcile", "--after-restore")
        shop.edge.restart()
        until(lambda: shop.public.get("/readyz").is_success)
        first.assert_booked()
        second.assert_booked()


def test_only_an_edge_with_the_drill_setting_uses_a_drill(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        show, buyer = shop.show(), shop.user()
        cluster.cli("backup", "create", tmp_path / "backup")
        order = Order(shop, show).buy()
        await_idle(shop)
        stored = partial(shop.db.query, "SELECT history FROM cluster_history")
        live = stored()
        restore_cluster(cluster, tmp_path / "backup", "--drill")
        until_equal(lambda: shop.edge.metric("cluster_history_refused"), 1)
        assert buyer.reserve(show, "1A").status_code >= 503
        shop.edge.restart()
        until(lambda: "edge.drill" in shop.public.get("/readyz").text)
        assert "edge.drill" in shop.run("saga", "reconcile", "--after-restore", status=None).stderr
        assert cluster.cli("holds", show["trip_id"])["holds"] == []

        shop.edge.kill()
        copy = tmp_path / "copy.db"
        copy_sqlite(shop.db.path, copy)
        shop.edge.start(SEATGRID_EDGE__DRILL="true", SEATGRID_EDGE__DATABASE_URL=f"sqlite://{copy}")
        await_reconciled(shop)
        assert len(cluster.cli("holds", show["trip_id"])["holds"]) == 1

        shop.edge.kill()
        cluster.stop()
        shutil.rmtree(cluster.directory / "node-1")
        shutil.move(tmp_path / "lost", cluster.directory / "node-1")
        cluster.start()
        shop.edge.start()
        until(lambda: shop.public.get("/readyz").is_success)
        order.assert_booked()
        Order(shop, show, seat="2A").buy()
        assert stored() == live


def test_a_second_restore_may_bring_back_a_trip_that_was_reopened(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        cluster.cli("backup", "create", tmp_path / "older")
        first = Order(shop).buy()
        cluster.cli("backup", "create", tmp_path / "newer")
        restore_cluster(cluster, tmp_path / "older")
        reopen_when_reconciled(shop)
        second, history = (
            Order(shop, first.show, seat="2A").buy(),
            shop.edge.metric("cluster_history"),
        )
        restore_cluster(cluster, tmp_path / "newer")
        reopen_when_reconciled(shop, history)
        first.assert_booked()
        second.assert_booked()


def test_a_running_edge_notices_a_restored_database(new_shop, tmp_path):
    shop = new_shop()
    show, deleted = shop.show(), shop.show()
    cancelled, gone = Order(shop, show).buy(), Order(shop, deleted).buy()
    await_idle(shop)
    copy_sqlite(shop.db.path, tmp_path / "edge.db")
    [backed_up] = shop.db.query("SELECT heartbeat FROM cluster_history")
    ok(cancelled.cancel())
    ok(shop.inventory(deleted).delete(force=True))
    ok(shop.inventory(show).post("update", title="Renamed"))
    unknown = Order(shop).buy()
    gone.await_payment("refunded")
    cancelled.assert_refunded()
    later = "SELECT 1 FROM cluster_history WHERE heartbeat > ? + 1"
    until(lambda: shop.db.query(later, backed_up["heartbeat"]))

    copy_sqlite(tmp_path / "edge.db", shop.db.path)
    until(lambda: "the database was restored" in shop.logs())
    until(lambda: "has lost changes" in shop.public.get("/readyz").text)
    assert shop.stripe.refunds(unknown.payment) == []
    shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown")
    until(lambda: shop.public.get("/readyz").is_success)
    cancelled.assert_refunded()
    gone.await_payment("refunded")
    assert shop.stripe.refunds(gone.payment) == [gone.booking["amount"]]
    assert shop.inventory(deleted).get("seats").status_code == 404
    assert ok(shop.public.get(f"shows/{show['id']}"))["title"] == "Renamed"
    # The database has lost this order's show too.
    assert shop.stripe.refunds(unknown.payment) == [unknown.booking["amount"]]
    assert unknown.owners() == []


def test_a_dry_run_changes_nothing_and_a_real_run_names_a_full_disk(
    run_cluster, run_shop, tmp_path
):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        show = shop.show()
        cluster.cli("backup", "create", tmp_path / "backup")
        Order(shop, show).buy()
        shop.edge.kill()
        restore_cluster(cluster, tmp_path / "backup")
        cluster.restart_with(disk={"reserve_mib": 2**20}, memory={"reserve_mib": 1})
        before = shop.db.dump()
        command = "saga", "reconcile", "--after-restore", "--refund-unknown"
        assert "has a new history" in shop.run(*command, "--dry-run").stdout
        shop.jobs()
        assert shop.db.dump() == before
        assert "disk.reserve_mib" in shop.run(*command, status=1).stdout


def test_a_lost_ops_token_is_reported_and_replaced_without_a_restart(
    run_cluster, run_shop, tmp_path
):
    with run_cluster(secure=True) as cluster:
        certs, token = cluster.directory / "certs", tmp_path / "ops.token"
        files = {"ca": "ca.crt", "cert": "edge.crt", "key": "edge.key", "ops_token": token}
        access = {f"{name}_file": str(certs / file) for name, file in files.items()}

        def replace_token():
            token.write_text(cluster.cli("token", "create", "edge", "--role", "ops")["token"])

        cluster.cli("backup", "create", tmp_path / "backup")
        replace_token()
        with run_shop(cluster=cluster, access=access) as shop:
            show, buyer = org_show(shop), shop.user()
            ok(buyer.reserve(show, "1A"), 201)
            restore_cluster(cluster, tmp_path / "backup")
            until(lambda: "rejects edge.cluster.ops_token_file" in shop.logs())
            until(lambda: shop.public.get("/readyz").is_success)
            assert shop.edge.metric("edge_check_ok", check="tenants") == 0
            reopen(cluster)
            replace_token()
            until(lambda: buyer.reserve(show, "2A").is_success)
            ok(shop.public.get("/readyz"))
            assert shop.edge.metric("edge_check_ok", check="tenants") == 1


def test_a_refund_that_the_restored_database_lacks_is_no_overpayment(new_shop, tmp_path):
    shop = new_shop()
    show = shop.show()
    order = Order(shop, show).change("1A", "1B").buy()
    await_idle(shop)
    copy_sqlite(shop.db.path, tmp_path / "edge.db")
    hold, price = order.booking["hold_id"], order.booking["amount"] // 2
    ok(shop.inventory(show).command({"hold_id": hold}, "cancel", seats=["1B"]))
    until_equal(lambda: balance(order), {"tickets": price, "refunded": price})
    shop.edge.kill()
    copy_sqlite(tmp_path / "edge.db", shop.db.path)

    assert shop.cli("saga", "reconcile", "--after-restore")["unresolved"] == []
    shop.edge.start()
    until_equal(lambda: balance(order), {"tickets": price, "refunded": price})
    assert (shop.stripe.refunds(order.payment), issues(order)) == ([price], [])


def test_a_restored_database_does_not_repeat_a_manual_payment(new_shop, tmp_path):
    shop = new_shop()

    def failed_refund():
        order = Order(shop).buy()
        ok(order.cancel())
        order.assert_refunded()
        announce(shop, "refund.updated", shop.stripe.change_refund(order.payment, status="failed"))
        return order, await_issue(order, "refund_failed")

    known, issue = failed_refund()
    copy_sqlite(shop.db.path, tmp_path / "edge.db")
    lost, lost_issue = failed_refund()
    shop.stripe.reject("POST /v1/payment_intents/", 400)
    ok(resolve(platform(shop), issue, "paid"))
    until(lambda: "not noted at the provider" in shop.logs())
    shop.stripe.recover()
    for each in (issue, lost_issue):
        ok(resolve(platform(shop), each, "paid"))
    shop.edge.kill()
    copy_sqlite(tmp_path / "edge.db", shop.db.path)
    hide_loss(shop)
    shop.edge.start()

    refused(resolve(platform(shop), issue, "refund"), 409, "CONFLICT")
    shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown")
    assert (balance(known), issues(known)) == ({"refunded": issue["amount"]}, [])
    assert [shop.stripe.returned(order.payment) for order in (known, lost)] == [0, 0]
    for request in shop.stripe.requests:
        stripe_types.check_request(*request)


def test_dev_sells_again_from_a_restored_directory(run_cluster, tmp_path):
    port = free_port()
    public, flags = Client(f"http://127.0.0.1:{port}"), ("--http-port", port)
    with run_cluster(flags=flags) as dev:
        until(lambda: public.url in dev.log.read_text())
        lines = (dev.directory / "credentials.env").read_text().splitlines()
        gateway = public.bearer(dict(line.split("=", 1) for line in lines)["SEATGRID_API_KEY"])
        hold = partial(gateway.post, "trips/coach-101/holds")
        shows = ok(public.get("shows"))
        ok(hold(seats=["1A"]), 201)
        dev.cli("backup", "create", tmp_path / "backup", "--max-rate", 0)
        ok(hold(seats=["1B"]), 201)

        restore_cluster(dev, tmp_path / "backup", flags=flags)
        until(lambda: dev.log.read_text().count(f"{public.url}/swagger") == 2)
        reopen(dev)
        ok(until(lambda: hold(seats=["1B"]), lambda it: it.status_code != 503), 201)
        refused(hold(seats=["1A"]), 409, "SEAT_TAKEN")
        assert ok(public.get("shows")) == shows


def test_an_edge_sells_nothing_on_a_new_cluster_until_it_is_accepted(run_cluster, run_shop):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        order = Order(shop).buy()
        await_idle(shop)
        until(lambda: shop.db.query("SELECT 1 FROM cluster_history WHERE first_cluster_uid <> ''"))
        cluster.stop()
        shutil.rmtree(cluster.directory / "node-1")
        cluster.start()
        hold = partial(shop.inventory(order.show).post, "holds", seats=["1A"])
        assert hold().status_code >= 503

        shop.edge.restart()
        assert "saga reconcile --after-restore" in shop.public.get("/readyz").text
        refused(hold(), 503, "UNAVAILABLE")

        shop.edge.kill()
        shop.cli("saga", "reconcile", "--after-restore")
        shop.edge.start()
        until(lambda: shop.public.get("/readyz").is_success)
        order.assert_booked()


def test_an_api_key_can_bind_its_requests_to_a_history(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        trip = shop.inventory(shop.show())
        cluster.cli("backup", "create", tmp_path / "backup")
        holds = f"{trip.path}/holds"
        first = trip.get("seats").headers["Seatgrid-History"]
        bound = partial(trip.gateway.header, "Seatgrid-History")
        ok(bound(first).post(holds, seats=["1A"]), 201)
        refused(bound("first").post(holds, seats=["2A"]), 400, "VALIDATION_ERROR")

        restore_cluster(cluster, tmp_path / "backup")
        await_reconciled(shop)
        refusal = bound(first).post(holds, seats=["1A"])
        refused(refusal, 409, "HISTORY_CHANGED")
        second = refusal.headers["Seatgrid-History"]
        assert int(second) > int(first)
        ok(bound(second).get(trip.path))
        refused(bound(str(int(second) + 1)).get(trip.path), 503, "UNAVAILABLE")

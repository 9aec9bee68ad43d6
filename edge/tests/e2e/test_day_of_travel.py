"""A trip under way, across crashes and a restore of the cluster."""

import json

import pytest

from harness.client import ok
from harness.crashes import crash_at, recover, run_until
from harness.order import await_idle, await_saga
from harness.restore import await_followed, reopen, restore_cluster
from harness.shop import PRICES, stops
from harness.tickets import Purchase, org_show, text_of
from harness.waiting import from_now, until, until_equal

SANDBOX = {"provider": "sandbox"}
SEATS = ["1A", "1B", "1C", "1D"]


def sold_and_moved(shop, *hours):
    """A purchase on a trip whose stops then get these times."""
    sale = Purchase(shop, org_show(shop, stops=stops(1, 2, 3)), "1A")
    ok(shop.inventory(sale.show).post("update", stops=stops(*hours)))
    until(lambda: ok(sale.user.get(sale.path))["departs_at"] < from_now())
    return sale, f"catalog/trips/{sale.show['id']}"


def refunded(sale):
    return ok(sale.user.get(f"payments/{sale.payment['id']}"))["refunded_amount"]


def issues(shop):
    return [it["kind"] for it in ok(shop.shared_org.owner.get("operator/payment-issues"))]


def test_a_trip_that_never_came_is_refunded_once_after_a_crash(new_shop, backend):
    shop = new_shop(backend, payments=SANDBOX)
    sale, path = sold_and_moved(shop, -3, -2, -1)
    staff = shop.shared_org.owner
    assert ok(staff.post(f"{path}/cancel", ran=True))["unrefunded"]["count"] == 1
    with crash_at(shop, "trip_cancelled"):
        staff.post(f"{path}/cancel", not_departed=True)
    sale.user.await_status(f"payments/{sale.payment['id']}", "refunded")
    assert "unrefunded" not in ok(staff.post(f"{path}/cancel", not_departed=True))
    await_saga(shop)
    assert (refunded(sale), issues(shop)) == (sale.amount, [])


def test_a_swap_keeps_its_prices_after_a_crash_and_a_downgrade_uses_them(new_shop, backend):
    shop = new_shop(backend, payments=SANDBOX)
    staff = shop.shared_org.owner
    prices = [{"amount": 2000}, {"zone": "First", "amount": 3500}]
    show = org_show(shop, prices=prices, stops=stops(1, 2, 3))
    sale = Purchase(shop, show, "9A")
    layout = {"name": "Van", "zones": [{"name": "Standard"}], "rows": [SEATS]}
    bus = ok(staff.post("operator/buses", plate="VAN-1", layout=layout), 201)
    swap = {"bus_id": bus["id"], "zone_mapping": {"First": "Standard"}, "force": True}
    with crash_at(shop, "layout_swapped"):
        staff.post(f"catalog/trips/{show['id']}/vehicle", prices=[{"amount": 1500}], **swap)
    disruption = until(lambda: ok(sale.user.get(sale.path)).get("disruption"))
    assert disruption["refund_due"] == 2000
    assert Purchase(shop, show, "1D").amount == 1500


def test_a_shortened_ride_is_refunded_once_after_a_crash(new_shop, backend):
    shop = new_shop(backend, payments=SANDBOX)
    sale, _ = sold_and_moved(shop, -1, 1, 2)
    half = sale.amount // 2
    names = [stop["name"] for stop in sale.show["stops"]]
    await_saga(shop)
    shop.edge.kill()
    shop.other_edge.kill()
    trip = sale.show["trip_id"]
    shop.cluster.cli("trip", "update", trip, "--stops", ",".join(names[:2]), "--shorten-rides")
    run_until(shop, "cancellation_announced")
    recover(shop)
    booking = ok(sale.user.get(sale.path))
    assert (booking["status"], booking["booked_to_stop"]) == ("confirmed", names[2])
    assert (booking["disruption"]["refund_due"], refunded(sale)) == (half, 0)

    # The arrival that was booked has passed too.
    booked = shop.db.query("SELECT ride FROM bookings WHERE id = ?", sale.id)[0]["ride"]
    ride = json.loads(booked)
    ride["disruption"]["booked"]["ends_at"] = from_now(hours=-1)
    shop.db.query("UPDATE bookings SET ride = ? WHERE id = ?", json.dumps(ride), sale.id)
    ok(shop.inventory(sale.show).post("update", stops=stops(-3, -2, -1)[:2]))
    until_equal(lambda: refunded(sale), half)
    await_saga(shop)
    assert shop.cli("saga", "reconcile") == {"checked": 1, "repaired": [], "unresolved": []}
    assert (refunded(sale), issues(shop)) == (half, [])


def test_reconciliation_repeats_what_a_cluster_restore_has_lost(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=SANDBOX) as shop:
        staff = shop.shared_org.owner
        (short, ended), (late, delayed) = (sold_and_moved(shop, -1, 1, 2) for _ in range(2))
        missed, cancelled = sold_and_moved(shop, -3, -2, -1)
        cluster.cli("backup", "create", tmp_path / "backup")
        ok(staff.post(f"{ended}/end", last_stop=1))
        ok(staff.post(f"{delayed}/progress", departed_stops=0))
        ok(staff.post(f"{cancelled}/cancel", not_departed=True))
        await_followed(shop)
        await_idle(shop)
        shop.edge.kill()
        restore_cluster(cluster, tmp_path / "backup")

        report = shop.cli("saga", "reconcile", "--after-restore", status=None)
        assert report["unresolved"] == []
        reopen(cluster)
        shop.edge.start()
        await_saga(shop)
        sales = short, late, missed
        progress = [ok(shop.inventory(it.show).get("seats"))["progress"] for it in sales]
        assert [it["departed_stops"] for it in progress] == [1, 0, 0]
        (booking,) = ok(shop.inventory(short.show).get("manifest"))["bookings"]
        assert (booking["to_stop"], booking["seats"]) == (1, ["1A"])
        assert ([refunded(it) for it in sales], issues(shop)) == ([0, 0, missed.amount], [])
        assert ok(short.user.get(short.path))["disruption"]["refund_due"] == short.amount // 2
        assert "booked from Central to Coast" in text_of(short.pdf())


@pytest.mark.parametrize("sold", ["before", "after"])
def test_a_cluster_restore_keeps_displaced_passengers(run_cluster, run_shop, tmp_path, sold):
    def coach(*seats):
        return {"name": "Coach", "zones": [{"name": "Standard"}], "rows": [list(seats)]}

    with run_cluster() as cluster, run_shop(cluster=cluster, payments=SANDBOX) as shop:
        show, cancelled = (org_show(shop, prices=PRICES[:1], layout=coach(*SEATS)) for _ in "ab")
        standing_by = Purchase(shop, cancelled, "1A")
        if sold == "after":
            cluster.cli("backup", "create", tmp_path / "backup")
        party, single = Purchase(shop, show, *SEATS[:3]), Purchase(shop, show, SEATS[3])
        if sold == "before":
            cluster.cli("backup", "create", tmp_path / "backup")
        ok(shop.inventory(show).post("update", layout=coach(*SEATS[:2]), displace=True))
        ok(shop.inventory(cancelled).post("cancel", displace=True))
        sales = party, single, standing_by
        until(lambda: all("disruption" in ok(it.user.get(it.path)) for it in (party, standing_by)))
        await_followed(shop)
        await_idle(shop)
        shop.edge.kill()
        restore_cluster(cluster, tmp_path / "backup")

        report = shop.cli("saga", "reconcile", "--after-restore")
        assert (report["unresolved"], report.get("refunded")) == ([], None)
        reopen(cluster)
        shop.edge.start()
        await_saga(shop)
        tickets = [ticket for it in sales for ticket in it.tickets()["tickets"]]
        assert sorted(it["seat"] or "" for it in tickets) == ["", "", "", *SEATS[:2]]
        assert [refunded(it) for it in sales] == [0, 0, 0]
        assert "No seat yet" in text_of(standing_by.pdf())

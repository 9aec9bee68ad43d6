"""Returns, exchanges and goodwill that a restore of the database has lost."""

import pytest

from harness.client import ok, refused
from harness.counter import sold
from harness.journey import Journey
from harness.order import await_saga
from harness.payments import announce, await_issue, issues, last_mail, resolve
from harness.receivers import body_of
from harness.restore import await_followed, hide_loss, lost, reopen, restore_cluster
from harness.sale import FARE, Sale, show_at
from harness.tickets import org_show
from harness.waiting import until_equal

FEE = 200


def reconcile(shop):
    report = shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown")
    assert report["unresolved"] == []
    return report


def undo_lost_sales(shop):
    """Refunds and frees all that reconciliation leaves to staff. Returns the issues."""
    shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown", status=1)
    found = shop.cli("saga", "list")["issues"]
    for issue in found:
        resolution = "release" if issue["kind"] == "unknown_booking" else "refund"
        shop.cli("saga", "resolve", issue["id"], "--as", resolution)
    reconcile(shop)
    return found


def resume(shop):
    shop.edge.start()
    await_followed(shop)
    await_saga(shop)


def grant(sale, amount, key=None):
    staff = sale.shop.shared_org.owner.keyed(key)
    return staff.post(f"operator/bookings/{sale.id}/refunds", amount=amount)


def outcome(sale):
    """The numbers of the live tickets, and what the provider has refunded."""
    await_saga(sale.shop)
    order = ok(sale.user.get(f"orders/{sale.id}"))
    refunded = sum(sale.shop.stripe.refunds(sale.payment))
    assert sum(it["amount"] for it in order["refunds"] if it["state"] == "refunded") == refunded
    assert issues(sale, sale.shop.shared_org.owner) == []
    live = [it["id"] for it in order["tickets"] if it["state"] != "void"]
    return [int(it.partition(".")[2]) for it in live], refunded


@pytest.mark.parametrize(
    ("database", "restored"),
    [
        ("sqlite", "database"),
        ("postgres", "database"),
        ("sqlite", "database, unnoticed"),
        ("sqlite", "both"),
    ],
)
def test_returns_and_goodwill_are_recovered(run_cluster, run_shop, tmp_path, database, restored):
    with run_cluster() as cluster, run_shop(database, cluster=cluster) as shop:
        ok(shop.shared_org.owner.put("operator/refund-policy", fee=FEE))
        returned, granted, whole = Sale(shop, zone="Floor", quantity=3), Sale(shop), Sale(shop)
        with lost(shop, tmp_path):
            cluster.cli("backup", "create", tmp_path / "backup")
            ok(returned.give_back(1))
            # Their journal needs several metadata values.
            for number in range(8):
                ok(grant(granted, 50, f"key-{number}"))
            ok(grant(whole, 3 * FARE))
        if restored == "both":
            restore_cluster(cluster, tmp_path / "backup")
        if "unnoticed" in restored:
            hide_loss(shop)
        else:
            reconcile(shop)
        if restored == "both":
            reopen(cluster)
        resume(shop)

        assert outcome(returned) == ([2, 3], FARE - FEE)
        assert shop.inventory(returned.show).totals()["sold"] == 2
        assert "13.00" in last_mail(returned)
        refused(grant(granted, 50, "key-3"), 409, "CONFLICT")
        ok(grant(granted, 100))
        ok(granted.give_back(1))
        assert outcome(granted) == ([2, 3], 500 + FARE - FEE)
        reconcile(shop)
        assert outcome(whole) == ([1, 2, 3], 3 * FARE)


@pytest.mark.parametrize("both", [False, True])
def test_a_return_is_recovered_with_a_lost_capture_or_trip_cancellation(
    run_cluster, run_shop, tmp_path, both
):
    with run_cluster() as cluster, run_shop("sqlite", cluster=cluster) as shop:
        ok(shop.shared_org.owner.put("operator/refund-policy", fee=FEE))
        show, cancelled = show_at(shop, FARE), Sale(shop)
        ride = {"show_id": show["id"], "seats": ["1A", "1B", "1C"]}
        paying = Journey(shop, [show], rides=[ride]).begin()
        with lost(shop, tmp_path):
            cluster.cli("backup", "create", tmp_path / "backup")
            paying.capture().webhook()
            await_saga(shop)
            ok(paying.user.post(f"bookings/{paying.id}/returns", tickets=[f"{paying.id}.1"]))
            ok(grant(paying, 100))
            ok(cancelled.give_back(1))
            ok(shop.inventory(cancelled.show).post("cancel"))
            cancelled.user.await_status(cancelled.path, "cancelled")
        if both:
            restore_cluster(cluster, tmp_path / "backup")
        reconcile(shop)
        if both:
            reopen(cluster)
        resume(shop)

        assert outcome(paying) == ([2, 3], FARE - FEE + 100)
        assert shop.inventory(show).taken() == {"1B": "sold", "1C": "sold"}
        assert outcome(cancelled) == ([], 3 * FARE - FEE)


def test_staff_refund_a_lost_exchange_and_release_its_places(new_shop, tmp_path):
    shop = new_shop()
    shows = [show_at(shop, price) for price in (FARE - 500, FARE, FARE + 500, FARE)]
    sales = [Sale(shop) for _ in shows]
    # The backup has the start of this one.
    ok(sales[3].exchange(1, shows[3]), 201)
    free, kept = show_at(shop, 0), Sale(shop, seats=["1A", "1B"])
    ok(kept.confirm(ok(kept.exchange(1, free), 201)))
    with lost(shop, tmp_path):
        ok(kept.give_back(2))
        new = [ok(sale.exchange(1, show), 201) for sale, show in zip(sales, shows, strict=True)]
        surcharge = sales[2].capture(new[2])
        for sale, booking in zip(sales, new, strict=True):
            ok(sale.confirm(booking))
    found = undo_lost_sales(shop)
    resume(shop)

    for sale, show, booking in zip(sales, shows, new, strict=True):
        assert outcome(sale) == ([2, 3], FARE)
        assert shop.inventory(show).taken() == {}
        assert booking["id"] in str(found)
        mails = [" ".join(body_of(it).split()) for it in shop.mail.to(sale.user.email)]
        assert any("its new tickets are not valid" in mail for mail in mails)
    assert shop.stripe.refunds(surcharge) == [500]
    assert outcome(kept) == ([1], 2 * FARE)
    assert shop.inventory(free).taken() == {"5A": "sold"}


def split_show(shop):
    """The only ride left changes from 1A to 1B."""
    layout = {"name": "Taxi", "zones": [{"name": "Standard"}], "rows": [["1A", "1B"]]}
    show = org_show(shop, prices=[{"amount": FARE}], layout=layout)
    shop.inventory(show).book("1A", from_stop=1, to_stop=2)
    shop.inventory(show).book("1B", from_stop=0, to_stop=1)
    return show


def test_every_segment_of_a_lost_split_ride_is_free_again(new_shop, tmp_path):
    shop = new_shop()
    ok(shop.shared_org.owner.put("operator/refund-policy", fee=FEE))
    returned = Sale(shop, show=split_show(shop), quantity=1, split_seats=True)
    exchanged, show = Sale(shop), split_show(shop)
    with lost(shop, tmp_path):
        ok(returned.give_back(1))
        body = {"tickets": [f"{exchanged.id}.1"], "show_id": show["id"], "split_seats": True}
        new = ok(exchanged.user.post(f"{exchanged.path}/exchanges", **body), 201)
        assert ok(exchanged.confirm(new))["seat_changes"]
    assert len(undo_lost_sales(shop)) == 2
    resume(shop)

    assert outcome(returned) == ([], FARE - FEE)
    assert outcome(exchanged) == ([2, 3], FARE)
    for free in (returned.show, show):
        assert ok(shop.user().reserve(free, quantity=1, split_seats=True), 201)["seat_changes"]


def test_more_decisions_than_one_journal_holds_are_recovered(new_shop, tmp_path):
    shop = new_shop()
    ok(shop.shared_org.owner.put("operator/refund-policy", fee=FEE))
    sale = Sale(shop)
    with lost(shop, tmp_path):
        ok(sale.give_back(1))
        for number in range(80):
            ok(grant(sale, 10, f"key-{number}"))
        ok(sale.give_back(2))
    reconcile(shop)
    resume(shop)

    assert outcome(sale) == ([3], 2 * (FARE - FEE) + 800)


def test_the_issue_of_a_failed_refund_names_its_lost_replacement(new_shop, tmp_path):
    shop = new_shop()
    sale, staff = Sale(shop), shop.shared_org.owner
    with lost(shop, tmp_path):
        ok(sale.give_back(1))
        await_saga(shop)
        announce(shop, "refund.updated", shop.stripe.change_refund(sale.payment, status="failed"))
        await_issue(sale, "refund_failed", staff)
        shop.stripe.refund(sale.payment, amount=FARE)
        replacement = shop.stripe.change_refund(sale.payment)
        announce(shop, "refund.updated", replacement)
    report = shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown", status=1)
    [line] = report["unresolved"]
    assert f"also got 15.00 EUR in the provider's dashboard ({replacement['id']})" in line
    resume(shop)

    ok(resolve(staff, await_issue(sale, "refund_failed", staff), "withhold"))
    reconcile(shop)
    assert shop.stripe.returned(sale.payment) == FARE


def test_goodwill_is_refused_until_the_earlier_refunds_can_be_read(new_shop, tmp_path):
    shop = new_shop()
    sale = Sale(shop)
    with lost(shop, tmp_path):
        ok(grant(sale, 500))
    hide_loss(shop)
    shop.stripe.stalling = "GET /v1/"
    shop.edge.start()
    refused(grant(sale, 500), 503, "UNAVAILABLE")
    shop.stripe.recover()
    ok(grant(sale, 500))
    assert outcome(sale) == ([1, 2, 3], 1000)


def test_a_return_whose_journal_is_read_late_keeps_its_fee(new_shop, tmp_path):
    shop = new_shop()
    staff = shop.shared_org.owner
    ok(staff.put("operator/refund-policy", fee=FEE))
    sale = Sale(shop)
    with lost(shop, tmp_path):
        ok(sale.give_back(1))
    hide_loss(shop)
    shop.stripe.stalling = "GET /v1/"
    shop.edge.start()
    until_equal(lambda: ok(sale.user.get(sale.path))["seats"], ["1B", "1C"])
    shop.stripe.recover()
    assert await_issue(sale, "lost_action", staff)["amount"] == FEE
    await_saga(shop)
    assert shop.stripe.refunds(sale.payment) == [FARE - FEE]


def test_a_payout_that_may_be_lost_is_refused_before_the_cash_is_handed_over(new_shop, tmp_path):
    shop = new_shop()
    staff = shop.shared_org.owner
    sale = sold(staff, org_show(shop), "1A")
    order, amount = sale["id"], sale["amount"]
    with lost(shop, tmp_path):
        ok(staff.post(f"operator/bookings/{order}/returns", tickets=[f"{order}.1"]))
        ok(staff.post("operator/counter/payouts", order_id=order, amount=amount))
    shop.cli("saga", "reconcile", "--after-restore", status=1)
    resume(shop)

    check = f"operator/counter/payouts/{order}"
    assert refused(staff.get(check), 409, "CONFLICT")["issue_kind"] == "lost_action"
    [issue] = ok(staff.get("operator/payment-issues"))
    assert issue["balance"] == {"paid": amount, "refunded": 0, "owed": amount, "kept": 0}
    ok(resolve(staff, issue, "refund"))
    assert ok(staff.get(check))["amount"] == amount


def test_lost_goodwill_without_a_journal_voids_no_ticket(new_shop, tmp_path):
    shop = new_shop()
    sale = Sale(shop)
    with lost(shop, tmp_path):
        ok(grant(sale, 3 * FARE))
    shop.stripe.change_refund(sale.payment, metadata={"seatgrid_deployment": "any"})
    shop.cli("saga", "reconcile", "--after-restore", "--refund-unknown", status=1)
    resume(shop)

    assert await_issue(sale, "overpaid", shop.shared_org.owner)["amount"] == 3 * FARE
    refused(grant(sale, 500), 409, "CONFLICT")
    sale.assert_left(["1A", "1B", "1C"], 3 * FARE)

"""Returns, seat changes and exchanges across crashes and a restore, against the Stripe emulator."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import quote

import pytest

from harness.client import invalid, ok, refused
from harness.crashes import crash_at, recover, stopped_at
from harness.fleet import Fleet, day
from harness.order import await_saga
from harness.payments import announce, await_issue, issues, last_mail
from harness.restore import await_followed, reopen_when_reconciled, restore_cluster
from harness.sale import FARE, Sale, show_at
from harness.shop import Shop, address
from harness.waiting import until

SAGA = {"step_timeout_ms": 3000, "max_retries": 6}


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def backend(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def shop(run_cluster: Callable, run_shop: Callable, backend: str) -> Iterator[Shop]:
    with run_cluster() as cluster, run_shop(backend, cluster=cluster, saga=SAGA) as shop:
        yield shop
        await_saga(shop)
        assert shop.cli("saga", "reconcile")["repaired"] == []


def test_a_return_survives_a_crash_and_outside_changes_before_its_seat_is_free(shop: Shop) -> None:
    sale = Sale(shop)
    with stopped_at(shop, "return_recorded"):
        sale.give_back(1)
    shop.cluster.cli("cancel", sale.show["trip_id"], sale.id, "1B")
    shop.cluster.cli("swap", sale.show["trip_id"], sale.id, "--give", "1C", "--take", "4D")
    recover(shop)
    ok(sale.give_back(1))
    sale.assert_left(["4D"], 2 * FARE)
    assert [it["id"] for it in ok(sale.user.get(f"{sale.path}/tickets"))["tickets"]] == [
        f"{sale.id}.3"
    ]


def test_a_standing_place_is_freed_once(shop: Shop) -> None:
    sale = Sale(shop, zone="Floor", quantity=3)
    with crash_at(shop, "surplus_released"):
        sale.give_back(2)
    sale.assert_left([], FARE)
    assert shop.inventory(sale.show).totals()["sold"] == 2


def test_a_ticket_follows_its_seat_after_a_crash(shop: Shop) -> None:
    sale = Sale(shop)
    assert invalid(sale.move(1, "9A"))["field"] == "seat"
    with crash_at(shop, "seat_swapped"):
        sale.move(1, "3A")
    sale.assert_left(["3A", "1B", "1C"], 0)
    assert ok(sale.move(1, "3A"))["seats"] == ["3A", "1B", "1C"]


def test_a_retry_sends_no_second_goodwill(shop: Shop) -> None:
    sale, staff = Sale(shop), shop.shared_org.owner.keyed()
    with crash_at(shop, "goodwill_recorded"):
        staff.post(f"operator/{sale.path}/refunds", amount=700)
    # Lets the crashed request's claim on its key expire.
    shop.db.query("DELETE FROM idempotency_keys")
    refused(staff.post(f"operator/{sale.path}/refunds", amount=700), 409, "CONFLICT")
    sale.assert_left(["1A", "1B", "1C"], 700)


def test_an_exchange_that_crashes_at_every_step_happens_once(shop: Shop) -> None:
    sale, later = Sale(shop), show_at(shop, FARE + 500)
    for point in ("exchange_held", "exchange_recorded"):
        with crash_at(shop, point):
            sale.exchange(2, later)
        sale.assert_left(["1A", "1B", "1C"], 0)
    new = ok(sale.exchange(2, later), 201)
    surcharge = sale.capture(new)
    with stopped_at(shop, "seats_confirmed"):
        sale.confirm(new)
    states = shop.db.query("SELECT state FROM tickets WHERE order_id = ?", sale.id)
    assert [ticket["state"] for ticket in states] == ["valid"] * 3
    recover(shop)
    sale.assert_left(["1A", "1C"], 0)
    assert shop.inventory(later).taken() == {"5A": "sold"}
    assert (shop.stripe.intent(surcharge)["amount"], shop.stripe.refunds(surcharge)) == (500, [])


def test_an_exchange_that_crashes_after_its_tickets_are_issued_is_not_repeated(shop: Shop) -> None:
    sale, later = Sale(shop), show_at(shop, FARE)
    new = ok(sale.exchange(2, later), 201)
    with crash_at(shop, "booking_confirmed"):
        sale.confirm(new)
    assert ok(sale.confirm(new))["seats"] == ["5A"]
    sale.assert_left(["1A", "1C"], 0)
    assert shop.inventory(later).taken() == {"5A": "sold"}


def test_locked_tickets_are_neither_admitted_nor_returned(shop: Shop) -> None:
    sale, later, staff = Sale(shop), show_at(shop, FARE), shop.shared_org.owner
    codes = [it["code"] for it in ok(sale.user.get(f"{sale.path}/tickets"))["tickets"]]
    new = ok(sale.exchange(1, later), 201)
    with stopped_at(shop, "exchange_locked"):
        sale.confirm(new)
    shop.db.query("UPDATE jobs SET run_at = ? WHERE kind = 'confirm_booking'", 2**50)
    shop.edge.start()
    refused(staff.post("operator/check-ins", code=codes[0], any_time=True), 409, "CONFLICT")
    refused(sale.give_back(1), 409, "CONFLICT")
    refused(sale.user.post(f"exchanges/{new['id']}/cancel"), 409, "CONFLICT")
    ok(staff.post("operator/check-ins", code=codes[1], any_time=True))
    shop.edge.kill()
    shop.db.query("UPDATE jobs SET run_at = 0 WHERE kind = 'confirm_booking'")
    recover(shop)
    sale.assert_left(["1B", "1C"], 0)
    assert shop.inventory(later).taken() == {"5A": "sold"}


def test_an_exchange_that_is_renewed_survives_a_crash(shop: Shop) -> None:
    sale, later = Sale(shop), show_at(shop, FARE)
    new = ok(sale.exchange(1, later), 201)
    ok(sale.move(3, "6A"))
    with crash_at(shop, "exchange_renewed"):
        sale.confirm(new)
    sale.assert_left(["1B", "6A"], 0)
    assert ok(sale.confirm(new))["seats"] == ["5A"]
    assert shop.inventory(later).taken() == {"5A": "sold"}


def test_an_exchange_of_an_earlier_release_is_completed(shop: Shop) -> None:
    """Its new places are a plain hold, and its row lacks the newer fields."""
    sale, later = Sale(shop), show_at(shop, FARE + 500)
    new = ok(sale.exchange(2, later), 201)
    shop.cluster.cli("bundle", "release", later["trip_id"], new["id"])
    [row] = shop.db.query("SELECT user_id, exchange FROM bookings WHERE id = ?", new["id"])
    path = f"trips/{quote(later['trip_id'], safe='')}/holds"
    hold = ok(shop.gateway.post(path, seats=["5A"], buyer_id=row["user_id"]), 201)["hold_id"]
    newer = {"is_on_board", "was_reviewed", "has_locked_tickets", "is_rebooking", "was_connected"}
    fields = {name: it for name, it in json.loads(row["exchange"]).items() if name not in newer}
    update = "UPDATE bookings SET hold_id = ?, exchange = ? WHERE id = ?"
    shop.db.query(update, hold, json.dumps(fields), new["id"])
    surcharge = sale.capture(new)
    with crash_at(shop, "seats_confirmed"):
        sale.confirm(new)
    sale.assert_left(["1A", "1C"], 0)
    assert shop.inventory(later).taken() == {"5A": "sold"}
    assert (ok(sale.confirm(new))["status"], shop.stripe.refunds(surcharge)) == ("confirmed", [])


def test_cash_for_an_exchange_is_recorded_once(shop: Shop) -> None:
    sale, staff = Sale(shop), shop.shared_org.staff("support")
    new = ok(sale.exchange(1, show_at(shop, FARE + 500)), 201)
    path = f"operator/exchanges/{new['id']}/complete"
    refused(staff.post(path, settlement="waive"), 403, "FORBIDDEN")
    overriding = {"tickets": [f"{sale.id}.2"], "override_policy": True}
    refused(staff.post(f"operator/{sale.path}/returns", **overriding), 403, "FORBIDDEN")
    with crash_at(shop, "exchange_accepted"):
        staff.post(path, settlement="cash")
    sale.assert_left(["1B", "1C"], 0)
    assert ok(staff.post(path, settlement="cash"))["status"] == "confirmed"
    entries = shop.db.query("SELECT amount FROM counter_entries WHERE order_id = ?", sale.id)
    assert [entry["amount"] for entry in entries] == [500]


def test_a_guest_is_not_charged_less_than_the_providers_minimum(shop: Shop) -> None:
    ok(shop.shared_org.owner.put("orgs/current", guest_checkout=True))
    later = show_at(shop, FARE + 30)
    guest = shop.public.post("auth/guests", show_id=later["id"], email=address(), full_name="Guest")
    sale = Sale(shop, shop.signed_in(ok(guest, 201)))
    assert later["id"] in [it["show_id"] for it in ok(sale.user.get(f"{sale.path}/alternatives"))]
    assert ok(sale.confirm(ok(sale.exchange(1, later), 201)))["amount"] == FARE
    ok(sale.give_back(2))
    sale.assert_left(["1C"], FARE)


def test_a_difference_below_the_minimum_is_waived_if_staff_start_the_exchange(shop: Shop) -> None:
    sale, later = Sale(shop), show_at(shop, FARE + 30)
    body = {"tickets": [f"{sale.id}.1"], "show_id": later["id"]}
    new = ok(shop.shared_org.owner.post(f"operator/{sale.path}/exchanges", **body), 201)
    assert new["exchange"]["amount_due"] == 0
    assert ok(sale.confirm(new))["amount"] == FARE


def test_an_outside_refund_of_an_exchange_fee_is_goodwill(shop: Shop) -> None:
    fleet = Fleet(shop.org().owner)
    schedule = fleet.schedule(fleet.schedule_body(last_day=day(3), prices=[{"amount": 10_000}]))
    policy = f"operator/schedules/{schedule['id']}/refund-policy"
    ok(fleet.staff.put(policy, refundable=False, exchange_fee=100))
    first, second = fleet.trips()
    sale = Sale(shop, show=first, seats=["1A"])
    new = ok(sale.exchange(1, second), 201)
    fee = sale.capture(new)
    ok(sale.confirm(new))
    shop.stripe.refund(fee, amount=100)
    shop.stripe.deliver(shop.edge, shop.stripe.event(fee))
    await_saga(shop)
    order = ok(sale.user.get(f"orders/{sale.id}"))
    assert [it["other_returns"] for it in order["payments"]] == [0, 100]
    assert [it["state"] for it in order["tickets"]].count("valid") == 1
    assert (shop.stripe.refunds(sale.payment), issues(sale, fleet.staff)) == ([], [])


def test_goodwill_is_sent_after_a_partial_chargeback_and_within_what_is_left(shop: Shop) -> None:
    sale, staff = Sale(shop), shop.shared_org.owner
    announce(shop, "charge.dispute.closed", shop.stripe.dispute(sale.payment, "lost", amount=FARE))
    await_issue(sale, "partial_chargeback", staff)
    path = f"operator/{sale.path}/refunds"
    assert "only 30.00 EUR is left" in staff.keyed().post(path, amount=2 * FARE + 1).text
    ok(staff.keyed().post(path, amount=500))
    sale.assert_left(["1A", "1B", "1C"], 500)
    assert "We refunded 5.00 EUR" in last_mail(sale)
    assert "given up" not in last_mail(sale)
    issue = await_issue(sale, "partial_chargeback", staff)
    ok(staff.post(f"operator/payment-issues/{issue['id']}/resolve", resolution="dismiss"))


def test_the_exchange_message_says_what_the_buyer_has_paid(shop: Shop) -> None:
    fleet = Fleet(shop.org().owner)
    schedule = fleet.schedule(fleet.schedule_body(last_day=day(3), prices=[{"amount": FARE}]))
    ok(fleet.staff.put(f"operator/schedules/{schedule['id']}/refund-policy", exchange_fee=100))
    first, second = fleet.trips()
    sale = Sale(shop, show=first, seats=["1A"])
    exchange = ok(sale.exchange(1, second), 201)
    sale.capture(exchange)
    ok(sale.confirm(exchange))
    [mail] = until(
        lambda: [it for it in shop.mail.to(sale.user.email) if "exchanged" in it["Subject"]]
    )
    text = "You have paid 1.00 EUR for the exchange. This takes into account a fee of 1.00 EUR."
    assert all(text in mail.get_body((kind,)).get_content() for kind in ("plain", "html"))


def test_a_restored_cluster_gets_the_changes_again(shop: Shop, tmp_path: Path) -> None:
    sale, later = Sale(shop), show_at(shop, FARE - 400)
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    ok(sale.give_back(1))
    ok(sale.confirm(ok(sale.exchange(2, later), 201)))
    ok(sale.move(3, "6A"))
    sale.assert_left(["6A"], FARE + 400)
    await_followed(shop)
    restore_cluster(shop.cluster, tmp_path / "backup")
    reopen_when_reconciled(shop)
    sale.assert_left(["6A"], FARE + 400)
    assert shop.inventory(later).taken() == {"5A": "sold"}

"""Orders with their tickets, payments and refunds, against a real provider's ledger."""

import re
import sqlite3
from contextlib import closing
from threading import Timer

import pytest

from harness.client import ok, refused
from harness.journey import org_show
from harness.order import Order, await_saga
from harness.shop import standing
from harness.waiting import until, until_equal


def buy(shop, show, *seats, **fields):
    user = shop.user()
    booking = ok(user.reserve(show, *seats, **fields), 201)
    payment = ok(user.pay(booking), 201)
    shop.stripe.capture(payment)
    assert user.post(f"bookings/{booking['id']}/confirm").is_success
    return user, booking["id"], payment


def test_order_is_found_by_its_reference_as_dictated(shop):
    order = Order(shop).buy()
    reference = ok(order.user.get(order.path))["order_reference"]
    assert re.fullmatch("[0-9A-Z]{4}-[0-9A-Z]{4}", reference)
    assert reference in shop.mail.wait(order.user.email).get_body(["plain"]).get_content()
    dictated = reference.lower().replace("-", " ").replace("0", "o")
    found = ok(order.user.get(f"orders/{dictated}"))
    assert found["id"] == order.booking["id"]
    assert [(it["seat"], it["state"]) for it in found["tickets"]] == [("1A", "valid")]
    refused(shop.user().get(f"orders/{reference}"), 404, "NOT_FOUND")


def test_each_cancelled_seat_is_refunded_once(shop):
    show = shop.show()
    user, booking, payment = buy(shop, show, "1A", "1B", "2A")
    prices = [ticket["price"] for ticket in ok(user.get(f"orders/{booking}"))["tickets"]]
    for seat in ("1B", "1A"):
        ok(shop.inventory(show).command({"hold_id": booking}, "cancel", seats=[seat]))
    until_equal(lambda: sum(shop.stripe.refunds(payment)), sum(prices[:2]))
    ok(user.post(f"bookings/{booking}/cancel"))
    user.await_status(f"payments/{payment['id']}", "refunded")
    await_saga(shop)
    order = ok(user.get(f"orders/{booking}"))
    assert {ticket["state"] for ticket in order["tickets"]} == {"void"}
    assert sum(refund["amount"] for refund in order["refunds"]) == payment["amount"]
    assert sum(shop.stripe.refunds(payment)) == payment["amount"]


@pytest.mark.parametrize("new_seat", ["2A", "1A"])
def test_cancel_and_swap_seen_together_void_the_cancelled_ticket(new_shop, new_seat):
    shop = new_shop()
    show = shop.show()
    user, booking, _ = buy(shop, show, "1A", "1B")
    shop.edge.stop()
    shop.cluster.cli("cancel", show["trip_id"], booking, "1A")
    shop.cluster.cli("swap", show["trip_id"], booking, "--give=1B", f"--take={new_seat}")
    shop.edge.start()
    [ticket] = ok(user.get(f"bookings/{booking}/tickets"))["tickets"]
    assert (ticket["id"], ticket["seat"]) == (f"{booking}.2", new_seat)


def test_seat_cancelled_under_review_leaves_the_others(shop):
    org = shop.org()
    ok(
        org.owner.put(
            "operator/fraud", rules=[{"name": "All", "when": "true", "decision": "review"}]
        )
    )
    show = org_show(org)
    user, booking, payment = buy(shop, show, "1A", "1B")
    ok(shop.inventory(show).command({"hold_id": booking}, "cancel", seats=["1A"]))
    [review] = ok(org.owner.get("operator/reviews"))
    ok(org.owner.post(f"operator/reviews/{review['id']}/approve"))
    user.await_status(f"bookings/{booking}", "confirmed")
    assert ok(user.get(f"bookings/{booking}"))["seats"] == ["1B"]
    until_equal(lambda: shop.stripe.refunds(payment), [payment["amount"] // 2])


def test_busy_database_does_not_admit_a_cancelled_ticket(sqlite_shop):
    shop, show = sqlite_shop, sqlite_shop.show()
    user, booking, _ = buy(shop, show, "1A", "1B")
    ticket = ok(user.get(f"bookings/{booking}/tickets"))["tickets"][0]
    with closing(sqlite3.connect(shop.db.path, check_same_thread=False)) as database:
        database.execute("BEGIN IMMEDIATE")
        shop.cluster.cli("cancel", show["trip_id"], booking, "1A")
        Timer(2.5, database.rollback).start()
        answer = until(
            lambda: shop.gate.post("check-ins", code=ticket["code"], any_time=True),
            lambda it: it.status_code < 500,
        )
    refused(answer, 410, "TICKET_CANCELLED")


def test_change_offers_no_refund_after_check_in(sqlite_shop):
    shop, show = sqlite_shop, sqlite_shop.show()
    user, booking, _ = buy(shop, show, "1A")
    shop.mail.wait(user.email)
    [ticket] = ok(user.get(f"bookings/{booking}/tickets"))["tickets"]
    ok(shop.gate.post("check-ins", code=ticket["code"], any_time=True))
    ok(shop.inventory(show).command({"hold_id": booking}, "swap", give=["1A"], take=["2A"]))
    text = shop.mail.wait(user.email, 2).get_body(["plain"]).get_content()
    assert "2A (were 1A)" in text
    assert "refund" not in text


def test_group_code_admits_only_the_places_that_are_left(shop):
    org = shop.org()
    ok(org.owner.put("operator/fraud", limits={"unpaid_tickets": 101}))
    trip_id = org.trip_prefix + "group"
    trip = shop.trip(trip_id=trip_id, layout=standing(200), rules={"max_seats_per_hold": 200})
    show = ok(
        shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=[{"amount": 90}]), 201
    )
    user, booking, payment = buy(shop, show, quantity=101)
    [ticket] = ok(user.get(f"bookings/{booking}/tickets"))["tickets"]
    ok(trip.keyed().command({"hold_id": booking}, "cancel", quantity=11))
    admitted = ok(shop.gate.post("check-ins", code=ticket["code"], any_time=True))
    assert (admitted["ticket"]["admits"], admitted["outdated"]) == (90, True)
    refused(shop.gate.post("check-ins", code=ticket["code"], any_time=True), 409, "TICKET_USED")
    until_equal(lambda: shop.stripe.refunds(payment), [990])


def test_backlog_of_one_tenant_does_not_delay_the_jobs_of_another(new_shop, backend):
    shop = new_shop(backend, email={"per_second": 2})
    Order(shop).buy()
    backlog = """WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
        INSERT INTO jobs (id, tenant_id, kind, subject, message, run_at)
        SELECT 'backlog ' || i, 'busy', 'send_email', '', '', 0 FROM n"""
    shop.db.query(backlog)
    until(lambda: shop.db.query("SELECT 1 FROM jobs WHERE tenant_id = 'busy' AND attempts > 0"))
    shop.mail.wait(Order(shop).buy().user.email)
    assert shop.db.query("SELECT 1 FROM jobs WHERE tenant_id = 'busy' AND attempts = 0")

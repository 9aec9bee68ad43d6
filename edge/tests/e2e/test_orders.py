"""Orders with their tickets, payments and refunds, against a real provider's ledger."""

import re

from harness.client import ok, refused
from harness.order import Order, await_saga
from harness.shop import standing
from harness.waiting import until, until_equal


def buy(shop, show, *seats, **fields):
    user = shop.user()
    booking = ok(user.reserve(show, *seats, **fields), 201)
    payment = ok(user.pay(booking), 201)
    shop.stripe.capture(payment)
    ok(user.post(f"bookings/{booking['id']}/confirm"))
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


def test_group_code_admits_only_the_places_that_are_left(shop):
    trip = shop.trip(layout=standing(200), rules={"max_seats_per_hold": 200})
    show = ok(
        shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=[{"amount": 90}]), 201
    )
    user, booking, payment = buy(shop, show, quantity=101)
    [ticket] = ok(user.get(f"bookings/{booking}/tickets"))["tickets"]
    ok(trip.command({"hold_id": booking}, "cancel", quantity=11))
    admitted = ok(shop.gateway.post("check-ins", code=ticket["code"]))
    assert (admitted["ticket"]["admits"], admitted["outdated"]) == (90, True)
    refused(shop.gateway.post("check-ins", code=ticket["code"]), 409, "TICKET_USED")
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

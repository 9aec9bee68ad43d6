"""A buyer gives up tickets that cannot be refunded, and can then delete the account."""

from functools import partial

from harness.client import cause, ok, refused
from harness.order import await_saga
from harness.receivers import body_of
from harness.sale import FARE, Sale
from harness.shop import PASSWORD
from harness.tickets import org_show
from harness.waiting import until


def sale_of(shop, **policy):
    org = shop.org()
    ok(org.owner.put("operator/refund-policy", **policy))
    return org, Sale(shop, show=org_show(shop, org))


def give_up(client, sale, *numbers, prefix="", **guards):
    tickets = [f"{sale.id}.{number}" for number in numbers]
    path = f"{prefix}{sale.path}/returns"
    return client.post(path, tickets=tickets, without_refund=True, **guards)


def offered(sale):
    return [it["may_give_up"] for it in ok(sale.user.get(f"{sale.path}/options"))["tickets"]]


def test_the_seats_go_on_sale_the_codes_are_void_and_no_money_moves(shop):
    org, sale = sale_of(shop, refundable=False)
    codes = [it["code"] for it in ok(sale.user.get(f"{sale.path}/tickets"))["tickets"]]
    erase = partial(sale.user.post, "auth/me/erase", password=PASSWORD)
    assert "give up" in cause(erase(), 409, "CONFLICT")
    refused(sale.give_back(1), 403, "FORBIDDEN")
    refused(give_up(org.owner, sale, 1, prefix="operator/"), 403, "FORBIDDEN")
    refused(give_up(sale.user, sale, 1, 2, if_fee=FARE), 409, "AMOUNT_CHANGED")
    assert offered(sale) == [True] * 3

    ok(give_up(sale.user, sale, 2, if_fee=FARE))
    sale.assert_left(["1A", "1C"], 0)
    until(lambda: any("No money is due" in body_of(it) for it in shop.mail.to(sale.user.email)))
    for _retry in range(2):
        assert ok(give_up(sale.user, sale, 1, 3))["status"] == "cancelled"
    shop.await_taken(sale.show, {})
    await_saga(shop)
    for code in codes:
        refused(shop.gate.post("check-ins", code=code, any_time=True), 410, "TICKET_CANCELLED")
    assert shop.stripe.refunds(sale.payment) == []
    [receipt] = ok(sale.user.get(f"orders/{sale.id}/receipts"))
    assert receipt["total"] == 3 * FARE
    ok(erase(), 202)


def test_a_ticket_that_can_be_refunded_is_not_given_up(sqlite_shop):
    _, sale = sale_of(sqlite_shop, fee=200)
    assert offered(sale) == [False] * 3
    refused(give_up(sale.user, sale, 1), 409, "CONFLICT")
    sale.assert_left(["1A", "1B", "1C"], 0)


def test_the_seat_of_a_passenger_on_board_is_not_sold_again(sqlite_shop):
    org, sale = sale_of(sqlite_shop, refundable=False)
    ok(org.owner.post(f"operator/check-ins/{sale.id}.1", any_time=True))
    assert offered(sale) == [False, True, True]
    refused(give_up(sale.user, sale, 1, 2), 409, "TICKET_USED")
    sale.assert_left(["1A", "1B", "1C"], 0)

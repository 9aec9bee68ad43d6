"""Reads an order's money and its payment issues."""

from collections import Counter

from harness.client import ok
from harness.order import await_saga
from harness.receivers import body_of
from harness.waiting import until


def platform(shop):
    return shop.admin.header("X-Organisation", "default")


def issues(order, staff=None, **query):
    listed = (staff or platform(order.shop)).get("operator/payment-issues", per_page=100, **query)
    return [it for it in ok(listed) if it["transaction_id"] == order.payment["transaction_id"]]


def await_issue(order, kind, staff=None):
    return until(lambda: issues(order, staff), lambda it: [i["kind"] for i in it] == [kind])[0]


def resolve(staff, issue, resolution, **fields):
    path = f"operator/payment-issues/{issue['id']}/resolve"
    return staff.post(path, resolution=resolution, **fields)


def announce(shop, kind, subject):
    """Delivers an event twice, and waits for its effects."""
    for edge in (shop.edge, shop.other_edge):
        shop.stripe.deliver(edge, shop.stripe.event_about(subject, kind))
    await_saga(shop)


def last_mail(order):
    return " ".join(body_of(order.shop.mail.to(order.user.email)[-1]).split())


def balance(order):
    """Checks the order against the provider and its events. Returns where its money is."""
    shop, order_id = order.shop, order.payment["booking_id"]
    await_saga(shop)
    view = ok(order.user.get(f"orders/{order_id}"))
    [payment] = [it for it in view["payments"] if it["id"] == order.payment["id"]]
    sums = Counter(tickets=sum(it["price"] for it in view["tickets"] if it["state"] != "void"))
    for refund in view["refunds"]:
        sums[refund["state"]] += refund["amount"]
    assert sums.total() == payment["amount"]
    sums["other"] = payment["other_returns"]
    returned = shop.stripe.returned(payment) + payment["paid_manually"]
    assert returned == sums["refunded"] + sums["other"]
    logged = Counter()
    for event in shop.db.query("SELECT * FROM order_events WHERE order_id = ?", order_id):
        logged[event["kind"]] += event["amount"]
    assert logged["refunded"] == payment["refunded_amount"] == sums["refunded"]
    assert logged["other_return"] == sums["other"]
    return dict(+sums)

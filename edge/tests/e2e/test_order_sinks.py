"""Sinks whose source is the order event log."""

import json
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest
from standardwebhooks import Webhook

from harness.brokers import Nats
from harness.client import ok, unique
from harness.crashes import crash_at
from harness.receivers import WebhookReceiver
from harness.shop import Shop
from harness.tickets import Purchase, org_show
from harness.waiting import until, until_equal
from test_order_search import SETTINGS
from test_reports import settle

ORDERS = {"source": "orders", "retry_delay_ms": 10, "lease_ms": 1000}


@pytest.fixture
def receiver() -> Iterator[WebhookReceiver]:
    with closing(WebhookReceiver()) as receiver:
        yield receiver


def status(shop: Shop) -> tuple[str, bool, int]:
    [sink] = ok(shop.admin.get("admin/sinks"))
    return sink["state"], sink["lag"] > 0, sink["dead_letters"]


def test_events_outlast_a_pause_a_purge_and_a_crash(
    new_shop: Callable[..., Shop], receiver: WebhookReceiver, backend: str
) -> None:
    shop = new_shop(
        backend,
        edges=2 if backend == "postgres" else 1,
        sinks={"books": ORDERS | {"webhook": receiver.settings}},
        webhook_origins=[receiver.url],
        retention={"order_events_days": 0},
        **SETTINGS,
    )
    receiver.status = lambda _event: 410
    purchase = Purchase(shop, org_show(shop), "1A", "1B")
    unpaid = ok(purchase.user.reserve(purchase.show, "2A"), 201)
    ok(purchase.user.post(f"bookings/{unpaid['id']}/cancel"))
    purchase.refund()
    until_equal(lambda: status(shop), ("paused", True, 0))
    settle(shop)

    receiver.status = lambda event: 422 if event["kind"] == "order.refunded" else 200
    # The purge runs at each start.
    with crash_at(shop, "order_events_sent"):
        shop.admin.post("admin/sinks/books/resume")
    until_equal(lambda: status(shop), ("running", False, 1))
    receiver.status = lambda _event: 200
    ok(shop.admin.post("admin/sinks/books/redeliver"))
    until_equal(lambda: status(shop), ("running", False, 0))

    events = [json.loads(body) for body in dict.fromkeys(receiver.accepted)]
    assert len(receiver.accepted) > len(events)
    reference = ok(purchase.user.get(purchase.path))["order_reference"]
    assert [(it["type"], it["data"]["reference"], it["data"]["amount"]) for it in events] == [
        (f"seatgrid.order.{kind}", reference, 3000)
        for kind in ("paid", "confirmed", "cancelled", "refunded")
    ]
    for body, headers in receiver.requests:
        event = Webhook(receiver.settings["secrets"][0]).verify(body, headers)
        assert event["data"]["id"] == headers["webhook-id"]


def test_an_order_sink_filters_and_leaves_a_feed_sink_unchanged(
    new_shop: Callable[..., Shop], tmp_path: Path
) -> None:
    with closing(Nats(tmp_path)) as nats:
        nats.start()
        nats.create_stream()
        trip = unique("trip")
        feed = {"nats": nats.settings, "trip_prefix": trip}
        sinks = {unique("feed"): feed, "books": feed | ORDERS | {"kinds": ["order.confirmed"]}}
        shop = new_shop(sinks=sinks, **SETTINGS)
        for show in shop.show(), shop.show(trip_id=trip):
            purchase = Purchase(shop, show, "1A")
        last = {"seatgrid.confirmed", "seatgrid.order.confirmed"}
        messages = until(nats.messages, lambda found: last <= {it.subject for it in found})
    events = [json.loads(message.data)["data"] for message in messages]
    assert [event["order_id"] for event in events if "order_id" in event] == [purchase.id]
    assert [it.headers["Nats-Msg-Id"] for it in messages] == [event["id"] for event in events]

"""Push messages. The `standardwebhooks` package verifies their signatures."""

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from standardwebhooks import Webhook

from harness.client import invalid, ok
from harness.crashes import crash_at, recover
from harness.order import await_saga
from harness.processes import free_port
from harness.receivers import WebhookReceiver
from harness.shop import Shop, stops
from harness.tickets import Purchase, org_show
from harness.waiting import until
from test_order_search import SETTINGS

NewShop = Callable[..., Shop]


@pytest.fixture
def receiver() -> Iterator[WebhookReceiver]:
    with closing(WebhookReceiver()) as receiver:
        yield receiver


def push_only(receiver: WebhookReceiver) -> dict[str, Any]:
    push = {"push": receiver.settings, "webhook_origins": [receiver.url]}
    return SETTINGS | push | {"email": None, "sms": None}


def accepted(receiver: WebhookReceiver) -> list[dict[str, Any]]:
    """The accepted messages with their repeats. Verifies every request with each secret."""
    messages = []
    for body, headers in receiver.requests:
        for secret in receiver.settings["secrets"]:
            event = Webhook(secret).verify(body, headers)
        assert (event["type"], event["data"]["id"]) == ("seatgrid.push", headers["webhook-id"])
        if body in receiver.accepted:
            messages.append(event["data"])
    return messages


def test_a_confirmation_a_change_and_a_reminder_each_outlast_a_killed_edge(
    new_shop: NewShop, receiver: WebhookReceiver, backend: str
) -> None:
    reminding = {"reminder_hours": 24}
    shop = new_shop(
        backend, **push_only(receiver), notifications=reminding, saga={"step_timeout_ms": 5000}
    )

    # The edge is killed while the receiver is down.
    receiver.status = lambda _message: 503
    purchase = Purchase(shop, org_show(shop, stops=stops(48, 49, 50)), "1A")
    until(lambda: receiver.requests)
    shop.edge.kill()
    shop.db.query("UPDATE jobs SET run_at = 0 WHERE lease IS NOT NULL")
    receiver.status = lambda _message: 200
    recover(shop)

    # It aborts after the receiver has accepted the message, and before it has recorded that.
    with crash_at(shop, "message_sent"):
        shop.inventory(purchase.show).post("update", stops=stops(5, 6, 7))

    # A poll that is still skipping the recent booking would undo the update below.
    until(lambda: shop.db.query("SELECT id FROM bookings WHERE reminded_until > 0"))
    with crash_at(shop, "reminder_queued"):
        # Makes it a booking from long ago.
        update = "UPDATE bookings SET created_at = 1, reminded_until = 0 WHERE id = ?"
        shop.db.query(update, purchase.id)
    until(lambda: any(message["template"] == "reminder" for message in accepted(receiver)))
    await_saga(shop)

    messages = accepted(receiver)
    assert [message["template"] for message in messages].count("trip_changed") >= 2
    distinct = {message["id"]: message for message in messages}.values()
    assert [(message["template"], message["title"]) for message in distinct] == [
        ("booking_confirmed", "Booking confirmed"),
        ("trip_changed", "New time"),
        ("reminder", "Your trip departs soon"),
    ]
    for message in distinct:
        assert (message["user_id"], message["booking_id"]) == (purchase.user.id, purchase.id)
        assert purchase.show["title"] in message["text"]
        assert message["link"].endswith(f"/#/bookings/{purchase.id}")
    assert shop.jobs("--dead") == []


def test_own_templates_are_pushed_but_secret_links_are_not(
    new_shop: NewShop, receiver: WebhookReceiver, tmp_path: Path
) -> None:
    (tmp_path / "booking_confirmed.push").write_bytes(b"\xef\xbb\xbfYours & paid\r\n{{ seats[0] }}")
    for name in ("password_reset", "verification"):
        (tmp_path / f"{name}.push").write_text("Secret\n{{ link }}")
    push = {"push": receiver.settings, "webhook_origins": [receiver.url]}
    shop = new_shop(**SETTINGS, **push, notifications={"templates": str(tmp_path)})
    user = Purchase(shop, org_show(shop), "1A").user
    ok(shop.public.post("auth/forgot-password", email=user.email), 202)
    ok(user.post("auth/me/verification"), 202)
    assert invalid(user.post("auth/me/verification", channel="push"))["field"] == "channel"
    shop.mail.wait(user.email, 3)
    await_saga(shop)
    assert [(it["title"], it["text"]) for it in accepted(receiver)] == [("Yours & paid", "1A")]


@pytest.mark.parametrize(
    ("refunded", "ending"), [(500, "You will get 10.00 EUR back."), (1500, "is cancelled.")]
)
def test_a_cancellation_promises_only_what_has_not_been_refunded(
    new_shop: NewShop, receiver: WebhookReceiver, refunded: int, ending: str
) -> None:
    shop = new_shop(**push_only(receiver))
    org = shop.org()
    purchase = Purchase(shop, org_show(shop, org), "1A")
    assert purchase.amount == 1500
    assert org.owner.keyed().post(f"operator/{purchase.path}/refunds", amount=refunded).is_success
    await_saga(shop)
    ok(shop.inventory(purchase.show).post("cancel"))
    [message] = until(lambda: [it for it in accepted(receiver) if it["title"] == "Cancelled"])
    assert message["text"].endswith(ending)


def test_a_rejected_message_is_logged_and_not_retried(
    new_shop: NewShop, receiver: WebhookReceiver
) -> None:
    shop = new_shop(**push_only(receiver))
    receiver.status = lambda _message: 422
    user = Purchase(shop, org_show(shop), "1A").user
    [entry] = until(lambda: ok(shop.admin.get("admin/deliveries")))
    assert (entry["channel"], entry["recipient"], entry["status"]) == ("push", user.id, "failed")
    await_saga(shop)
    assert (len(receiver.requests), shop.jobs("--dead")) == (1, [])


@pytest.mark.parametrize(
    ("setting", "is_allowed", "reason"),
    [("url", False, "is not in edge.webhook_origins"), ("secrets", True, "whsec_")],
)
def test_an_invalid_push_setting_is_named(
    sqlite_shop: Shop, receiver: WebhookReceiver, setting: str, is_allowed: bool, reason: str
) -> None:
    env = {"SEATGRID_EDGE__PUSH__URL": receiver.url, "SEATGRID_EDGE__PUSH__SECRETS": "short"}
    if is_allowed:
        env["SEATGRID_EDGE__WEBHOOK_ORIGINS"] = receiver.url
    done = sqlite_shop.run("edge", "--listen", f"127.0.0.1:{free_port()}", env=env, status=None)
    assert done.returncode in (1, 2)
    assert f"edge.push.{setting}" in done.stderr
    assert reason in done.stderr

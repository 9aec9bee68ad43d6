"""Mail, SMS, ticket storage and the risk hook, with peers that hang or refuse."""

import json
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing

import pytest

from harness.client import ok
from harness.faulty_peers import Canned, MailServer, calls, http_answer
from harness.order import await_idle
from harness.receivers import webhook_secret
from harness.shop import Shop
from harness.tickets import Purchase
from harness.waiting import until

NewShop = Callable[..., Shop]
ONE_RETRY = {"notifications": {"max_retries": 1}, "saga": {"retry_delay_ms": 1}}
SMTP_REPLIES = {
    "550 No such user": "rejected",
    "550 5.1.1 User unknown in relay recipient table": "rejected",
    "553 <author@example.com> is not a mailbox": "rejected",
    "550 relay not permitted": "misconfigured",
    "550 5.7.1 Denied by policy": "misconfigured",
    "550 5.1.0 Sender address rejected": "misconfigured",
    "530 Authentication required": "misconfigured",
    "451 4.3.0 Try again": "transient",
}


@pytest.fixture
def peer() -> Iterator[Canned]:
    with closing(Canned()) as server:
        yield server


def test_only_a_refused_recipient_ends_an_email(new_shop: NewShop) -> None:
    with closing(MailServer()) as server:
        shop = new_shop(email={"smtp_url": f"smtp://{server.address}"}, **ONE_RETRY)
        user, attempts = shop.user(), Counter[str]()
        for reply, result in SMTP_REPLIES.items():
            server.refusals[user.email] = reply
            ok(user.post("auth/me/verification"), 202)
            await_idle(shop)
            attempts[result] += 1 if result == "rejected" else 2
            assert calls(shop, "email", result) == attempts[result], reply
    assert len(shop.jobs("--dead")) == len(SMTP_REPLIES) - attempts["rejected"]
    log = ok(shop.admin.get("admin/deliveries"))
    assert [entry["status"] for entry in log] == ["failed"] * attempts.total()
    assert "No such user" in log[-1]["error"]


def test_a_hanging_mail_server_times_out(new_shop: NewShop) -> None:
    with closing(MailServer()) as server:
        server.hangs = True
        shop = new_shop(email={"smtp_url": f"smtp://{server.address}", "timeout_ms": 500})
        user = shop.user(send_verification=True)
        assert "timed out" in until(lambda: ok(shop.admin.get("admin/deliveries")))[-1]["error"]
        server.hangs = False
        until(lambda: user.email in server.recipients)


def test_sms_provider_that_refuses_or_hangs(new_shop: NewShop, peer: Canned) -> None:
    shop = new_shop(sms={"api_url": peer.url, "timeout_ms": 700}, notifications={"max_retries": 0})
    user = shop.user(phone="+15005550100")
    stop = json.dumps({"code": 21610, "message": "Attempt to send to unsubscribed recipient"})
    for answer, result, dead_jobs in [
        (http_answer(400, stop), "rejected", 0),
        (http_answer(201, "queued"), "ok", 0),
        (http_answer(401, json.dumps({"code": 20003})), "misconfigured", 1),
        (b"", "transient", 2),
    ]:
        peer.answer = answer
        ok(user.post("auth/me/verification", channel="sms"), 202)
        await_idle(shop)
        assert (calls(shop, "sms", result), len(shop.jobs("--dead"))) == (1, dead_jobs), result
    assert "unsubscribed" in ok(shop.admin.get("admin/deliveries"))[-1]["error"]


def test_sms_to_a_disabled_region_is_not_retried(new_shop: NewShop, peer: Canned) -> None:
    shop = new_shop(sms={"api_url": peer.url})
    user = shop.user(phone="+15005550100")
    message = "Permission to send an SMS has not been enabled for the region"
    peer.answer = http_answer(400, json.dumps({"code": 21408, "message": message}))
    ok(user.post("auth/me/verification", channel="sms"), 202)
    await_idle(shop)
    assert (calls(shop, "sms", "rejected"), calls(shop, "sms", "misconfigured")) == (1, 0)
    assert shop.jobs("--dead") == []
    assert message in ok(shop.admin.get("admin/deliveries"))[-1]["error"]
    until(lambda: "geo permissions" in shop.edge.output())


def test_bucket_and_risk_hook_that_hang_in_the_body(new_shop: NewShop, peer: Canned) -> None:
    peer.answer = http_answer(200, " ", missing_bytes=1)
    hook = {"hook_url": peer.url, "hook_secret": webhook_secret(), "hook_timeout_ms": 100}
    shop = new_shop(
        payments={"provider": "sandbox"},
        fraud=hook | {"on_hook_error": "allow"},
        tickets={"storage_timeout_ms": 300},
    )
    shop.edge.restart(
        SEATGRID_EDGE__TICKETS__STORAGE="s3://tickets",
        AWS_ENDPOINT_URL=peer.url,
        AWS_ENDPOINT_URL_S3=peer.url,
        AWS_ACCESS_KEY_ID="test",
        AWS_SECRET_ACCESS_KEY="test",
    )
    assert Purchase(shop, shop.show(), "1A").pdf().startswith(b"%PDF")
    assert calls(shop, "risk_hook", "transient") >= 1
    until(lambda: "edge.tickets.storage is unavailable: timed out" in str(shop.jobs()))
    peer.answer = http_answer(403, "<Error><Code>InvalidAccessKeyId</Code></Error>")
    until(lambda: calls(shop, "ticket_storage", "misconfigured"))

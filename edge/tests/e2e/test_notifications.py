"""E-mail, SMS, templates and the delivery log."""

import base64
import random
import time

from harness.client import ok
from harness.order import Order, await_idle
from harness.receivers import body_of
from harness.tickets import Purchase
from harness.waiting import until


def deliveries(shop, order):
    log = ok(shop.admin.get("admin/deliveries", per_page=100))
    return [entry for entry in log if entry["booking_id"] == order.booking["id"]]


def phone_number():
    return f"+1500{random.randrange(10**7):07}"


def test_booking_and_refund_messages(shop):
    phone = phone_number()
    order = Order(shop, user=shop.user(phone=phone)).buy()
    ticket = shop.mail.wait(order.user.email)
    assert "shop@example.com" in ticket["From"]
    for part in ("plain", "html"):
        assert all(text in body_of(ticket, part) for text in ("Coast express", "1A", "15.00"))
    [sms] = until(lambda: shop.sms.to(phone))
    assert sms["path"] == "/2010-04-01/Accounts/AC1/Messages.json"
    assert sms["authorization"] == "Basic " + base64.b64encode(b"AC1:sms-secret").decode()
    assert sms["From"] == "+15005550006"
    assert "1A" in sms["Body"]
    ok(order.cancel())
    assert "15.00" in body_of(shop.mail.wait(order.user.email, 2))
    ok(shop.public.post("auth/forgot-password", email=order.user.email), 202)
    await_idle(shop)
    assert len(shop.sms.to(phone)) == 2
    fields = "channel", "recipient", "template", "status"
    assert sorted(tuple(entry[f] for f in fields) for entry in deliveries(shop, order)) == [
        (channel, recipient, template, "sent")
        for channel, recipient in (("email", order.user.email), ("sms", phone))
        for template in ("booking_confirmed", "payment_refunded")
    ]


def test_failed_deliveries_are_logged_and_retried(new_shop, backend):
    shop = new_shop(backend, notifications={"max_retries": 1})
    shop.mail.failing = shop.sms.failing = True
    order = Order(shop, user=shop.user(phone=phone_number())).buy()
    await_idle(shop)
    log = deliveries(shop, order)
    assert sorted(entry["attempt"] for entry in log) == [1, 1, 2, 2]
    assert all(entry["status"] == "failed" and entry["error"] for entry in log)
    shop.mail.failing = shop.sms.failing = False
    assert shop.cli("saga", "retry", "--all") == {"retried": 2}
    order.assert_booked()
    assert len(shop.sms.received) == 1


def test_templates_reload_without_a_restart(new_shop, tmp_path):
    shop = new_shop(notifications={"templates": str(tmp_path)})
    template = tmp_path / "booking_confirmed.txt"

    def next_subject():
        return shop.mail.wait(Order(shop).buy().user.email)["Subject"]

    built_in = next_subject()
    for edition in ("First", "Other"):
        template.write_text(edition + " {{ 1 + 1 }}\nBody\n")
        assert next_subject() == f"{edition} 2"
    template.write_text("{% broken")
    order = Order(shop).buy()
    until(lambda: any(job["last_error"] for job in shop.jobs()))
    template.unlink()
    assert shop.mail.wait(order.user.email)["Subject"] == built_in


def test_rate_limit_delays_messages_without_using_up_retries(new_shop):
    slow = {"per_second": 1}
    shop = new_shop(
        email=slow, sms=slow, notifications={"max_retries": 0}, saga={"step_timeout_ms": 2500}
    )
    orders = [Order(shop, user=shop.user(phone=phone_number())).begin().capture() for _ in range(5)]
    start = time.monotonic()
    for order in orders:
        order.webhook()

    def all_sent():
        counts = len(shop.mail.received), len(shop.sms.received)
        # An upper bound on the count holds however slow the machine is.
        assert max(counts) <= 2 + time.monotonic() - start
        return counts == (5, 5)

    until(all_sent)


def test_a_password_reset_overtakes_waiting_confirmations(new_shop):
    shop = new_shop(email={"per_second": 1})
    user = shop.user()
    shop.db.script(
        """WITH RECURSIVE backlog (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM backlog LIMIT 1000)
        INSERT INTO jobs (id, kind, subject, tenant_id, run_at)
        SELECT n, 'send_email', n, 'default', 1000 * (strftime('%s') - 600) FROM backlog"""
    )
    ok(shop.public.post("auth/forgot-password", email=user.email), 202)
    until(lambda: shop.mail.received)


def test_messages_use_the_shop_settings(new_shop):
    url = "https://tickets.example.com"
    shop = new_shop(shop_name="Coast Lines", time_zone="Asia/Tokyo", public_url=url)
    times = {"starts_at": "2099-01-04T08:15:00Z", "ends_at": "2099-01-04T10:00:00Z"}
    show = shop.organizer.show(shop.organizer.event(), currency="JPY", **times)
    email = Order(shop, show).buy().user.email
    text = body_of(shop.mail.wait(email))
    assert all(part in text for part in ("Coast Lines", "17:15", "4500")), text
    ok(shop.public.header("Host", "other.test").post("auth/forgot-password", email=email), 202)
    assert f"{url}/#/reset?token=" in body_of(shop.mail.wait(email, 2))


def test_checkout_works_without_message_providers(new_shop):
    shop = new_shop(payments={"provider": "sandbox"}, email=None, sms=None)
    Purchase(shop, shop.show(), "1A", user=shop.user(phone=phone_number()))
    await_idle(shop)
    assert shop.jobs("--dead") == []

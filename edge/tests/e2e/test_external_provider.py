"""The `external` provider, against the sample adapter."""

import json
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest

from harness.adapter import EVENT_PATH, Adapter, send
from harness.client import HTTP, invalid, ok, refused, unique
from harness.journey import FARE, Journey, org_show
from harness.order import Order, await_saga
from harness.payments import await_issue, issues, platform, resolve
from harness.processes import free_port
from harness.restore import hide_loss, lost
from harness.shop import SHORT_HOLDS
from harness.waiting import until, until_equal

ERRORS = "payment_provider_errors_total"
REFUNDED = [(FARE, "succeeded")]
ENTRY = {"id": "a", "amount": FARE, "created_at": "2030-01-01T00:00:00Z"}
REFUND = ENTRY | {"state": "succeeded", "outside": False}
DISPUTE = ENTRY | {"state": "lost", "reason": "fraudulent"}


@pytest.fixture(scope="module")
def adapter(tmp_path_factory):
    with closing(Adapter(tmp_path_factory.mktemp("adapter"))) as adapter:
        adapter.start()
        yield adapter


@pytest.fixture(scope="module")
def external_shop(run_shop, adapter):
    settings = {"payments": {"provider": "external"}, "stripe": None, "saga": {"max_retries": 8}}
    with run_shop(external=adapter.settings | {"jobs_per_second": 1000}, **settings) as shop:
        adapter.edge_url = shop.edge.url
        yield shop


@pytest.fixture
def shop(external_shop, adapter):
    yield external_shop
    adapter.recover()


def bought(shop, adapter):
    order = Order(shop).begin()
    adapter.simulate(order.payment, "pay")
    order.await_booking("confirmed")
    return order


def refunded(shop, adapter):
    order = bought(shop, adapter)
    ok(order.cancel())
    order.await_payment("refunded")
    return order


def stored(order):
    return ok(order.user.get(f"payments/{order.payment['id']}"))


def bodies(adapter, call):
    return [body for name, body in adapter.calls if name == call]


def reconcile(shop):
    return shop.cli("saga", "reconcile", status=None)


def test_buyer_pays_on_the_adapters_page_and_returns_to_the_checkout(shop, adapter):
    assert ok(shop.public.get("shop"))["payment_provider"] == "external"
    order = Order(shop).begin()
    payment = order.payment
    assert (payment["provider"], payment["client_secret"]) == ("external", None)
    assert f"{FARE} minor units of EUR" in HTTP.get(payment["redirect_url"]).text
    assert ok(order.user.pay(order.booking), 201) == payment
    assert refused(order.confirm(), 402, "PAYMENT_FAILED")["reason"] == "pending"
    checkout = f"{shop.edge.url}/#/bookings/{order.booking['id']}?payment={payment['id']}"
    assert adapter.simulate(payment, "pay") == checkout
    order.await_booking("confirmed")
    assert [owner["state"] for owner in order.owners()] == ["sold"]


def test_declined_attempt_is_cancelled_once_another_is_paid(shop, adapter):
    order = Order(shop).begin()
    declined = order.payment
    adapter.simulate(declined, "decline")
    assert order.await_payment("failed")["failed_reason"] == "The demo bank declined."
    assert order.begin().payment["redirect_url"] != declined["redirect_url"]
    adapter.simulate(order.payment, "pay")
    order.await_booking("confirmed")
    until_equal(lambda: adapter.read(declined)["state"], "cancelled")


def test_delayed_payment_confirms_when_it_arrives(shop, adapter):
    order = Order(shop).begin()
    adapter.simulate(order.payment, "delay")
    until(lambda: stored(order)["delayed_since"])
    adapter.simulate(order.payment, "pay")
    order.await_booking("confirmed")


def test_cancelled_reservation_cannot_be_paid(shop, adapter):
    order = Order(shop).begin()
    ok(order.cancel())
    until_equal(lambda: adapter.read(order.payment)["state"], "cancelled")
    assert HTTP.post(order.payment["redirect_url"], data={"outcome": "pay"}).status_code == 400


def start_waiting_room(org, show):
    ok(org.owner.put(f"catalog/trips/{show['id']}", waiting_room=True))


def test_expired_reservation_cannot_be_paid(shop, adapter):
    order = Order(shop, shop.show(rules=SHORT_HOLDS)).begin()
    until_equal(lambda: adapter.read(order.payment)["state"], "cancelled")
    assert HTTP.post(order.payment["redirect_url"], data={"outcome": "pay"}).status_code == 400


def test_late_payment_that_could_not_be_cancelled_is_admitted_or_refunded(shop, adapter):
    adapter.can_cancel = False
    # Like an adapter that was written before this field.
    adapter.tamper("GET /payments/", submitted_at=None)
    org = shop.org()
    orders = [Order(shop, org_show(org, rules=SHORT_HOLDS)).begin() for _ in range(3)]
    admitted, queued, erased = orders
    for order in orders:
        order.expire().await_payment("failed")
    await_saga(shop)
    start_waiting_room(org, queued.show)
    ok(shop.admin.post(f"admin/users/{erased.user.id}/erase"), 202)
    for order in orders:
        adapter.simulate(order.payment, "pay")
    admitted.await_booking("confirmed")
    for order in (queued, erased):
        until_equal(partial(adapter.refunds, order.payment), REFUNDED)
        shop.await_taken(order.show, {})


def test_the_time_of_a_payment_decides_if_the_edge_was_down(shop, adapter):
    org, rules = shop.org(), SHORT_HOLDS | {"default_hold_ttl_ms": 8000}
    shows = [org_show(org, rules=rules) for _ in range(4)]
    users = [shop.user() for _ in shows]
    orders = [Order(shop, show, user).begin() for show, user in zip(shows, users, strict=True)]
    paid, processing, unknown, late = orders
    for show in shows:
        start_waiting_room(org, show)
    shop.edge.kill()
    try:
        adapter.simulate(paid.payment, "pay")
        adapter.simulate(processing.payment, "delay")
        until_equal(late.owners, [])
        for order in (processing, unknown, late):
            adapter.simulate(order.payment, "pay")
        adapter.tamper(f"GET /payments/{unknown.payment['transaction_id']}", submitted_at=None)
    finally:
        shop.edge.start()
    for order in (paid, processing, unknown):
        order.await_booking("confirmed")
    late.await_payment("refunded")
    assert late.owners() == []


@pytest.mark.parametrize("first_event", ["refund", "capture"])
def test_refunding_one_of_two_payments_at_the_provider_keeps_the_ticket(shop, adapter, first_event):
    adapter.can_cancel = False
    order = Order(shop).begin()
    first = order.payment
    adapter.simulate(first, "decline")
    order.await_payment("failed")
    second = order.begin().payment
    adapter.simulate(second, "pay")
    order.await_booking("confirmed")
    await_saga(shop)
    steps = [(first, "pay"), (second, "refund")]
    for drops_events, step in zip(
        (True, False), steps if first_event == "refund" else steps[::-1], strict=True
    ):
        adapter.drops_events = drops_events
        adapter.simulate(*step)
    order.await_payment("refunded")
    await_saga(shop)
    assert order.await_booking("confirmed")["payment_id"] == first["id"]
    assert (adapter.refunds(first), adapter.refunds(second)) == ([], REFUNDED)
    assert [it for it in reconcile(shop)["unresolved"] if order.booking["id"] in it] == []


def test_amount_that_changes_after_the_capture_is_invalid(shop, adapter):
    order = bought(shop, adapter)
    await_saga(shop)
    before, read = stored(order), f"GET /payments/{order.payment['transaction_id']}"
    body = json.dumps({"payment_id": order.payment["transaction_id"]})
    sql = "SELECT last_error FROM jobs WHERE kind = 'watch_payment' AND subject = ?"
    for fields, text in (({"amount": 1}, "to 1 EUR"), ({"currency": "USD"}, f"to {FARE} USD")):
        adapter.tamper(read, **fields)
        ok(send("POST", shop.edge.url + EVENT_PATH, body, adapter.sign("POST", EVENT_PATH, body)))
        until(lambda text=text: text in str(shop.db.query(sql, order.payment["id"])))
    assert stored(order) == before
    adapter.recover()
    ok(order.cancel())
    order.await_payment("refunded")
    assert adapter.refunds(order.payment) == REFUNDED


def test_journey_is_refunded_in_parts(shop, adapter):
    journey = Journey(shop).begin()
    adapter.simulate(journey.payment, "pay")
    journey.user.await_status(journey.path, "confirmed")
    for count, booking in enumerate(journey.booking_ids, 1):
        ok(journey.user.post(f"bookings/{booking}/cancel"))
        until_equal(lambda: stored(journey)["refunded_amount"], count * FARE)
        assert adapter.refunds(journey.payment) == REFUNDED * count


def test_a_payment_id_that_recurs_after_a_restore_gets_a_new_payment(shop, adapter, tmp_path):
    order = Order(shop)
    with lost(shop, tmp_path):
        first = order.begin().payment
    hide_loss(shop)
    shop.edge.start()
    second = order.begin().payment
    assert second["id"] == first["id"]
    assert second["transaction_id"] != first["transaction_id"]
    adapter.simulate(second, "pay")
    order.await_booking("confirmed")


def test_a_restored_database_recovers_goodwill(shop, adapter, tmp_path):
    order = bought(shop, adapter)
    path = f"operator/bookings/{order.booking['id']}/refunds"
    with lost(shop, tmp_path):
        ok(platform(shop).keyed().post(path, amount=FARE))
    hide_loss(shop)
    shop.edge.start()
    reconcile(shop)
    assert (stored(order)["refunded_amount"], issues(order)) == (FARE, [])
    assert adapter.refunds(order.payment) == REFUNDED
    order.await_booking("confirmed")


def test_failed_refund_is_sent_again_or_paid_by_staff(shop, adapter):
    order = refunded(shop, adapter)
    for resolution in ("refund", "paid"):
        adapter.simulate(order.payment, "fail_refund")
        ok(resolve(platform(shop), await_issue(order, "refund_failed"), resolution))
        order.await_payment("refunded")
    assert adapter.refunds(order.payment) == [(FARE, "failed")] * 2
    assert adapter.read(order.payment)["paid_manually"] == FARE


def test_outside_refund_of_everything_cancels_the_order(shop, adapter):
    order = bought(shop, adapter)
    adapter.simulate(order.payment, "refund")
    order.await_booking("cancelled")
    assert [it["outside"] for it in stored(order)["provider_refunds"]] == [True]
    assert adapter.refunds(order.payment) == REFUNDED


@pytest.mark.parametrize(
    ("outcome", "status"), [("win_dispute", "confirmed"), ("lose_dispute", "cancelled")]
)
def test_dispute_is_an_issue_until_it_is_decided(shop, adapter, outcome, status):
    order = bought(shop, adapter)
    adapter.simulate(order.payment, "dispute")
    await_issue(order, "dispute")
    adapter.simulate(order.payment, outcome)
    until_equal(lambda: issues(order), [])
    order.await_booking(status)
    assert adapter.refunds(order.payment) == []


def test_lost_events_are_made_up_for_by_the_buyers_return_and_by_reconciliation(shop, adapter):
    returning, absent = Order(shop).begin(), Order(shop).begin()
    failed, disputed = refunded(shop, adapter), bought(shop, adapter)
    adapter.drops_events = True
    adapter.simulate(returning.payment, "pay")
    assert ok(returning.confirm())["status"] == "confirmed"
    adapter.simulate(absent.payment, "pay")
    adapter.simulate(failed.payment, "fail_refund")
    adapter.simulate(disputed.payment, "dispute")
    reconcile(shop)
    absent.await_booking("confirmed")
    await_issue(failed, "refund_failed")
    await_issue(disputed, "dispute")


def test_reconciliation_finds_unknown_payments_of_this_deployment_only(shop, adapter):
    Order(shop).begin()
    [request] = bodies(adapter, "POST /payments")

    def captured(**fields):
        body = request | {"idempotency_key": unique("key")} | fields
        created = adapter.call("POST", "/payments", body).json()
        adapter.simulate(created, "pay")
        return created["id"]

    adapter.drops_events = True
    foreign = [captured(deployment_id="staging") for _ in range(50)]
    own = [captured()]
    # A cursor that leads back to the first page must end the run.
    adapter.tamper("GET /payments?", next_cursor="pay_")
    done = shop.run("saga", "reconcile", status=None)
    assert "no new payment" in done.stdout + done.stderr
    adapter.recover()
    unresolved = " ".join(reconcile(shop)["unresolved"])
    assert [it for it in own + foreign if it in unresolved] == own
    assert any("&cursor=" in name for name, _ in adapter.calls)
    unknown = SimpleNamespace(shop=shop, payment={"transaction_id": own[0]})
    ok(resolve(platform(shop), await_issue(unknown, "unknown_payment"), "refund"))
    assert adapter.refunds(unknown.payment) == REFUNDED


def test_both_sides_refuse_a_signature_that_is_old_or_for_another_request(shop, adapter):
    payment = Order(shop).begin().payment
    body = json.dumps({"payment_id": payment["transaction_id"]})
    cancel = f"/payments/{payment['transaction_id']}/cancel"

    def wrong(path, other_path):
        yield from ("none", "t=1,v1=00", adapter.sign("POST", other_path, body))
        yield from (adapter.sign("GET", path, body), adapter.sign("POST", path, "{}"))
        yield from (adapter.sign("POST", path, body, age_s) for age_s in (400, -400))

    for signature in wrong(EVENT_PATH, cancel):
        refused(send("POST", shop.edge.url + EVENT_PATH, body, signature), 400, "INVALID_SIGNATURE")
    for signature in wrong(cancel, EVENT_PATH):
        assert send("POST", adapter.url + cancel, body, signature).status_code == 401
    assert adapter.read(payment)["state"] == "open"


def test_event_must_name_a_payment_but_not_a_known_one(shop, adapter):
    def event(body):
        signature = adapter.sign("POST", EVENT_PATH, body)
        return send("POST", shop.edge.url + EVENT_PATH, body, signature)

    ok(event('{"payment_id": "unknown"}'))
    for body in ("{", "{}", '{"payment_id": "a\\u0000"}'):
        invalid(event(body))


def test_refund_waits_for_an_adapter_that_is_down_or_has_another_secret(shop, adapter):
    paid, unpaid = bought(shop, adapter), Order(shop)
    adapter.kill()
    try:
        refused(unpaid.user.pay(unpaid.booking), 503, "UNAVAILABLE")
        before = shop.edge.metric(ERRORS, kind="credentials")
        ok(paid.cancel())
        adapter.start(secret="another secret")
        until(lambda: shop.edge.metric(ERRORS, kind="credentials") > before)
    finally:
        adapter.kill()
        adapter.start()
    paid.await_payment("refunded")
    assert adapter.refunds(paid.payment) == REFUNDED
    adapter.simulate(unpaid.begin().payment, "pay")
    unpaid.await_booking("confirmed")


def test_repeated_create_and_refund_have_one_effect(shop, adapter):
    adapter.tamper("POST /payments", status=429, once=True)
    order = bought(shop, adapter)
    first, second = bodies(adapter, "POST /payments")
    assert first == second
    assert adapter.call("POST", "/payments", first).json()["id"] == order.payment["transaction_id"]

    path = f"/payments/{order.payment['transaction_id']}/refunds"
    adapter.tamper(f"POST {path}", status=500, once=True)
    ok(order.cancel())
    [refund] = order.await_payment("refunded")["provider_refunds"]
    request = bodies(adapter, f"POST {path}")[0]
    assert adapter.call("POST", path, request).json()["id"] == refund["id"]
    assert adapter.refunds(order.payment) == REFUNDED


def test_invalid_or_refused_new_payment_does_not_reach_the_buyer(shop, adapter):
    order = Order(shop)
    for fields in (
        {"redirect_url": "javascript:alert(1)"},
        {"redirect_url": None},
        {"id": "../other"},
        {"amount": FARE - 1},
        {"deployment_id": None},
    ):
        adapter.tamper("POST /payments", **fields)
        refused(order.user.pay(order.booking), 503, "UNAVAILABLE")
    adapter.tamper("POST /payments", status=400, error={"message": "unsupported currency"})
    refused(order.user.pay(order.booking), 402, "PAYMENT_FAILED")
    adapter.recover()
    order.begin()


def test_invalid_payment_changes_nothing(shop, adapter):
    order = Order(shop).begin()
    adapter.drops_events = True
    adapter.simulate(order.payment, "pay")
    for fields in (
        {"id": "another"},
        {"state": "paid"},
        {"amount": -1},
        {"amount": 2**63 - 1},
        {"amount": 15.5},
        {"currency": "euro"},
        {"paid_manually": FARE + 1},
        {"refunds": None},
        {"refunds": [REFUND | {"amount": -1}]},
        {"refunds": [REFUND, REFUND | {"id": "b"}]},
        {"refunds": [REFUND | {"amount": 1}] * 2},
        {"refunds": [REFUND], "state": "open"},
        {"disputes": [DISPUTE | {"amount": FARE + 1}]},
        {"disputes": [DISPUTE | {"state": "closed"}]},
        {"padding": "x" * (8 << 20)},
    ):
        adapter.tamper(f"GET /payments/{order.payment['transaction_id']}", **fields)
        refused(order.confirm(), 503, "UNAVAILABLE")
    assert stored(order) == order.payment
    adapter.recover()
    assert ok(order.confirm())["status"] == "confirmed"


@pytest.mark.parametrize(
    ("key", "value"), [("secret", "short"), ("url", "adapter"), ("url", "{url}?a")]
)
def test_invalid_setting_is_named(shop, adapter, key, value):
    env = {f"SEATGRID_EDGE__EXTERNAL__{key.upper()}": value.format(url=adapter.url)}
    done = shop.run("edge", "--listen", f"127.0.0.1:{free_port()}", env=env, status=None)
    assert done.returncode in (1, 2)
    assert f"edge.external.{key}" in done.stderr

"""localstripe with one isolated account per shop, injectable failures and signed webhooks.

Idempotency keys work as Stripe documents them. localstripe refunds a charge as often as asked, so
a repeated call with another key is visible here even where Stripe would refuse it.
"""

import asyncio
import json
import threading
import time
from contextlib import contextmanager

import stripe
from aiohttp import web
from localstripe import resources, server, webhooks

from harness.client import Client, unique
from harness.processes import free_port

_ACCOUNTS = {}
# localstripe has these, but the `stripe` package does not.
_OUTDATED_FIELDS = {"charges", "date", "invoice"}

# Stripe answers these before it looks at the idempotency key.
_NEVER_STORED = {401, 403, 429}


def _current(value):
    """An object of localstripe, as Stripe would send it."""
    if value["object"] == "list":
        return value | {"data": [_current(item) for item in value["data"]]}
    value = {name: item for name, item in value.items() if name not in _OUTDATED_FIELDS}
    if value.get("latest_charge"):
        value["latest_charge"] = value["latest_charge"]["id"]
    if value["object"] == "refund":
        del value["livemode"]
    if value["object"] == "charge":
        value["refunds"] = _current(value["refunds"])
    return value


@web.middleware
async def _select_account(request, handler):
    account = _ACCOUNTS[server.get_api_key(request)]
    from_edge = "X-Test" not in request.headers
    call = f"{request.method} {request.path}"
    if not from_edge:
        return await _execute(account, request, handler)
    key = request.headers.get("Idempotency-Key")
    pairs = [*request.query.items(), *(await request.post()).items()]
    account.calls.append((call, key))
    account.requests.append((request.method, request.path, pairs))
    status, body = account.injected_status(call, key), {"error": {"message": "injected failure"}}
    if status in _NEVER_STORED:
        return web.json_response(body, status=status)
    headers = {}
    if key in account.results:
        first_request, status, body = account.results[key]
        if first_request == (call, pairs):
            headers["Idempotent-Replayed"] = "true"
        else:
            error = {"type": "idempotency_error", "message": "the parameters differ"}
            status, body = 400, {"error": error}
    else:
        if not status:
            # Invalid parameters raise an exception, so their error is not stored.
            response = await _execute(account, request, handler)
            status, body = response.status, account.sent(call, pairs, json.loads(response.text))
        if key:
            account.results[key] = (call, pairs), status, body
    while status == 200 and account.stalling and account.stalling in call:
        await asyncio.sleep(0.02)
    return web.json_response(body, status=status, headers=headers)


async def _execute(account, request, handler):
    # The body has been read by now, so the handler does not yield to another account's request.
    resources.store = account.store
    if (request.method, request.path) == ("GET", "/v1/disputes"):
        return web.json_response(account.list_disputes(request.query.get("payment_intent")))
    return await handler(request)


@contextmanager
def localstripe_server():
    """Runs in this process: the `localstripe` command binds all interfaces and writes to /tmp."""
    server.app.middlewares.remove(server.save_store_middleware)
    server.app.middlewares.append(_select_account)
    loop, port = asyncio.new_event_loop(), free_port()
    runner = web.AppRunner(server.app, shutdown_timeout=1)
    loop.run_until_complete(runner.setup())
    loop.run_until_complete(web.TCPSite(runner, "127.0.0.1", port).start())
    threading.Thread(target=loop.run_forever, daemon=True).start()
    yield f"http://127.0.0.1:{port}"
    asyncio.run_coroutine_threadsafe(runner.cleanup(), loop).result()


def sign(payload, secret, age_s=0):
    timestamp = int(time.time()) - age_s
    signature = stripe.WebhookSignature._compute_signature(f"{timestamp}.{payload}", secret)
    return f"t={timestamp},v1={signature}"


def post_webhook(edge, payload, signature):
    client = edge.public.header("Content-Type", "application/json")
    return client.header("Stripe-Signature", signature).request(
        "POST", "webhooks/stripe", content=payload
    )


class StripeAccount:
    def __init__(self, url):
        key = unique("sk_test_")
        self.secret = unique("whsec_")
        self.settings = {
            "api_url": url,
            "secret_key": key,
            "publishable_key": "pk_test_shop",
            "webhook_secret": self.secret,
            "jobs_per_second": 1000,
        }
        self.api = Client(url, {"X-Test": "1"}).bearer(key)
        self.store = {}
        self.calls, self.requests, self.responses, self.delivered = [], [], [], []
        self.disputes = {}
        # By idempotency key: the first request, and its status and body.
        self.results = {}
        self.refund_status = "succeeded"
        self.per_second, self.rate_limited, self._admitted = None, 0, []
        self._rejected = None
        # The edge's calls whose "METHOD path" contains this text fail, or get their response late.
        self.failing = self.stalling = None
        _ACCOUNTS[key] = self

    def use_live_key(self):
        """The edge tells a live shop by its key. localstripe treats all keys alike."""
        key = self.settings["secret_key"] = unique("sk_live_")
        _ACCOUNTS[key] = self

    def reject(self, target, status):
        """Fails the edge's calls that have this idempotency key, or this text in "METHOD path"."""
        self._rejected = target, status

    def recover(self):
        self.failing = self.stalling = self._rejected = None

    def injected_status(self, call, key):
        if self.failing and self.failing in call:
            return 500
        if (rejected := self._rejected) and (rejected[0] in call or rejected[0] == key):
            return rejected[1]
        if self.per_second:
            self._admitted = [at for at in self._admitted if at > time.monotonic() - 1]
            if len(self._admitted) >= self.per_second:
                self.rate_limited += 1
                return 429
            self._admitted.append(time.monotonic())
        return None

    def sent(self, call, pairs, body):
        """Turns localstripe's answer to the edge into Stripe's, and records it."""
        if call == "POST /v1/refunds":
            body["status"] = self.store[f"refund:{body['id']}"].status = self.refund_status
        charge, body = body.get("latest_charge"), _current(body)
        if charge and ("expand[0]", "latest_charge.refunds") in pairs:
            refunds = charge["refunds"]["data"]
            standing = [it for it in refunds if it["status"] not in ("failed", "canceled")]
            body["latest_charge"] = _current(charge) | {
                "disputed": body["id"] in self.disputes,
                "amount_refunded": sum(it["amount"] for it in standing),
            }
        self.responses.append(body)
        return body

    def payment_methods(self):
        pairs = (pair for _, _, pairs in self.requests for pair in pairs)
        return {value for name, value in pairs if name.startswith("payment_method_types")}

    def stored_intent(self, payment):
        return self.store[f"payment_intent:{payment['transaction_id']}"]

    def set_charge(self, payment, status):
        """With `pending`, the intent is `processing`, as during a bank debit."""
        self.stored_intent(payment).latest_charge.status = status

    def _stored_refunds(self, payment):
        refunds = (it for it in list(self.store.values()) if it.object == "refund")
        return [it for it in refunds if it.payment_intent == payment["transaction_id"]]

    def change_refund(self, payment, position=-1, **fields):
        refund = self._stored_refunds(payment)[position]
        vars(refund).update(fields)
        return refund._export()

    def dispute(self, payment, status, **fields):
        """Opens or changes the payment's dispute. localstripe has none."""
        intent = self.stored_intent(payment)
        self.disputes[intent.id] = {
            "id": f"du_{intent.id[3:]}",
            "object": "dispute",
            "created": intent.created,
            "amount": intent.amount,
            "currency": intent.currency,
            "charge": intent.latest_charge.id,
            "payment_intent": intent.id,
            "reason": "fraudulent",
            "status": status,
            "is_charge_refundable": status.startswith(("warning", "won")),
        } | fields
        return self.disputes[intent.id]

    def list_disputes(self, intent):
        found = [it for it in self.disputes.values() if intent in (None, it["payment_intent"])]
        return {"object": "list", "data": found[::-1], "has_more": False}

    def returned(self, payment):
        """The money that the buyer has got back."""
        disputes = self.list_disputes(payment["transaction_id"])["data"]
        lost = sum(it["amount"] for it in disputes if it["status"] == "lost")
        return lost + sum(
            r.amount for r in self._stored_refunds(payment) if r.status == "succeeded"
        )

    def intent(self, payment):
        return self.api.get(_intent_path(payment)).raise_for_status().json()

    def intents(self):
        return self.api.get("/v1/payment_intents", limit=1000).json()["data"]

    def _charge(self, payment, card):
        # Stripe accepts another card after a decline; localstripe needs the old charge cleared.
        self.api.post(_intent_path(payment), payment_method=card, latest_charge=None)
        return self.api.post(f"{_intent_path(payment)}/confirm")

    def capture(self, payment):
        response = self._charge(payment, "pm_card_visa")
        assert response.json().get("status") == "succeeded", response.text

    def decline(self, payment):
        assert self._charge(payment, "pm_card_chargeCustomerFail").status_code == 402

    def cancel(self, payment):
        self.api.post(f"{_intent_path(payment)}/cancel").raise_for_status()

    def undo_cancel(self, payment):
        """Lets the buyer pay after the edge has found the intent open and overdue."""
        self.stored_intent(payment)._canceled = False

    def refund(self, payment, **fields):
        intent = payment["transaction_id"]
        self.api.post("/v1/refunds", payment_intent=intent, **fields).raise_for_status()

    def refunds(self, payment):
        """The refunded amounts."""
        refunds = self.api.get("/v1/refunds", limit=1000).json()["data"]
        return [r["amount"] for r in refunds if r["payment_intent"] == payment["transaction_id"]]

    def event(self, payment, kind="payment_intent.succeeded"):
        """A webhook payload with the payment's present state."""
        subject = self.intent(payment)
        if kind.startswith("charge."):
            subject = subject["charges"]["data"][0]
        return self.event_about(subject, kind)

    def event_about(self, subject, kind):
        event = {"id": unique("evt_"), "object": "event", "created": int(time.time())}
        return json.dumps(event | {"type": kind, "data": {"object": _current(subject)}})

    def deliver(self, edge, payload):
        self.delivered.append(payload)
        response = post_webhook(edge, payload, sign(payload, self.secret))
        assert response.status_code == 200, response.text

    @contextmanager
    def own_webhooks(self, edge):
        """Lets localstripe sign and deliver its events."""
        url = f"{edge.url}/api/v1/webhooks/stripe"
        webhooks.register_webhook("edge", url, self.secret, None)
        try:
            yield
        finally:
            webhooks.register_webhook("edge", url, self.secret, [])


def _intent_path(payment):
    return f"/v1/payment_intents/{payment['transaction_id']}"

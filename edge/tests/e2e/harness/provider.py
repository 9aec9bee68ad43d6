"""localstripe with one isolated account per shop, injectable failures and signed webhooks.

localstripe ignores idempotency keys and refunds a charge as often as asked, so a repeated call by
the edge is visible here even where Stripe would absorb it.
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


@web.middleware
async def _select_account(request, handler):
    account = _ACCOUNTS[server.get_api_key(request)]
    from_edge = "X-Test" not in request.headers
    call = f"{request.method} {request.path}"
    if from_edge:
        account.calls.append((call, request.headers.get("Idempotency-Key")))
        if account.failing and account.failing in call:
            return web.json_response({"error": {"message": "injected failure"}}, status=500)
    # The body has been read by now, so the handler does not yield to another account's request.
    resources.store = account.store
    response = await handler(request)
    while from_edge and account.stalling and account.stalling in call:
        await asyncio.sleep(0.02)
    return response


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
        }
        self.api = Client(url, {"X-Test": "1"}).bearer(key)
        self.store = {}
        self.calls = []
        # The edge's calls whose "METHOD path" contains this text fail, or get their response late.
        self.failing = self.stalling = None
        _ACCOUNTS[key] = self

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
        event = {"id": unique("evt_"), "object": "event", "created": int(time.time())}
        return json.dumps(event | {"type": kind, "data": {"object": subject}})

    def deliver(self, edge, payload):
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

"""One buyer's checkout, and the audit of provider against database against cluster."""

import time
from functools import partial

from harness.client import ok
from harness.waiting import DEADLINE_S, until, until_equal

# Longer than a job's lease, which sets the due time of a running job.
SOON_S = 45


class Order:
    def __init__(self, shop, show=None, user=None, seat="1A", key=None):
        self.shop, self.seat = shop, seat
        self.show, self.user = show or shop.show(), user or shop.user()
        self.reserve = partial(self.user.keyed(key).reserve, self.show, seat)
        self.booking = ok(self.reserve(), 201)
        self.path = f"bookings/{self.booking['id']}"
        self.payment = None

    def change(self, *seats):
        seen = self.booking["version"]
        self.booking = ok(self.user.post(f"{self.path}/changes", if_version=seen, seats=seats))
        self.seat = seats[0]
        return self

    def begin(self):
        self.payment = ok(self.user.pay(self.booking), 201)
        return self

    def capture(self):
        self.shop.stripe.capture(self.payment)
        return self

    def webhook(self, kind="payment_intent.succeeded"):
        self.shop.stripe.deliver(self.shop.other_edge, self.shop.stripe.event(self.payment, kind))
        return self

    def buy(self):
        self.begin().capture().webhook().await_booking("confirmed")
        return self

    def decline(self):
        self.shop.stripe.decline(self.payment)
        return self.webhook("payment_intent.payment_failed").await_payment("failed")

    def expire(self):
        """Waits until a hold on a trip with short holds has expired."""
        self.shop.await_taken(self.show, {})
        self.await_booking("expired")
        return self

    def pay_late(self):
        """Captures the payment of an expired reservation, in spite of its cancellation."""
        outlast_cancellation(self.shop, self.payment)
        return self.capture()

    def cancel(self):
        """Retries the 409 that a booking gets while it is being confirmed."""
        return until(lambda: self.user.post(f"{self.path}/cancel"), lambda r: r.status_code != 409)

    def confirm(self):
        return self.user.post(f"{self.path}/confirm")

    def await_booking(self, status):
        return self.user.await_status(self.path, status)

    def await_payment(self, status):
        return self.user.await_status(f"payments/{self.payment['id']}", status)

    def owners(self):
        """This buyer's claims on the seat, read from the cluster without the edge."""
        seat = self.shop.cluster.cli("seat", "explain", self.show["trip_id"], self.seat)
        return [owner for owner in seat["owners"] if self.user.id in owner["buyer"]]

    def message_ids(self):
        return {message["Message-ID"] for message in self.shop.mail.to(self.user.email)}

    def assert_booked(self, refunds=0):
        self.await_booking("confirmed")
        assert self._audit() == ["refunded"] * refunds + ["success"]
        assert ok(self.user.get(self.path))["payment_status"] == "success"
        assert [owner["state"] for owner in self.owners()] == ["sold"]
        assert len(self.message_ids()) == 1 + refunds

    def assert_kept(self, *, displaced: bool, served: bool = True) -> None:
        """The booking has lost a place or a part of its ride, and no money has moved."""
        disruption = until(lambda: ok(self.user.get(self.path)).get("disruption"))
        assert (disruption["displaced"], disruption["served"]) == (displaced, served)
        assert (self._audit(), disruption["full_refund"]) == (["success"], True)

    def assert_refunded(self, status="cancelled"):
        self.await_payment("refunded")
        assert self._audit() == ["refunded"]
        assert ok(self.user.get(self.path))["status"] == status
        assert self.owners() == []

    def _audit(self):
        """Checks each attempt against the provider; returns the statuses of the captured ones."""
        await_saga(self.shop)
        stripe, statuses = self.shop.stripe, []
        sql = "SELECT * FROM payments WHERE booking_id = ? AND transaction_id IS NOT NULL"
        for payment in self.shop.db.query(sql, self.booking["id"]):
            intent = stripe.intent(payment)
            assert intent["amount"] == self.booking["amount"]
            refunded = sum(stripe.refunds(payment))
            assert refunded == (intent["amount"] if payment["status"] == "refunded" else 0)
            if intent["status"] == "succeeded":
                statuses.append(payment["status"])
            else:
                assert payment["status"] in ("pending", "failed")
        return sorted(statuses)


def outlast_cancellation(shop, payment):
    """Waits until the edge has cancelled an overdue intent, and makes that payable again."""
    until_equal(lambda: shop.stripe.intent(payment)["status"], "canceled")
    job = f"sync_payment.{payment['id']}.deadline"
    until_equal(lambda: shop.db.query("SELECT id FROM jobs WHERE id = ?", job), [])
    shop.stripe.undo_cancel(payment)


def await_idle(shop, except_kind=""):
    """Waits until no job is running or due soon. Jobs for the end of a payment window remain."""
    soon_ms = int(time.time() + SOON_S) * 1000
    sql = f"SELECT * FROM jobs WHERE state = 'pending' AND run_at < {soon_ms}"
    # Connecting costs more than the query.
    with shop.db.connect() as db:
        until(
            lambda: [dict(it) for it in db.execute(sql) if it["kind"] != except_kind],
            lambda jobs: not jobs,
            # An earlier test of a shared shop can leave a poll that is due at the end of that time.
            timeout=SOON_S + DEADLINE_S,
        )


def await_saga(shop):
    """Ignores PDFs: on a busy machine, they can take longer than a crash test's step timeout."""
    await_idle(shop, except_kind="render_ticket")

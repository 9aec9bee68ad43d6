"""Access rules of the routes for payment issues."""

from harness import routes
from harness.client import ok
from harness.journey import org_show
from harness.routes import PUBLIC, RIVAL, Rule, can
from harness.waiting import until


class Resources(routes.Resources):
    def issue(self):
        booking = ok(self.owner.reserve(org_show(self.org), "1A"), 201)
        payment = ok(self.owner.pay(booking), 201)
        sandbox = f"payments/{payment['id']}/sandbox"
        ok(self.owner.post(sandbox, outcome="succeed"), 202)
        self.owner.await_status(f"bookings/{booking['id']}", "confirmed")
        # Unlike an open dispute, this leaves no job that polls the provider.
        for outcome in ("goodwill", "fail_refund"):
            ok(self.owner.post(sandbox, outcome=outcome), 202)
        select = "SELECT id FROM payment_issues WHERE payment_id = ?"
        return until(lambda: self.shop.db.query(select, payment["id"]))[0]["id"]


RULES = [
    Rule("GET operator/payment-issues", can("fraud")),
    Rule(
        "POST operator/payment-issues/{issue}/resolve",
        can("fraud") - RIVAL,
        {"resolution": "dismiss"},
    ),
    Rule("POST webhooks/external", PUBLIC, refusals=(400, 404)),
]

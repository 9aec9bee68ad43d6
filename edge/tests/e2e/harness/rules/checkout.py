"""Access rules of the routes for journeys, queued reservations, pricing and fraud checks."""

from harness import routes
from harness.client import ok
from harness.journey import Journey, connecting_shows, org_show, trips
from harness.routes import ADMIN, OWNER, PUBLIC, RIVAL, USERS, Rule, can

# It matches only the orders of `Resources.review`, so other routes' orders are confirmed.
RISK_RULES = [{"name": "Seven tickets", "when": "tickets == 7", "decision": "review"}]
PRICE_RULES = [{"name": "Seniors", "when": "passenger == 'senior'", "price": "price / 2"}]


class Resources(routes.Resources):
    def journey(self):
        return Journey(self.shop, user=self.owner).id

    def trips(self):
        return trips(connecting_shows(self.shop))

    def reservation_request(self):
        buyer = self.owner.header("Prefer", "respond-async")
        request = ok(buyer.reserve(self.shop.show(), "1A"), 202)
        return buyer.await_status(request["status_url"], "reserved")["id"]

    def booking_version(self):
        return self.order.booking["version"]

    def review(self):
        ok(self.org.owner.put("operator/fraud", rules=RISK_RULES))
        booking = ok(self.owner.reserve(org_show(self.org), zone="Floor", quantity=7), 201)
        payment = ok(self.owner.pay(booking), 201)
        ok(self.owner.post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
        self.owner.await_status(f"bookings/{booking['id']}", "review")
        pending = ok(self.org.owner.get("operator/reviews", status="pending", per_page=100))
        return next(review["id"] for review in pending if review["order_id"] == booking["id"])


RULES = [
    Rule("POST journeys", USERS, {"trips": Resources.trips}),
    Rule("GET journeys/{journey}", OWNER | ADMIN),
    Rule("GET orders/{journey}", OWNER | ADMIN),
    Rule("POST journeys/{journey}/cancel", OWNER | ADMIN),
    Rule("GET reservation-requests/{reservation_request}", OWNER | ADMIN),
    Rule(
        "POST bookings/{booking}/changes",
        OWNER,
        {"if_version": "{booking_version}", "seats": ["1A", "1B"]},
    ),
    Rule("GET shows/{show}/fares", PUBLIC),
    Rule("GET operator/pricing", can("pricing")),
    Rule("PUT operator/pricing", can("pricing"), {"rules": PRICE_RULES}),
    Rule("POST operator/pricing/preview", can("pricing"), {"scenarios": [{}]}),
    Rule("GET operator/fraud", can("fraud")),
    Rule("PUT operator/fraud", can("fraud"), {"rules": RISK_RULES}),
    Rule("GET operator/reviews", can("fraud")),
    Rule("POST operator/reviews/{review}/approve", can("fraud") - RIVAL),
    Rule("POST operator/reviews/{review}/reject", can("fraud") - RIVAL),
]

"""Access rules of refund policies, returns, seat changes and exchanges."""

from functools import cached_property

from harness.client import ok
from harness.routes import ADMIN, OWNER, RIVAL, Rule, can
from harness.rules import fleet, tickets


class Resources(tickets.Resources, fleet.Resources):
    def ticket(self) -> str:
        return self.tickets["tickets"][0]["id"]

    def ticketed_show(self) -> str:
        return ok(self.owner.get(f"bookings/{self.ticketed_booking()}"))["show_id"]

    @cached_property
    def replacement(self) -> dict:
        body = {"tickets": [self.ticket()], "show_id": self.ticketed_show()}
        return ok(self.owner.post(f"bookings/{self.ticketed_booking()}/exchanges", **body), 201)

    def exchange(self) -> str:
        return self.replacement["id"]


BOOKING = "bookings/{ticketed_booking}"
TICKETS = {"tickets": lambda resources: [resources.ticket()]}
ORDERS, PRICING = can("orders") - RIVAL, can("pricing") - RIVAL


def shared(prefix: str, allowed: set) -> list[Rule]:
    path = prefix + BOOKING
    return [
        Rule(f"GET {path}/options", allowed),
        Rule(f"GET {path}/alternatives", allowed),
        Rule(f"POST {path}/returns", allowed, TICKETS),
        Rule(f"POST {path}/seat-changes", allowed, {"ticket": "{ticket}", "seat": "2B"}),
        Rule(f"POST {path}/exchanges", allowed, TICKETS | {"show_id": "{ticketed_show}"}),
        Rule(f"POST {prefix}exchanges/{{exchange}}/cancel", allowed),
    ]


RULES = [
    *shared("", OWNER | ADMIN),
    *shared("operator/", ORDERS),
    Rule(f"GET {BOOKING}/qr-codes", OWNER | ADMIN),
    Rule(f"POST operator/{BOOKING}/refunds", PRICING, {"amount": 100}, needs_key=True),
    Rule("POST operator/exchanges/{exchange}/complete", ORDERS, {"settlement": "cash"}),
    Rule("GET catalog/events/{own_event}/refund-policy", can("view") - RIVAL),
    Rule("PUT catalog/events/{own_event}/refund-policy", PRICING, {"fee": 200}),
    Rule("GET operator/schedules/{schedule}/refund-policy", can("view") - RIVAL),
    Rule("PUT operator/schedules/{schedule}/refund-policy", PRICING, {"fee": 200}),
    Rule("DELETE catalog/events/{own_event}/refund-policy", PRICING),
    Rule("DELETE operator/schedules/{schedule}/refund-policy", PRICING),
    Rule("GET operator/refund-policy", can("view")),
    Rule("PUT operator/refund-policy", can("settings"), {"fee": 0}),
]

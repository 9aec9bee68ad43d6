"""Access rules of the ticket, check-in and report routes."""

from functools import cached_property

from harness import routes
from harness.client import ok
from harness.routes import ADMIN, GATE, OWNER, PUBLIC, RIVAL, Rule, can
from harness.tickets import Purchase, org_show


class Resources(routes.Resources):
    @cached_property
    def tickets(self):
        return Purchase(self.shop, org_show(self.shop), "1A", user=self.owner).tickets()

    def code(self):
        return self.tickets["tickets"][0]["code"]

    def ticketed_booking(self):
        return self.tickets["tickets"][0]["booking_id"]

    @cached_property
    def admission(self):
        return ok(self.shop.gate.post("check-ins", code=self.code(), any_time=True))

    def used_ticket(self):
        return self.admission["ticket"]["id"]

    def checked_in_at(self):
        return self.admission["checked_in_at"]


RULES = [
    Rule("GET bookings/{ticketed_booking}/tickets", OWNER | ADMIN),
    Rule("GET tickets/{ticketed_booking}/pdf", PUBLIC, {"token": "1-forged"}, refusals=(404,)),
    Rule("GET /.well-known/ticket-keys.json", PUBLIC),
    Rule("POST admin/ticket-keys/rotate", ADMIN, {"revoke_previous": False}),
    Rule("POST check-ins", GATE, {"code": "{code}", "any_time": True}),
    Rule("GET check-ins/keys", GATE),
    Rule(
        "POST operator/check-ins",
        can("check_in") - RIVAL,
        {"code": "{code}", "any_time": True},
        not_found="FOREIGN_TICKET",
    ),
    Rule(
        "DELETE operator/check-ins/{used_ticket}",
        can("check_in") - RIVAL,
        {"checked_in_at": "{checked_in_at}"},
    ),
    Rule("GET operator/boarding", can("check_in")),
    *(
        Rule(f"GET operator/reports/{report}{suffix}", can("reports"))
        for report in ("sales", "load", "legs")
        for suffix in ("", ".csv")
    ),
    Rule("GET admin/reports", ADMIN),
    Rule("POST admin/reports/rebuild", ADMIN),
]

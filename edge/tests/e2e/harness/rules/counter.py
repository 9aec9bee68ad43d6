"""Access rules of the counter, guests, the staff's seat maps and passenger lists."""

from functools import cached_property

from harness import routes
from harness.client import ok
from harness.counter import Json, sold
from harness.routes import PUBLIC, RIVAL, Rule, can
from harness.tickets import org_show


class Resources(routes.Resources):
    @cached_property
    def own_show(self) -> Json:
        return org_show(self.shop)

    @cached_property
    def inventory(self) -> object:
        return self.shop.inventory(self.own_show)

    def show(self) -> str:
        return self.own_show["id"]

    def fare_class(self) -> str:
        return "saver"

    def places(self) -> Json:
        return {"show_id": self.show(), "seats": ["1A"]}

    def ticket(self) -> str:
        return sold(self.org.owner, self.own_show, "1A")["id"] + ".1"

    def sale(self) -> str:
        return sold(self.org.staff("cashier"), self.own_show, "1A")["id"]

    def owed_order(self) -> str:
        order = sold(self.org.owner, self.own_show, "1A")["id"]
        ok(self.shop.admin.post(f"bookings/{order}/cancel"))
        return order

    def shared_show(self) -> str:
        """The public routes have many callers, and change no show."""
        trips = ok(self.org.owner.get("operator/boarding"))
        return next((trip["show_id"] for trip in trips if trip["on_sale"]), None) or self.show()


MAP = "operator/seat-maps/{show}"
VIEW, CHECK_IN, CATALOG = (can(name) - RIVAL for name in ("view", "check_in", "catalog"))
COUNTER, PRICING = can("counter") - RIVAL, can("pricing") - RIVAL
GUEST = {"show_id": "{shared_show}", "email": "{new_email}", "full_name": "Test Guest"}

RULES = [
    Rule("GET shows/{shared_show}/checkout", PUBLIC),
    Rule("POST auth/guests", PUBLIC, GUEST, refusals=(403,)),
    Rule("POST auth/guests/resume", PUBLIC, {"booking_id": "x", "token": "x"}, refusals=(400,)),
    Rule(
        "POST operator/counter/sales",
        COUNTER,
        {"places": Resources.places, "method": "cash"},
        needs_key=True,
    ),
    Rule("GET operator/counter/sales/{sale}", COUNTER),
    Rule("GET operator/counter/attempt", can("counter"), needs_key=True),
    Rule("GET operator/counter/payouts", can("counter")),
    Rule("GET operator/counter/payouts/{owed_order}", COUNTER),
    Rule("POST operator/counter/payouts", COUNTER, {"order_id": "{owed_order}", "amount": 1500}),
    Rule("GET operator/counter/totals", can("view")),
    Rule("GET operator/boarding/{show}", CHECK_IN),
    Rule("GET operator/passengers", CHECK_IN, {"q": "guest", "show_id": "{show}"}),
    Rule("GET operator/check-ins/{ticket}", CHECK_IN),
    Rule(
        "POST operator/check-ins/{ticket}", CHECK_IN, {"any_time": True}, not_found="FOREIGN_TICKET"
    ),
    Rule(f"GET {MAP}", VIEW),
    Rule(f"GET {MAP}/layouts/{{layout_id}}", VIEW),
    Rule(f"GET {MAP}/seating", VIEW),
    Rule(f"GET {MAP}/seating/stream", VIEW),
    Rule(f"GET {MAP}/blocks", VIEW),
    Rule(f"POST {MAP}/blocks", CATALOG, {"seats": ["1A"]}),
    Rule(f"DELETE {MAP}/blocks/{{block}}", CATALOG),
    Rule(f"PUT {MAP}/channels/{{new_name}}", CATALOG, {"seats": ["1A"]}),
    Rule(f"DELETE {MAP}/channels/{{channel}}", CATALOG),
    Rule(f"PUT {MAP}/sale", CATALOG, {"paused": True}),
    Rule(f"PUT {MAP}/wheelchair-places", CATALOG, {"kept": True}),
    Rule(f"PUT {MAP}/selection-rules", CATALOG, {"no_single_gaps": True}),
    Rule(f"GET {MAP}/classes", VIEW),
    Rule(f"PUT {MAP}/classes/{{fare_class}}", PRICING, {"amount": 999, "limit": 10}),
    Rule(f"DELETE {MAP}/classes/{{fare_class}}", PRICING),
]

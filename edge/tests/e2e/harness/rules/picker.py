"""Access rules of plans and picker tokens."""

from functools import cached_property

from harness import routes
from harness.client import ok
from harness.counter import Json
from harness.routes import BOOK, PICKER, PUBLIC, READ, SEATS, Rule
from harness.seating import PickerToken, picker_path, select, terms
from harness.shop import Trip

FLOOR = [{"zone": "Floor", "quantity": 1}]


class Resources(routes.Resources):
    @cached_property
    def inventory(self) -> Trip:
        """The trip of the caller "picker token"."""
        return self.shop.shared_trip

    def trips(self) -> list[Json]:
        return [{"trip_id": self.trip()}]

    def token(self) -> str:
        return PickerToken(self.inventory).path.removeprefix("picker-tokens/")

    def filled_token(self) -> str:
        token = PickerToken(self.inventory)
        ok(select(token.browser, self.inventory, standing=FLOOR))
        return token.path.removeprefix("picker-tokens/")

    @property
    def picker_token(self) -> str | None:
        """The id of the caller's token, if it has one."""
        _, _, claims = self.caller.headers["Authorization"].partition("Bearer sgp_")
        return claims.partition(".")[0] or None

    def version(self) -> int:
        return ok(self.caller.get("picker/session"))["cart"]["version"] if self.picker_token else 1

    def place(self) -> str:
        if not self.picker_token:
            return "absent"
        typed = terms(self.inventory, ttl_ms=3_600_000, ticket_types=[{"name": "child"}])
        ok(self.shop.gateway.post(f"picker-tokens/{self.picker_token}/renew", terms=typed))
        return ok(select(self.caller, self.inventory, standing=FLOOR))["cart"]["places"][0]["id"]

    def plan(self) -> str:
        seating = ok(
            PickerToken(self.inventory).browser.get(picker_path(self.inventory, "seating"))
        )
        return seating["plan_url"].removeprefix("/api/v1/plans/").partition("?")[0]


TERMS = {"trips": Resources.trips, "max_places": 2, "buyer_id": "ada"}
VERSION = {"version": Resources.version}
RULES = [
    Rule("GET plans/{plan}", PUBLIC, {"trip": "{trip}"}),
    Rule("POST picker-tokens", BOOK, TERMS),
    Rule("GET picker-tokens/{token}", READ),
    Rule("DELETE picker-tokens/{token}", BOOK),
    Rule("POST picker-tokens/{filled_token}/checkout", BOOK, {"version": 2}),
    Rule("POST picker-tokens/{token}/renew", BOOK),
    Rule("POST picker-tokens/{token}/reopen", BOOK),
    Rule("GET picker/session", PICKER),
    Rule("GET picker/trips/{trip}/seating", PICKER),
    Rule("GET picker/trips/{trip}/seating/stream", PICKER),
    Rule("PUT picker/trips/{trip}/selection", PICKER, SEATS),
    Rule("POST picker/trips/{trip}/cart", PICKER, VERSION | {"add": [{"zone": "Floor"}]}),
    Rule("PUT picker/cart/places/{place}", PICKER, VERSION | {"ticket_type": "child"}),
]

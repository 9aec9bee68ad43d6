"""Access rules of plans and picker tokens."""

from functools import cached_property

from harness import routes
from harness.client import ok
from harness.counter import Json
from harness.routes import BOOK, PICKER, PUBLIC, READ, SEATS, Rule
from harness.seating import PickerToken, picker_path
from harness.shop import Trip


class Resources(routes.Resources):
    @cached_property
    def inventory(self) -> Trip:
        """The trip of the caller "picker token"."""
        return self.shop.shared_trip

    def trips(self) -> list[Json]:
        return [{"trip_id": self.trip()}]

    def token(self) -> str:
        return PickerToken(self.inventory).path.removeprefix("picker-tokens/")

    def plan(self) -> str:
        seating = ok(
            PickerToken(self.inventory).browser.get(picker_path(self.inventory, "seating"))
        )
        return seating["plan_url"].removeprefix("/api/v1/plans/").partition("?")[0]


TERMS = {"trips": Resources.trips, "max_places": 2, "buyer_id": "ada"}
RULES = [
    Rule("GET plans/{plan}", PUBLIC, {"trip": "{trip}"}),
    Rule("POST picker-tokens", BOOK, TERMS),
    Rule("GET picker-tokens/{token}", READ),
    Rule("DELETE picker-tokens/{token}", BOOK),
    Rule("GET picker/session", PICKER),
    Rule("GET picker/trips/{trip}/seating", PICKER),
    Rule("GET picker/trips/{trip}/seating/stream", PICKER),
    Rule("PUT picker/trips/{trip}/selection", PICKER, SEATS),
]

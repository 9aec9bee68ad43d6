"""Access rules of the inventory API's fare classes, bundles, exchanges and seasons."""

from functools import cached_property

from harness import routes
from harness.client import ok, unique
from harness.routes import BOOK, MANAGE, READ, SEATS, Rule


class Resources(routes.Resources):
    @cached_property
    def second_trip(self):
        return self.shop.trip().id

    def trips(self):
        return [self.trip(), self.second_trip]

    def parts(self):
        return [{"trip_id": trip, "hold": SEATS} for trip in self.trips()]

    def enquiries(self) -> list[dict[str, str]]:
        return [{"trip_id": trip} for trip in self.trips()]

    def names_id(self) -> str:
        return ok(self.shop.gateway.get(self.inventory.path))["names_id"]

    def fare_class(self):
        ok(self.shop.gateway.put(f"{self.inventory.path}/classes/saver", limit=2))
        return "saver"

    def bundle(self):
        return ok(self.shop.gateway.post("bundles", parts=self.parts()), 201)["bundle_id"]

    def confirmed_bundle(self):
        return ok(self.inventory.post(f"bundles/{self.bundle()}/confirm"))["bundle_id"]

    def replaced(self) -> list[dict[str, str]]:
        return [{"trip_id": self.trip(), "hold_id": self.confirmed_hold()}]

    def targets(self) -> list[str]:
        """Also books a seat, so that a rebooking has something to move."""
        self.confirmed_hold()
        return [self.second_trip]

    def season(self):
        return ok(self.shop.gateway.put(f"seasons/{unique('s')}", trip_ids=self.trips()))["name"]


EXCHANGE = {"parts": Resources.parts, "replaces": Resources.replaced, "confirm": True}
RULES = [
    Rule("GET trips/{trip}/classes", READ),
    Rule("GET trips/{trip}/availability", READ),
    Rule("POST enquiries", READ, {"items": Resources.enquiries}),
    Rule("GET trips/{trip}/names/{names_id}", READ),
    Rule("POST trips/{trip}/classes", MANAGE, {"changes": [{"name": "saver"}]}),
    Rule("PUT trips/{trip}/classes/{new_name}", MANAGE, {"limit": 2}),
    Rule("DELETE trips/{trip}/classes/{fare_class}", MANAGE),
    Rule("POST bundles", BOOK, {"parts": Resources.parts}),
    Rule("GET trips/{trip}/bundles/{bundle}", READ),
    Rule("POST trips/{trip}/bundles/{bundle}/extend", BOOK, {"ttl_ms": 900_000}),
    Rule("POST trips/{trip}/bundles/{bundle}/begin-payment", BOOK),
    Rule("POST trips/{trip}/bundles/{bundle}/confirm", BOOK, {"late": "refuse"}),
    Rule("POST trips/{trip}/bundles/{bundle}/release", BOOK),
    Rule("POST trips/{trip}/bundles/{confirmed_bundle}/cancel", BOOK),
    Rule("POST bundles/exchange", BOOK, EXCHANGE),
    Rule("POST trips/{trip}/rebook", MANAGE, {"to_trip_ids": Resources.targets, "all": True}),
    Rule("GET departures", READ, {"origin": "Central", "trip_prefix": "{trip}"}),
    Rule("GET seasons", READ),
    Rule("GET seasons/{season}", READ),
    Rule("PUT seasons/{new_name}", MANAGE, {"trip_ids": Resources.trips}),
    Rule("POST seasons/{season}/trips", MANAGE, {"trip_id": Resources.trip}),
    Rule("DELETE seasons/{season}", MANAGE),
    Rule("POST seasons/{season}/holds", BOOK, {"hold": SEATS}),
]

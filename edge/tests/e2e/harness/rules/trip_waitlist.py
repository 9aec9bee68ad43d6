"""Access rules of the inventory API's waitlists."""

from harness import routes
from harness.client import ok
from harness.routes import BOOK, READ, Rule


class Resources(routes.Resources):
    def entry(self):
        return ok(self.inventory.post("waitlist", quantity=1), 201)["hold_id"]


RULES = [
    Rule("POST trips/{trip}/waitlist", BOOK, {"quantity": 1}),
    Rule("GET trips/{trip}/waitlist", READ),
    Rule("GET trips/{trip}/waitlist/{entry}", READ),
    Rule("POST trips/{trip}/waitlist/{entry}/leave", BOOK),
]

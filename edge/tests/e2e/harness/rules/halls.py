"""Access rules of the routes for halls."""

from harness.client import ok, unique
from harness.routes import RIVAL, Rule, can
from harness.rules import fleet
from harness.shop import LAYOUT, performance


class Resources(fleet.Resources):
    def hall(self):
        created = self.fleet.staff.post("catalog/halls", name=unique("Hall"), layout=LAYOUT)
        return ok(created, 201)["id"]

    def own_show(self):
        path = f"catalog/events/{self.own_event()}/shows"
        return ok(self.fleet.staff.post(path, **performance()), 201)["id"]


CATALOG = can("catalog")
NEW = {"name": "{new_name}", "layout": LAYOUT}
MAX_FILE = 8 << 20
RULES = [
    Rule("GET catalog/halls", can("view")),
    Rule("POST catalog/halls", CATALOG, NEW, max_body_bytes=MAX_FILE),
    Rule("GET catalog/halls/{hall}", can("view") - RIVAL),
    Rule("GET catalog/halls/{hall}/shows", can("view") - RIVAL),
    Rule(
        "PUT catalog/halls/{hall}",
        CATALOG - RIVAL,
        NEW | {"if_version": 1},
        max_body_bytes=MAX_FILE,
    ),
    Rule("DELETE catalog/halls/{hall}", CATALOG - RIVAL),
    Rule("POST catalog/layouts/plan", CATALOG, {"layout": LAYOUT}, max_body_bytes=MAX_FILE),
    Rule("POST catalog/trips/{own_show}/hall", CATALOG - RIVAL, {"hall_id": "{hall}"}),
    Rule("POST catalog/trips/{own_show}/hall/preview", CATALOG - RIVAL, {"hall_id": "{hall}"}),
]

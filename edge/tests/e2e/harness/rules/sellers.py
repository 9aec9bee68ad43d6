"""Access rules of fare tables, receipts, and the reports by show and route."""

from harness.routes import ADMIN, OWNER, RIVAL, Rule, can
from harness.rules import fleet, tickets
from harness.shop import LAYOUT


class Resources(fleet.Resources, tickets.Resources):
    pass


FARES = b"From,To,Fare\nCentral,Coast,15"
RULES = [
    Rule("GET operator/routes/{line}/fares", can("view") - RIVAL),
    Rule("PUT operator/routes/{line}/fares", can("pricing") - RIVAL, {"fares": []}),
    Rule("GET operator/routes/{line}/fares.csv", can("view") - RIVAL),
    Rule("POST operator/routes/{line}/fares.csv", can("pricing") - RIVAL, upload=lambda _: FARES),
    Rule("POST catalog/layouts/zones", can("catalog"), {"layout": LAYOUT}),
    Rule("GET orders/{ticketed_booking}/receipts", OWNER | ADMIN),
    Rule("GET operator/orders/{ticketed_booking}/receipts", can("counter") - RIVAL),
    *(
        Rule(f"GET operator/reports/{report}{suffix}", can("reports"))
        for report in ("shows", "routes")
        for suffix in ("", ".csv")
    ),
]

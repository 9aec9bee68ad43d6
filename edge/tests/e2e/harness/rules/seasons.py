"""Access rules of the routes for seasons."""

from harness import routes
from harness.client import ok
from harness.routes import PUBLIC, RIVAL, USERS, Rule, can
from harness.season import PRICES, new_season, weekly_shows


class Resources(routes.Resources):
    def dates(self):
        return [show["id"] for show in self.shows()]

    def season(self):
        return new_season(self.org, self.shows())["id"]

    def shows(self):
        """Also deletes earlier seasons, because an organisation can have only a few."""
        for season in ok(self.org.owner.get("catalog/seasons")):
            ok(self.org.owner.delete(f"catalog/seasons/{season['id']}"))
        return weekly_shows(self.org, 2)


RULES = [
    Rule("GET season-tickets", PUBLIC),
    Rule("GET season-tickets/{season}", PUBLIC),
    Rule("GET season-tickets/{season}/availability", PUBLIC),
    Rule("POST season-tickets/{season}/reserve", USERS, {"zone": "Floor", "quantity": 1}),
    Rule("GET catalog/seasons", can("view")),
    Rule(
        "POST catalog/seasons",
        can("pricing") - RIVAL,
        {"title": "Winter", "show_ids": Resources.dates, "prices": PRICES},
    ),
    Rule("PUT catalog/seasons/{season}", can("pricing") - RIVAL, {"prorated_returns": True}),
    Rule("DELETE catalog/seasons/{season}", can("pricing") - RIVAL),
]

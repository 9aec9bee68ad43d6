"""Access rules of the orgs routes."""

from harness import routes
from harness.routes import USERS, Rule


class Resources(routes.Resources):
    pass


RULES = [
    Rule("GET orgs", USERS),
    Rule("POST orgs", USERS, {"name": "Coast Coaches"}),
]

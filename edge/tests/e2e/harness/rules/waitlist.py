"""Access rules of the waitlist routes."""

from harness import routes


class Resources(routes.Resources):
    pass


RULES = []

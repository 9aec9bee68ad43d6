"""Access rules of the tickets routes."""

from harness import routes


class Resources(routes.Resources):
    pass


RULES = []

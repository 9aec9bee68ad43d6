"""Access rules of the fleet routes."""

from harness import routes


class Resources(routes.Resources):
    pass


RULES = []

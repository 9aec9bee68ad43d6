"""Access rules of the checkout routes."""

from harness import routes


class Resources(routes.Resources):
    pass


RULES = []

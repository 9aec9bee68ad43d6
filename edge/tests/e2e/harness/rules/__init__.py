"""The access rules of all services, each bound to the resources that its requests refer to."""

from dataclasses import replace

from harness import routes
from harness.rules import checkout, fleet, orgs, tickets, waitlist

RULES = [
    replace(rule, resources=service.Resources)
    for service in (routes, checkout, fleet, orgs, tickets, waitlist)
    for rule in service.RULES
]

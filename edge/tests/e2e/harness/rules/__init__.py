"""The access rules of all services, each bound to the resources that its requests refer to.

Every module in this package is a service: it defines `RULES` and `Resources`.
"""

import importlib
import pkgutil
from dataclasses import replace

from harness import routes

SERVICES = [
    routes,
    *(
        importlib.import_module(found.name)
        for found in pkgutil.iter_modules(__path__, f"{__name__}.")
    ),
]
RULES = [
    replace(rule, resources=service.Resources) for service in SERVICES for rule in service.RULES
]

"""Access rule of resuming a sink."""

from harness import routes
from harness.routes import ADMIN, Rule

Resources = routes.Resources

RULES = [Rule("POST admin/sinks/{sink}/resume", ADMIN)]

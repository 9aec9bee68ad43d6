"""Access rules of suspensions and of an organisation's API keys."""

from harness import routes
from harness.client import ok
from harness.routes import ADMIN, RIVAL, Rule, can


class Resources(routes.Resources):
    def new_org(self):
        return self.shop.org().id

    def org_key(self):
        return ok(self.org.owner.post("orgs/api-keys", name="Gate", scope="read"), 201)["id"]


RULES = [
    Rule("GET orgs/api-keys", can("settings")),
    Rule("POST orgs/api-keys", can("settings"), {"name": "Gate", "scope": "book"}),
    Rule("DELETE orgs/api-keys/{org_key}", can("settings") - RIVAL),
    Rule("PUT admin/orgs/{new_org}/suspension", ADMIN, {"reason": "Unpaid invoices"}),
    Rule("DELETE admin/orgs/{new_org}/suspension", ADMIN),
]

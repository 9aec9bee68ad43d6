"""Access rules of organisations, audit logs and personal data."""

from harness import routes
from harness.client import ok
from harness.orgs import invitation_token
from harness.routes import ADMIN, PUBLIC, RIVAL, USERS, Rule, can
from harness.shop import PASSWORD, address


class Resources(routes.Resources):
    def org_id(self):
        return self.org.id

    def member(self):
        return self.org.hire("conductor").id

    def invitation(self):
        return ok(self.org.invite(address()), 201)["id"]

    def token(self):
        """An invitation to the caller, if it has an account."""
        email = self.caller.email if hasattr(self.caller, "email") else address()
        org = self.shop.org()
        ok(org.invite(email), 201)
        return invitation_token(self.shop, email, org.name)


RULES = [
    Rule("GET orgs", USERS),
    Rule("POST orgs", USERS, {"name": "Coast Coaches"}, changes_caller=True),
    Rule("GET orgs/current", can("view")),
    Rule("PUT orgs/current", can("settings"), {"name": "{new_name}"}),
    Rule("GET orgs/roles", PUBLIC),
    Rule("GET orgs/staff", can("view")),
    Rule("PUT orgs/staff/{member}", can("people") - RIVAL, {"role": "analyst"}),
    Rule("DELETE orgs/staff/{member}", can("people") - RIVAL),
    Rule("POST orgs/leave", can("view"), changes_caller=True),
    Rule("GET orgs/invites", can("people")),
    Rule("POST orgs/invites", can("people"), {"email": "{new_email}", "role": "analyst"}),
    Rule("DELETE orgs/invites/{invitation}", can("people") - RIVAL),
    Rule("POST orgs/invites/preview", PUBLIC, {"token": "x"}, (400,)),
    Rule("POST orgs/invites/accept", USERS, {"token": "{token}"}, changes_caller=True),
    Rule("GET orgs/plans", USERS),
    Rule("GET orgs/usage", can("reports")),
    Rule("GET orgs/audit", can("audit")),
    Rule("GET orgs/audit/verify", can("audit")),
    Rule("GET auth/me/export", USERS),
    Rule("POST auth/me/erase", USERS, {"password": f"not {PASSWORD}"}, (400,)),
    Rule("GET admin/orgs", ADMIN),
    Rule("PUT admin/orgs/{org_id}/plan", ADMIN, {"plan": "unlimited"}),
    Rule("GET admin/audit", ADMIN),
    Rule("GET admin/audit/verify", ADMIN),
    Rule("GET admin/users/{user}/export", ADMIN),
    Rule("POST admin/users/{user}/erase", ADMIN),
    Rule("GET admin/encryption", ADMIN),
]

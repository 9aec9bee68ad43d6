"""An organisation's API keys and its suspension."""

from harness.client import ok, refused, unique
from harness.shop import LAYOUT, Trip

SANDBOX = {"provider": "sandbox"}


class OrgKey:
    def __init__(self, org, scope="manage"):
        created = ok(org.owner.post("orgs/api-keys", name="Gateway", scope=scope), 201)
        self.org, self.id = org, created["id"]
        self.client = org.shop.public.bearer(created["key"])

    def open(self, layout=LAYOUT):
        return self.client.post("trips", trip_id=unique(self.org.trip_prefix), layout=layout)

    def trip(self):
        return Trip(self.client, ok(self.open(), 201)["trip_id"])


def suspend(shop, org_id):
    return ok(shop.admin.put(f"admin/orgs/{org_id}/suspension", reason="Unpaid invoices"))


def lift(shop, org_id):
    return ok(shop.admin.delete(f"admin/orgs/{org_id}/suspension"))


def suspended(response):
    refused(response, 403, "ORGANISATION_SUSPENDED")


def over_limit(response):
    return refused(response, 409, "PLAN_LIMIT_REACHED")["resource"]

"""An organisation with its staff."""

from harness.client import ok, unique


class Org:
    """`owner` and `staff(role)` are users whose requests name this organisation."""

    def __init__(self, shop, **fields):
        self.shop, self._staff = shop, {}
        founder = shop.user()
        defaults = {"id": unique("org"), "name": "Coast Coaches", "time_zone": "Europe/Berlin"}
        self.id = ok(founder.post("orgs", **defaults | {"currency": "EUR"} | fields), 201)["id"]
        self.owner = self._staff["owner"] = self.acting(founder)
        self.trip_prefix = f"org.{self.id}:"

    def acting(self, user):
        return user.header("X-Organisation", self.id)

    def hire(self, role):
        """Adds a new user without an invitation, so that tests need no e-mail."""
        user = self.shop.user()
        insert = "INSERT INTO staff (tenant_id, user_id, role, created_at) VALUES (?, ?, ?, 1)"
        self.shop.db.query(insert, self.id, user.id, role)
        return self.acting(user)

    def staff(self, role):
        if role not in self._staff:
            self._staff[role] = self.hire(role)
        return self._staff[role]

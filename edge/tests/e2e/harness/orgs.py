"""An organisation with its staff."""

import re

from harness.client import ok, unique
from harness.receivers import body_of
from harness.waiting import until


def invitation_token(shop, email, org_name):
    [message, *_] = until(lambda: [m for m in shop.mail.to(email) if org_name in m["Subject"]])
    return re.search(r"#/invite\?token=(\w+)", body_of(message))[1]


class Org:
    """`owner` and `staff(role)` are users whose requests name this organisation."""

    def __init__(self, shop, **fields):
        self.shop, self._staff = shop, {}
        founder = shop.user()
        defaults = {"id": unique("org"), "name": unique("Coaches"), "time_zone": "Europe/Berlin"}
        created = ok(founder.post("orgs", **defaults | {"currency": "EUR"} | fields), 201)
        self.id, self.name = created["id"], created["name"]
        self.owner = self._staff["owner"] = self.acting(founder)
        self.trip_prefix = f"org.{self.id}:"

    def acting(self, user):
        return user.header("X-Organisation", self.id)

    def invite(self, email, role="manager", by=None):
        return (by or self.owner).post("orgs/invites", email=email, role=role)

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

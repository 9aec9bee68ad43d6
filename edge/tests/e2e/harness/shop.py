"""A deployment under test: edge processes with their database, cluster and peers."""

import json
from dataclasses import dataclass, field
from functools import cached_property
from urllib.parse import quote

from harness import crash_coverage
from harness.client import Client, ok, unique
from harness.orgs import Org
from harness.processes import Edge, seatgrid
from harness.provider import StripeAccount
from harness.receivers import Mailbox, SmsGateway
from harness.waiting import from_now, until, until_equal

PASSWORD = "correct horse battery"
LAYOUT = {
    "name": "Coach",
    "zones": [{"name": "Standard"}, {"name": "First"}, {"name": "Floor", "capacity": 10}],
    "derive": ["window", "aisle"],
    "rows": [
        {"from": 1, "to": 8, "pattern": "AB_CD", "zone": "Standard"},
        {"row": 9, "pattern": "A_B", "zone": "First"},
    ],
}
CAPACITY = 44
ACCESSIBLE = LAYOUT | {"marks": {"accessible": ["2A"]}}
# Other seat names, zones in another order, and no first class.
REPLACEMENT = {
    "name": "Replacement",
    "zones": [{"name": "Floor", "capacity": 5}, {"name": "Panorama"}, {"name": "Standard"}],
    "rows": [
        {"from": 21, "to": 24, "pattern": "AB_C", "zone": "Standard"},
        {"row": 30, "pattern": "AB", "zone": "Panorama"},
    ],
}
PRICES = [{"amount": 1000, "per_leg": 250}, {"zone": "First", "amount": 3000, "per_leg": 500}]
SHORT_HOLDS = {"default_hold_ttl_ms": 3000, "max_payment_window_ms": 1000}
COUNTER_ONLY = {"provider": None, "counter_only": True}


def standing(capacity):
    return {"name": "Club", "zones": [{"name": "Floor", "capacity": capacity}]}


def stops(*hours):
    return [
        {"name": name, "arrival": from_now(hours=hour), "departure": from_now(hours=hour)}
        for name, hour in zip(["Central", "Riverside", "Coast"], hours, strict=True)
    ]


def address():
    return f"{unique('user')}@example.com"


def performance(**fields):
    times = {"starts_at": from_now(days=7), "ends_at": from_now(days=7, hours=2)}
    return times | {"layout": LAYOUT, "currency": "EUR", "prices": [{"amount": 4500}]} | fields


@dataclass(frozen=True)
class User(Client):
    session: dict = field(default_factory=dict, repr=False)

    @property
    def id(self):
        return self.session["user"]["id"]

    @property
    def email(self):
        return self.session["user"]["email"]

    def reserve(self, show, *seats, **fields):
        named = {"seats": seats} if seats else {}
        return self.post("bookings/reserve", show_id=show["id"], **named, **fields)

    def pay(self, booking):
        return self.post("payments", booking_id=booking["id"])

    def event(self, **fields):
        defaults = {"slug": unique("event"), "name": "Evening concert", "venue": "Town hall"}
        return ok(self.post("events", **defaults | fields), 201)

    def show(self, event, **fields):
        return ok(self.post(f"events/{event['slug']}/shows", **performance(**fields)), 201)

    def await_status(self, path, status):
        return until(lambda: ok(self.get(path)), lambda data: data["status"] == status)


class Trip:
    """A trip as seen through the inventory API."""

    def __init__(self, gateway, trip_id):
        self.gateway, self.id = gateway, trip_id
        self.path = f"trips/{quote(trip_id, safe='')}"

    def keyed(self, key=None):
        return Trip(self.gateway.keyed(key), self.id)

    def get(self, path, **query):
        return self.gateway.get(f"{self.path}/{path}", **query)

    def post(self, path, **body):
        return self.gateway.post(f"{self.path}/{path}", **body)

    def hold(self, *seats, **fields):
        return ok(self.post("holds", **({"seats": seats} if seats else {}), **fields), 201)

    def command(self, hold, name, **body):
        return self.post(f"holds/{hold['hold_id']}/{name}", **body)

    def book(self, *seats, **fields):
        hold = self.hold(*seats, **fields)
        ok(self.command(hold, "confirm"))
        return hold

    def lookup(self, hold):
        return ok(self.get(f"holds/{hold['hold_id']}"))

    def set_channel(self, name, **fields):
        return self.gateway.put(f"{self.path}/channels/{name}", **fields)

    def delete(self, **query):
        return self.gateway.delete(self.path, params=query)

    def taken(self, **query):
        seats = ok(self.get("seats", **query))["seats"]
        return {seat["name"]: seat["state"] for seat in seats if seat["state"] != "free"}

    def totals(self):
        return ok(self.get("seats"))["totals"]


class Shop:
    def __init__(self, directory, cluster, database, stripe_url):
        self.directory, self.cluster, self.db = directory, cluster, database
        self.stripe, self.mail, self.sms = StripeAccount(stripe_url), Mailbox(), SmsGateway()
        self.edges = []

    def start(self, edges=1, access=None, clock=None, live=False, **overrides):
        """Overrides are merged into the test defaults by section; `None` removes a setting.

        `access` is the section `cluster`. With `live`, the key for Stripe is not a test key.
        """
        if live:
            self.stripe.use_live_key()
        settings = self._defaults() | {"cluster": access}
        for name, value in overrides.items():
            if isinstance(value, dict):
                merged = settings.get(name, {}) | value
                settings[name] = {key: it for key, it in merged.items() if it is not None}
            else:
                settings[name] = value
        settings = {name: value for name, value in settings.items() if value is not None}
        self.edges = [Edge(self.directory, settings, clock) for _ in range(edges)]
        self.edge, self.other_edge = self.edges[0], self.edges[-1]
        self.public = self.edge.public
        for edge in self.edges:
            edge.start()
        return self

    def _defaults(self):
        twilio = {"account_sid": "AC1", "auth_token": "sms-secret", "from": "+15005550006"}
        return {
            "endpoints": self.cluster.endpoints,
            "database_url": self.db.url,
            # The shops of a file share a cluster.
            "new_shop": True,
            "time_zone": "UTC",
            "rate_limits": {"enabled": False},
            "payments": {"provider": "stripe"},
            "stripe": self.stripe.settings,
            "orgs": {"self_service": True, "default_plan": "unlimited"},
            # A second rendering of every PDF would slow all tests down, and reminders update
            # bookings while tests compare them.
            "notifications": {"attach_tickets": False, "reminder_hours": 0},
            # The leases of a killed edge must end before a test's deadline does.
            "saga": {"retry_delay_ms": 100, "step_timeout_ms": 24_000},
            "email": {"from": "shop@example.com", "smtp_url": self.mail.url, "per_second": 1000},
            "sms": twilio | {"api_url": self.sms.url, "per_second": 1000},
        }

    def close(self):
        for edge in self.edges:
            edge.kill()
        self.mail.close()
        self.sms.close()
        crash_coverage.record(self.logs())
        assert "panicked" not in self.logs()

    def logs(self):
        return "".join(edge.log.read_text() for edge in self.edges if edge.process)

    def run(self, *args, **options):
        return seatgrid(*args, "--config", self.edge.config, **options)

    def cli(self, *args, **options):
        return json.loads(self.run("-o", "json", *args, **options).stdout)

    def jobs(self, *flags):
        return self.cli("saga", "list", *flags)["jobs"]

    def signed_in(self, session):
        return User(self.edge.url, session=session).bearer(session["access_token"])

    def register(self, **fields):
        defaults = {"email": address(), "password": PASSWORD, "full_name": "Test Buyer"}
        return self.public.post("auth/register", **defaults | fields)

    def user(self, **fields):
        return self.signed_in(ok(self.register(**fields), 201))

    def login(self, email, password=PASSWORD):
        return self.signed_in(ok(self.public.post("auth/login", email=email, password=password)))

    def staff(self, role):
        account = self.cli("user", "create", address(), "--role", role)
        return self.login(account["email"], account["password"])

    def org(self, **fields):
        return Org(self, **fields)

    def api_key(self, scope):
        return self.cli("api-key", "create", unique("gateway"), "--scope", scope)["key"]

    @cached_property
    def admin(self):
        return self.staff("admin")

    @cached_property
    def organizer(self):
        return self.staff("organizer")

    @cached_property
    def shared_org(self):
        return self.org()

    @cached_property
    def shared_trip(self):
        return self.trip()

    @cached_property
    def gateway(self):
        created = ok(self.admin.post("admin/api-keys", name="gateway", scope="manage"), 201)
        return self.public.bearer(created["key"])

    @cached_property
    def gate(self):
        created = ok(self.admin.post("admin/api-keys", name="gate", scope="check_in"), 201)
        return self.public.bearer(created["key"])

    def trip(self, **fields):
        body = {"trip_id": unique("trip"), "layout": LAYOUT, "title": "Coast express"}
        body |= {"stops": stops(24, 25, 26)} | fields
        ok(self.gateway.post("trips", **body), 201)
        return Trip(self.gateway, body["trip_id"])

    def show(self, waiting_room=False, **trip):
        body = {"trip_id": self.trip(**trip).id, "currency": "EUR", "prices": PRICES}
        return ok(self.admin.post("shows", **body, waiting_room=waiting_room), 201)

    def inventory(self, show):
        return Trip(self.gateway, show["trip_id"])

    def await_taken(self, show, expected):
        until_equal(self.inventory(show).taken, expected)

"""The expected access rule and a valid request for every route."""

import re
from dataclasses import dataclass, field
from functools import cached_property

from harness.client import ok, unique
from harness.order import Order
from harness.shop import LAYOUT, PASSWORD, PRICES, address, performance

# Callers. "owner" has the role `user` and owns the booking; "host" organizes the event.
MANAGE = {"manage key"}
BOOK = MANAGE | {"book key"}
READ = BOOK | {"read key"}
GATE = {"check_in key"}
ADMIN = {"admin"}
OWNER = {"owner"}
HOST = ADMIN | {"host"}
ORGANIZERS = HOST | {"other organizer"}
# The staff of one organisation. "rival" owns another and acts there; "intruder" is the same user
# naming the first organisation.
PERMISSIONS = {
    "owner": "view check_in counter orders fleet catalog pricing reports fraud people"
    " audit settings",
    "manager": "view check_in counter orders fleet catalog pricing reports fraud people",
    "dispatcher": "view check_in fleet catalog",
    "support": "view check_in counter orders",
    "cashier": "view check_in counter",
    "analyst": "view reports",
    "conductor": "view check_in",
}
STAFF = {f"org {role}" for role in PERMISSIONS}
RIVAL = {"rival"}
USERS = ORGANIZERS | OWNER | STAFF | RIVAL | {"other user", "intruder"}
PICKER = {"picker token"}
# A picker token is no credential outside its own routes.
UNAUTHENTICATED = PICKER | {"anonymous", "revoked admin", "deleted key"}
PUBLIC = USERS | READ | GATE | UNAUTHENTICATED


def can(permission):
    """The callers with a staff permission. Subtract `RIVAL` if the request names an object."""
    roles = [role for role, granted in PERMISSIONS.items() if permission in granted.split()]
    assert roles, permission
    return {f"org {role}" for role in roles} | RIVAL


class Resources:
    """Creates the objects that one request refers to, on first use."""

    def __init__(self, shop, owner, caller):
        self.shop, self.owner, self.caller = shop, owner, caller

    @property
    def org(self):
        """The organisation of the `STAFF` callers."""
        return self.shop.shared_org

    @cached_property
    def inventory(self):
        return self.shop.trip()

    @cached_property
    def order(self):
        return Order(self.shop, user=self.owner)

    def trip(self):
        return self.inventory.id

    def seat(self):
        return self.inventory.hold("1A")["seats"][0]

    def hold(self):
        return self.inventory.hold("1B")["hold_id"]

    def confirmed_hold(self):
        return self.inventory.book("1C")["hold_id"]

    def channel(self):
        ok(self.inventory.set_channel("box", seats=["3A"]))
        return "box"

    @cached_property
    def claim(self):
        return ok(
            self.shop.gateway.post(f"feed/shards/0/groups/{unique('group')}/claim", consumer="a")
        )

    def group(self):
        return self.claim["name"]

    def epoch(self):
        return self.claim["epoch"]

    def block(self):
        return ok(self.inventory.post("blocks", seats=["1D"], reason="crew"), 201)["block_id"]

    def shard(self):
        return "0"

    def sink(self):
        return ok(self.shop.admin.get("admin/sinks"))[0]["name"]

    def slug(self):
        return self.shop.organizer.event()["slug"]

    def show(self, **fields):
        return self.shop.organizer.show(self.shop.organizer.event(), **fields)["id"]

    def layout_id(self):
        """All of these shows have the same layout."""
        return ok(self.shop.public.get(f"shows/{self.show()}/availability"))["layout_id"]

    def queue(self):
        return self.show(waiting_room=True)

    def joined_queue(self):
        show = self.queue()
        self.caller.post("queue/join", show_id=show)
        return show

    @cached_property
    def trip_room(self):
        return ok(self.shop.gateway.put(f"{self.inventory.path}/waiting-room"))

    def queued_trip(self):
        return self.trip_room and self.trip()

    def room(self):
        return self.trip_room["serving_url"].rpartition("/")[2]

    def booking(self):
        return self.order.booking["id"]

    def payment(self):
        return self.order.begin().payment["id"]

    def captured_payment(self):
        ok(self.owner.post(f"payments/{self.payment()}/sandbox", outcome="succeed"), 202)
        return self.order.await_payment("success")["id"]

    def paid_booking(self):
        self.captured_payment()
        return self.booking()

    def user(self):
        return self.shop.user().id

    def email(self):
        return self.owner.email

    def refresh_token(self):
        return self.shop.user().session["refresh_token"]

    def key(self):
        return ok(self.shop.admin.post("admin/api-keys", name="spare", scope="read"), 201)["id"]

    def new_name(self):
        return unique("new")

    def new_email(self):
        return address()

    def fill(self, value):
        """Replaces each `{name}` in a text with the result of the method `name`."""
        if callable(value):
            return value(self)
        if not isinstance(value, str):
            return value
        return re.sub(r"{(\w+)}", lambda match: getattr(self, match[1])(), value)


@dataclass(frozen=True)
class Rule:
    route: str
    allowed: set
    fields: dict = field(default_factory=dict)
    # For a public route whose real credential is in the request: the statuses without it.
    refusals: tuple = ()
    # Makes the body of an upload from the resources. `fields` then go into the query.
    upload: object = None
    # The route's own limit on a JSON body, if it is not `max_body_bytes`.
    max_body_bytes: int | None = None
    # Each request gets a new account, because it signs the caller out or changes its memberships.
    changes_caller: bool = False
    # The error code for another user's or organisation's object.
    not_found: str = "NOT_FOUND"
    # The route refuses a request without an `Idempotency-Key`.
    needs_key: bool = False
    resources: type = Resources

    @property
    def key(self):
        method, path = self.route.split()
        return route_key(method, path if path.startswith("/") else f"/api/v1/{path}")

    @property
    def has_body(self):
        return not self.route.startswith(("GET ", "DELETE "))

    def request(self, resources):
        method, path = resources.fill(self.route).split()
        fields = {name: resources.fill(value) for name, value in self.fields.items()}
        if self.upload:
            content = self.upload(resources)
            return {"method": method, "path": path, "params": fields, "content": content}
        return {"method": method, "path": path, "json" if self.has_body else "params": fields}


def route_key(method, path):
    return f"{method.upper()} {re.sub(r'{[^}]+}', '{}', path)}"


def operations(shop):
    """The edge's OpenAPI operations by route key."""
    return {
        route_key(method, path): operation | {"method": method, "path": path}
        for path, item in shop.public.get("/openapi.json").json()["paths"].items()
        for method, operation in item.items()
    }


SEATS = {"seats": ["2A"]}
COMMIT = {"consumer": "a", "epoch": Resources.epoch, "offset": 0}
ACCOUNT = {"email": "{new_email}", "password": PASSWORD, "full_name": "Test Buyer"}
RULES = [
    Rule("GET /healthz", PUBLIC),
    Rule("GET /readyz", PUBLIC),
    # Its token is not that of any caller.
    Rule("GET /metrics", PUBLIC, refusals=(401,)),
    Rule("GET /.well-known/jwks.json", PUBLIC),
    Rule("GET trips", READ),
    Rule("POST trips", MANAGE, {"trip_id": "{new_name}", "layout": LAYOUT}),
    Rule("GET trips/{trip}", READ),
    Rule("GET trips/{trip}/seats", READ),
    Rule("GET trips/{trip}/seats/{seat}", READ),
    Rule("GET trips/{trip}/changes", READ),
    Rule("POST trips/{trip}/holds", BOOK, SEATS),
    Rule("GET trips/{trip}/holds/{hold}", READ),
    Rule("POST trips/{trip}/holds/{hold}/extend", BOOK, {"ttl_ms": 900_000}),
    Rule("POST trips/{trip}/holds/{hold}/begin-payment", BOOK),
    Rule("POST trips/{trip}/holds/{hold}/confirm", BOOK),
    Rule("POST trips/{trip}/holds/{hold}/release", BOOK),
    Rule("POST trips/{trip}/holds/{confirmed_hold}/cancel", BOOK),
    Rule("POST trips/{trip}/holds/{hold}/swap", BOOK, {"give": ["1B"], "take": ["2A"]}),
    Rule("POST trips/{trip}/blocks", MANAGE, SEATS | {"reason": "crew"}),
    Rule("POST trips/{trip}/blocks/{block}/unblock", MANAGE),
    Rule("POST trips/{trip}/sale", MANAGE, {"action": "freeze"}),
    Rule("POST trips/{trip}/batch", BOOK, {"commands": [{"command": "hold", "body": SEATS}]}),
    Rule("POST trips/{trip}/update", MANAGE, {"title": "Renamed"}),
    Rule("POST trips/{trip}/update/preview", MANAGE, {"layout": LAYOUT}),
    Rule("POST trips/{trip}/cancel", MANAGE),
    Rule("POST trips/{trip}/archive", MANAGE, {"force": True}),
    Rule("DELETE trips/{trip}", MANAGE),
    Rule("PUT trips/{trip}/channels/{new_name}", MANAGE, SEATS),
    Rule("DELETE trips/{trip}/channels/{channel}", MANAGE),
    Rule("POST trips/{trip}/holds/{confirmed_hold}/transfer", BOOK, {"buyer_id": "buyer-2"}),
    Rule("GET trips/{trip}/holds", READ),
    Rule("GET trips/{trip}/blocks", READ),
    Rule("GET trips/{trip}/snapshot", READ),
    Rule("GET trips/{trip}/manifest", READ),
    Rule("GET trips/{trip}/manifest.csv", READ),
    Rule("GET holds", READ),
    Rule("GET feed", READ),
    Rule("GET feed/shards/{shard}", READ),
    Rule("POST feed/shards/{shard}/groups/{new_name}/claim", BOOK, {"consumer": "a"}),
    Rule("POST feed/shards/{shard}/groups/{group}/commit", BOOK, COMMIT),
    Rule("POST feed/shards/{shard}/groups/{group}/reset", MANAGE, {"to": "end"}),
    Rule("DELETE feed/shards/{shard}/groups/{group}", MANAGE),
    Rule("POST auth/register", PUBLIC, ACCOUNT),
    Rule("POST auth/login", PUBLIC, {"email": "{email}", "password": PASSWORD}),
    Rule("POST auth/refresh", PUBLIC, {"refresh_token": "{refresh_token}"}),
    Rule("POST auth/logout", USERS, changes_caller=True),
    Rule("POST auth/forgot-password", PUBLIC, {"email": "{new_email}"}),
    Rule("POST auth/reset-password", PUBLIC, {"token": "x", "password": PASSWORD}, (400,)),
    Rule("GET auth/me", USERS),
    Rule("PUT auth/me", USERS, {"full_name": "{new_name}"}),
    Rule("GET shop", PUBLIC),
    Rule("GET events", PUBLIC),
    Rule("POST events", ORGANIZERS, {"slug": "{new_name}", "name": "Concert"}),
    Rule("GET events/{slug}", PUBLIC),
    Rule("PUT events/{slug}", HOST, {"name": "Renamed"}),
    Rule("DELETE events/{slug}", HOST),
    Rule("GET events/{slug}/shows", PUBLIC),
    Rule("POST events/{slug}/shows", HOST, performance()),
    Rule("GET shows", PUBLIC),
    Rule("POST shows", ADMIN, {"trip_id": "{trip}", "currency": "EUR", "prices": PRICES}),
    Rule("GET shows/{show}", PUBLIC),
    Rule("GET shows/{show}/zones", PUBLIC),
    Rule("GET shows/{show}/seats", PUBLIC),
    Rule("GET shows/{show}/availability", PUBLIC),
    Rule("GET shows/{show}/seating", PUBLIC),
    Rule("GET shows/{show}/seating/stream", PUBLIC),
    Rule("GET shows/{show}/layouts/{layout_id}", PUBLIC),
    Rule("GET shows/{show}/waiting-room", HOST),
    Rule("PUT shows/{show}/waiting-room", HOST, {"admit_per_minute": 60}),
    Rule("GET shows/{show}/changes", PUBLIC),
    Rule("POST bookings/reserve", USERS, SEATS | {"show_id": "{show}"}),
    Rule("POST /v1/inventory/lock", USERS, SEATS | {"show_id": "{show}"}),
    Rule("GET bookings", USERS),
    Rule("GET bookings/pending", USERS),
    Rule("GET bookings/{paid_booking}", OWNER | ADMIN),
    Rule("POST bookings/{paid_booking}/confirm", OWNER),
    Rule("POST bookings/{booking}/cancel", OWNER | ADMIN),
    Rule("POST payments", OWNER, {"booking_id": "{booking}"}),
    Rule("POST /v1/orders", OWNER, {"booking_id": "{booking}"}),
    Rule("GET payments/{payment}", OWNER | ADMIN),
    Rule("POST payments/{payment}/sandbox", OWNER, {"outcome": "succeed"}),
    Rule("POST payments/{captured_payment}/refund", OWNER | ADMIN),
    Rule("POST webhooks/stripe", PUBLIC, refusals=(400, 404)),
    Rule("POST queue/join", USERS, {"show_id": "{queue}"}),
    Rule("GET queue/status", USERS, {"show_id": "{joined_queue}"}),
    Rule("POST queue/leave", USERS, {"show_id": "{joined_queue}"}),
    Rule("POST queue/bypass", HOST, {"show_id": "{queue}", "user_id": "{user}"}),
    Rule("GET waiting-rooms/{room}", PUBLIC),
    Rule("GET trips/{queued_trip}/waiting-room", READ),
    Rule("PUT trips/{trip}/waiting-room", MANAGE, {"admit_per_minute": 60}),
    Rule("DELETE trips/{queued_trip}/waiting-room", MANAGE),
    Rule("POST trips/{queued_trip}/waiting-room/join", BOOK, {"buyer_id": "buyer-1"}),
    Rule("POST trips/{queued_trip}/waiting-room/leave", BOOK, {"buyer_id": "buyer-1"}),
    Rule("GET admin/users", ADMIN),
    Rule("PUT admin/users/{user}/role", ADMIN, {"role": "organizer"}),
    Rule("PUT admin/users/{user}/email", ADMIN, {"email": "{new_email}"}),
    Rule("DELETE admin/users/{user}/sessions", ADMIN),
    Rule("GET admin/api-keys", ADMIN),
    Rule("POST admin/api-keys", ADMIN, {"name": "gateway", "scope": "read"}),
    Rule("DELETE admin/api-keys/{key}", ADMIN),
    Rule("POST admin/signing-keys/rotate", ADMIN),
    Rule("GET admin/deliveries", ADMIN),
    Rule("GET admin/sinks", ADMIN),
    Rule("GET admin/sinks/{sink}/dead-letters", ADMIN),
    Rule("DELETE admin/sinks/{sink}/dead-letters/{new_name}", ADMIN),
    Rule("POST admin/sinks/{sink}/redeliver", ADMIN),
]

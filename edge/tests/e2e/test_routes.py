"""Checks on every route of /openapi.json: the access matrix and malformed bodies."""

import json
import time
from collections import Counter
from contextlib import closing, contextmanager

import pytest
import schemathesis

from harness.client import invalid, ok, refused
from harness.order import await_idle
from harness.receivers import WebhookReceiver
from harness.restore import await_followed, show_per_shard
from harness.routes import (
    OWNER,
    PERMISSIONS,
    PICKER,
    PUBLIC,
    RIVAL,
    STAFF,
    UNAUTHENTICATED,
    USERS,
    can,
    operations,
)
from harness.rules import RULES
from harness.seating import PickerToken
from harness.waiting import until, until_equal

# Background tasks write to these tables at any time.
VOLATILE = {
    "schedules",
    "queues",
    "queue_entries",
    "catalog_offsets",
    "cluster_history",
    "report_cursors",
    "report_sales",
    "report_bookings",
    "report_trips",
}


@pytest.fixture(scope="module")
def shop(run_shop):
    settings = {"payments": {"provider": "sandbox"}, "http": {"max_body_bytes": 10_000}}
    with closing(WebhookReceiver()) as receiver:
        sinks = {"crm": {"webhook": receiver.settings, "kinds": ["deleted"]}}
        with run_shop(**settings, sinks=sinks, webhook_origins=[receiver.url]) as shop:
            yield shop


@pytest.fixture(scope="module")
def documented(shop):
    return operations(shop)


@pytest.fixture(scope="module")
def schema(shop):
    return schemathesis.openapi.from_dict(shop.public.get("/openapi.json").json())


@pytest.fixture(scope="module")
def callers(shop):
    revoked = shop.staff("admin")
    ok(revoked.post("auth/logout"))
    deleted = ok(shop.admin.post("admin/api-keys", name="old", scope="manage"), 201)
    ok(shop.admin.delete(f"admin/api-keys/{deleted['id']}"))
    org, rival = shop.shared_org, shop.org().owner
    return {
        **{f"org {role}": org.staff(role) for role in PERMISSIONS},
        "rival": rival,
        "intruder": org.acting(rival),
        "anonymous": shop.public,
        "picker token": PickerToken(shop.shared_trip, ttl_ms=3_600_000).browser,
        "revoked admin": revoked,
        "deleted key": shop.public.bearer(deleted["key"]),
        "owner": shop.user(),
        "other user": shop.user(),
        "host": shop.organizer,
        "other organizer": shop.staff("organizer"),
        "admin": shop.admin,
        "check_in key": shop.gate,
    } | {f"{s} key": shop.public.bearer(shop.api_key(s)) for s in ("read", "book", "manage")}


@pytest.fixture(scope="module")
def markers(shop):
    return show_per_shard(shop)


def is_due(job):
    return job["state"] == "pending" and job["run_at"] < (time.time() + 30) * 1000


@contextmanager
def unchanged(resources, markers):
    def state():
        await_idle(resources.shop)
        running = "SELECT id FROM imports WHERE state IN ('previewing', 'applying')"
        until_equal(lambda: resources.shop.db.query(running), [])
        seat_map = ok(resources.inventory.get("seats"))
        # A periodic task may have added a job since.
        tables = until(resources.shop.db.dump, lambda it: not any(map(is_due, it["jobs"])))
        for show in tables["shows"]:
            del show["revision"]
        for entry in tables["waitlist_entries"]:
            del entry["check_at"]
        return {name: tables[name] for name in tables.keys() - VOLATILE} | {"seats": seat_map}

    await_followed(resources.shop, markers)
    before = state()
    yield
    assert [name for name, rows in state().items() if rows != before[name]] == []


def send(client, request):
    with client.stream(**request) as response:
        if "event-stream" not in response.headers["Content-Type"]:
            response.read()
        return response


def denial(rule, name):
    if name in UNAUTHENTICATED or rule.allowed == PICKER:
        return 401, "UNAUTHORIZED"
    if (name in USERS and rule.allowed >= OWNER) or (name in RIVAL and rule.allowed & STAFF):
        return 404, rule.not_found
    return 403, "FORBIDDEN"


def new_account(shop, name, caller):
    """Another caller with the same rights."""
    if name in STAFF:
        return shop.shared_org.hire(name.removeprefix("org "))
    if name in RIVAL:
        return shop.org().hire("owner")
    role = caller.session["user"]["role"]
    return shop.user() if role == "user" else shop.staff(role)


def redundant_callers(rule):
    """Allowed callers that add nothing but the cost of their resources."""
    if rule.allowed >= USERS:
        return STAFF | RIVAL | {"intruder"}
    roles = [f"org {role}" for role in PERMISSIONS if f"org {role}" in rule.allowed]
    # The lists of a permission show that every role has it. Other routes get the lowest role.
    return set(roles[:-1]) if "{" in rule.route or not rule.route.startswith("GET ") else set()


def for_rules(rules):
    return pytest.mark.parametrize("rule", rules, ids=lambda rule: rule.route)


def test_every_route_has_a_rule(documented):
    assert sorted(documented) == sorted(rule.key for rule in RULES)


def test_the_document_states_each_staff_permission(documented):
    for rule in RULES:
        scopes = [
            s for need in documented[rule.key].get("security", []) for s in need.get("token", [])
        ]
        needed = [scope.removeprefix("staff:") for scope in scopes if scope.startswith("staff:")]
        if needed or rule.allowed & STAFF not in (set(), STAFF):
            assert needed, rule.route
            assert rule.allowed & STAFF == can(needed[0]) - RIVAL, rule.route


def test_operation_ids_are_unique(documented):
    ids = Counter(operation["operationId"] for operation in documented.values())
    assert [name for name, count in ids.items() if count > 1] == []


@for_rules([rule for rule in RULES if rule.allowed != PUBLIC])
def test_denied_callers(shop, markers, callers, documented, rule):
    assert documented[rule.key]["security"]
    resources = rule.resources(shop, callers["owner"], callers["owner"])
    request = rule.request(resources)
    with unchanged(resources, markers):
        for name in sorted(PUBLIC - rule.allowed):
            caller = callers[name].keyed() if rule.needs_key else callers[name]
            response = send(caller, request)
            assert response.is_client_error, f"{name} is allowed"
            refused(response, *denial(rule, name))


@for_rules(RULES)
def test_allowed_callers(shop, callers, documented, schema, rule):
    operation = documented[rule.key]
    for name in sorted(rule.allowed - redundant_callers(rule)):
        caller = callers[name]
        if rule.changes_caller:
            caller = new_account(shop, name, caller)
        if rule.needs_key:
            caller = caller.keyed()
        response = send(caller, rule.request(rule.resources(shop, callers["owner"], caller)))
        if rule.refusals:
            assert response.status_code in rule.refusals, name
            continue
        assert response.is_success, f"{name}: {response.text}"
        if "public" in (caching := response.headers["Cache-Control"]):
            assert rule.allowed == PUBLIC
            assert name == "anonymous" or "immutable" in caching
        if name in RIVAL:
            assert shop.shared_org.id not in response.text
        assert str(response.status_code) in operation["responses"]
        if response.headers["Content-Type"] == "application/json":
            schema[operation["path"]][operation["method"]].validate_response(response)


@for_rules([rule for rule in RULES if rule.fields and rule.has_body and not rule.upload])
def test_malformed_bodies_change_nothing(shop, markers, callers, rule):
    caller = callers[min(rule.allowed)]
    resources = rule.resources(shop, callers["owner"], caller)
    method, path, fields = rule.request(resources).values()
    valid = json.dumps(fields)

    def send_body(content, media_type="application/json"):
        return caller.header("Content-Type", media_type).request(method, path, content=content)

    with unchanged(resources, markers):
        for content in (valid[:-1], valid + "x", "[]", "null", b"\xff\xfe", '{"a":' * 1500):
            invalid(send_body(content))
        for name in [*fields, "unknown_field"]:
            assert send_body(json.dumps(fields | {name: -1.5})).status_code == 400, name
        refused(send_body(valid, "text/plain"), 415, "UNSUPPORTED_MEDIA_TYPE")
        refused(send_body(valid + " " * (rule.max_body_bytes or 10_000)), 413, "TOO_LARGE")

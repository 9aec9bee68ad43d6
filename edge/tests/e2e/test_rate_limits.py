"""Rate limits and the client addresses they count by."""

import uuid

import pytest

from harness.client import ok, refused
from harness.shop import address
from harness.waiting import until

TWO = {"per_minute": 1, "burst": 2}
ID = uuid.UUID(int=1)
CLASSES = {
    "login": ["POST auth/login", "POST auth/forgot-password", "POST auth/reset-password"],
    "register": ["POST auth/register"],
    "reserve": ["POST bookings/reserve", "POST /v1/inventory/lock"],
    "order": ["POST payments", "POST /v1/orders"],
    "cancel": [f"POST bookings/{ID}/cancel", f"POST payments/{ID}/refund"],
    "queue": ["GET queue/status"],
    "browse": ["GET shows", "GET events", f"GET shows/{ID}/seats"],
    "general": ["GET auth/me", "GET bookings"],
}


def allowed(client, route="GET shows", tries=4):
    return sum(client.request(*route.split()).status_code != 429 for _ in range(tries))


def test_each_class_has_its_own_limit(new_shop):
    shop = new_shop(rate_limits=dict.fromkeys(CLASSES, TWO))
    user, other = shop.user(), shop.user()
    shop.edge.restart(SEATGRID_EDGE__RATE_LIMITS__ENABLED="true")
    for name, routes in CLASSES.items():
        assert allowed(user, routes[0]) == 2, name
        for route in routes:
            refused(user.request(*route.split()), 429, "RATE_LIMITED")
        assert allowed(other, routes[0]) == (0 if name in ("login", "register") else 2), name
    assert allowed(shop.public, "GET /healthz") == 4


@pytest.mark.parametrize("scale", [1, 2])
def test_default_limits_and_scale(new_shop, scale):
    shop = new_shop(rate_limits={"enabled": True, "scale": scale})
    assert allowed(shop.public, "POST auth/login", 8) == 3 * scale
    assert allowed(shop.public, "POST auth/register", 8) == 2 * scale
    assert allowed(shop.public.bearer(shop.api_key("read")), "GET trips?limit=1", 60) == 60


def test_limit_recovers(new_shop):
    shop = new_shop(rate_limits={"enabled": True, "browse": {"per_minute": 60, "burst": 1}})
    response = until(lambda: shop.public.get("shows"), lambda response: response.is_error)
    assert response.headers["Retry-After"] == "1"
    until(lambda: shop.public.get("shows").is_success)


def test_api_keys_and_invalid_credentials(new_shop):
    shop = new_shop(rate_limits={"enabled": True, "gateway": TWO, "general": TWO})
    statuses = [shop.public.bearer(f"wrong-{n}").get("trips").status_code for n in range(3)]
    assert statuses == [401, 401, 429]
    for _ in range(2):
        assert allowed(shop.public.bearer(shop.api_key("read")), "GET trips") == 2


def test_limited_request_changes_nothing(new_shop):
    shop = new_shop(rate_limits={"enabled": True, "register": TWO})
    for _ in range(2):
        ok(shop.register(), 201)
    refused(shop.register(email=address()), 429, "RATE_LIMITED")
    assert len(shop.db.query("SELECT id FROM users")) == 2


@pytest.mark.parametrize(
    ("proxies", "first", "second", "shared"),
    [
        ([], "192.0.2.1", "192.0.2.2", True),
        (["198.51.100.0/24"], "192.0.2.1", "192.0.2.2", True),
        (["127.0.0.1"], "192.0.2.1", "192.0.2.2", False),
        (["127.0.0.1"], "192.0.2.8, 192.0.2.1", "192.0.2.9, 192.0.2.1", True),
        (["127.0.0.0/8"], "192.0.2.1, 127.0.0.9", "192.0.2.2, 127.0.0.9", False),
        (["127.0.0.1"], "2001:db8::1", "2001:db8::2", True),
        (["127.0.0.1"], "2001:db8::1", "2001:db8:0:1::1", False),
        (["127.0.0.1"], "::ffff:192.0.2.1", "::ffff:192.0.2.2", False),
        (["127.0.0.1"], "192.0.2.1, invalid", "192.0.2.2, invalid", True),
    ],
)
def test_forwarded_addresses(new_shop, proxies, first, second, shared):
    shop = new_shop(rate_limits={"enabled": True, "browse": TWO}, http={"trusted_proxies": proxies})
    assert allowed(shop.public.header("X-Forwarded-For", first)) == 2
    assert allowed(shop.public.header("X-Forwarded-For", second)) == (0 if shared else 2)

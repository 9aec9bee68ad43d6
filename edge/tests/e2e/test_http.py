"""Headers, CORS, connection limits, documentation pages and metrics."""

import re
import socket
from contextlib import ExitStack

import httpx
import pytest

from harness.client import HTTP, not_found, ok, refused, unauthorized, unique
from harness.order import Order
from harness.waiting import DEADLINE_S, until, until_equal

ORIGIN = "https://shop.example.com"


def connect(edge, text):
    connection = socket.create_connection(("127.0.0.1", edge.port), DEADLINE_S)
    connection.sendall(text.encode())
    return connection


def test_request_id(sqlite_shop):
    def echoed(value, path="shows"):
        return sqlite_shop.public.header("X-Request-ID", value).get(path).headers["X-Request-ID"]

    assert echoed("r" * 128) == echoed("r" * 128, "missing") == "r" * 128
    assert "rrr" not in echoed("r" * 129)
    assert len({sqlite_shop.public.get("shows").headers["X-Request-ID"] for _ in range(3)}) == 3


def test_request_id_of_a_failure_is_logged(new_shop):
    shop, request_id = new_shop(), unique("request")
    order = Order(shop)
    shop.stripe.failing = "/v1"
    refused(order.user.header("X-Request-ID", request_id).pay(order.booking), 503, "UNAVAILABLE")
    until(lambda: request_id in shop.logs())


def test_unknown_route_and_method(sqlite_shop):
    not_found(sqlite_shop.public.get("missing"))
    response = sqlite_shop.public.delete("auth/login")
    refused(response, 405, "METHOD_NOT_ALLOWED")
    assert response.headers["Allow"] == "POST"


def test_security_headers(sqlite_shop):
    for path in ("/", "shows", "missing", "auth/me"):
        assert sqlite_shop.public.get(path).headers["X-Content-Type-Options"] == "nosniff"
    assert "frame-ancestors" in sqlite_shop.public.get("/").headers["Content-Security-Policy"]
    assert "no-store" in sqlite_shop.register().headers["Cache-Control"]


def test_cors(new_shop, sqlite_shop):
    browser = new_shop(http={"cors_origins": [ORIGIN]}).public.header("Origin", ORIGIN)
    wanted = ["authorization", "content-type", "idempotency-key", "queue-token"]
    preflight = (
        browser.header("Access-Control-Request-Method", "POST")
        .header("Access-Control-Request-Headers", ",".join(wanted))
        .request("OPTIONS", "bookings/reserve")
    )
    assert preflight.is_success
    assert all(name in preflight.headers["Access-Control-Allow-Headers"].lower() for name in wanted)
    error = browser.get("auth/me")
    assert error.headers["Access-Control-Allow-Origin"] == ORIGIN
    assert "retry-after" in error.headers["Access-Control-Expose-Headers"].lower()
    for other in (browser.header("Origin", f"{ORIGIN}.test"), browser.at(sqlite_shop.edge)):
        assert "Access-Control-Allow-Origin" not in other.get("shows").headers


def test_body_limit(new_shop):
    shop = new_shop(http={"max_body_bytes": 1000})
    user = shop.user().header("Content-Type", "application/json").keyed()
    for path in ("auth/login", "bookings/reserve", "payments", "webhooks/stripe"):
        for content in (b" " * 1001, iter([b" " * 600] * 2)):
            refused(user.request("POST", path, content=content), 413, "TOO_LARGE")


def test_slow_requests_time_out(new_shop):
    edge = new_shop(http={"timeout_ms": 1000}).edge
    head = "POST /api/v1/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
    with (
        connect(edge, "") as silent,
        connect(edge, head) as slow_head,
        connect(edge, head + "Content-Length: 50\r\n\r\n{") as slow_body,
    ):
        response = slow_body.makefile().read()
        assert response.startswith("HTTP/1.1 408")
        assert "REQUEST_TIMEOUT" in response
        for connection in (silent, slow_head):
            assert connection.makefile().read()[:12] in ("", "HTTP/1.1 408")


def test_slow_handler_times_out_and_can_be_retried(new_shop):
    shop = new_shop(http={"timeout_ms": 2000})
    order = Order(shop)
    user = order.user.keyed()
    shop.stripe.stalling = "/v1"
    refused(user.pay(order.booking), 504, "DEADLINE_EXCEEDED")
    shop.stripe.stalling = None
    until_equal(lambda: user.pay(order.booking).status_code, 201)


def test_connection_limit_includes_streams(new_shop):
    shop = new_shop(http={"max_connections": 3})
    trip = shop.trip()
    with ExitStack() as stack:
        for _ in range(3):
            stack.enter_context(shop.gateway.events(f"{trip.path}/changes"))
        with pytest.raises(httpx.TransportError):
            shop.public.request("GET", "/healthz", timeout=0.5)
    assert shop.public.get("/healthz").is_success


def test_swagger_ui_is_served_locally(sqlite_shop):
    page = sqlite_shop.public.request("GET", "/swagger", follow_redirects=True)
    assets = [page.url.join(link) for link in re.findall(r'(?:src|href)="([^"]+)"', page.text)]
    assert {asset.netloc for asset in assets} == {page.url.netloc}
    texts = [HTTP.get(asset).raise_for_status().text for asset in assets]
    assert any("/openapi.json" in text for text in texts)


def test_metrics(new_shop, backend):
    shop = new_shop(backend)
    order, metric = Order(shop), shop.edge.metric
    refused(order.user.reserve(order.show, "1A"), 409, "SEAT_TAKEN")
    ok(order.user.get(order.path))
    not_found(shop.public.get("no-such-route"))
    labels = {"method": "POST", "route": "/api/v1/bookings/reserve", "status": "201"}
    assert metric("http_requests_total", **labels) == 1
    assert metric("http_request_duration_seconds_bucket", **labels, le="+Inf") == 1
    assert metric("booking_reservations_total") == 1
    assert metric("booking_reservation_failures_total", code="SEAT_TAKEN") == 1
    until_equal(lambda: metric("active_reservations"), 1)
    order.buy()
    until_equal(lambda: metric("active_reservations"), 0)
    text = shop.edge.scrape().text
    assert all(f"\n{name} " in text for name in ("outbox_lag", "kafka_consumer_lag", "dlq_size"))
    assert order.booking["id"] not in text
    assert "no-such-route" not in text


def test_metrics_token(new_shop):
    public = new_shop(http={"metrics_token": "scraper"}).public
    unauthorized(public.get("/metrics"))
    unauthorized(public.bearer("wrong").get("/metrics"))
    assert public.bearer("scraper").get("/metrics").is_success

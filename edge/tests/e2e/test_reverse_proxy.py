"""The settings that matter behind a reverse proxy."""

import socket
from contextlib import closing
from http.client import HTTPConnection

from harness.client import ok
from harness.waiting import DEADLINE_S


def probe(connection):
    connection.request("GET", "/healthz")
    assert b"true" in connection.getresponse().read()


def test_an_idle_connection_outlasts_the_request_timeout(new_shop):
    edge = new_shop(http={"timeout_ms": 1000}).edge
    with closing(HTTPConnection("127.0.0.1", edge.port, DEADLINE_S)) as kept:
        probe(kept)
        with socket.create_connection(("127.0.0.1", edge.port), DEADLINE_S) as unused:
            assert unused.recv(1) == b""
        probe(kept)


def test_an_idle_connection_is_closed_after_the_idle_timeout(new_shop):
    edge = new_shop(http={"idle_timeout_ms": 1000, "timeout_ms": 600_000}).edge
    with closing(HTTPConnection("127.0.0.1", edge.port, DEADLINE_S)) as kept:
        probe(kept)
        assert kept.sock.recv(1) == b""


def test_an_untrusted_proxy_is_logged_once(new_shop):
    shop = new_shop(http={"trusted_proxies": ["198.51.100.1"]})
    for _ in range(3):
        ok(shop.public.header("X-Forwarded-For", "192.0.2.1").get("shop"))
    assert shop.edge.metric("http_untrusted_forwarded_total") == 3
    assert shop.logs().count("edge.http.trusted_proxies") == 1

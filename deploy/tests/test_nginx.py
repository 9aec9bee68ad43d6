"""The shipped nginx file and its cache."""

import json
import re
import ssl
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

import pytest

from harness import METRICS_VARIABLE, ROOT, SCRAPER, SEATGRID, Buyer, Json, banner, run, until
from proxy import NGINX, PROXY, nginx
from testkit.cluster import Cluster
from testkit.web import http

ORIGIN = "https://own.example"
# Takes a path and request headers. Returns the response's headers, and its `status` line.
Get = Callable[..., dict[str, str]]


@pytest.fixture(scope="module")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Json]:
    with closing(Cluster(tmp_path_factory.mktemp("dev"))) as cluster:
        env = {"SEATGRID_EDGE__HTTP__CORS_ORIGINS": ORIGIN} | METRICS_VARIABLE
        cluster.start_dev("-ojson", env=env)
        yield banner(cluster.dev.log)["shop"]


@pytest.fixture
def edge(shop: Json) -> str:
    return str(shop["url"])


@pytest.fixture
def tls(edge: str, tmp_path: Path) -> Iterator[ssl.SSLContext]:
    run(SEATGRID, "certs", "init", "--node=1=127.0.0.1", cwd=tmp_path)
    with nginx(tmp_path, edge, tmp_path / "certs") as context:
        yield context


@pytest.fixture
def get(tls: ssl.SSLContext, tmp_path: Path) -> Get:
    curl = ["curl", "-sS", "--noproxy", "*", "--cacert", "certs/ca.crt", "-oreply", "-D-"]

    def send(path: str, *headers: str) -> dict[str, str]:
        flags = [f"-H{header}" for header in headers]
        status, *lines = run(*curl, *flags, PROXY + path, cwd=tmp_path).splitlines()
        return {"status": status.strip()} | dict(line.split(": ", 1) for line in lines if line)

    return send


def test_browsers_get_http2(get: Get) -> None:
    assert get("/picker.js")["status"] == "HTTP/2 200"


def test_a_plan_is_stored_once_per_encoding(get: Get, edge: str) -> None:
    shows = json.loads(http(f"{edge}/api/v1/shows"))["data"]
    seating = json.loads(http(f"{edge}/api/v1/shows/{shows[0]['id']}/seating"))["data"]
    for cache, origin in [("MISS", ORIGIN), ("HIT", "https://other.example")]:
        for asked, sent in [("gzip", "gzip"), ("identity", None)]:
            reply = get(seating["plan_url"], f"Accept-Encoding: {asked}", f"Origin: {origin}")
            assert (reply["x-cache"], reply.get("content-encoding")) == (cache, sent)


def test_the_scripts_are_stored(get: Get, edge: str) -> None:
    module = http(f"{edge}/picker.js").split('"')[1].removeprefix(".")
    for path in ("/picker.js", module):
        first, second = get(path), get(path)
        assert (first["x-cache"], second["x-cache"]) == ("MISS", "HIT")
        assert get(path, f"If-None-Match: {first['etag']}")["status"] == "HTTP/2 304"


def requests_per_second(edge: str, tls: ssl.SSLContext, paths: list[str], viewers: int) -> float:
    """The requests that reach the edge for each path, while each viewer reads them in a loop."""

    def count() -> int:
        pattern = r'^http_requests_total{.*route="/(?!metrics).*} (\d+)$'
        metrics = http(f"{edge}/metrics", headers=SCRAPER)
        return sum(map(int, re.findall(pattern, metrics, re.MULTILINE)))

    def view(number: int) -> None:
        with closing(HTTPSConnection("127.0.0.1", context=tls, timeout=30)) as connection:
            while time.time() < started + 4.9:
                connection.request("GET", paths[number % len(paths)])
                response = connection.getresponse()
                body = response.read()
                assert response.status == 200, body
                number += 1
                time.sleep(0.1)

    before, started = count(), int(time.time())
    with ThreadPoolExecutor(viewers) as pool:
        list(pool.map(view, range(viewers)))
    return (count() - before) / (int(time.time()) - started + 1) / len(paths)


def test_more_viewers_cause_no_more_requests(edge: str, tls: ssl.SSLContext) -> None:
    show = json.loads(http(f"{edge}/api/v1/shows"))["data"][0]["id"]
    paths = ["/", "/assets/js/main.js", "/assets/picker/plan.js", "/api/v1/shop", "/api/v1/shows"]
    paths += [f"/api/v1/shows/{show}{rest}" for rest in ("", "/fares?min_version=1", "/seating")]
    few, many = (requests_per_second(edge, tls, paths, viewers) for viewers in (10, 100))
    print(f"requests per path and second: {few:.2f} with 10 viewers, {many:.2f} with 100")
    assert 0 < few <= 1
    assert 0 < many <= 1


def test_the_manual_states_the_longest_wait_for_the_cache() -> None:
    [seconds] = re.findall(r"proxy_cache_lock_timeout (\d+)s;", NGINX.read_text())
    manual = " ".join((ROOT / "docs/shop/deploy.md").read_text().split())
    assert f"waits at most {seconds} s" in manual


def test_nothing_private_or_unpublished_is_stored(
    shop: Json, tls: ssl.SSLContext, get: Get, tmp_path: Path
) -> None:
    def stored() -> bytes:
        return b"".join(file.read_bytes() for file in (tmp_path / "cache").iterdir())

    buyer = Buyer(PROXY, tls)
    booking = buyer.reserve("1A")
    login = {"email": shop["admin_email"], "password": shop["admin_password"]}
    admin = {"Authorization": f"Bearer {buyer.call('auth/login', login)['access_token']}"}
    event = {"slug": "gala", "name": "Unannounced gala", "venue": "Hall", "status": "draft"}
    http(f"{PROXY}/api/v1/events", event, admin, tls)
    for path, headers, secret in [
        ("events", admin, event["name"]),
        ("events/gala", admin, event["name"]),
        ("auth/me", buyer.headers, buyer.email),
        (f"bookings/{booking}", buyer.headers, booking),
    ] * 2:
        assert secret in http(f"{PROXY}/api/v1/{path}", headers=headers, tls=tls)
        get(f"/api/v1/{path}")
        assert secret.encode() not in (tmp_path / "reply").read_bytes() + stored()

    def set_status(status: str) -> None:
        with closing(HTTPSConnection("127.0.0.1", context=tls, timeout=30)) as connection:
            body = json.dumps(event | {"status": status})
            headers = admin | {"Content-Type": "application/json"}
            connection.request("PUT", "/api/v1/events/gala", body, headers)
            assert connection.getresponse().status == 200

    def is_stored() -> None:
        assert get("/api/v1/events/gala")["x-cache"] == "HIT"

    set_status("published")
    until(is_stored)
    assert event["name"].encode() in stored()
    set_status("draft")
    time.sleep(1.1)
    with ThreadPoolExecutor(8) as pool:
        replies = list(pool.map(get, ["/api/v1/events/gala"] * 16))
    assert {reply["status"] for reply in replies} == {"HTTP/2 404"}

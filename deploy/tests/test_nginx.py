"""The shipped nginx file with a cache, as the seat picker meets it."""

import json
import ssl
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from harness import DEPLOY, SEATGRID, banner, run, until
from testkit.cluster import Cluster
from testkit.processes import background
from testkit.web import http

ORIGIN = "https://own.example"
# Takes a path and request headers. Returns the response's headers, and its `status` line.
Get = Callable[..., dict[str, str]]


@pytest.fixture(scope="module")
def edge(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with closing(Cluster(tmp_path_factory.mktemp("dev"))) as cluster:
        cluster.start_dev("-ojson", env={"SEATGRID_EDGE__HTTP__CORS_ORIGINS": ORIGIN})
        yield banner(cluster.dev.log)["shop"]["url"]


@pytest.fixture
def get(edge: str, tmp_path: Path) -> Iterator[Get]:
    run(SEATGRID, "certs", "init", "--node=1=127.0.0.1", cwd=tmp_path)
    site = (DEPLOY / "nginx/seatgrid.conf").read_text()
    site = site.replace("127.0.0.1:8080", edge.removeprefix("http://"))
    site = site.replace("/etc/seatgrid/certs/shop", f"{tmp_path}/certs/node-1")
    modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    paths = "".join(f"{module}_temp_path {module};" for module in modules)
    cache = "proxy_cache_path cache keys_zone=edge:1m; proxy_cache edge;"
    cache += "add_header X-Cache $upstream_cache_status;"
    main = "daemon off; user root; pid pid; error_log stderr; events {}"
    config = f"{main} http {{ access_log off; {paths}{cache}\n{site} }}"
    (tmp_path / "nginx.conf").write_text(config)
    curl = ["curl", "-sS", "--noproxy", "*", "--cacert", "certs/ca.crt", "-oreply", "-D-"]

    def send(path: str, *headers: str) -> dict[str, str]:
        flags = [f"-H{header}" for header in headers]
        status, *lines = run(*curl, *flags, f"https://127.0.0.1{path}", cwd=tmp_path).splitlines()
        return {"status": status.strip()} | dict(line.split(": ", 1) for line in lines if line)

    with background(tmp_path / "nginx.log", "nginx", "-p", tmp_path, "-c", "nginx.conf"):
        tls = ssl.create_default_context(cafile=tmp_path / "certs/ca.crt")
        until(lambda: http("https://127.0.0.1/healthz", tls=tls))
        yield send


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

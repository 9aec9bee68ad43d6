"""What other sites and shared caches may do with the picker's scripts, plans and seating."""

from collections.abc import Callable, Iterator

import pytest

from harness.client import not_found, ok
from harness.shop import Shop

OWN, OTHER = "https://own.example", "https://other.example"


@pytest.fixture(scope="module")
def shop(run_shop: Callable) -> Iterator[Shop]:
    with run_shop(http={"cors_origins": [OWN]}) as shop:
        yield shop


def test_any_site_can_read_the_seating_of_a_show(shop: Shop) -> None:
    path, site = f"shows/{shop.show()['id']}", shop.public.header("Origin", OTHER)
    assert site.get(f"{path}/seating").headers["Access-Control-Allow-Origin"] == "*"
    with site.stream("GET", f"{path}/seating/stream") as stream:
        assert stream.headers["Access-Control-Allow-Origin"] == "*"
    assert "Access-Control-Allow-Origin" not in site.get(path).headers
    preflight = site.header("Access-Control-Request-Method", "POST")
    allowed = preflight.request("OPTIONS", "picker/trips/gala/cart").headers
    assert "POST" in allowed["Access-Control-Allow-Methods"]


def test_a_response_has_one_vary_line(shop: Shop) -> None:
    path, site = f"shows/{shop.show()['id']}", shop.public.header("Origin", OWN)
    seating = site.get(f"{path}/seating")
    for response in (seating, site.get(ok(seating)["plan_url"]), site.get("/picker.js")):
        assert response.headers.get_list("Vary") == ["accept-encoding"]
    [line] = site.get(f"{path}/seats").headers.get_list("Vary")
    assert {"accept-encoding", "origin"} <= set(line.split(", "))


def test_the_scripts_are_public_and_versioned(shop: Shop) -> None:
    entry = shop.public.get("/picker.js")
    assert entry.headers["Cache-Control"] == "public, max-age=60"
    directory = entry.text.split('"')[1].removeprefix(".").removesuffix("/index.js")
    module = shop.public.get(f"{directory}/picker.js")
    assert module.headers["Cache-Control"] == "public, max-age=31536000, immutable"
    for path, caching in [
        ("/assets/picker/picker.js", "public, max-age=0, s-maxage=1"),
        ("/assets/picker/0123456789abcdef/picker.js", "public, no-cache"),
    ]:
        other = shop.public.get(path)
        assert (other.text, other.headers["Cache-Control"]) == (module.text, caching)
    for name in ("absent.js", "..%2Findex.html"):
        not_found(shop.public.get(f"{directory}/{name}"))

"""HTTP calls that ignore the environment's proxies."""

import json
import ssl
from collections.abc import Mapping
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

from testkit.waiting import DEADLINE_S


def http(
    url: str,
    body: object = None,
    headers: Mapping[str, str] | None = None,
    tls: ssl.SSLContext | None = None,
) -> str:
    """Gets `url`, or posts `body` as JSON. An error status raises an `OSError`."""
    data = None if body is None else json.dumps(body).encode()
    request = Request(url, data, {"Content-Type": "application/json", **(headers or {})})
    opener = build_opener(ProxyHandler({}), HTTPSHandler(context=tls))
    with opener.open(request, timeout=DEADLINE_S) as response:
        return str(response.read().decode())

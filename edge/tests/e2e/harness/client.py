"""An HTTP client, and assertions on the response envelope."""

import json
import time
import uuid
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partialmethod

import httpx
from httpx_sse import connect_sse

from harness.waiting import DEADLINE_S

# No keep-alive: tests restart servers.
HTTP = httpx.Client(
    timeout=DEADLINE_S, trust_env=False, limits=httpx.Limits(max_keepalive_connections=0)
)


def unique(prefix):
    return f"{prefix}-{uuid.uuid4().hex[:12]}"


def ok(response, status=200):
    """Checks a success and returns its `data`."""
    assert response.status_code == status, f"{response.url}: {response.text}"
    assert response.json()["success"] is True
    return response.json()["data"]


def refused(response, status, code):
    """Checks an error and returns its `details`."""
    assert response.status_code == status, f"{response.url}: {response.text}"
    body = response.json()
    assert body["success"] is False
    assert body["error"]["code"] == code, body
    assert body["error"]["message"]
    if status in (429, 503):
        assert int(response.headers["Retry-After"]) >= 1
    return body["error"].get("details")


def invalid(response):
    return refused(response, 400, "VALIDATION_ERROR")


def unauthorized(response):
    refused(response, 401, "UNAUTHORIZED")


def not_found(response):
    refused(response, 404, "NOT_FOUND")


@dataclass(frozen=True)
class Client:
    """Paths without a leading slash are relative to `/api/v1/`."""

    url: str
    headers: dict = field(default_factory=dict)

    def at(self, edge):
        return replace(self, url=edge.url)

    def header(self, name, value):
        return replace(self, headers=self.headers | {name: value})

    def bearer(self, token):
        return self.header("Authorization", f"Bearer {token}")

    def keyed(self, key=None):
        return self.header("Idempotency-Key", key or unique("key"))

    def _url(self, path):
        return self.url + (path if path.startswith("/") else f"/api/v1/{path}")

    def request(self, method, path, **options):
        return HTTP.request(method, self._url(path), headers=self.headers, **options)

    def get(self, path, **query):
        return self.request("GET", path, params=query or None)

    def _write(self, method, path, **body):
        return self.request(method, path, json=body)

    post = partialmethod(_write, "POST")
    put = partialmethod(_write, "PUT")
    delete = partialmethod(request, "DELETE")

    def stream(self, method, path, **options):
        return HTTP.stream(method, self._url(path), headers=self.headers, **options)

    @contextmanager
    def events(self, path, **query):
        """Yields an iterator over server-sent events: their data, plus `event`."""
        options = {"headers": dict(self.headers), "params": query}
        with connect_sse(HTTP, "GET", self._url(path), **options) as source:
            assert source.response.status_code == 200
            yield _decode(source)


def _decode(source):
    deadline = time.monotonic() + DEADLINE_S
    for event in source.iter_sse():
        if event.data:
            data = json.loads(event.data)
            assert int(event.id) == data["version"]
            yield data | {"event": event.event}
        else:
            assert time.monotonic() < deadline, "received only keep-alives"


def cause(response: httpx.Response, status: int = 400, code: str = "VALIDATION_ERROR") -> str:
    """The message of a refusal."""
    refused(response, status, code)
    return response.json()["error"]["message"]

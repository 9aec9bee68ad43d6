"""A new edge opens the SQLite and PostgreSQL databases of each release."""

import json
import sqlite3
import uuid
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from http.client import HTTPConnection
from pathlib import Path
from signal import SIGKILL
from typing import Any
from urllib.parse import urlsplit

import pytest

from compat.recording import recorded_answers, recorded_cluster
from compat.releases import Release, releases
from testkit.cluster import Cluster
from testkit.ports import free_port
from testkit.postgres import postgres_program, postgres_server
from testkit.processes import BINARY, EDGE_KEY, EDGE_KEY_VARIABLE, background, run
from testkit.waiting import DEADLINE_S, eventually, until_equal
from testkit.web import http

USERS = "owner", "organizer", "buyer", "waiter"
PASSWORD = "seven quiet lanterns"

Json = dict[str, Any]


@dataclass(frozen=True)
class Caller:
    url: str
    token: str | None = None

    def login(self, user: str) -> "Caller":
        session = self.call("/auth/login", {"email": f"{user}@example.org", "password": PASSWORD})
        return Caller(self.url, session["access_token"])

    def call(self, path: str, body: Json | None = None) -> Json:
        """Gets `path`, or posts `body`, and returns the response's data."""
        data: Json = json.loads(http(f"{self.url}/api/v1{path}", body, self._headers()))["data"]
        return data

    def status(self, path: str, body: Json) -> int:
        """Posts `body`, and returns the response's status."""
        with closing(HTTPConnection(urlsplit(self.url).netloc, timeout=DEADLINE_S)) as connection:
            connection.request("POST", f"/api/v1{path}", json.dumps(body), self._headers())
            return connection.getresponse().status

    def _headers(self) -> dict[str, str]:
        headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
        return headers | ({"Authorization": f"Bearer {self.token}"} if self.token else {})


@pytest.fixture
def cluster(release: Release, database: str, tmp_path: Path) -> Iterator[Cluster]:
    with recorded_cluster(release.data / f"edge-{database}.tar.xz", tmp_path) as cluster:
        cluster.start_nodes()
        yield cluster


@pytest.fixture
def database_url(cluster: Cluster, database: str) -> Iterator[str]:
    if database == "sqlite":
        yield f"sqlite://{cluster.directory}/edge.db"
        return
    with postgres_server() as port:
        url, dump = f"postgres://postgres@127.0.0.1:{port}/postgres", cluster.directory / "dump.sql"
        run("-Xq", "-vON_ERROR_STOP=1", "-f", dump, url, program=postgres_program("psql"))
        yield url


@pytest.fixture
def shop(cluster: Cluster, database_url: str) -> Iterator[Caller]:
    address = f"127.0.0.1:{free_port()}"
    settings = {
        "SEATGRID_EDGE__LISTEN": address,
        "SEATGRID_EDGE__DATABASE_URL": database_url,
        EDGE_KEY_VARIABLE: EDGE_KEY,
    }
    log, command = cluster.directory / "edge.log", (BINARY, "edge", "--config", cluster.config)
    with background(log, *command, env=settings, stop=SIGKILL) as edge:
        edge.await_ready(lambda: http(f"http://{address}/readyz"))
        yield Caller(f"http://{address}")


@pytest.mark.parametrize("database", ["sqlite", "postgres"])
@pytest.mark.parametrize("release", releases("edge"), ids=str)
def test_a_shop_keeps_its_data_and_continues_to_sell(
    cluster: Cluster, database_url: str, shop: Caller
) -> None:
    # Everything below is read after the data has moved to the configured key.
    key_id = sha256(bytes.fromhex(EDGE_KEY)).hexdigest()[:8]
    until_equal(lambda: {it.split(":")[0] for it in stored_keys(database_url)}, {f"enc1.{key_id}"})

    old = recorded_answers(cluster)
    callers = {user: shop.login(user) for user in USERS} | {"key": Caller(shop.url, old["api_key"])}
    for name, path, answer in old["reads"]:
        eventually(partial(assert_answers, callers[name], path, answer))

    trip = shop.call(f"/shows/{old['show']}")["trip_id"]
    check_in_offline(cluster, shop, old, trip)
    for code, status in old["tickets"]:
        scan = {"code": code, "trip_id": trip}
        assert callers["owner"].status("/operator/check-ins", scan) == status

    refund(callers["buyer"], *old["refundable"])
    buy(callers["buyer"], old["show"], "9A")


def check_in_offline(cluster: Cluster, shop: Caller, old: Json, trip: str) -> None:
    """A gate with the release's key judges the release's codes as the shop does."""
    keys = cluster.directory / "keys.json"
    headers = {"Authorization": f"Bearer {old['api_key']}"}
    keys.write_text(http(f"{shop.url}/api/v1/check-ins/keys", headers=headers))
    gate = "--keys", keys, "--scans", cluster.directory / "scans", "--trip", trip
    codes, statuses = zip(*old["tickets"], strict=True)
    verdicts = run("check-in", "-o", "json", *gate, *codes, status=None).stdout.splitlines()
    refusals = {200: None, 409: "TICKET_USED", 410: "TICKET_CANCELLED"}
    assert [json.loads(line)["code"] for line in verdicts] == [refusals[it] for it in statuses]


def stored_keys(url: str) -> list[str]:
    select = """SELECT value FROM secrets WHERE name IN ('key', 'index')
        UNION ALL SELECT pkcs8_hex FROM signing_keys"""
    if url.startswith("postgres"):
        return run("-XAt", "-c", select, url, program=postgres_program("psql")).stdout.split()
    with closing(sqlite3.connect(url.removeprefix("sqlite://"), DEADLINE_S)) as database:
        return [key for (key,) in database.execute(select)]


def assert_answers(caller: Caller, path: str, old: object) -> None:
    new = caller.call(path)
    assert contains(new, old), f"GET {path}\nrecorded: {old}\nnow: {new}"


def contains(new: object, old: object) -> bool:
    """Objects may gain fields, and lists may gain items and change their order."""
    if isinstance(old, dict) and isinstance(new, dict):
        return all(key in new and contains(new[key], value) for key, value in old.items())
    if isinstance(old, list) and isinstance(new, list):
        return all(any(contains(candidate, item) for candidate in new) for item in old)
    return new == old


def refund(buyer: Caller, booking: str, payment: str, amount: int) -> None:
    buyer.call(f"/bookings/{booking}/cancel", {})
    until_equal(lambda: buyer.call(f"/payments/{payment}")["refunded_amount"], amount)


def buy(buyer: Caller, show: str, seat: str) -> None:
    booking = buyer.call("/bookings/reserve", {"show_id": show, "seats": [seat]})["id"]
    payment = buyer.call("/payments", {"booking_id": booking})["id"]
    buyer.call(f"/payments/{payment}/sandbox", {"outcome": "succeed"})
    until_equal(lambda: buyer.call(f"/bookings/{booking}")["status"], "confirmed")

"""Commands, and a purchase in the shop."""

import json
import os
import ssl
import uuid
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

from testkit import processes
from testkit.waiting import eventually
from testkit.web import http

T = TypeVar("T")
Json = dict[str, Any]

ROOT, SEATGRID = processes.ROOT, processes.BINARY
DEPLOY = ROOT / "deploy"
LAYOUT = ROOT / "samples/layouts/coach-50.json"
METRICS_TOKEN = "scraper"
METRICS_VARIABLE = {"SEATGRID_EDGE__HTTP__METRICS_TOKEN": METRICS_TOKEN}
SCRAPER = {"Authorization": f"Bearer {METRICS_TOKEN}"}
TOOLS = Path(os.environ["DEPLOY_TOOLS"])


def run(*command: object, env: Mapping[str, str] | None = None, cwd: Path | None = None) -> str:
    """Returns the standard output of a command that must succeed."""
    return processes.run(*command[1:], program=command[0], env=env, cwd=cwd, timeout=None).stdout


def until(attempt: Callable[[], T]) -> T:
    return eventually(attempt, timeout=90, longest_pause=0.2)


def banner(log: Path) -> Json:
    """Waits for the JSON that `seatgrid dev` prints when it is ready."""

    def read() -> Json:
        lines = [line for line in log.read_text().split("\n")[:-1] if line.startswith("{")]
        assert lines, log.read_text()
        return dict(json.loads(lines[0]))

    found = until(read)
    assert "shop" in found, found
    return found


class Buyer:
    def __init__(self, url: str, tls: ssl.SSLContext | None = None) -> None:
        self.url, self.tls = url, tls
        self.headers: dict[str, str] = {}
        self.payment: str | None = None
        self.email = f"{uuid.uuid4()}@example.com"
        account = {"email": self.email, "password": "a long password"}
        session = self.call("auth/register", account | {"full_name": "Ann"})
        self.headers["Authorization"] = f"Bearer {session['access_token']}"

    def call(self, path: str, body: object = None) -> Json:
        response = http(f"{self.url}/api/v1/{path}", body, self.headers, self.tls)
        return dict(json.loads(response)["data"])

    def reserve(self, seat: str, trip: str = "coach-101") -> str:
        return str(self.call("bookings/reserve", {"trip_id": trip, "seats": [seat]})["id"])

    def buy(self, seat: str, trip: str = "coach-101") -> str:
        """Reserves and pays for a seat, and returns the id of the confirmed booking."""
        booking = self.reserve(seat, trip)
        self.payment = self.call("payments", {"booking_id": booking})["id"]
        self.call(f"payments/{self.payment}/sandbox", {"outcome": "succeed"})

        def confirmed() -> None:
            assert self.call(f"bookings/{booking}")["status"] == "confirmed"

        until(confirmed)
        return booking

"""Processes, HTTP calls and a purchase in the shop."""

import json
import os
import ssl
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TypeVar
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

T = TypeVar("T")
Json = dict[str, Any]

ROOT = Path(__file__).parents[2]
DEPLOY = ROOT / "deploy"
LAYOUT = ROOT / "samples/layouts/coach-50.json"
SEATGRID = os.environ["SEATGRID"]
TOOLS = Path(os.environ["DEPLOY_TOOLS"])
DEADLINE_S = 90
NOBODY = 65534
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]


def run(*command: object, env: Mapping[str, str] | None = None, cwd: Path | None = None) -> str:
    """Returns the standard output of a command that must succeed."""
    words = [str(word) for word in command]
    done = subprocess.run(
        words, env=os.environ | dict(env or {}), cwd=cwd, capture_output=True, text=True
    )
    assert done.returncode == 0, f"{' '.join(words)}\n{done.stdout}{done.stderr}"
    return done.stdout


@contextmanager
def background(
    log: Path, *command: object, env: Mapping[str, str] | None = None
) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a server in the directory of its log, and prints the end of the log after a failure."""
    with log.open("ab") as output:
        process = subprocess.Popen(
            [str(word) for word in command],
            env=os.environ | dict(env or {}),
            cwd=log.parent,
            stdout=output,
            stderr=output,
        )
    try:
        yield process
    except BaseException:
        print(f"--- {log.name}\n{log.read_text()[-3000:]}")
        raise
    finally:
        process.terminate()
        try:
            process.wait(DEADLINE_S)
        finally:
            process.kill()


def until(attempt: Callable[[], T]) -> T:
    """Repeats an attempt until it neither fails an assertion nor gets a network error."""
    deadline = time.monotonic() + DEADLINE_S
    while True:
        try:
            return attempt()
        except (AssertionError, OSError):
            if time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def http(
    url: str,
    body: object = None,
    headers: Mapping[str, str] | None = None,
    tls: ssl.SSLContext | None = None,
) -> str:
    data = None if body is None else json.dumps(body).encode()
    request = Request(url, data, {"Content-Type": "application/json", **(headers or {})})
    opener = build_opener(ProxyHandler({}), HTTPSHandler(context=tls))
    with opener.open(request, timeout=30) as response:
        return str(response.read().decode())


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

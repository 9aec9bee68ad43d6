"""Throughput and latency of /healthz, inventory holds and shop reservations.

Both write workloads hold one general-admission place for a named buyer, with a unique
Idempotency-Key. wrk is a closed loop, so latencies are those at the given connection count.
"""

import json
import subprocess
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from itertools import cycle
from pathlib import Path

from deployment import ZONE, Deployment, Show, User, check, verdict

TRIPS = 12
BUYERS = 1200
CAPACITY = 1_000_000
WARM_UP_S = 2
SELECTION = {"zone": ZONE, "quantity": 1}
SCRIPT = Path(__file__).with_name("requests.lua")

# Path, bearer token and body.
Request = tuple[str, str, dict[str, object]]


@dataclass(frozen=True)
class Result:
    requests: int
    seconds: float
    p50_ms: float
    p99_ms: float
    errors: int

    @property
    def rate(self) -> float:
        return self.requests / self.seconds


@dataclass(frozen=True)
class Load:
    edge: Deployment
    connections: int
    seconds: int

    def wrk(self, seconds: int, posts: Path | None) -> Result:
        options = ["-t1", f"-c{self.connections}", f"-d{seconds}s", "--timeout=30s", f"-s{SCRIPT}"]
        arguments = ["--", str(posts), uuid.uuid4().hex] if posts else []
        command = ["wrk", *options, f"{self.edge.url}/healthz", *arguments]
        output = subprocess.check_output(command, text=True)
        result = Result(**json.loads(output.splitlines()[-1]))
        check(result.requests > 0 and result.errors == 0, f"requests failed:\n{output}")
        return result

    def measure(self, name: str, posts: Path | None = None) -> tuple[Result, int]:
        """Returns the result, and the number of responses including the warm-up."""
        warm_up = self.wrk(WARM_UP_S, posts)
        result = self.wrk(self.seconds, posts)
        print(f"{name:<12}{result.rate:>12,.0f}{result.p50_ms:>10.1f}{result.p99_ms:>10.1f}")
        return result, warm_up.requests + result.requests

    async def measure_holds(self, name: str, request: Callable[[User, Show], Request]) -> Result:
        edge = self.edge
        shows = [await edge.open_show(f"{name}-{n}", CAPACITY) for n in range(TRIPS)]
        posts = edge.directory / f"{name}.tsv"
        with posts.open("w") as file:
            for path, token, body in map(request, edge.seed_users(BUYERS), cycle(shows)):
                print(f"/api/v1/{path}", token, json.dumps(body), sep="\t", file=file)
        result, responses = self.measure(name, posts)
        # A replay or a redirect is no error to wrk, so the cluster must have a hold per response.
        trips = [await edge.call("GET", f"trips/{show.trip}", edge.api_key) for show in shows]
        held = sum(trip["totals"]["held"] for trip in trips)
        check(held >= responses, f"{name}: {responses} responses, but {held} holds")
        return result


async def run(edge: Deployment, connections: int, seconds: int) -> None:
    def hold(user: User, show: Show) -> Request:
        return f"trips/{show.trip}/holds", edge.api_key, SELECTION | {"buyer_id": user.id}

    def reservation(user: User, show: Show) -> Request:
        return "bookings/reserve", user.token, SELECTION | {"show_id": show.id}

    print(f"{connections} connections, {seconds} s after a warm-up of {WARM_UP_S} s")
    print(f"one general-admission place per hold, {TRIPS} trips, {BUYERS:,} buyers")
    print(f"{'':<12}{'requests/s':>12}{'p50 ms':>10}{'p99 ms':>10}")
    load = Load(edge, connections, seconds)
    health, _ = load.measure("/healthz")
    inventory = await load.measure_holds("inventory", hold)
    reserve = await load.measure_holds("reserve", reservation)
    for name, ratio, target in (
        ("inventory / healthz", inventory.rate / health.rate, 0.3),
        ("reserve / healthz", reserve.rate / health.rate, 0.25),
        ("reserve / inventory", reserve.rate / inventory.rate, 0.5),
    ):
        print(f"{name}: {ratio:.2f} (at least {target}: {verdict(ratio >= target)})")
    met = reserve.rate >= 10_000 and reserve.p99_ms < 50
    print(f"reserve at 10,000/s with p99 below 50 ms: {verdict(met)}")

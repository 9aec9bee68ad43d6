"""Holds seats through the SDK or through redis-py, for `seatgrid bench --driver`.

Needs `redis` and `hiredis`. Uses asyncio, or one thread per caller with the argument `threads`.
"""

import asyncio
import json
import platform
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from importlib.metadata import version
from itertools import count
from typing import Any

import redis
import redis.asyncio

import seatgrid

#: A trip, a seat and a buyer.
Request = tuple[str, str, str]

OPTIONS = seatgrid.Options(deadline=10)
WAIT = ("WAIT", 1, 10_000)


class Trial:
    def __init__(self, settings: dict[str, Any]) -> None:
        self.is_redis = settings["target"] == "redis"
        self.endpoints, self.callers = settings["endpoints"], settings["callers"]
        self.ttl = settings["ttl_ms"] // 1000
        self._settings = settings
        self._numbers = count()
        self._outcomes: list[str] = []
        self._latencies: list[float] = []
        self._unmeasured: list[str] = []
        self._start = self._end = 0.0

    def script(self, request: Request) -> tuple[str | int, ...]:
        trip, seat, buyer = request
        return "EVALSHA", self._settings["script_sha"], 1, f"h:{trip}:{seat}", buyer, self.ttl

    async def run_tasks(self, hold: Callable[[Request], Awaitable[str]]) -> None:
        async def caller() -> None:
            for request in self._requests():
                sent_at = time.perf_counter()
                try:
                    self._record(await hold(request), sent_at)
                except (seatgrid.SeatgridError, redis.RedisError) as error:
                    self._record(error_outcome(error), sent_at)

        self._begin()
        await asyncio.gather(*(caller() for _ in range(self.callers)))
        self._report()

    def run_threads(self, hold: Callable[[Request], str]) -> None:
        def caller(_: int) -> None:
            for request in self._requests():
                sent_at = time.perf_counter()
                try:
                    self._record(hold(request), sent_at)
                except (seatgrid.SeatgridError, redis.RedisError) as error:
                    self._record(error_outcome(error), sent_at)

        self._begin()
        with ThreadPoolExecutor(self.callers) as threads:
            list(threads.map(caller, range(self.callers)))
        self._report()

    def _begin(self) -> None:
        print("ready", flush=True)
        self._start = time.perf_counter() + self._settings["warmup_ms"] / 1000
        self._end = self._start + self._settings["duration_ms"] / 1000

    def _requests(self) -> Iterator[Request]:
        prefix, trips, seats = (self._settings[key] for key in ("trip_prefix", "trips", "seats"))
        while time.perf_counter() < self._end and (n := next(self._numbers)) < trips * seats:
            yield f"{prefix}{n * 7919 % trips}", str(n // trips + 1), str(n)

    def _record(self, outcome: str, sent_at: float) -> None:
        if self._start <= (now := time.perf_counter()) <= self._end:
            self._outcomes.append(outcome)
            self._latencies.append(now - sent_at)
        else:
            self._unmeasured.append(outcome)

    def _report(self) -> None:
        elapsed = min(self._end, time.perf_counter()) - self._start
        counts, latencies = Counter(self._outcomes), sorted(self._latencies) or [0.0]
        result: dict[str, object] = {name: counts[name] for name in ("held", "taken", "failed")}
        for name, share in (("p50_us", 0.5), ("p99_us", 0.99), ("p999_us", 0.999)):
            result[name] = latencies[int(len(latencies) * share)] * 1e6
        result["total"] = len(self._outcomes) + len(self._unmeasured)
        result["elapsed_ms"] = max(0, elapsed) * 1000
        if self.is_redis:
            library = f"redis-py {version('redis')}, hiredis {version('hiredis')}"
        else:
            library = f"seatgrid {version('seatgrid')}"
        result["client"] = f"{library}, Python {platform.python_version()}"
        print(json.dumps(result), flush=True)
        # The benchmark reads this process's CPU time before it closes stdin.
        sys.stdin.read()


def redis_outcome(held: int, replicas: int) -> str:
    return "failed" if replicas < 1 else "held" if held else "taken"


def error_outcome(error: Exception) -> str:
    return "taken" if getattr(error, "code", None) is seatgrid.Code.SEAT_TAKEN else "failed"


async def seatgrid_tasks(trial: Trial) -> None:
    async def hold(request: Request) -> str:
        await client.hold(request[0], [request[1]], buyer=request[2], ttl=trial.ttl)
        return "held"

    async with seatgrid.AsyncClient(trial.endpoints, options=OPTIONS) as client:
        await trial.run_tasks(hold)


def seatgrid_threads(trial: Trial) -> None:
    def hold(request: Request) -> str:
        client.hold(request[0], [request[1]], buyer=request[2], ttl=trial.ttl)
        return "held"

    with seatgrid.Client(trial.endpoints, options=OPTIONS) as client:
        trial.run_threads(hold)


async def redis_tasks(trial: Trial) -> None:
    async def hold(request: Request) -> str:
        pipeline = store.pipeline(transaction=False)
        pipeline.execute_command(*trial.script(request))
        pipeline.execute_command(*WAIT)
        return redis_outcome(*await pipeline.execute())

    async with redis.asyncio.from_url(trial.endpoints[0], max_connections=trial.callers) as store:
        pool = store.connection_pool
        connect: Callable[[], Any] = pool.get_connection
        for connection in [await connect() for _ in range(trial.callers)]:
            await pool.release(connection)
        await trial.run_tasks(hold)


def redis_threads(trial: Trial) -> None:
    def hold(request: Request) -> str:
        pipeline = store.pipeline(transaction=False)
        pipeline.execute_command(*trial.script(request))
        pipeline.execute_command(*WAIT)
        return redis_outcome(*pipeline.execute())

    with redis.from_url(trial.endpoints[0], max_connections=trial.callers) as store:
        pool = store.connection_pool
        for connection in [pool.get_connection() for _ in range(trial.callers)]:
            pool.release(connection)
        trial.run_threads(hold)


def main() -> None:
    trial = Trial(json.loads(sys.stdin.readline()))
    if sys.argv[1:] == ["threads"]:
        (redis_threads if trial.is_redis else seatgrid_threads)(trial)
    else:
        asyncio.run((redis_tasks if trial.is_redis else seatgrid_tasks)(trial))


if __name__ == "__main__":
    main()

"""Compares the edge's CPU time with some history and with ten times as much, on SQLite.

It then revokes the ticket keys with many upcoming bookings. A failed request fails the run; a
missed target is only reported.
"""

import argparse
import asyncio
import time
from pathlib import Path
from statistics import median

from deployment import BenchmarkError, Deployment, check, deploy, verdict, wait_for
from history_requests import SKIPPED, Action, Requests
from history_rows import AT, Copies
from main import positive

TARGET = 2
BACKGROUND_S = 5
SETTINGS = """orgs = { self_service = true, default_plan = "unlimited" }
"""


async def cost(edge: Deployment, action: Action, repeats: int) -> float:
    """The median leaves out cold caches, and most of the background tasks."""
    samples = []
    for _ in range(repeats):
        before = edge.cpu_ms()
        await action()
        samples.append(edge.cpu_ms() - before)
    return median(samples)


async def measure(requests: Requests, repeats: int) -> dict[str, float]:
    """Expects an edge that has just started, and so runs each periodic task."""
    edge = requests.edge
    await asyncio.sleep(BACKGROUND_S)
    costs = {"start, and every periodic task once": edge.cpu_ms()}
    costs[f"idle for {BACKGROUND_S} s"] = await cost(edge, lambda: asyncio.sleep(BACKGROUND_S), 1)
    for name, action in (await requests.reads() | requests.writes()).items():
        costs[name] = await cost(edge, action, repeats)
    return costs


async def revoke_keys(requests: Requests, copies: Copies) -> None:
    edge = requests.edge
    async with edge.stopped():
        with edge.database:
            copies.add_orders(show=":show", user=":user", at=AT)
    keys = await requests.send("GET", "/.well-known/ticket-keys.json")
    [buyer] = edge.seed_users(1)
    started = time.monotonic()
    await requests.post("admin/ticket-keys/rotate", revoke_previous=True)
    elapsed_ms = (time.monotonic() - started) * 1000
    print(f"\nkeys revoked in {elapsed_ms:.0f} ms with {len(copies.numbers):,} upcoming bookings")
    left = await requests.send("GET", "/.well-known/ticket-keys.json")
    check(not any(key in left["keys"] for key in keys["keys"]), "an old key is still published")
    renders = "SELECT 1 FROM jobs WHERE kind = 'render_ticket' LIMIT 1"
    await wait_for("the reissue", lambda: bool(list(edge.database.execute(renders))))
    latencies = []
    for _ in range(20):
        started = time.monotonic()
        await requests.reserve(buyer.token)
        latencies.append((time.monotonic() - started) * 1000)
    print(f"reserve meanwhile: median {median(latencies):.0f} ms, at most {max(latencies):.0f} ms")


def report(shows: int, small: dict[str, float], large: dict[str, float]) -> None:
    print(f"\n{'CPU ms, by past shows':<50}{shows:>10,}{shows * 10:>10,}{'ratio':>8}")
    ratios = {name: large[name] / small[name] for name in small}
    for name, ratio in ratios.items():
        figures = f"{small[name]:>10.1f}{large[name]:>10.1f}{ratio:>8.2f}"
        print(f"{name:<50}{figures}  {verdict(ratio <= TARGET)}")
    met = sum(ratio <= TARGET for ratio in ratios.values())
    print(
        f"{met} of {len(ratios)} ratios are at most {TARGET}; median {median(ratios.values()):.2f}"
    )
    for route, reason in SKIPPED.items():
        print(f"not measured: …{route} ({reason})")


async def main(args: argparse.Namespace) -> None:
    binary, total = args.binary.resolve(), args.shows * 10
    async with deploy(binary, nodes=1, settings=SETTINGS, shards=2) as edge:
        requests, costs = Requests(edge), []
        await requests.prepare()
        edge.database.executescript("PRAGMA cache_size = -262144; PRAGMA synchronous = OFF")
        booking = requests.ids["bookings"]
        for numbers in range(1, args.shows + 1), range(args.shows + 1, total + 1):
            async with edge.stopped():
                started = time.monotonic()
                edge.database.executescript("PRAGMA journal_mode = OFF")
                with edge.database:
                    Copies(edge.database, booking, numbers).add_history()
                edge.database.executescript("PRAGMA journal_mode = WAL")
                print(f"added {len(numbers):,} past shows in {time.monotonic() - started:.0f} s")
            costs.append(await measure(requests, args.repeats))
        report(args.shows, *costs)
        upcoming = range(total + 1, total + 1 + args.upcoming)
        await revoke_keys(requests, Copies(edge.database, booking, upcoming))


if __name__ == "__main__":
    parser = argparse.ArgumentParser("edge/bench/run history", description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--shows", type=positive, default=20_000, help="the smaller history")
    parser.add_argument("--upcoming", type=positive, default=100_000, help="bookings to reissue")
    parser.add_argument("--repeats", type=positive, default=5, help="of each request")
    try:
        asyncio.run(main(parser.parse_args()))
    except (BenchmarkError, FileNotFoundError) as error:
        raise SystemExit(f"error: {error}") from None

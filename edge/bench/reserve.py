"""Compares the edge's CPU time per reservation between two binaries, in alternating rounds."""

import argparse
import asyncio
import uuid
from contextlib import AsyncExitStack
from itertools import cycle, islice
from pathlib import Path
from statistics import median

from deployment import BenchmarkError, Deployment, Show, User, check, deploy, wait_for
from main import positive
from throughput import BUYERS, CAPACITY, SELECTION, TRIPS

REPORT_LAG = """SELECT (SELECT MAX(seq) FROM order_events) - position FROM report_cursors
    WHERE source = 'orders'"""


async def measure(edge: Deployment, orders: list[tuple[User, Show]], connections: int) -> float:
    """CPU microseconds per reservation, including the reports' work for it."""
    remaining, url = iter(orders), f"{edge.url}/api/v1/bookings/reserve"

    async def send() -> None:
        for user, show in remaining:
            headers = {"Authorization": f"Bearer {user.token}", "Idempotency-Key": uuid.uuid4().hex}
            body = SELECTION | {"show_id": show.id}
            async with edge.http.post(url, headers=headers, json=body) as response:
                check(response.status == 201, await response.text())

    before = edge.cpu_ms()
    await asyncio.gather(*(send() for _ in range(connections)))
    await wait_for("the reports", lambda: list(edge.database.execute(REPORT_LAG)) == [(0,)])
    return (edge.cpu_ms() - before) * 1000 / len(orders)


async def main(args: argparse.Namespace) -> None:
    async with AsyncExitStack() as stack:
        sides = []
        for binary in args.old, args.new:
            deployment = deploy(binary.resolve(), nodes=1, shards=2)
            edge = await stack.enter_async_context(deployment)
            shows = [await edge.open_show(f"trip-{n}", CAPACITY) for n in range(TRIPS)]
            orders = list(islice(cycle(zip(edge.seed_users(BUYERS), cycle(shows))), args.requests))
            await measure(edge, orders[:BUYERS], args.connections)
            sides.append((edge, orders))
        print(f"CPU µs per reservation\n{'old':>8}{'new':>8}{'ratio':>8}")
        ratios = []
        for step in islice(cycle((1, -1)), args.rounds):
            old, new = [await measure(*side, args.connections) for side in sides[::step]][::step]
            ratios.append(new / old)
            print(f"{old:>8.0f}{new:>8.0f}{new / old:>8.2f}")
        print(f"new / old: {median(ratios):.2f} [{min(ratios):.2f} to {max(ratios):.2f}]")


if __name__ == "__main__":
    parser = argparse.ArgumentParser("edge/bench/run reserve", description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--requests", type=positive, default=2000, help="per round")
    parser.add_argument("--connections", type=positive, default=64)
    try:
        asyncio.run(main(parser.parse_args()))
    except (BenchmarkError, FileNotFoundError) as error:
        raise SystemExit(f"error: {error}") from None

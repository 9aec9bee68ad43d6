"""Measures the edge on a scratch three-node cluster, with SQLite and rate limits off.

Each part gets a new cluster. A wrong response fails the run; a missed target is only reported.
"""

import argparse
import asyncio
import os
from collections.abc import Awaitable, Callable
from pathlib import Path

import arrivals
import throughput
import watchers
from deployment import BenchmarkError, Deployment, deploy

PARTS: dict[str, Callable[[Deployment, argparse.Namespace], Awaitable[None]]] = {
    "throughput": lambda edge, args: throughput.run(edge, args.connections, args.seconds),
    "watchers": lambda edge, args: watchers.run(edge, args.watchers),
    "queue": lambda edge, args: arrivals.run(edge, args.arrivals, args.connections),
}

# The buyers never pay. The limit is still checked for each reservation.
SETTINGS = "fraud.unpaid_places_per_trip = 1_000_000\n"


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "edge/bench/run",
        description=__doc__,
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    add = parser.add_argument
    add("binary", type=Path, help="a release build of seatgrid")
    add("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="what to measure")
    add("--connections", type=positive, default=256, help="for throughput and queue")
    add("--seconds", type=positive, default=10, help="duration of each throughput workload")
    add("--watchers", type=positive, default=10_000, help="change streams to open")
    add("--arrivals", type=positive, default=100_000, help="users that join the queue")
    return parser.parse_args()


async def main(args: argparse.Namespace) -> None:
    cpus = len(os.sched_getaffinity(0))
    print(f"3 nodes, 1 edge (SQLite) and the load generator share {cpus} CPUs")
    for part in args.parts:
        print(f"\n== {part}")
        async with deploy(args.binary.resolve(), settings=SETTINGS) as edge:
            await PARTS[part](edge, args)


if __name__ == "__main__":
    try:
        asyncio.run(main(parse_arguments()))
    except (BenchmarkError, FileNotFoundError) as error:
        raise SystemExit(f"error: {error}") from None

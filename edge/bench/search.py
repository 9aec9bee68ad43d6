"""Checks search against a brute-force answer, and compares its latency with ten times the trips.

Two deployments import the feed through the HTTP API. Requests alternate between them, one at a
time, so that both see the same load on the machine.
"""

import argparse
import asyncio
import itertools
import json
import random
import statistics
import time
from collections import defaultdict
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import quote
from zoneinfo import ZoneInfo

from deployment import DEADLINE_S, BenchmarkError, Deployment, check, deploy, verdict
from timetable import Ride, Timetable

SEATS, FARE, PER_LEG = 12, 1000, 250
SETTINGS = 'orgs = { self_service = true, default_plan = "unlimited" }\n'
MAX_PAGE = 100
PREFIX = "org.rail:gtfs/"

Query = tuple[str, str, date]


@dataclass(frozen=True)
class Operator:
    edge: Deployment
    token: str
    bus: str

    async def load(self, args: argparse.Namespace, name: str, days: int) -> int:
        """Uploads, previews and applies the feed, and returns the number of trips."""
        url = f"{self.edge.url}/api/v1/operator/imports?name={name}"
        headers = {"Authorization": f"Bearer {self.token}"}
        async with self.edge.http.post(url, data=args.feed.read_bytes(), headers=headers) as reply:
            check(reply.ok, await reply.text())
            path = f"operator/imports/{(await reply.json())['data']['id']}"
        dates = {"from": str(args.first_day), "days": days, "shift_to": str(args.sold)}
        prices = [{"amount": FARE, "per_leg": PER_LEG}]
        await self.edge.call(
            "POST", f"{path}/preview", self.token, bus_id=self.bus, prices=prices, **dates
        )
        await self.finished(path, "previewed")
        await self.edge.call("POST", f"{path}/apply", self.token, force=False)
        difference = await self.finished(path, "applied")
        check(difference["errors"] == 0, f"trips were refused: {difference['trips'][:3]}")
        return int(difference["counts"]["new"])

    async def finished(self, path: str, state: str) -> dict[str, Any]:
        while (upload := await self.edge.call("GET", path, self.token))["state"] != state:
            check(upload["error"] is None, f"the import failed: {upload['error']}")
            await asyncio.sleep(0.2)
        return dict(upload["difference"])


async def new_operator(edge: Deployment) -> Operator:
    [user] = edge.seed_users(1)
    await edge.call(
        "POST",
        "orgs",
        user.token,
        id="rail",
        name="Rail",
        time_zone="Europe/Berlin",
        currency="EUR",
    )
    bus = await edge.call("POST", "operator/buses", user.token, plate="1", capacity=SEATS)
    return Operator(edge, user.token, bus["id"])


async def search(edge: Deployment, query: Query, **options: int) -> list[dict[str, Any]]:
    parameters = {"from": query[0], "to": query[1], "date": str(query[2])}
    parameters |= {name: str(value) for name, value in options.items()}
    async with edge.http.get(f"{edge.url}/v1/search", params=parameters) as response:
        check(response.status in (200, 404), await response.text())
        return list((await response.json()).get("data", []))


async def all_results(edge: Deployment, query: Query) -> list[dict[str, Any]]:
    results: list[dict[str, Any]] = []
    for page in itertools.count(1):
        found = await search(edge, query, per_page=MAX_PAGE, page=page)
        results += found
        if len(found) < MAX_PAGE:
            break
    return results


async def indexed(edge: Deployment, zone: ZoneInfo) -> None:
    """Waits until search finds the show that was published last."""
    newest = "SELECT id, terms FROM shows ORDER BY sequence DESC, id DESC LIMIT 1"
    [(show, terms)] = edge.database.execute(newest)
    first, second, *_ = json.loads(terms)["stops"]
    day = datetime.fromisoformat(first["departure"]).astimezone(zone).date()
    deadline = time.monotonic() + DEADLINE_S
    while show not in str(await all_results(edge, (first["name"], second["name"], day))):
        check(time.monotonic() < deadline, "timed out waiting for the search index")
        await asyncio.sleep(0.2)


def queries(timetable: Timetable, days: list[date], each: int, rng: random.Random) -> list[Query]:
    """Three in four are two stops of one trip. The rest are stops of two different trips."""
    chosen = []
    for day in days:
        for number in range(each):
            own, other = (timetable.calls[rng.choice(timetable.runs)[0]] for _ in range(2))
            first, second = sorted(rng.sample(range(len(own)), 2))
            destination = own[second] if number % 4 else rng.choice(other)
            chosen.append((own[first].name, destination.name, day))
    return chosen


async def verify(edge: Deployment, timetable: Timetable, asked: list[Query]) -> None:
    """Holds seats on random legs of some results first, so that free seats differ."""
    rng, expected = random.Random(1), [timetable.search(*query) for query in asked]
    held: dict[str, dict[str, range]] = defaultdict(dict)
    for ride in (rides[0] for rides in expected if rides):
        stops = len(timetable.calls[ride.trip.rpartition("@")[0]])
        start, end = sorted(rng.sample(range(stops), 2))
        seat = f"{rng.randint(1, SEATS // 4)}{rng.choice('ABCD')}"
        if seat not in held[ride.trip]:
            held[ride.trip][seat] = range(start, end)
            path = f"trips/{quote(f'{PREFIX}0/{ride.trip}', safe='')}/holds"
            await edge.call("POST", path, edge.api_key, seats=[seat], from_stop=start, to_stop=end)

    def offer(ride: Ride) -> tuple[Ride, int, int]:
        taken = [
            legs
            for legs in held[ride.trip].values()
            if legs.start < ride.to_stop and ride.from_stop < legs.stop
        ]
        return ride, SEATS - len(taken), FARE + PER_LEG * (ride.to_stop - ride.from_stop)

    for query, rides in zip(asked, expected, strict=True):
        found = []
        for result in await all_results(edge, query):
            [part] = result["parts"]
            ends = [part[end][key] for key in ("stop", "local_time") for end in ("from", "to")]
            ride = Ride(part["trip_id"].removeprefix(f"{PREFIX}0/"), *ends)
            found.append((ride, result["free"], result["price"]))
        difference = set(found) ^ set(map(offer, rides))
        check(not difference and len(found) == len(rides), f"{query} differs: {sorted(difference)}")
    total, empty = sum(map(len, expected)), expected.count([])
    print(f"{len(asked)} searches agree with brute force: {total} rides, {empty} empty answers")


async def compare(small: Deployment, large: Deployment, asked: list[Query]) -> None:
    for label, changes in (("direct", 0), ("with changes", 1)):
        times: tuple[list[float], list[float]] = ([], [])
        results = [0, 0]
        for number, query in enumerate(asked):
            for side in (number % 2, 1 - number % 2):
                started = time.perf_counter()
                found = await search((small, large)[side], query, per_page=10, max_changes=changes)
                times[side].append((time.perf_counter() - started) * 1000)
                results[side] += len(found)
        medians = [statistics.median(side) for side in times]
        tails = [statistics.quantiles(side, n=20)[-1] for side in times]
        ratio = medians[1] / medians[0]
        print(
            f"{label}: median {medians[0]:.1f} and {medians[1]:.1f} ms, "
            f"p95 {tails[0]:.1f} and {tails[1]:.1f} ms, "
            f"results per page {results[0] / len(asked):.1f} and {results[1] / len(asked):.1f}; "
            f"ratio {ratio:.2f}, target 2: {verdict(ratio <= 2)}"
        )


async def main(args: argparse.Namespace) -> None:
    few, rng = args.days // 10, random.Random(1)
    timetable = Timetable(args.feed, args.first_day, args.days, args.sold)
    days = [args.sold + timedelta(days=n) for n in range(args.days)]
    options = args.binary, args.node_binary, 1, SETTINGS, 2
    async with deploy(*options) as small, deploy(*options) as large:
        started, counts = time.monotonic(), [await (await new_operator(small)).load(args, "0", few)]
        operator = await new_operator(large)
        if args.scale == "days":
            counts.append(await operator.load(args, "0", args.days))
            check(
                counts[1] == len(timetable.runs), f"expected {len(timetable.runs)} trips: {counts}"
            )
        else:
            counts.append(sum([await operator.load(args, str(n), few) for n in range(10)]))
        print(f"{counts[0]} and {counts[1]} trips, imported in {time.monotonic() - started:.0f} s")
        for edge in (small, large):
            await indexed(edge, timetable.zone)
        await compare(small, large, queries(timetable, days[:few], args.timed // few, rng))
        if args.scale == "days":
            await verify(large, timetable, queries(timetable, days, args.checked, rng))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "edge/bench/run search",
        description=__doc__,
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    add = parser.add_argument
    add("binary", type=lambda path: Path(path).resolve(), help="a build of seatgrid")
    add("feed", type=Path, help="the full-year Deutsche Bahn feed of 2019, as a zip archive")
    add("--node-binary", type=lambda path: Path(path).resolve(), help="another build for the nodes")
    add("--first-day", type=date.fromisoformat, default=date(2019, 3, 15), help="in the feed")
    add("--days", type=int, choices=(10, 20, 30), default=30, help="the small side has a tenth")
    add("--scale", choices=("days", "copies"), default="days", help="how the trips are multiplied")
    add("--timed", type=int, default=300, help="searches for each latency figure")
    add("--checked", type=int, default=40, help="searches per day that are compared")
    args = parser.parse_args()
    # Next year, so that the trips are in the future and the default days include a clock change.
    args.sold = date(datetime.now(UTC).year + 1, args.first_day.month, 15)
    return args


if __name__ == "__main__":
    try:
        asyncio.run(main(parse_arguments()))
    except (BenchmarkError, FileNotFoundError) as error:
        raise SystemExit(f"error: {error}") from None

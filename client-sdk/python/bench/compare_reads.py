"""Starts and fills a cluster, and prints how long each driver takes for the same reads.

`benches/tools/sdk-reads` runs it. A driver first reads a line of JSON with `endpoints`, `api` and
`key`, and prints the list of the ways that it has. Each further line is a `Read` with a `way` and
`seconds`. The driver repeats that read for so long, and prints the list of its times in ms.
"""

import argparse
import json
import os
import random
import re
import shlex
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from seatgrid import BookingToLoad, Client, Layout, Loaded, Options, commands, new_id

LAYOUTS = Path(__file__).resolve().parents[3] / "samples" / "layouts"
STOPS = [f"Stop {number}" for number in range(15)]
TRAINS = [f"train-{number}" for number in range(30)]
PAGE = 1000
#: For the followers to apply what `fill` wrote.
SETTLE_S = 2
#: Each column has the driver and the way that it times.
COLUMNS = {
    "Before": ("before", "call"),
    "Now": ("now", "call"),
    "Before, all read": ("before", "read"),
    "Now, all read": ("now", "read"),
    "HTTP": ("now", "http"),
    "HTTP, parsed": ("now", "json"),
}


@dataclass(frozen=True)
class Read:
    call: str
    trips: list[str]
    #: The same read over HTTP. It is a POST if it has a body.
    path: str
    body: str = ""
    shard: int = 0


class Driver:
    def __init__(self, stack: ExitStack, command: str, settings: dict[str, str]) -> None:
        pipe = subprocess.PIPE
        process = subprocess.Popen(shlex.split(command), stdin=pipe, stdout=pipe, text=True)
        self._process = stack.enter_context(process)
        self.ways: list[str] = self.ask(settings)

    def ask(self, request: object) -> list[Any]:
        assert self._process.stdin
        assert self._process.stdout
        print(json.dumps(request), file=self._process.stdin, flush=True)
        if not (line := self._process.stdout.readline()):
            raise SystemExit(f"{self._process.args!r} has exited")
        return list(json.loads(line))


@contextmanager
def cluster(program: str, port: int) -> Iterator[dict[str, str]]:
    """Yields the drivers' settings."""
    environment = os.environ | {"SEATGRID_EDGE__RATE_LIMITS__ENABLED": "false"}
    ports = f"--port={port + 1}", f"--http-port={port}"
    with tempfile.TemporaryDirectory() as folder:
        command = [program, "dev", f"--dir={folder}/data", "--no-samples", *ports]
        with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as dev:
            try:
                # The banner comes once everything is ready.
                if not dev.stdout or not any("/metrics" in line for line in dev.stdout):
                    raise SystemExit("the cluster did not start")
                credentials = Path(folder, "data", "credentials.env").read_text()
                yield {
                    "endpoints": f"127.0.0.1:{port + 1}",
                    "api": f"http://127.0.0.1:{port}/api/v1",
                    "key": re.findall(r"SEATGRID_API_KEY=['\"]?([^'\"\s]+)", credentials)[0],
                }
            finally:
                dev.terminate()


def open_half_full(client: Client, trip: str, layout: Layout, stops: list[str]) -> None:
    client.open_trip(trip, layout, stops=stops)
    seats = [seat.name for seat in client.get_trip(trip, seats=True).seats]
    sold = random.Random(1).sample(seats, len(seats) // 2)
    bookings = [BookingToLoad(new_id(), seat, buyer=f"buyer-{n}") for n, seat in enumerate(sold)]
    for result in client.load_bookings(trip, bookings):
        if not isinstance(result, Loaded):
            raise result


def enquiry(trips: list[str]) -> Read:
    items = [{"trip_id": trip, "from_stop": 2, "to_stop": 9} for trip in trips]
    return Read("enquire", trips, "/enquiries", json.dumps({"items": items}))


def fill(client: Client) -> dict[str, Read]:
    """Opens the trips, and returns the reads by their names."""
    train = client.read_layout(Layout.read(LAYOUTS / "train-ice-like.json"))
    for trip in TRAINS:
        open_half_full(client, trip, train, STOPS)
    open_half_full(client, "arena", Layout.read(LAYOUTS / "arena-50000.json"), [])
    coaches = (commands.open_trip(f"coach-{number}", Layout.grid(1)) for number in range(PAGE))
    for opening in [client.submit(it) for it in coaches]:
        opening.result()
    shard, first = client.shard_of("arena"), TRAINS[0]
    feed = f"/feed/shards/{shard}?start=oldest&limit={PAGE}"
    return {
        "Enquiry, 1 train": enquiry([first]),
        "Enquiry, 30 trains": enquiry(TRAINS),
        "Seat map, train": Read("seat_map", [first], f"/trips/{first}/seats"),
        "Seat map, arena": Read("seat_map", ["arena"], "/trips/arena/seats"),
        "Manifest, train": Read("manifest", [first], f"/trips/{first}/manifest"),
        "Manifest, arena": Read("manifest", ["arena"], "/trips/arena/manifest"),
        "Feed, 1,000 changes": Read("feed", [], feed, shard=shard),
        "List, 1,000 trips": Read("list_trips", [], f"/trips?limit={PAGE}"),
        "List, 1,000 holds": Read("list_holds", ["arena"], f"/trips/arena/holds?limit={PAGE}"),
    }


def measure(drivers: dict[str, Driver], read: Read, rounds: int, seconds: float) -> list[str]:
    """Returns the cells of one row. The columns alternate, so they share the machine's drift."""
    times: defaultdict[str, list[float]] = defaultdict(list)
    for _ in range(rounds):
        for column, (version, way) in COLUMNS.items():
            if version in drivers and way in drivers[version].ways:
                request = asdict(read) | {"way": way, "seconds": seconds}
                times[column] += drivers[version].ask(request)
    return [f"{statistics.median(times[it]):.2f}" if times[it] else "" for it in COLUMNS]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program", help="a release build of seatgrid, with the HTTP API")
    parser.add_argument("--driver", action="append", default=[], metavar="NAME=COMMAND")
    parser.add_argument("--before", action="append", default=[], metavar="NAME=COMMAND")
    parser.add_argument("--only", default="", help="a pattern for rows, such as 'Go.*arena'")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.1, help="of each cell in a round")
    parser.add_argument("--port", type=int, default=21900, help="the first of 204 ports")
    args = parser.parse_args()
    programs: defaultdict[str, dict[str, str]] = defaultdict(dict)
    for version, listed in ("now", args.driver), ("before", args.before):
        for name, command in (it.split("=", 1) for it in listed):
            programs[name][version] = command

    with cluster(args.program, args.port) as settings:
        with Client(settings["endpoints"], options=Options(deadline=60)) as client:
            reads = fill(client)
        time.sleep(SETTLE_S)
        print("| SDK | Median, ms |", " | ".join(COLUMNS), "|\n|---|---|" + "--:|" * len(COLUMNS))
        for name, versions in programs.items():
            with ExitStack() as stack:
                drivers = {it: Driver(stack, versions[it], settings) for it in versions}
                for title, read in reads.items():
                    if re.search(args.only, f"{name} {title}"):
                        cells = measure(drivers, read, args.rounds, args.seconds)
                        print("|", " | ".join([name, title, *cells]), "|", flush=True)


if __name__ == "__main__":
    main()

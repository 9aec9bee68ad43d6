#!/usr/bin/env python3
"""Measure how the time and memory of a GTFS sync grow with the number of trips. Needs GNU time.

Each run starts a one-node cluster, imports one day, and syncs a version in which all ids are
exchanged and every second trip is a minute late. All routes share their stops, and each has 100
departures. Prints the medians of the syncing process as JSON.
"""

import argparse
import json
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

LAYOUT = Path(__file__).parent / "layouts/coach-50.json"
STOPS = 12
PER_ROUTE = 100


def write_feed(folder: Path, trips: int, changed: bool) -> None:
    tables = {
        "agency": ["agency_timezone", "UTC"],
        "calendar_dates": ["service_id,date,exception_type", "s,20900601,1"],
        "stops": ["stop_id,stop_name", *(f"{n},Stop {n}" for n in range(STOPS))],
        "routes": ["route_id,route_short_name"],
        "trips": ["trip_id,route_id,service_id"],
        "stop_times": ["trip_id,departure_time,stop_id,stop_sequence"],
    }
    for number in range(trips):
        route, slot = divmod(number, PER_ROUTE)
        trip, delay = (trips - number, number % 2) if changed else (number, 0)
        if slot == 0:
            tables["routes"].append(f"{route},R{route}")
        tables["trips"].append(f"{trip},{route},s")
        for stop in range(STOPS):
            hours, minutes = divmod(10 * slot + 20 * stop + delay, 60)
            tables["stop_times"].append(f"{trip},{hours}:{minutes:02},{stop},{stop}")
    folder.mkdir(exist_ok=True)
    for name, rows in tables.items():
        (folder / f"{name}.txt").write_text("\n".join(rows))


def measure(binary: str, port: int, folder: Path, trips: int) -> dict[str, float]:
    feed, usage = folder / "feed", folder / "usage"
    command = [binary, "trip", "import", "gtfs", str(feed), f"--layout={LAYOUT}", "--days=1"]
    command += ["--from=2090-06-01", "--feed-id=scale", "-ojson", "--timeout=60s"]
    command += [f"--endpoints=http://127.0.0.1:{port}"]
    write_feed(feed, trips, changed=False)
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    write_feed(feed, trips, changed=True)
    started = time.monotonic()
    # A direct child would inherit the peak RSS of this process.
    output = subprocess.check_output(["time", "-f%U %S %M", f"-o{usage}", *command, "--sync"])
    wall = time.monotonic() - started
    result = json.loads(output)
    assert (result["opened"], result["new"], result["vanished"]) == (trips, 0, 0)
    user, system, rss_kib = map(float, usage.read_text().split())
    return {"cpu_s": user + system, "wall_s": wall, "peak_rss_mib": rss_kib / 1024}


def run(binary: str, port: int, trips: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder:
        dev = [binary, "dev", f"--dir={folder}/dev", f"--port={port}", "--nodes=1", "--shards=1"]
        with subprocess.Popen(
            [*dev, "--no-edge", "--no-samples", "-ojson"], stdout=subprocess.PIPE
        ) as cluster:
            try:
                assert cluster.stdout is not None
                started = json.loads(cluster.stdout.readline())
                assert "error" not in started, started
                return measure(binary, port, Path(folder), trips)
            finally:
                cluster.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--trips", type=int, default=1000, help="also runs ten times as many")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--port", type=int, default=17400)
    args = parser.parse_args()
    sizes = (args.trips, 10 * args.trips)
    rounds = [[run(args.binary, args.port, size) for size in sizes] for _ in range(args.rounds)]
    for name in rounds[0][0]:
        small, large = (statistics.median(pair[at][name] for pair in rounds) for at in (0, 1))
        figures = {"small": small, "large": large, "ratio": large / small}
        print(json.dumps({name: {key: round(value, 2) for key, value in figures.items()}}))


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Sell seats on a GTFS feed, edit the feed, sync, and check that every booking is kept or reported.

Needs a running cluster (SEATGRID_ENDPOINTS), and a feed without frequencies that has at least four
trips on the given day.
"""

import argparse
import csv
import json
import shutil
import subprocess
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import unquote

LAYOUT = Path(__file__).parent / "layouts/coach-50.json"


@contextmanager
def edited(path: Path) -> Iterator[list[dict[str, str]]]:
    with path.open(encoding="utf-8-sig", newline="") as file:
        rows = list(csv.DictReader(file))
    yield rows
    with path.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)


def edit_feed(feed: Path, delayed: str, cancelled: str, extended: str) -> None:
    with edited(feed / "trips.txt") as trips:
        trips[:] = [trip for trip in trips if trip["trip_id"] != cancelled]
    with edited(feed / "stops.txt") as stops:
        stops.append({"stop_id": "added", "stop_name": "Added stop"})
    with edited(feed / "stop_times.txt") as calls:
        calls[:] = [call for call in calls if call["trip_id"] != cancelled]
        for call in calls:
            call["stop_sequence"] = str(2 * int(call["stop_sequence"]))
            for column in ("arrival_time", "departure_time"):
                if call["trip_id"] == delayed and call[column]:
                    hours, rest = call[column].split(":", 1)
                    call[column] = f"{int(hours) + 1}:{rest}"
        first = min(int(call["stop_sequence"]) for call in calls if call["trip_id"] == extended)
        calls.append({"trip_id": extended, "stop_id": "added", "stop_sequence": str(first + 1)})


def check(binary: str, feed: Path, day: str) -> None:
    def seatgrid(*words: str) -> dict[str, Any]:
        return dict(
            json.loads(subprocess.check_output([binary, "-ojson", "--timeout=30s", *words]))
        )

    name, next_week = uuid.uuid4().hex[:8], datetime.now(UTC).date() + timedelta(days=7)
    command = ["trip", "import", "gtfs", str(feed), f"--layout={LAYOUT}", f"--from={day}"]
    command += ["--days=1", f"--shift-to={next_week}", f"--feed-id={name}", f"--id-prefix={name}-"]
    # Each run of this script repeats the trips, and the added stop has no time.
    command += ["--sell-anyway=duplicate,guess"]
    trips = [trip["trip"] for trip in seatgrid(*command, "--dry-run")["trips"]]
    seatgrid(*command)
    bookings = {trip: seatgrid("hold", trip, "1A")["hold"] for trip in trips}
    for trip, hold in bookings.items():
        seatgrid("confirm", trip, hold)

    edit_feed(feed, *(unquote(trip[len(name) + 1 :].rsplit("@", 1)[0]) for trip in trips[:3]))
    subprocess.run([binary, *command, "--dry-run"], check=True)
    plan = seatgrid(*command, "--dry-run")["plan_id"]
    result = seatgrid(*command, "--sync", "--displace", f"--plan={plan}")
    assert (result["changed"], result["vanished"]) == (2, 1), result
    reported = [booking["hold"] for trip in result["trips"] for booking in trip["bookings"]]
    assert reported == [bookings[trips[1]]], result
    for trip, hold in bookings.items():
        booking = seatgrid("lookup", trip, hold)
        # The booking on the vanished trip stays valid, without its seat.
        seats = [] if hold in reported else ["1A"]
        assert (booking["state"], booking["seats"]) == ("confirmed", seats), booking
    assert seatgrid(*command, "--dry-run")["trips"] == []
    print(f"{len(trips)} bookings: {len(trips) - len(reported)} seated, {len(reported)} displaced")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("feed", type=Path, help="zip archive or directory; a copy is edited")
    parser.add_argument("day", help="a day of the feed, such as 2030-06-03")
    parser.add_argument("--binary", default="seatgrid")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        if args.feed.is_dir():
            shutil.copytree(args.feed, folder, dirs_exist_ok=True)
        else:
            shutil.unpack_archive(args.feed, folder, "zip")
        check(args.binary, next(Path(folder).rglob("trips.txt")).parent, args.day)


if __name__ == "__main__":
    main()

"""A brute-force answer to searches, computed from a GTFS feed without any of Seatgrid's code.

It reads what the Deutsche Bahn feeds use: one time zone, and days only in calendar_dates.txt.
"""

import csv
import io
import re
import zipfile
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo


@dataclass(frozen=True)
class Call:
    name: str
    station: str
    arrival_s: int
    departure_s: int


@dataclass(frozen=True, order=True)
class Ride:
    trip: str
    from_stop: int
    to_stop: int
    departure: str
    arrival: str


def station(name: str) -> str:
    return " ".join(re.findall(r"\w+", name.lower()))


class Timetable:
    """The trips of `days` days from `first`, moved so that `first` falls on `sold`."""

    def __init__(self, feed: Path, first: date, days: int, sold: date) -> None:
        with zipfile.ZipFile(feed) as archive:
            self.zone = ZoneInfo(next(rows(archive, "agency"))["agency_timezone"])
            self.calls = read_calls(archive)
            by_service = defaultdict(list)
            for row in rows(archive, "trips"):
                by_service[row["service_id"]].append(row["trip_id"])
            self.runs: list[tuple[str, date]] = []
            for row in rows(archive, "calendar_dates"):
                offset = date.fromisoformat(row["date"]) - first
                if row["exception_type"] == "1" and 0 <= offset.days < days:
                    self.runs += [(trip, sold + offset) for trip in by_service[row["service_id"]]]
        self.stations = {trip: {c.station for c in calls} for trip, calls in self.calls.items()}

    def local(self, day: date, seconds: int) -> datetime:
        noon = datetime.combine(day, time(12), self.zone).timestamp()
        return datetime.fromtimestamp(noon - 12 * 3600 + seconds, self.zone)

    def search(self, origin: str, destination: str, wanted: date) -> list[Ride]:
        """Looks at every trip of every day."""
        origin, destination, rides = station(origin), station(destination), []
        for trip, day in self.runs:
            if origin not in self.stations[trip] or destination not in self.stations[trip]:
                continue
            calls = self.calls[trip]
            for start, call in enumerate(calls):
                ends = [n for n in range(start + 1, len(calls)) if calls[n].station == destination]
                if call.station != origin or not ends:
                    continue
                departure = self.local(day, call.departure_s)
                arrival = self.local(day, calls[ends[0]].arrival_s)
                if departure.date() == wanted:
                    times = departure.isoformat(), arrival.isoformat()
                    rides.append(Ride(f"{trip}@{day}", start, ends[0], *times))
        return sorted(rides)


def rows(archive: zipfile.ZipFile, table: str) -> Iterator[dict[str, str]]:
    yield from csv.DictReader(io.TextIOWrapper(archive.open(f"{table}.txt"), "utf-8-sig"))


def read_calls(archive: zipfile.ZipFile) -> dict[str, list[Call]]:
    names = {row["stop_id"]: row["stop_name"].strip() for row in rows(archive, "stops")}
    calls: dict[str, list[Call]] = defaultdict(list)
    for row in sorted(rows(archive, "stop_times"), key=lambda row: int(row["stop_sequence"])):
        own, name = calls[row["trip_id"]], names[row["stop_id"]]
        # The feed steps back in time at some borders. The import keeps times from decreasing.
        arrival = max(seconds(row["arrival_time"]), own[-1].departure_s if own else 0)
        own.append(Call(name, station(name), arrival, max(seconds(row["departure_time"]), arrival)))
    return calls


def seconds(text: str) -> int:
    hours, minutes, rest = map(int, text.split(":"))
    return int(timedelta(hours=hours, minutes=minutes, seconds=rest).total_seconds())

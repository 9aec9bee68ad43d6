"""An organisation's vehicles, routes, schedules and timetable uploads."""

import io
import zipfile
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from harness.client import ok, unique
from harness.shop import LAYOUT, PRICES
from harness.waiting import until

BERLIN = ZoneInfo("Europe/Berlin")
STOPS = [
    {"name": "Central"},
    {"name": "Riverside", "minutes": 60, "dwell_minutes": 5},
    {"name": "Coast", "minutes": 120},
]


def day(offset):
    """A date in Berlin, the time zone of test organisations."""
    return (datetime.now(BERLIN).date() + timedelta(days=offset)).isoformat()


def feed(trips, zones=None):
    """The files of a daily feed. `trips` has a list of (stop, HH:MM) for each trip id."""
    names = sorted({stop for calls in trips.values() for stop, _ in calls})
    week = "monday,tuesday,wednesday,thursday,friday,saturday,sunday"
    times = [
        f"{trip},{time}:00,{time}:00,{names.index(stop)},{sequence}"
        for trip, calls in trips.items()
        for sequence, (stop, time) in enumerate(calls)
    ]
    stops = [f"{n},{name},{(zones or {}).get(name, '')}" for n, name in enumerate(names)]
    tables = {
        "agency": ["agency_name,agency_timezone", "Line,Europe/Berlin"],
        "stops": ["stop_id,stop_name,stop_timezone", *stops],
        "routes": ["route_id,route_short_name", "r,7"],
        "calendar": [f"service_id,{week},start_date,end_date", "s,1,1,1,1,1,1,1,20200101,20991231"],
        "trips": ["trip_id,route_id,service_id", *(f"{trip},r,s" for trip in trips)],
        "stop_times": ["trip_id,arrival_time,departure_time,stop_id,stop_sequence", *times],
    }
    return {f"{name}.txt": "\n".join(rows) for name, rows in tables.items()}


def archive(files):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as zipped:
        for name, text in files.items():
            zipped.writestr(name, text)
    return buffer.getvalue()


class Fleet:
    """Acts as the given member of an organisation."""

    def __init__(self, staff):
        self.staff = staff

    def bus(self, layout=LAYOUT):
        return ok(self.staff.post("operator/buses", plate=unique("B"), layout=layout), 201)

    def route(self, stops=STOPS):
        return ok(self.staff.post("operator/routes", name="Coast express", stops=stops), 201)

    def _on_route(self, fields):
        ids = {"route_id": self.route, "bus_id": self.bus}
        ids = {name: make()["id"] for name, make in ids.items() if name not in fields}
        return ids | {"departure": "08:00", "prices": PRICES} | fields

    def trip(self, **fields):
        return ok(
            self.staff.post("catalog/trips", **self._on_route({"date": day(2)} | fields)), 201
        )

    def schedule_body(self, **fields):
        """By default, three trips that start in two days."""
        return self._on_route({"first_day": day(2), "last_day": day(4)} | fields)

    def schedule(self, body):
        return self.settled(ok(self.staff.post("operator/schedules", **body), 201))

    def edit(self, schedule, body):
        return self.settled(ok(self.staff.put(f"operator/schedules/{schedule['id']}", **body)))

    def settled(self, schedule):
        path = f"operator/schedules/{schedule['id']}"
        return until(lambda: ok(self.staff.get(path)), lambda it: it["up_to_date"])

    def trips(self, **query):
        return ok(self.staff.get("catalog/trips", per_page=100, **query))

    def upload(self, content, **query):
        return self.staff.request("POST", "operator/imports", params=query, content=content)

    def preview(self, upload, **settings):
        path = f"operator/imports/{upload['id']}"
        defaults = {"from": day(2), "days": 2, "prices": PRICES}
        body = defaults | {"bus_id": settings.get("bus_id") or self.bus()["id"]} | settings
        ok(self.staff.post(f"{path}/preview", **body), 202)
        return self.await_import(upload, "previewed")

    def apply(self, upload, **body):
        ok(self.staff.post(f"operator/imports/{upload['id']}/apply", **body), 202)
        return self.await_import(upload, "applied")

    def await_import(self, upload, state):
        path = f"operator/imports/{upload['id']}"
        done = until(lambda: ok(self.staff.get(path)), lambda it: it["state"] in (state, "failed"))
        assert done["error"] is None
        return done["difference"]

    def import_feed(self, files, **settings):
        upload = ok(self.upload(archive(files)), 201)
        self.preview(upload, **settings)
        return self.apply(upload)

"""The requests of the history benchmark, and the live resources that they name."""

import io
import json
import uuid
import zipfile
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import count
from typing import Any
from urllib.parse import quote

from deployment import ZONE, Deployment, check, wait_for
from throughput import SELECTION

Json = dict[str, Any]
Action = Callable[[], Awaitable[object]]

ORG = "coaches"
ACCOUNT = {"email": "owner@example.com", "password": "correct horse battery"}
PRICES = [{"amount": 1000}]
LAYOUT = {
    "name": "Ferry",
    "zones": [{"name": "Seats"}, {"name": ZONE, "capacity": 5000}],
    "rows": [{"row": 1, "pattern": "A", "zone": "Seats"}],
}
FEED = {
    "agency": "agency_name,agency_timezone\nLine,UTC",
    "stops": "stop_id,stop_name\na,Central\nb,Coast",
    "routes": "route_id,route_short_name\nr,7",
    "calendar_dates": "service_id,date,exception_type\ns,20991231,1",
    "trips": "trip_id,route_id,service_id\nt,r,s",
    "stop_times": "trip_id,arrival_time,departure_time,stop_id,stop_sequence\n"
    "t,08:00:00,08:00:00,a,1\nt,09:00:00,09:00:00,b,2",
}
# By the end of the route.
SKIPPED = {
    "/changes": "an endless stream",
    "/audit/verify": "reads the whole log by design",
    "/dead-letters": "needs a sink",
}


def day(offset: int) -> str:
    return str(datetime.now(UTC).date() + timedelta(days=offset))


class Requests:
    """Acts as an admin who also owns an organisation."""

    def __init__(self, edge: Deployment) -> None:
        self.edge, self.token, self.serial = edge, "", count(1)
        # A path parameter's value, by the segment before it.
        self.ids: dict[str, str] = {"shards": "0", "seats": "1A"}

    async def send(
        self,
        method: str,
        path: str,
        token: str = "",
        body: Json | bytes | None = None,
        **headers: str,
    ) -> Json:
        url = self.edge.url + (path if path.startswith("/") else f"/api/v1/{path}")
        # Makes each request miss the cache of lists.
        url = url.replace("UNIQUE", f"{2100 + next(self.serial)}-01-01T00:00:00Z")
        headers["X-Organisation"] = ORG
        options: Json = {"data" if isinstance(body, bytes) else "json": body}
        if token := token or self.token:
            headers["Authorization"] = f"Bearer {token}"
        async with self.edge.http.request(method, url, headers=headers, **options) as response:
            reply = await response.read()
        check(response.ok, f"{method} {path}: {response.status} {reply[:300]!r}")
        return json.loads(reply) if response.content_type == "application/json" else {}

    async def post(self, path: str, token: str = "", **body: object) -> Json:
        return dict((await self.send("POST", path, token, body))["data"])

    async def create(self, path: str, **body: object) -> str:
        made = self.ids[path.split("/")[-1]] = str((await self.post(path, "", **body))["id"])
        return made

    async def log_in(self) -> None:
        self.token = (await self.post("auth/login", **ACCOUNT))["access_token"]

    async def prepare(self) -> None:
        session = await self.post("auth/register", **ACCOUNT, full_name="Owner")
        with self.edge.database as database:
            database.execute("UPDATE users SET role = 'admin'")
        await self.log_in()
        await self.create("orgs", id=ORG, name="Coaches", time_zone="UTC", currency="EUR")
        await self.prepare_catalog()
        booking = await self.buy(self.token)
        self.ids |= dict.fromkeys(["bookings", "orders", "journeys", "tickets", "holds"], booking)
        self.ids["users"], show = session["user"]["id"], self.ids["shows"]
        [(self.ids["payments"],)] = database.execute("SELECT id FROM payments")
        await self.post(f"trips/{self.ids['trips']}/blocks", self.edge.api_key, seats=["1A"])
        await self.create("waitlist", show_id=show, zone="Seats", passengers=["adult"])
        body = SELECTION | {"show_id": show}
        request = await self.send("POST", "bookings/reserve", body=body, Prefer="respond-async")
        self.ids["reservation-requests"] = request["data"]["id"]
        self.ids["queue"] = (await self.edge.open_show("queued", 10, waiting_room=True)).id
        await self.post("queue/join", show_id=self.ids["queue"])
        reported = "SELECT 1 FROM report_bookings, report_sales WHERE bookings > 0"
        await wait_for("the reports", lambda: bool(list(database.execute(reported))))

    async def prepare_catalog(self) -> None:
        stops = [{"name": "Central"}, {"name": "Coast", "minutes": 60}]
        await self.create("operator/routes", name="Coast express", stops=stops)
        await self.create("operator/buses", plate="B 1", layout=LAYOUT)
        await self.create("operator/schedules", first_day=day(3), last_day=day(25), **self.line())
        trip = await self.post("catalog/trips", date=day(2), **self.line())
        self.ids |= dict.fromkeys(["shows", "waitlists", "seat-maps", "boarding"], str(trip["id"]))
        seats = await self.send("GET", f"shows/{trip['id']}/availability")
        self.ids["layouts"] = seats["data"]["layout_id"]
        self.ids["trips"] = quote(trip["trip_id"], safe="")
        self.ids["events"] = "concert"
        await self.post("catalog/events", slug="concert", name="Concert", venue="Hall")
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as zipped:
            for name, text in FEED.items():
                zipped.writestr(f"{name}.txt", text)
        upload = await self.send("POST", "operator/imports", body=archive.getvalue())
        self.ids["imports"] = upload["data"]["id"]

    def line(self) -> Json:
        ids = {"route_id": self.ids["routes"], "bus_id": self.ids["buses"]}
        return ids | {"departure": "08:00", "prices": PRICES}

    async def reads(self) -> dict[str, Action]:
        """Every GET route of the OpenAPI document, some with several filters."""
        tickets = await self.send("GET", f"bookings/{self.ids['bookings']}/tickets")
        queries = self.queries() | {"/pdf": [tickets["data"]["pdf_url"].split("?")[1]]}
        actions: dict[str, Action] = {}
        for route, methods in (await self.send("GET", "/openapi.json"))["paths"].items():
            if "get" not in methods or route.endswith(tuple(SKIPPED)):
                continue
            parts = route.replace("catalog/trips/{id}", f"catalog/trips/{self.ids['shows']}")
            pairs = zip(["", *parts.split("/")], parts.split("/"), strict=False)
            path = "/".join(self.ids[noun] if "{" in part else part for noun, part in pairs)
            name = route.removeprefix("/api/v1")
            token = self.edge.api_key if name.startswith(("/trips", "/holds", "/feed")) else ""
            stem = route.removesuffix(".csv")
            for query in next((it for end, it in queries.items() if stem.endswith(end)), [""]):
                label = f"GET {name}?{query.split('=')[0]}".rstrip("?")
                actions[label] = partial(self.send, "GET", f"{path}?{query}", token)
        return actions

    def queries(self) -> dict[str, list[str]]:
        """By the end of the route."""
        ids, past = self.ids, day(-20)
        reports = ["", f"from={past}", f"show_id={ids['shows']}"]
        audit = [f"user_id={ids['users']}", f"subject={ORG}", "action=bus", "q=ferry"]
        return dict.fromkeys(["/sales", "/load", "/legs"], reports) | {
            "v1/shows": ["starts_before=UNIQUE", "q=coast&starts_before=UNIQUE"],
            "catalog/trips": ["", f"date={past}", f"bus_id={ids['buses']}", "q=coast"],
            "operator/orders": [f"q={ACCOUNT['email']}", f"show_id={ids['shows']}"],
            "admin/users": ["", f"email={ACCOUNT['email']}"],
            "orgs/audit": ["", *audit, f"after={day(-1)}T00:00:00Z"],
            "/search": [f"from=Central&to=Coast&date={day(2)}"],
            "/passengers": [f"q=owner&show_id={ids['shows']}"],
            "/stations": ["q=cen"],
            "queue/status": [f"show_id={ids['queue']}"],
            "v1/holds": [f"buyer_id={ids['users']}"],
        }

    def writes(self) -> dict[str, Action]:
        [buyer] = self.edge.seed_users(1)
        return {
            "register": self.register,
            "log in": self.log_in,
            "reserve": partial(self.reserve, buyer.token),
            "reserve, pay and check in": partial(self.check_in, buyer.token),
            "reserve, pay and cancel": partial(self.cancel, buyer.token),
            "open and cancel a trip": self.open_and_cancel_trip,
        }

    async def register(self) -> None:
        account = ACCOUNT | {"email": f"{uuid.uuid4()}@example.com", "full_name": "Buyer"}
        await self.post("auth/register", **account)

    async def reserve(self, token: str) -> str:
        booking = await self.post("bookings/reserve", token, show_id=self.ids["shows"], **SELECTION)
        return str(booking["id"])

    async def buy(self, token: str) -> str:
        booking = await self.reserve(token)
        payment = await self.post("payments", token, booking_id=booking)
        await self.post(f"payments/{payment['id']}/sandbox", token, outcome="succeed")
        await self.await_jobs()
        return booking

    async def check_in(self, token: str) -> None:
        tickets = await self.send("GET", f"bookings/{await self.buy(token)}/tickets", token)
        code = tickets["data"]["tickets"][0]["code"]
        gate = await self.post("admin/api-keys", name="Gate", scope="check_in")
        await self.post("check-ins", gate["key"], code=code, any_time=True)
        await self.send("GET", "check-ins/keys", gate["key"])

    async def cancel(self, token: str) -> None:
        await self.post(f"bookings/{await self.buy(token)}/cancel", token)
        await self.await_jobs()

    async def open_and_cancel_trip(self) -> None:
        trip = await self.post("catalog/trips", date=day(30 + next(self.serial)), **self.line())
        await self.post(f"catalog/trips/{trip['id']}/cancel")
        await self.await_jobs()

    async def await_jobs(self) -> None:
        due = "SELECT 1 FROM jobs WHERE lease IS NOT NULL OR run_at / 1000 <= unixepoch()"
        await wait_for("the jobs", lambda: not list(self.edge.database.execute(due)))

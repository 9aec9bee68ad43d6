"""Plans, seating streams and picker tokens, as their clients see them."""

import base64
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import accumulate
from typing import Any
from urllib.parse import quote

import httpx
from httpx_sse import EventSource

from harness.client import Client, ok
from harness.counter import Json
from harness.shop import Trip
from harness.waiting import DEADLINE_S


def plan_seats(plan: Json) -> list[Json]:
    """The plan's seats with their whole names and absolute positions."""
    rows, seats = plan["rows"], plan["seats"]
    counted = zip(rows["prefix"], rows["count"], strict=True)
    prefixes = [prefix for prefix, count in counted for _ in range(count)]
    whole = {
        "name": [prefix + name for prefix, name in zip(prefixes, seats["name"], strict=True)],
        "x": accumulate(accumulate(seats["x"])),
        "y": accumulate(accumulate(seats["y"])),
    }
    columns = seats | whole
    return [dict(zip(columns, seat, strict=True)) for seat in zip(*columns.values(), strict=True)]


def free_indexes(seating: Json) -> set[int]:
    bits = base64.b64decode(seating["free"], validate=True)
    return {index for index in range(len(bits) * 8) if bits[index // 8] >> index % 8 & 1}


def free_names(client: Client, seating: Json) -> set[str]:
    seats = plan_seats(ok(client.request("GET", seating["plan_url"])))
    return {seats[index]["name"] for index in free_indexes(seating)}


def decoded(seating: Json) -> Json:
    return seating | {"free": free_indexes(seating)}


class Follower:
    """Applies the events of a seating stream. `state` is a decoded snapshot."""

    def __init__(self, source: EventSource) -> None:
        self.events = source.iter_sse()
        self.state: Json = {}
        self.kinds: list[str] = []
        assert self.step()
        assert self.kinds == ["snapshot"]

    def step(self) -> bool:
        """Applies the next event. False at the end of the stream."""
        deadline = time.monotonic() + DEADLINE_S
        for event in self.events:
            if event.data:
                self.kinds.append(event.event)
                self._apply(event.event, json.loads(event.data))
                return True
            assert time.monotonic() < deadline, "received only keep-alives"
        return False

    def _apply(self, kind: str, data: Json) -> None:
        if kind == "snapshot":
            self.state = decoded(data)
            return
        assert data.keys() - {"states", "classes"} == {"version", "taken", "freed", "zones"}
        free, taken, freed = self.state["free"], set(data["taken"]), set(data["freed"])
        assert taken <= free
        assert not freed & free
        self.state |= {"version": data["version"], "zones": data["zones"]}
        self.state["free"] = free - taken | freed
        if "classes" in data:
            assert data["classes"] != self.state["classes"]
            self.state["classes"] = data["classes"]
        if "states" in self.state:
            changed = {seat: letter for letter, seats in data["states"].items() for seat in seats}
            letters = enumerate(self.state["states"])
            self.state["states"] = "".join(changed.get(seat, old) for seat, old in letters)

    def reach(self, version: int) -> Json:
        while self.state["version"] < version:
            assert self.step(), "the stream has ended"
        return self.state

    def drain(self) -> None:
        while self.step():
            pass


@contextmanager
def follow(client: Client, path: str, **query: Any) -> Iterator[Follower]:
    with client.stream("GET", f"{path}/stream", params=query) as response:
        assert response.status_code == 200, response.read()
        assert "Content-Encoding" not in response.headers
        yield Follower(EventSource(response))


def version(trip: Trip) -> int:
    return ok(trip.get("snapshot"))["version"]


def terms(*allowed: Trip, **fields: Any) -> Json:
    listed = [{"trip_id": trip.id} for trip in allowed]
    return {"trips": listed, "max_places": 4, "buyer_id": "ada"} | fields


def picker_path(trip: Trip, name: str) -> str:
    return f"picker/trips/{quote(trip.id, safe='')}/{name}"


def select(browser: Client, trip: Trip, *seats: str, **fields: Any) -> httpx.Response:
    return browser.put(picker_path(trip, "selection"), seats=seats, **fields)


class PickerToken:
    """A token from the key of the first trip. `browser` sends it."""

    def __init__(self, *allowed: Trip, **fields: Any) -> None:
        self.server = allowed[0].gateway
        created = ok(self.server.post("picker-tokens", **terms(*allowed, **fields)), 201)
        self.path, self.secret = f"picker-tokens/{created['id']}", created["token"]
        self.browser = Client(self.server.url).bearer(self.secret)

    def session(self) -> Json:
        return ok(self.browser.get("picker/session"))

    def holds(self) -> list[Json]:
        return ok(self.server.get(self.path))["holds"]

    def cart(self) -> Json:
        return self.session()["cart"]

    def change(self, trip: Trip, *seats: str, **fields: Any) -> httpx.Response:
        """Adds the seats. The version defaults to the present one."""
        body = {"version": self.cart()["version"], "add": [{"seat": seat} for seat in seats]}
        return self.browser.post(picker_path(trip, "cart"), **body | fields)

    def remove(self, trip: Trip, *labels: str) -> httpx.Response:
        """Removes one place with each label."""
        ids = {place["label"]: place["id"] for place in self.cart()["places"]}
        return self.change(trip, remove=[ids[label] for label in labels])

    def checkout(self, version: int) -> httpx.Response:
        return self.server.post(f"{self.path}/checkout", version=version)

    def renew(self, route: str = "renew", **body: Any) -> None:
        self.secret = ok(self.server.post(f"{self.path}/{route}", **body))["token"]
        self.browser = self.browser.bearer(self.secret)

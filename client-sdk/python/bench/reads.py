"""Times reads for `compare_reads.py`, through `Client`, or `AsyncClient` with `asyncio`."""

import asyncio
import json
import sys
import time
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import fields
from http.client import HTTPConnection
from itertools import islice
from operator import attrgetter
from typing import Any
from urllib.parse import urlsplit

import seatgrid
from seatgrid import AsyncClient, AsyncPages, Client, Enquiry

Request = dict[str, Any]

PAGE = 1000
WAYS = ["call", "read", "http", "json"]
CALLS: dict[str, Callable[[Any, Request], Any]] = {
    "enquire": lambda client, it: client.enquire([Enquiry(t, legs=(2, 9)) for t in it["trips"]]),
    "seat_map": lambda client, it: client.get_trip(it["trips"][0], seats=True),
    "manifest": lambda client, it: client.manifest(it["trips"][0]),
    "feed": lambda client, it: client.read_feed(it["shard"]),
    "list_trips": lambda client, _: client.list_trips(),
    "list_holds": lambda client, it: client.list_holds(it["trips"][0]),
}


def read_all(cls: type[Any], items: Iterable[object]) -> None:
    read_fields = attrgetter(*(it.name for it in fields(cls)))
    for item in items:
        read_fields(item)


def read_result(call: str, result: Any) -> None:  # noqa: ANN401
    """Reads every field of every item."""
    match call:
        case "enquire":
            read_all(seatgrid.EnquiryAnswer, result)
            read_all(seatgrid.ZonePlaces, (zone for it in result for zone in it.zones.values()))
        case "seat_map":
            read_all(seatgrid.Seat, result.seats)
        case "manifest":
            read_all(seatgrid.HoldInfo, result.bookings)
        case "feed":
            read_all(seatgrid.FeedChange, result.changes)
            read_all(seatgrid.Change, (it.change for it in result.changes))
        case "list_trips":
            read_all(seatgrid.TripSummary, result)
        case "list_holds":
            read_all(seatgrid.HoldInfo, result)


class Http:
    """One connection, which stays open."""

    def __init__(self, settings: Request) -> None:
        self._api = urlsplit(settings["api"])
        self._connection = HTTPConnection(self._api.netloc)
        authorization = f"Bearer {settings['key']}"
        self._headers = {"Authorization": authorization, "Content-Type": "application/json"}

    def read(self, request: Request) -> None:
        body, path = request["body"].encode() or None, self._api.path + request["path"]
        self._connection.request("POST" if body else "GET", path, body, self._headers)
        response = self._connection.getresponse()
        content = response.read()
        if response.status != 200:
            raise SystemExit(f"{path}: {content!r}")
        if request["way"] == "json":
            json.loads(content)


async def serve(settings: Request, call: Callable[[Request], Awaitable[object]]) -> None:
    http = Http(settings)
    print(json.dumps(WAYS), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        request, times = json.loads(line), []
        end = time.perf_counter() + request["seconds"]
        while (start := time.perf_counter()) < end:
            if request["way"] == "call":
                await call(request)
            elif request["way"] == "read":
                read_result(request["call"], await call(request))
            else:
                http.read(request)
            times.append((time.perf_counter() - start) * 1000)
        print(json.dumps(times), flush=True)


async def serve_blocking(settings: Request) -> None:
    async def call(request: Request) -> object:
        result = CALLS[request["call"]](client, request)
        return list(islice(result, PAGE)) if request["call"].startswith("list_") else result

    with Client(settings["endpoints"]) as client:
        await serve(settings, call)


async def serve_asyncio(settings: Request) -> None:
    async def call(request: Request) -> object:
        result = CALLS[request["call"]](client, request)
        if not isinstance(result, AsyncPages):
            return await result
        items = aiter(result)
        return [await anext(items) for _ in range(PAGE)]

    async with AsyncClient(settings["endpoints"]) as client:
        await serve(settings, call)


if __name__ == "__main__":
    main = serve_asyncio if sys.argv[1:] == ["asyncio"] else serve_blocking
    asyncio.run(main(json.loads(sys.stdin.readline())))

"""The conformance driver of the Python SDK. Usage: driver.py sync|asyncio"""

import asyncio
import gc
import inspect
import json
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from itertools import zip_longest
from typing import Any
from uuid import UUID

import seatgrid
from driver_results import (
    Json,
    batch_json,
    departure_json,
    error_json,
    exchange_json,
    held_json,
    layout_json,
    names_json,
    plan_json,
    product_json,
    rebooked_json,
    result_json,
    ride_json,
)
from seatgrid import commands

IS_SYNC = sys.argv[1:] == ["sync"]
ENTER, EXIT = ("__enter__", "__exit__") if IS_SYNC else ("__aenter__", "__aexit__")
#: Request fields that are keyword arguments of the same name.
KEYWORDS = (
    *("seats", "quantity", "zone", "adjacent", "buyer", "legs", "from_stop", "to_stop", "ttl_ms"),
    *("reference", "give", "take", "stops", "hold_id", "block_id", "command_id", "fence"),
    *("fare_class", "cheapest_class", "override_rules", "split_seats"),
    *("name", "limit", "rank", "nested", "final_refusal", "not_departed"),
    *("ran", "displace", "force", "if_revision"),
)
ON_A_HOLD = ("extend", "begin_payment", "confirm", "cancel", "swap", "transfer", "leave_waitlist")


async def call(function: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
    """Calls either client. Each blocking call gets a thread, as in a threaded server."""
    if IS_SYNC:
        return await asyncio.to_thread(function, *args, **kwargs)
    result = function(*args, **kwargs)
    return await result if inspect.isawaitable(result) else result


async def collect(items: Any) -> list[Any]:
    return await asyncio.to_thread(list, items) if IS_SYNC else [item async for item in items]


def pick(request: Json, *names: str) -> Json:
    """The named fields that are present. `NAME_ms` becomes `NAME` in seconds."""
    found = {name: request[name] for name in names if name in request}
    return {
        name.removesuffix("_ms"): value / 1000 if name.endswith("_ms") else value
        for name, value in found.items()
    }


def if_names(request: Json) -> Json:
    return {"if_names": int(request["if_names"], 16)} if "if_names" in request else {}


def layout(request: Json) -> seatgrid.Layout:
    if "layout_file" in request:
        return seatgrid.Layout.read(request["layout_file"])
    zones = [seatgrid.Zone("Standard")]
    if "standing" in request:
        zones.append(seatgrid.Zone("Standing", request["standing"]))
    units = {seat: n for n, unit in enumerate(request.get("units", ()), 1) for seat in unit}
    rows = ([seatgrid.Place(it, unit=units.get(it, 0)) for it in row] for row in request["rows"])
    return seatgrid.Layout([seatgrid.Row(row) for row in rows], zones)


def stop_patch(patch: Json) -> seatgrid.StopPatch:
    times = pick(patch, "departure_ms", "expected_departure_ms")
    return seatgrid.StopPatch(
        **pick(patch, "stop", "index", "platform", "no_boarding"),
        **{name: time and datetime.fromtimestamp(time, UTC) for name, time in times.items()},
    )


def update(request: Json) -> seatgrid.TripUpdate:
    times = (datetime.fromtimestamp(it / 1000, UTC) for it in request.get("departures_ms", ()))
    stops = zip_longest(request.get("stops", ()), times)
    other_zones: dict[str, list[str]] = {}
    for sold, allowed in request.get("other_zones", ()):
        other_zones.setdefault(sold, []).append(allowed)
    return seatgrid.TripUpdate(
        layout=layout(request) if request.keys() & {"rows", "layout_file"} else None,
        stops=[seatgrid.Stop(name, departure=time) for name, time in stops],
        stop_patches=[stop_patch(it) for it in request.get("stop_patches", ())],
        block=seatgrid.NewBlock(**request["block"]) if "block" in request else None,
        other_zones=other_zones,
        **pick(request, "departed_stops", "keep_past_departures", "shorten_rides", "unblock"),
    )


def bundle_arguments(request: Json) -> tuple[list[object], Json]:
    """Like `arguments`, for bundles and seasons."""
    match request["op"]:
        case "hold_bundle":
            fields = pick(request, "seats") | if_names(request)
            parts = [commands.hold(trip, **fields) for trip in request["trips"]]
            return [parts], pick(request, "bundle_id", "final_refusal")
        case "hold_season":
            build = commands.hold if "seats" in request else commands.hold_best
            fields = pick(request, "seats", "quantity") | if_names(request)
            return [build(request["season"], **fields)], pick(request, "bundle_id", "final_refusal")
        case "set_season" | "delete_season":
            return [request["season"]], pick(request, "trips")
    bundle = seatgrid.BundleRef(request["trip"], request["bundle_id"])
    return [bundle], pick(request, "ttl_ms", "command_id")


def exchange_arguments(request: Json) -> tuple[list[object], Json]:
    """Like `arguments`, for both forms of an exchange."""
    parts = [commands.hold(trip, request["seats"]) for trip in request["trips"]]
    replaces = [
        seatgrid.ReplacedBooking(
            seatgrid.HoldRef(it["trip"], it["hold_id"]),
            **pick(it, "seats", "quantity", "fence", "if_revision"),
        )
        for it in request["replaces"]
    ]
    return [parts, replaces], pick(request, "bundle_id", "take_blocked", "final_refusal")


def batch_commands(request: Json) -> list[seatgrid.Command[Any]]:
    trip = request["trip"]
    holds = [commands.hold(trip, seats) for seats in request.get("holds", ())]
    return holds + [
        commands.swap(seatgrid.HoldRef(trip, it["hold_id"]), it["give"], it["take"])
        for it in request.get("swaps", ())
    ]


def arguments(request: Json) -> tuple[list[object], Json]:
    """The positional and keyword arguments of a command's method."""
    if {"bundle", "season"} & set(request["op"].split("_")):
        return bundle_arguments(request)
    if request["op"] in ("hold_exchange", "exchange"):
        return exchange_arguments(request)
    if request["op"] == "rebook":
        options = pick(request, "hold_ids", "dry_run") | {"all_bookings": request.get("all", False)}
        return [request["trip"], request.get("to_trips", ())], options
    if request["op"] == "delete_group":
        return [request["group"]], {}
    op, trip, fields = request["op"], request["trip"], pick(request, *KEYWORDS) | if_names(request)
    if op in ON_A_HOLD:
        fence = fields.pop("fence", 0)
        return [seatgrid.HoldRef(trip, UUID(fields.pop("hold_id")), fence)], fields
    if op in ("update_trip", "preview_update"):
        fields.pop("stops", None)
        return [trip, update(request)], fields
    if op == "release":
        return [seatgrid.HoldRef(trip, UUID(request["hold_id"]))], pick(request, "if_revision")
    if op == "block":
        fields["block_id"] = fields.pop("command_id", None)
    if rules := pick(request, "whole_units", "no_single_gaps"):
        fields["rules"] = seatgrid.SaleRules(**rules)
    positional = {
        "open_trip": lambda: [trip, layout(request)],
        "set_sale": lambda: [trip, seatgrid.SaleAction[request["action"]]],
        "set_channel": lambda: [trip, seatgrid.Channel(request["channel"], fields.pop("seats"))],
        "set_classes": lambda: [
            trip,
            [commands.set_class(trip, name, limit=1) for name in request["names"]],
        ],
        "batch": lambda: [batch_commands(request)],
        "reset_group": lambda: [request["group"], request["shard"], request["start"]],
    }
    return positional[op]() if op in positional else [trip], fields


def close_inside(client: seatgrid.Client, guard: seatgrid.HoldGuard) -> None:
    with guard:
        client.close()


async def close_inside_async(client: seatgrid.AsyncClient, guard: seatgrid.AsyncHoldGuard) -> None:
    async with guard:
        await client.close()


class Driver:
    def __init__(self) -> None:
        self.objects: dict[object, Any] = {}

    async def run(self, request: Json) -> Json | None:
        kind, _, action = request["op"].partition("_")
        if kind in ("guard", "watch", "tail", "consumer"):
            name = request[kind]
            if action == "open":
                return await self.open(kind, name, request)
            return await self.use(name, action, request)
        if kind == "connect":
            return await self.connect(request)
        if kind == "discard":
            self.objects.pop(request["client"], None)
            gc.collect()
            return None
        if kind == "close":
            return await self.close(request)
        with seatgrid.call_deadline(pick(request, "deadline_ms").get("deadline")):
            return await self.request(self.objects[request["client"]], request)

    async def request(self, client: Any, request: Json) -> Json:
        if request["op"].partition("_")[0] in ("get", "list", "map", "shard"):
            return await self.query(client, request)
        if request["op"] == "read_layout":
            return layout_json(await call(client.read_layout, layout(request)))
        if request["op"] == "extend_season":
            added = await call(client.add_season_trip, request["season"], request["trip"])
            return {"served": added.served, "unserved": [it.code.name for it in added.unserved]}
        if request["op"] == "load_bookings":
            booking = seatgrid.BookingToLoad(request["hold_id"], **pick(request, "seats", "buyer"))
            (result,) = await call(client.load_bookings, request["trip"], [booking])
            if isinstance(result, seatgrid.SeatgridError):
                return {"loaded": False, "fence": 0, "existed": False}
            return {"loaded": True, "fence": result.fence, "existed": result.existed}
        args, kwargs = arguments(request)
        result = await call(getattr(client, request["op"]), *args, **kwargs)
        special = {"preview_update": plan_json, "rebook": rebooked_json}
        return special.get(request["op"], result_json)(result)

    async def connect(self, request: Json) -> Json:
        times = pick(request, "deadline_ms", "attempt_timeout_ms", "close_timeout_ms")
        options = seatgrid.Options(**times, **pick(request, "window"))
        security = pick(request, "ca_file", "cert_file", "key_file", "token")
        credentials = seatgrid.Credentials(**security) if security else None
        kind = seatgrid.Client if IS_SYNC else seatgrid.AsyncClient
        client = kind(request["endpoints"], options=options, credentials=credentials)
        self.objects[request["client"]] = await call(getattr(client, ENTER))
        return {"shard_count": await call(client.shard_count)}

    async def close(self, request: Json) -> Json | None:
        client = self.objects[request["client"]]
        if not request.get("keep"):
            del self.objects[request["client"]]
        if request["op"] == "close":
            return await call(client.close)
        guard = client.guard(commands.hold(request["trip"], request["seats"]))
        await call(close_inside if IS_SYNC else close_inside_async, client, guard)
        return {"hold_id": str(guard.held.id)}

    async def query(self, client: Any, request: Json) -> Json:
        after = request.get("after")
        match request["op"]:
            case "shard_of":
                return {"shard": await call(client.shard_of, request["trip"])}
            case "get_trip":
                trip = await call(client.get_trip, request["trip"], seats=True, after=after)
                totals = {name: getattr(trip.totals, name) for name in ("free", "held", "sold")}
                seats = {seat.name: seat.state.name for seat in trip.seats}
                classes = {it.name: it.available for it in trip.classes}
                read = {"version": trip.version, "seats": seats, "classes": classes}
                read["departed_stops"] = trip.progress and trip.progress.departed_stops
                read["displaced"] = trip.displaced.bookings, trip.displaced.passengers
                return read | totals | names_json(trip)
            case "get_hold":
                hold = await call(client.get_hold, request["trip"], request["hold_id"], after=after)
                names = ("seats", "buyer", "reference", "fence", "booked_to_stop", "former_places")
                fields = {name: getattr(hold, name) for name in names}
                fields |= {"ride": ride_json(hold.sold_ride), "revision": hold.revision}
                fields["exchange"] = exchange_json(hold.exchange)
                return {"state": hold.state.name} | fields | product_json(hold)
            case "get_bundle":
                bundle = await call(client.get_bundle, request["trip"], request["bundle_id"])
                return result_json(bundle)
            case "get_season":
                season = await call(client.get_season, request["season"], seats=True)
                return {"trips": season.trips, "free_seats": season.free_seats} | names_json(season)
            case "map_names":
                found = await call(client.map_names, request["trip"], int(request["names_id"], 16))
                legs, zone = found.legs(request["legs"]), found.zones.get(request["zone"])
                return {"legs": legs, "zone": zone} | names_json(found)
            case "list_seasons":
                seasons = await collect(client.list_seasons(request["prefix"]))
                return {"seasons": [it.name for it in seasons]}
            case "list_departures":
                times = pick(request, "after_ms", "before_ms")
                found = client.list_departures(
                    **pick(request, "from_stop", "to_stop", "prefix"),
                    **{name: datetime.fromtimestamp(time, UTC) for name, time in times.items()},
                )
                return {"departures": list(map(departure_json, await collect(found)))}
            case "list_trips":
                return {
                    "trips": [it.id for it in await collect(client.list_trips(request["prefix"]))]
                }
            case _:
                holds = await collect(
                    client.list_holds(request["trip"], **pick(request, "displaced"))
                )
                return {"hold_ids": [str(hold.id) for hold in holds]}

    async def open(self, kind: str, name: str, request: Json) -> Json | None:
        client = self.objects[request["client"]]
        match kind:
            case "guard":
                hold = commands.hold(request["trip"], **pick(request, "seats", "ttl_ms", "hold_id"))
                created = client.guard(hold, **pick(request, "auto_extend_ms"))
            case "watch":
                settings = pick(request, "from_version", "incarnation", "max_outage_ms")
                created = client.watch(request["trip"], **settings)
            case "tail":
                created = client.tail_feed(request.get("start") or dict(request["offsets"]))
            case _:
                settings = pick(request, "start", "lease_ms", "max_changes")
                created = client.consumer(request["group"], concurrent=True, **settings)
        self.objects[name] = await call(getattr(created, ENTER))
        return held_json(created.held) if kind == "guard" else None

    async def use(self, name: str, action: str, request: Json) -> Json | None:
        target = self.objects[name]
        if action == "next":
            item = await call(next if IS_SYNC else anext, target, None)
            return item and self.item_json(name, item)
        if action in ("commit", "abandon"):
            await call(getattr(self.objects.pop((name, request["shard"])), action))
            return None
        if action in ("begin_payment", "extend"):
            return result_json(await call(getattr(target, action), **pick(request, "ttl_ms")))
        try:
            return {"fence": (await call(target.confirm)).fence} if action == "confirm" else None
        finally:
            await call(getattr(self.objects.pop(name), EXIT), None, None, None)

    def item_json(self, name: str, item: Any) -> Json:
        source = self.objects[name]
        if isinstance(item, seatgrid.Trip | seatgrid.Change):
            position = {"version": item.version, "incarnation": source.incarnation}
            if isinstance(item, seatgrid.Trip):
                return {"kind": "SNAPSHOT"} | position | names_json(item)
            return {"kind": item.kind.name, "ride": ride_json(item.sold_ride)} | position
        if isinstance(item, seatgrid.FeedBatch):
            return batch_json(item) | {"offsets": list(source.offsets.items())}
        self.objects[name, item.shard] = item
        return batch_json(item)

    async def respond(self, request: Json) -> None:
        try:
            response = {"ok": await self.run(request) or {}}
        except seatgrid.SeatgridError as error:
            response = {"error": error_json(error)}
        except Exception:
            response = {"error": {"kind": "driver", "code": "", "message": traceback.format_exc()}}
        print(json.dumps({"id": request["id"], **response}), flush=True)


async def main() -> None:
    loop, driver, requests = asyncio.get_running_loop(), Driver(), asyncio.StreamReader(1 << 26)
    loop.set_default_executor(ThreadPoolExecutor(256))
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(requests), sys.stdin)
    async with asyncio.TaskGroup() as tasks:
        while line := await requests.readline():
            tasks.create_task(driver.respond(json.loads(line)))
        # `close` would wait for a guard that a failed scenario has left open.
        for guard in list(driver.objects.values()):
            if isinstance(guard, seatgrid.HoldGuard | seatgrid.AsyncHoldGuard):
                await call(getattr(guard, EXIT))
        for client in list(driver.objects.values()):
            if isinstance(client, seatgrid.Client | seatgrid.AsyncClient):
                await call(client.close)


if __name__ == "__main__":
    asyncio.run(main())

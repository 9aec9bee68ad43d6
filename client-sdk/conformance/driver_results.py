"""The results and errors of the Python SDK, in the form of the driver protocol."""

from dataclasses import asdict
from datetime import datetime
from typing import Any

import seatgrid

Json = dict[str, Any]

KINDS = {
    seatgrid.RefusedError: "refused",
    seatgrid.InvalidRequestError: "invalid",
    seatgrid.LayoutError: "invalid",
    seatgrid.OverloadedError: "overloaded",
    seatgrid.UnavailableError: "unavailable",
    seatgrid.UnknownOutcomeError: "unknown",
    seatgrid.InternalError: "internal",
    seatgrid.CursorExpiredError: "cursor_expired",
}


def names_json(
    read: seatgrid.Trip | seatgrid.SeasonAvailability | seatgrid.NameMapping | seatgrid.Departure,
) -> Json:
    return {"names_id": f"{read.names_id:016x}"}


def unix_ms(time: datetime | None) -> int:
    return round(time.timestamp() * 1000) if time else 0


def held_json(held: seatgrid.Held) -> Json:
    details = {"expires_at_ms": unix_ms(held.expires_at)} | product_json(held)
    return {"hold_id": str(held.id), "fence": held.fence, "seats": held.seats} | details


def product_json(hold: seatgrid.Held | seatgrid.HoldInfo) -> Json:
    return {"fare_class": hold.fare_class, "segments": list(map(segment_json, hold.segments))}


def segment_json(it: seatgrid.Segment) -> Json:
    standing = {"zone": it.zone, "quantity": it.quantity} if it.quantity else {}
    return {"seats": it.seats, "legs": it.legs} | standing


def ride_json(ride: seatgrid.Ride | None) -> Json | None:
    if ride is None:
        return None
    groups = [(it.zone, it.quantity) for it in ride.groups]
    missing = [(it.legs, it.quantity) for it in ride.missing]
    return asdict(ride) | {"groups": groups, "missing": missing}


def links_json(bookings: tuple[seatgrid.HoldRef, ...]) -> list[Json]:
    return [{"trip": it.trip, "hold_id": str(it.id)} for it in bookings]


def exchange_json(it: seatgrid.ExchangeLinks | None) -> Json | None:
    if it is None:
        return None
    links = {"replaces": links_json(it.replaces), "replaced_by": links_json(it.replaced_by)}
    return links | {"rebooked": it.rebooked}


def departure_json(it: seatgrid.Departure) -> Json:
    times = {"departure_ms": unix_ms(it.departure), "arrival_ms": unix_ms(it.arrival)}
    ride = {name: getattr(it, name) for name in ("trip", "title", "legs", "from_stop", "to_stop")}
    return ride | times | names_json(it)


def rebooked_json(it: seatgrid.Rebooked) -> Json:
    return {
        "bookings": list(map(rebooking_json, it.bookings)),
        "suggestions": list(map(departure_json, it.suggestions)),
        "remaining": it.remaining,
    }


def rebooking_json(it: seatgrid.Rebooking) -> Json:
    party = {name: getattr(it, name) for name in ("buyer", "reference", "quantity")}
    party |= {"hold_id": str(it.booking.id), "from_stop": it.from_stop, "to_stop": it.to_stop}
    ride = it.new_ride and new_ride_json(it.new_ride)
    return party | {"left": it.left and it.left.name, "new_ride": ride}


def new_ride_json(it: seatgrid.NewRide) -> Json:
    return {
        "trip": it.trip,
        "hold_id": it.booking and str(it.booking.id),
        "seats": it.places.seats,
        "other_zones": it.other_zones,
        "departure_ms": unix_ms(it.departure),
        "arrival_ms": unix_ms(it.arrival),
        "later_by_ms": None if it.later_by is None else round(it.later_by.total_seconds() * 1000),
        "missed_trips": it.missed_trips,
    }


def plan_json(plan: seatgrid.UpdatePlan) -> Json:
    moves = [
        {"hold_id": str(it.hold.id), "is_kept": it.is_kept, "ends_if_forced": it.ends_if_forced}
        | {"new_ride": ride_json(it.new_ride)}
        | {"new_segments": list(map(segment_json, it.new_segments))}
        for it in plan.moves
    ]
    counts = ("displaced", "seated", "ends_if_forced", "only_shortened")
    return {name: getattr(plan, name) for name in counts} | {"moves": moves}


def layout_json(read: seatgrid.Layout) -> Json:
    rows = [[it.name for it in row.places if isinstance(it, seatgrid.Place)] for row in read.rows]
    zones = [zone.name for zone in read.zones]
    return {"name": read.name, "zones": zones, "rows": rows, "warnings": read.warnings}


def result_json(result: object) -> Json:
    match result:
        case seatgrid.Held():
            return held_json(result) | {"position": result.position}
        case seatgrid.Bundle(bundle_id=key, state=state, parts=parts, expires_at=time):
            times = {"expires_at_ms": unix_ms(time)}
            seats = {part.trip: part.seats for part in parts}
            links = {"replaces": links_json(result.replaces)}
            return {"bundle_id": str(key), "state": state.name, "parts": seats} | times | links
        case seatgrid.Extended(expires_at=time):
            return {"expires_at_ms": unix_ms(time)}
        case seatgrid.PaymentBegun(pinned_until=time):
            return {"pinned_until_ms": unix_ms(time)}
        case seatgrid.Confirmed(fence=fence, position=position, places=it):
            places = it and {"places": {"seats": it.seats, "legs": it.legs, "moved": it.moved}}
            ride = ride_json(it and it.sold_ride)
            return {"fence": fence, "position": position, "ride": ride} | (places or {})
        case seatgrid.Receipt(block_id=block_id):
            counts = ("moved", "ended", "shortened", "rides_over", "displaced", "seated")
            block = {"block_id": str(block_id or "")}
            return {name: getattr(result, name) for name in counts} | block
        case seatgrid.Opened(places=places, legs=legs):
            return {"places": places, "legs": legs}
        case seatgrid.Blocked(block_id=block_id):
            return {"block_id": str(block_id)}
        case seatgrid.Batched(results=results):
            return {"fences": [held.fence for held in results]}
    names = ("fence", "left", "queue_position", "offset")
    return {name: getattr(result, name) for name in names if hasattr(result, name)}


def batch_json(batch: seatgrid.FeedBatch | seatgrid.Delivery) -> Json:
    changes = [
        {"offset": it.offset, "trip": it.trip, "seats": it.seats}
        | {"kind": it.change.kind.name, "version": it.change.version}
        | {"ride": ride_json(it.change.sold_ride), "exchange": exchange_json(it.exchange)}
        for it in batch.changes
    ]
    return {"shard": batch.shard, "changes": changes}


def error_json(error: seatgrid.SeatgridError) -> Json:
    details = ("field", "replayed", "alternatives", "requested", "available", "superseded")
    details += ("next_class", "trip", "is_final", "path")
    return {
        "kind": KINDS[type(error)],
        "code": error.code.name,
        "message": str(error),
        "blocking": [it.seat for it in getattr(error, "blocking", ())],
        "line": getattr(error, "line", None) or 0,
        "column": getattr(error, "column", None) or 0,
    } | {name: getattr(error, name) for name in details if hasattr(error, name)}

"""Request bodies and reads that the tests of the inventory API share."""

from httpx import Response

from harness.client import ok, refused
from harness.counter import Json
from harness.shop import Trip


def parts(*trips: Trip, **hold: object) -> list[Json]:
    return [{"trip_id": trip.id, "hold": hold} for trip in trips]


def link(trip: Trip, hold_id: str) -> Json:
    """A booking, as an exchange names it."""
    return {"trip_id": trip.id, "hold_id": hold_id}


def feed(trip: Trip) -> list[Json]:
    shards = [it["shard"] for it in ok(trip.gateway.get("feed"))]
    pages = [ok(trip.gateway.get(f"feed/shards/{shard}", limit=10_000)) for shard in shards]
    return [it for page in pages for it in page["changes"] if it["trip_id"] == trip.id]


def forbidden(response: Response) -> None:
    refused(response, 403, "FORBIDDEN")

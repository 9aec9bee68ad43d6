"""Checks that a default grpcio channel works against every node.

Usage: conformance.py HOST:PORT...
The cluster must drop the replies to holds on the trip `lost-replies`; see `run`.
"""

# ruff: noqa: ANN401

import sys
import uuid
from typing import Any

import grpc
from reflect import Inventory, error_info


def new_id() -> bytes:
    return uuid.uuid4().bytes


def open_trip(node: Inventory, seats: list[str], trip: str = "", zone: str = "all") -> str:
    trip = trip or uuid.uuid4().hex
    places = [{"seat": seat} for seat in seats]
    rows = [{"places": places[start : start + 100]} for start in range(0, len(places), 100)]
    node.call("OpenTrip", trip_id=trip, layout={"zones": [{"name": zone}], "rows": rows})
    return trip


def failure(node: Inventory, method: str, **fields: Any) -> tuple[str, str | None]:
    """Returns the gRPC status and the Seatgrid code of a call that must fail."""
    try:
        node.call(method, **fields)
    except grpc.RpcError as error:
        info = error_info(error)
        return error.code().name, None if info is None else info.reason
    raise AssertionError(f"{method} succeeded")


def commands_and_reads_are_answered(node: Inventory) -> None:
    trip, hold = open_trip(node, ["1A"]), new_id()
    held = node.call("Hold", trip_id=trip, hold_id=hold, seats=["1A"])
    assert node.call("GetTrip", trip_id=trip).totals.held == 1
    assert node.call("GetHold", trip_id=trip, hold_id=hold).fence == held.fence
    assert node.call("ExplainSeat", trip_id=trip, seat="1A").owners[0].hold_id == hold


def a_delayed_original_gets_the_refusal_of_its_retry(node: Inventory) -> None:
    trip, first = open_trip(node, ["1A"]), new_id()
    node.call("Hold", trip_id=trip, hold_id=first, seats=["1A"])
    second = {"trip_id": trip, "hold_id": new_id(), "seats": ["1A"]}
    assert failure(node, "Hold", resent=True, **second)[1] == "SEAT_TAKEN"
    node.call("Release", trip_id=trip, hold_id=first)
    assert failure(node, "Hold", **second)[1] == "SEAT_TAKEN"


def large_errors_arrive(node: Inventory) -> None:
    seats = [f"{'é' * 15}{number:02}" for number in range(20)]
    trip = open_trip(node, seats)
    node.call("Hold", trip_id=trip, hold_id=new_id(), seats=seats[:16])
    # Between 8 and 16 KiB, grpcio rejects trailers at random.
    for _ in range(20):
        taken = failure(node, "Hold", trip_id=trip, hold_id=new_id(), seats=seats[:16])
        assert taken == ("FAILED_PRECONDITION", "SEAT_TAKEN"), taken
    unknown = failure(node, "ExplainSeat", trip_id=trip, seat="é" * 10_000)
    assert unknown == ("NOT_FOUND", "UNKNOWN_SEAT"), unknown


def an_oversized_request_is_invalid(node: Inventory) -> None:
    refused = failure(node, "OpenTrip", trip_id="huge", title="x" * (4 << 20))
    assert refused == ("INVALID_ARGUMENT", "TOO_LARGE"), refused


def a_lost_reply_exceeds_the_deadline(node: Inventory) -> None:
    trip = open_trip(node, ["1A"], "lost-replies")
    status, _ = failure(node, "Hold", timeout=0.3, trip_id=trip, hold_id=new_id(), seats=["1A"])
    assert status == "DEADLINE_EXCEEDED", status


def a_stadium_is_read_in_pages(node: Inventory) -> None:
    seats = [str(number) for number in range(110_000)]
    trip = open_trip(node, seats, zone="z" * 64)
    found: list[str] = []
    token = ""
    while token or not found:
        page = node.call("GetTrip", trip_id=trip, seats=True, page_size=10**6, page_token=token)
        found += [seat.name for seat in page.seats]
        token = page.next_page_token
    assert found == seats


def main() -> None:
    for endpoint in sys.argv[1:]:
        for node in Inventory(endpoint), Inventory(endpoint, grpc.Compression.Gzip):
            commands_and_reads_are_answered(node)
            a_delayed_original_gets_the_refusal_of_its_retry(node)
            large_errors_arrive(node)
            an_oversized_request_is_invalid(node)
            a_lost_reply_exceeds_the_deadline(node)
    a_stadium_is_read_in_pages(Inventory(sys.argv[1]))
    print("python: forwarding, retries, large errors, deadlines, gzip and paging work")


if __name__ == "__main__":
    main()

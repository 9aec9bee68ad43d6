"""For each mutating RPC: a request that succeeds, and what executing it exactly once does."""

from collections.abc import Callable
from dataclasses import dataclass, field

from harness.observer import id_bytes, new_id


def absent(observer, trip):
    return {}


def opened(observer, trip):
    observer.open_trip(trip, rows=1)
    return {}


def held(observer, trip):
    return opened(observer, trip) | {"hold_id": observer.hold(trip, "1A", "1B")}


def booked(observer, trip):
    hold = held(observer, trip)
    observer.call("Inventory/Confirm", trip_id=trip, hold_id=id_bytes(hold["hold_id"]))
    return hold


def nearly_full(observer, trip):
    held(observer, trip)
    return {}


def waiting(observer, trip):
    entry = nearly_full(observer, trip) | {"hold_id": new_id()}
    key = id_bytes(entry["hold_id"])
    observer.call("Waitlist/JoinWaitlist", trip_id=trip, hold_id=key, quantity=3)
    return entry


def blocked(observer, trip):
    block = opened(observer, trip) | {"block_id": new_id()}
    key = id_bytes(block["block_id"])
    observer.call("Inventory/Block", trip_id=trip, command_id=key, seats=["1A", "1B"])
    return block


def new_group(observer, trip):
    return opened(observer, trip) | {"group": trip, "shard": observer.shard(trip)}


def changes(observer, trip, shard):
    """Returns a function that lists the kinds of the trip's changes from now on."""
    offset = observer.read_feed(shard, end=True).next_offset
    return lambda: observer.change_kinds(trip, shard, offset)


def group_offsets(observer, trip, shard):
    return lambda: [state.offset for state in observer.groups(trip).values()]


@dataclass(frozen=True)
class Case:
    #: Prepares the trip, and returns the request fields that refer to what it created.
    prepare: Callable
    op: str
    fields: dict
    #: What `observe` must report after the retry.
    effect: list
    #: Fields that the retry's result must have.
    result: dict = field(default_factory=dict)
    observe: Callable = changes


# Just over the 256 KiB from which the SDKs stream a layout.
LARGE = [[f"{row:016}{seat:016}" for seat in range(100)] for row in range(75)]
ONE_SEAT = {"seats": ["1A"]}

CASES = {
    "Feed/UpdateGroup": Case(
        new_group, "reset_group", {"start": "oldest"}, [0], {"offset": 0}, group_offsets
    ),
    "Inventory/Batch": Case(opened, "batch", {"holds": [["1A"], ["1B"]]}, ["HELD", "HELD"]),
    "Inventory/BeginPayment": Case(held, "begin_payment", {}, ["PAYMENT_BEGUN"]),
    "Inventory/Block": Case(opened, "block", ONE_SEAT, ["BLOCKED"]),
    "Inventory/Cancel": Case(booked, "cancel", ONE_SEAT, ["CANCELLED"], {"left": 1}),
    "Inventory/Confirm": Case(held, "confirm", {}, ["CONFIRMED"]),
    "Inventory/Extend": Case(held, "extend", {"ttl_ms": 900_000}, ["EXTENDED"]),
    "Inventory/Hold": Case(opened, "hold", ONE_SEAT, ["HELD"], ONE_SEAT),
    "Inventory/HoldBest": Case(opened, "hold_best", {"quantity": 1}, ["HELD"]),
    "Inventory/HoldQuantity": Case(
        opened, "hold_quantity", {"zone": "Standing", "quantity": 2}, ["HELD"]
    ),
    "Inventory/OpenTrip": Case(absent, "open_trip", {"rows": [["1A"]]}, ["OPENED"], {"places": 1}),
    "Inventory/OpenTripStream": Case(
        absent, "open_trip", {"rows": LARGE}, ["OPENED"], {"places": 7500}
    ),
    "Inventory/Release": Case(held, "release", {}, ["RELEASED"]),
    "Inventory/SetSale": Case(opened, "set_sale", {"action": "FREEZE"}, ["FROZEN"]),
    "Inventory/Swap": Case(
        held, "swap", {"give": ["1A"], "take": ["1C"]}, ["SWAPPED_OUT", "SWAPPED_IN"]
    ),
    "Inventory/Unblock": Case(blocked, "unblock", ONE_SEAT, ["UNBLOCKED"], {"left": 1}),
    "Management/CancelTrip": Case(
        nearly_full, "cancel_trip", {}, ["CLOSED", "TRIP_CANCELLED", "RELEASED"], {"ended": 1}
    ),
    "Management/DeleteTrip": Case(opened, "delete_trip", {}, ["DELETED"]),
    "Management/SetChannel": Case(
        opened, "set_channel", {"channel": "agent"} | ONE_SEAT, ["UPDATED"]
    ),
    "Management/Transfer": Case(booked, "transfer", {"buyer": "bob"}, ["TRANSFERRED"]),
    "Management/UpdateTrip": Case(
        nearly_full,
        "update_trip",
        {"rows": [["X", "Y"]]},
        ["SWAPPED_OUT", "UPDATED", "SWAPPED_IN"],
        {"moved": 1},
    ),
    "Waitlist/JoinWaitlist": Case(
        nearly_full, "join_waitlist", {"quantity": 3}, ["WAITLIST_JOINED"], {"queue_position": 1}
    ),
    "Waitlist/LeaveWaitlist": Case(waiting, "leave_waitlist", {}, ["WAITLIST_LEFT"]),
}

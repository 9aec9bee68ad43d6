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


def two_trips(observer, trip):
    """`trip` is the lead trip of their bundles, so it is the last to be confirmed."""
    return {"trips": [observer.open_trip(it, rows=1) for it in (f"also-{trip}", trip)]}


def bundled(observer, trip):
    bundle_id = new_id()
    parts = [{"seats": {"trip_id": it} | ONE_SEAT} for it in two_trips(observer, trip)["trips"]]
    observer.call("Bundles/HoldBundle", bundle_id=id_bytes(bundle_id), parts=parts)
    return {"bundle_id": bundle_id}


def booked_bundle(observer, trip):
    bundle = bundled(observer, trip)
    observer.call("Bundles/ConfirmBundle", trip_id=trip, bundle_id=id_bytes(bundle["bundle_id"]))
    return bundle


def new_season(observer, trip):
    return two_trips(observer, trip) | {"season": trip}


def season(observer, trip):
    trips = two_trips(observer, trip)["trips"]
    observer.call("Seasons/SetSeason", season={"name": trip, "trip_ids": trips})
    return {"season": trip}


def sold_season(observer, trip):
    opened(observer, trip)
    first, ticket = f"{trip}-first", bytes([1] * 16)
    opened(observer, first)
    observer.call("Seasons/SetSeason", season={"name": trip, "trip_ids": [first]})
    observer.call("Seasons/HoldSeason", name=trip, bundle_id=ticket, places={"seats": ONE_SEAT})
    observer.call("Bundles/ConfirmBundle", trip_id=first, bundle_id=ticket)
    return {"season": trip}


def changes(observer, trip, shard):
    """Returns a function that lists the kinds of the trip's changes from now on."""
    offset = observer.read_feed(shard, end=True).next_offset
    return lambda: observer.change_kinds(trip, shard, offset)


def group_offsets(observer, trip, shard):
    return lambda: [state.offset for state in observer.groups(trip).values()]


def season_changes(observer, trip, shard):
    def count():
        return len(observer.call("Seasons/ListSeasons", prefix=trip).seasons)

    before = count()
    return lambda: {1: ["SET"], 0: [], -1: ["DELETED"]}[count() - before]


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
    "Bundles/BeginBundlePayment": Case(
        bundled, "begin_bundle_payment", {}, ["PAYMENT_BEGUN"], {"state": "PAYING"}
    ),
    "Bundles/CancelBundle": Case(
        booked_bundle, "cancel_bundle", {}, ["CANCELLED"], {"state": "CANCELLED"}
    ),
    "Bundles/ConfirmBundle": Case(
        bundled, "confirm_bundle", {}, ["PAYMENT_BEGUN", "CONFIRMED"], {"state": "CONFIRMED"}
    ),
    "Bundles/ExtendBundle": Case(bundled, "extend_bundle", {"ttl_ms": 900_000}, ["EXTENDED"]),
    "Bundles/HoldBundle": Case(two_trips, "hold_bundle", ONE_SEAT, ["HELD"], {"state": "HELD"}),
    "Bundles/ReleaseBundle": Case(
        bundled, "release_bundle", {}, ["RELEASED"], {"state": "RELEASED"}
    ),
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
    "Management/SetClass": Case(opened, "set_class", {"name": "Saver", "limit": 1}, ["UPDATED"]),
    "Management/SetClasses": Case(opened, "set_classes", {"names": ["Saver", "Flex"]}, ["UPDATED"]),
    "Management/Transfer": Case(booked, "transfer", {"buyer": "bob"}, ["TRANSFERRED"]),
    "Management/UpdateTrip": Case(
        nearly_full,
        "update_trip",
        {"rows": [["X", "Y"]]},
        ["SWAPPED_OUT", "UPDATED", "SWAPPED_IN"],
        {"moved": 1},
    ),
    "Seasons/AddSeasonTrip": Case(
        sold_season, "extend_season", {}, ["HELD", "CONFIRMED"], {"served": 1}
    ),
    "Seasons/DeleteSeason": Case(season, "delete_season", {}, ["DELETED"], observe=season_changes),
    "Seasons/HoldSeason": Case(season, "hold_season", {"quantity": 1}, ["HELD"], {"state": "HELD"}),
    "Seasons/SetSeason": Case(new_season, "set_season", {}, ["SET"], observe=season_changes),
    "Waitlist/JoinWaitlist": Case(
        nearly_full, "join_waitlist", {"quantity": 3}, ["WAITLIST_JOINED"], {"queue_position": 1}
    ),
    "Waitlist/LeaveWaitlist": Case(waiting, "leave_waitlist", {}, ["WAITLIST_LEFT"]),
}

"""Changes that the observer makes to the trip of a case, and ways to see what a command did.

Ids are derived from the trip's name, so that a request can refer to what does not exist yet.
"""

import uuid
from collections.abc import Callable

from harness.observer import HOUR_MS, TRAVEL_DAY_MS, Observer, id_bytes, new_id
from harness.waiting import until

Step = Callable[[Observer, str], object]
#: Lists what has happened since it was created.
Effect = Callable[[], list[str]]

ONE_SEAT = {"seats": ["1A"]}


def id_of(trip: str, name: str = "own") -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{trip}/{name}"))


def other_trip(trip: str) -> str:
    """It sorts first, so `trip` is the lead trip of their bundles and the last to be confirmed."""
    return f"also-{trip}"


def command(method: str, *, on: str | None = None, **fields: object) -> Step:
    """A command with a new id. `on` names the field for the id of the case's hold or block."""

    def step(observer: Observer, trip: str) -> None:
        subject = {on: id_bytes(id_of(trip))} if on else {}
        observer.call(method, trip_id=trip, command_id=id_bytes(new_id()), **subject, **fields)

    return step


freeze = command("Inventory/SetSale", action="SALE_ACTION_FREEZE")
thaw = command("Inventory/SetSale", action="SALE_ACTION_THAW")
confirm = command("Inventory/Confirm", on="hold_id")
cancel = command("Inventory/Cancel", on="hold_id")
unblock = command("Inventory/Unblock", on="block_id")
leave_waitlist = command("Waitlist/LeaveWaitlist", on="hold_id")
delete_trip = command("Management/DeleteTrip", force=True)
change_class = command("Management/SetClass", name="Saver", limit=2)
change_channel = command("Management/SetChannel", channel={"name": "agent", "seats": ["1B"]})
change_buyer = command("Management/Transfer", on="hold_id", buyer_id="carol")


def swap(give: str, take: str) -> Step:
    return command("Inventory/Swap", on="hold_id", give=[give], take=[take])


def open_trip(observer, trip):
    observer.open_trip(trip, rows=1)


def open_other_trip(observer, trip):
    open_trip(observer, other_trip(trip))


def open_train(observer, trip):
    observer.open_train(trip, TRAVEL_DAY_MS)


def open_later_train(observer, trip):
    observer.open_train(other_trip(trip), TRAVEL_DAY_MS + HOUR_MS)


def book(observer, trip):
    observer.book(trip, "1A")


def book_other_trip(observer, trip):
    observer.book(other_trip(trip), "1B", hold_id=id_of(trip, "replaced"))


def hold(observer, trip):
    observer.hold(trip, "1A", "1B", hold_id=id_of(trip))


def hold_for_rival(observer, trip):
    observer.hold(trip, "1A", hold_id=id_of(trip, "rival"))


def release_all(observer, trip):
    for hold_id in observer.hold_ids(trip):
        observer.release(trip, hold_id)


def block(observer, trip):
    key = id_bytes(id_of(trip))
    observer.call("Inventory/Block", trip_id=trip, command_id=key, seats=["1A", "1B"])


def join_waitlist(observer, trip):
    observer.call("Waitlist/JoinWaitlist", trip_id=trip, hold_id=id_bytes(id_of(trip)), quantity=4)


def hold_bundle(observer, trip):
    parts = [{"seats": {"trip_id": it} | ONE_SEAT} for it in (other_trip(trip), trip)]
    observer.call("Bundles/HoldBundle", bundle_id=id_bytes(id_of(trip)), parts=parts)


def confirm_bundle(observer, trip):
    observer.call("Bundles/ConfirmBundle", trip_id=trip, bundle_id=id_bytes(id_of(trip)))


def release_bundle(observer, trip):
    observer.call("Bundles/ReleaseBundle", trip_id=trip, bundle_id=id_bytes(id_of(trip)))


def set_season(observer, trip):
    _set_season(observer, trip, [other_trip(trip), trip])


def set_short_season(observer, trip):
    _set_season(observer, trip, [other_trip(trip)])


def _set_season(observer, name, trips):
    observer.call("Seasons/SetSeason", season={"name": name, "trip_ids": trips})
    until(lambda: all(it == trips for it in observer.season_by_node(name)))


def sell_season_ticket(observer, trip):
    ticket = id_bytes(id_of(trip))
    observer.call("Seasons/HoldSeason", name=trip, bundle_id=ticket, places={"seats": ONE_SEAT})
    observer.call("Bundles/ConfirmBundle", trip_id=other_trip(trip), bundle_id=ticket)


def reset_group_to_end(observer, trip):
    reset = {"action": "GROUP_ACTION_RESET", "cursor": {"end": True}}
    observer.call("Feed/UpdateGroup", shard=observer.shard(trip), group=trip, **reset)


def trip_changes(observer: Observer, trip: str, shard: int) -> Effect:
    """The kinds of the trip's changes in the feed."""
    offset = observer.read_feed(shard, end=True).next_offset
    return lambda: observer.change_kinds(trip, shard, offset)


def group_changes(observer: Observer, trip: str, shard: int) -> Effect:
    """Each reset changes the epoch, so only the last one shows."""

    def epoch() -> int:
        return observer.groups(trip)[shard].epoch

    before = epoch()
    return lambda: ["RESET"] if epoch() != before else []


def season_changes(observer: Observer, trip: str, shard: int) -> Effect:
    """A season has no version, so only the last change shows."""
    before = observer.season_by_node(trip)[0]

    def effect() -> list[str]:
        changed = [it for it in observer.season_by_node(trip) if it != before]
        return ["SET" if it else "DELETED" for it in changed[:1]]

    return effect

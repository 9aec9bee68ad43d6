"""For each changing RPC: a request, the states that accept and refuse it, and what it does."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from harness import steps
from harness.observer import Observer
from harness.steps import ONE_SEAT, Effect, Step

#: The request fields that depend on the trip.
REFERENCES: dict[str, Callable[[str], object]] = {
    "hold_id": steps.id_of,
    "block_id": steps.id_of,
    "bundle_id": steps.id_of,
    "command_id": steps.id_of,
    "group": str,
    "season": str,
    "trips": lambda trip: [steps.other_trip(trip), trip],
    "to_trips": lambda trip: [steps.other_trip(trip)],
    "replaces": lambda trip: [
        {"trip": steps.other_trip(trip), "hold_id": steps.id_of(trip, "replaced")}
    ],
}


@dataclass(frozen=True)
class Case:
    op: str
    #: What `observe` reports after one execution.
    effect: list[str]
    #: The steps to a state that accepts the request.
    accepted: Sequence[Step]
    #: All steps but the last lead to a state that refuses the request, and the last one ends it.
    #: Defaults to `accepted`. Empty if no state refuses the request.
    refused: Sequence[Step] | None = None
    #: Follows an execution, if a second one would otherwise change nothing.
    undo: Step | None = None
    fields: dict[str, object] = field(default_factory=dict)
    #: Keys of `REFERENCES`, separated by spaces.
    refers_to: str = ""
    #: Fields that the result must have.
    result: dict[str, object] = field(default_factory=dict)
    #: Whether the SDKs give it more time than a client's short deadline.
    outlasts_deadline: bool = False
    observe: Callable[[Observer, str, int], Effect] = steps.trip_changes

    @property
    def refusing_steps(self) -> Sequence[Step]:
        return self.accepted if self.refused is None else self.refused

    def request(self, trip: str) -> dict[str, object]:
        references = {name: REFERENCES[name](trip) for name in self.refers_to.split()}
        return {"trip": trip} | references | self.fields


# Just over the 256 KiB from which the SDKs stream a layout.
LARGE = [[f"{row:016}{seat:016}" for seat in range(100)] for row in range(75)]

OPEN = (steps.open_trip,)
HELD = (*OPEN, steps.hold)
BOOKED = (*HELD, steps.confirm)
ONE_TAKEN = (*OPEN, steps.hold_for_rival)
TWO_TRIPS = (steps.open_other_trip, steps.open_trip)
BUNDLED = (*TWO_TRIPS, steps.hold_bundle)
SEASON = (*TWO_TRIPS, steps.set_season)

UNTIL_THAWED = (steps.freeze, steps.thaw)
UNTIL_RELEASED = (steps.hold_for_rival, steps.release_all)


def on_hold(op: str, effect: list[str], accepted: Sequence[Step], **details) -> Case:
    return Case(op, effect, accepted, refers_to="hold_id", **details)


def on_bundle(op: str, effect: list[str], accepted: Sequence[Step], **details) -> Case:
    return Case(op, effect, accepted, refers_to="bundle_id", **details)


def new_hold(op: str, obstacle: Sequence[Step], **details) -> Case:
    return Case(op, ["HELD"], OPEN, (*OPEN, *obstacle), steps.release_all, **details)


def new_trip(rows: list[list[str]]) -> Case:
    return Case(
        "open_trip",
        ["OPENED"],
        accepted=(),
        refused=(*OPEN, steps.delete_trip),
        undo=steps.delete_trip,
        fields={"rows": rows},
        refers_to="command_id",
        result={"places": sum(map(len, rows))},
    )


CASES = {
    "Bundles/BeginBundlePayment": on_bundle(
        "begin_bundle_payment", ["PAYMENT_BEGUN"], BUNDLED, result={"state": "PAYING"}
    ),
    "Bundles/CancelBundle": on_bundle(
        "cancel_bundle",
        ["CANCELLED"],
        (*BUNDLED, steps.confirm_bundle),
        result={"state": "CANCELLED"},
    ),
    "Bundles/ConfirmBundle": on_bundle(
        "confirm_bundle", ["PAYMENT_BEGUN", "CONFIRMED"], BUNDLED, result={"state": "CONFIRMED"}
    ),
    "Bundles/ExtendBundle": on_bundle(
        "extend_bundle", ["EXTENDED"], BUNDLED, fields={"ttl_ms": 900_000}
    ),
    "Bundles/HoldBundle": Case(
        "hold_bundle",
        ["HELD"],
        TWO_TRIPS,
        refused=(*TWO_TRIPS, *UNTIL_THAWED),
        undo=steps.release_bundle,
        fields=ONE_SEAT,
        refers_to="trips bundle_id",
        result={"state": "HELD"},
    ),
    "Bundles/HoldExchange": Case(
        "hold_exchange",
        ["HELD"],
        (*TWO_TRIPS, steps.book_other_trip),
        refused=(*TWO_TRIPS, steps.book_other_trip, *UNTIL_THAWED),
        undo=steps.release_bundle,
        fields=ONE_SEAT,
        refers_to="trips replaces bundle_id",
        result={"state": "HELD"},
    ),
    "Bundles/Rebook": Case(
        "rebook",
        ["CANCELLED"],
        (steps.open_train, steps.book, steps.open_later_train),
        undo=steps.book,
        fields={"all": True},
        refers_to="to_trips",
        result={"remaining": 0},
        outlasts_deadline=True,
    ),
    "Bundles/ReleaseBundle": on_bundle(
        "release_bundle", ["RELEASED"], BUNDLED, result={"state": "RELEASED"}
    ),
    "Feed/UpdateGroup": Case(
        "reset_group",
        ["RESET"],
        (*OPEN, steps.reset_group_to_end),
        refused=(),
        undo=steps.reset_group_to_end,
        fields={"start": "oldest"},
        refers_to="group",
        result={"offset": 0},
        observe=steps.group_changes,
    ),
    "Inventory/Batch": Case(
        "batch",
        ["HELD", "HELD"],
        OPEN,
        refused=(*OPEN, *UNTIL_RELEASED),
        undo=steps.release_all,
        fields={"holds": [["1A"], ["1B"]]},
    ),
    "Inventory/BeginPayment": on_hold("begin_payment", ["PAYMENT_BEGUN"], HELD),
    "Inventory/Block": Case(
        "block",
        ["BLOCKED"],
        OPEN,
        refused=(*OPEN, *UNTIL_RELEASED),
        undo=steps.unblock,
        fields=ONE_SEAT,
        refers_to="command_id",
    ),
    "Inventory/Cancel": on_hold(
        "cancel",
        ["CANCELLED"],
        BOOKED,
        undo=steps.swap("1B", "1A"),
        fields=ONE_SEAT,
        result={"left": 1},
    ),
    "Inventory/Confirm": on_hold("confirm", ["CONFIRMED"], HELD, undo=steps.cancel),
    "Inventory/Extend": on_hold("extend", ["EXTENDED"], HELD, fields={"ttl_ms": 900_000}),
    "Inventory/Hold": new_hold("hold", UNTIL_RELEASED, fields=ONE_SEAT, result=ONE_SEAT),
    "Inventory/HoldBest": new_hold("hold_best", UNTIL_RELEASED, fields={"quantity": 4}),
    "Inventory/HoldQuantity": new_hold(
        "hold_quantity", UNTIL_THAWED, fields={"zone": "Standing", "quantity": 2}
    ),
    "Inventory/OpenTrip": new_trip([["1A"]]),
    "Inventory/OpenTripStream": new_trip(LARGE),
    "Inventory/Release": on_hold("release", ["RELEASED"], HELD),
    "Inventory/SetSale": Case(
        "set_sale", ["FROZEN"], OPEN, undo=steps.thaw, fields={"action": "FREEZE"}
    ),
    "Inventory/Swap": on_hold(
        "swap",
        ["SWAPPED_OUT", "SWAPPED_IN"],
        HELD,
        undo=steps.swap("1C", "1A"),
        fields={"give": ["1A"], "take": ["1C"]},
    ),
    "Inventory/Unblock": Case(
        "unblock",
        ["UNBLOCKED"],
        (*OPEN, steps.block),
        fields=ONE_SEAT,
        refers_to="block_id",
        result={"left": 1},
    ),
    "Management/CancelTrip": Case(
        "cancel_trip",
        ["CLOSED", "TRIP_CANCELLED", "RELEASED"],
        HELD,
        refused=OPEN,
        result={"ended": 1},
    ),
    "Management/DeleteTrip": Case("delete_trip", ["DELETED"], OPEN, undo=steps.open_trip),
    "Management/DisplaceTrip": Case(
        "cancel_trip",
        ["CLOSED", "TRIP_CANCELLED", "SWAPPED_OUT", "SWAPPED_OUT"],
        BOOKED,
        refused=OPEN,
        fields={"displace": True},
        result={"displaced": 1, "ended": 0},
    ),
    # Its refusals are results of single bookings, so no state refuses the request.
    "Management/LoadBookings": on_hold(
        "load_bookings",
        ["CONFIRMED"],
        HELD,
        refused=(),
        undo=steps.cancel,
        fields={"seats": ["1A", "1B"]},
        result={"loaded": True},
    ),
    "Management/SetChannel": Case(
        "set_channel",
        ["UPDATED"],
        OPEN,
        undo=steps.change_channel,
        fields={"channel": "agent"} | ONE_SEAT,
    ),
    "Management/SetClass": Case(
        "set_class",
        ["UPDATED"],
        OPEN,
        undo=steps.change_class,
        fields={"name": "Saver", "limit": 1},
    ),
    "Management/SetClasses": Case(
        "set_classes",
        ["UPDATED"],
        OPEN,
        undo=steps.change_class,
        fields={"names": ["Saver", "Flex"]},
    ),
    "Management/Transfer": on_hold(
        "transfer", ["TRANSFERRED"], BOOKED, undo=steps.change_buyer, fields={"buyer": "bob"}
    ),
    "Management/UpdateTrip": Case(
        "update_trip",
        ["SWAPPED_OUT", "UPDATED", "SWAPPED_IN"],
        HELD,
        refused=OPEN,
        fields={"rows": [["X", "Y"]]},
        result={"moved": 1},
    ),
    "Seasons/AddSeasonTrip": Case(
        "extend_season",
        ["HELD", "CONFIRMED"],
        (*TWO_TRIPS, steps.set_short_season, steps.sell_season_ticket),
        refused=(
            steps.open_other_trip,
            steps.set_short_season,
            steps.sell_season_ticket,
            steps.open_trip,
        ),
        refers_to="season",
        result={"served": 1},
    ),
    "Seasons/DeleteSeason": Case(
        "delete_season",
        ["DELETED"],
        SEASON,
        refused=(),
        undo=steps.set_season,
        refers_to="season",
        observe=steps.season_changes,
    ),
    "Seasons/HoldSeason": Case(
        "hold_season",
        ["HELD"],
        SEASON,
        refused=(*SEASON, *UNTIL_THAWED),
        fields={"quantity": 1},
        refers_to="season",
        result={"state": "HELD"},
    ),
    "Seasons/SetSeason": Case(
        "set_season",
        ["SET"],
        TWO_TRIPS,
        undo=steps.set_short_season,
        refers_to="season trips",
        observe=steps.season_changes,
    ),
    "Waitlist/JoinWaitlist": on_hold(
        "join_waitlist",
        ["WAITLIST_JOINED"],
        ONE_TAKEN,
        refused=(*ONE_TAKEN, *UNTIL_THAWED),
        undo=steps.leave_waitlist,
        fields={"quantity": 4},
        result={"queue_position": 1},
    ),
    "Waitlist/LeaveWaitlist": on_hold(
        "leave_waitlist", ["WAITLIST_LEFT"], (*ONE_TAKEN, steps.join_waitlist)
    ),
}

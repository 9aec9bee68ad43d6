"""Plans, guards and present places in the inventory API."""

from harness.client import invalid, ok, refused
from harness.shop import Shop, Trip, stops
from harness.waiting import from_now

VAN = "name: Van\nzone: Economy\nS1 S2"
SWAP = {"layout": VAN, "zone_mapping": {"Standard": "Economy"}}


def test_replies_have_the_places_of_a_reseated_hold(trip: Trip) -> None:
    sender = trip.keyed()
    hold = sender.hold("1A", "1B")
    ok(trip.post("update", **SWAP))
    places = {"seats": ["S1", "S2"], "zone": None, "quantity": 2, "from_stop": 0, "to_stop": 2}
    places |= {"moved": True}
    for command in ("extend", "begin-payment", "confirm"):
        assert ok(trip.command(hold, command))["places"] == places
    retry = sender.post("holds", seats=["1A", "1B"])
    refused(retry, 409, "SUPERSEDED")
    assert retry.json()["error"]["details"]["places"] == places


def test_update_applies_exactly_its_plan(trip: Trip) -> None:
    ok(trip.set_channel("box", seats=["2A", "2B", "2C"]))
    outdated = ok(trip.post("update/preview", **SWAP))
    [box] = outdated["allocations"]
    assert (box["channel"], box["places"], box["new_seats"]) == ("box", 3, ["S1", "S2"])
    assert (outdated["shrunk"], outdated["zone_mapping"]) == (1, SWAP["zone_mapping"])
    refused(trip.post("update", **SWAP), 409, "BOOKINGS_AFFECTED")
    trip.book(zone="Floor", quantity=1)
    forced = SWAP | {"force": True}
    refused(trip.post("update", **forced, if_plan=outdated["plan_id"]), 409, "VERSION_MISMATCH")
    invalid(trip.post("update", **forced, if_plan="0"))
    plan = ok(trip.post("update/preview", **SWAP))
    assert ok(trip.post("update", **forced, if_plan=plan["plan_id"]))["ended"] == 1


def test_holds_and_updates_find_stops_by_id(sqlite_shop: Shop) -> None:
    route = stops(24, 25, 26)
    route[1] |= {"id": "r-1", "station": "r", "platform": "1"}
    trip = sqlite_shop.trip(stops=route)
    hold = trip.hold("1A", origin="r-1", destination="Coast")
    assert (hold["places"]["from_stop"], hold["places"]["to_stop"]) == (1, 2)
    route[1] |= {"name": "Riverside West", "expected_departure": from_now(hours=25, minutes=9)}
    route.insert(0, {"name": "Depot"})
    [retimed] = ok(trip.post("update/preview", stops=route))["retimings"]
    assert retimed["hold"]["hold_id"] == hold["hold_id"]
    assert retimed["new_departure"] == route[2]["expected_departure"]
    ok(trip.post("update", stops=route))
    assert route[2].items() <= ok(trip.get("seats"))["stops"][2].items()
    outdated = {"seats": ["2A"], "from_stop": 1, "to_stop": 2, "origin": "r"}
    refused(trip.post("holds", **outdated), 409, "NAMES_CHANGED")
    refused(trip.post("holds", **outdated, destination="Coast"), 409, "VERSION_MISMATCH")


def test_former_owner_cannot_cancel(trip: Trip) -> None:
    booking = trip.book("1A")
    fence = ok(trip.command(booking, "transfer", buyer_id="buyer-2"))["fence"]
    refused(trip.command(booking, "cancel", fence=booking["fence"]), 409, "HOLD_FENCED")
    assert ok(trip.command(booking, "cancel", fence=fence))["left"] == 0


def test_trip_is_cancelled_only_at_the_given_version(trip: Trip) -> None:
    read = ok(trip.get("snapshot"))
    trip.hold("1A")
    refused(trip.post("cancel", if_version=read["version"]), 409, "VERSION_MISMATCH")
    refused(trip.post("cancel", if_incarnation=1), 409, "VERSION_MISMATCH")
    guard = {"if_version": read["version"] + 1, "if_incarnation": read["incarnation"]}
    assert ok(trip.post("cancel", **guard))["ended"] == 1


def test_blocks_are_listed_in_pages(trip: Trip) -> None:
    crew = ok(trip.post("blocks", seats=["1A"], reason="crew"), 201)["block_id"]
    floor = ok(trip.post("blocks", zone="Floor", quantity=3), 201)["block_id"]
    first = ok(trip.get("blocks", limit=1))
    last = ok(trip.get("blocks", page_token=first["next_page_token"]))
    listed = [(b["block_id"], b["quantity"], b["reason"]) for b in first["blocks"] + last["blocks"]]
    assert listed == sorted([(crew, 1, "crew"), (floor, 3, None)])
    assert last["next_page_token"] is None


def test_plan_lists_the_zones_and_legs_of_a_move(trip: Trip) -> None:
    trip.book("1A")
    layout = "name: Van\nzone: Premium\n1A\nzone: Standard\nS1"
    for keep_seats, seat, zone in ((True, "1A", "Premium"), (None, "S1", "Standard")):
        [move] = ok(trip.post("update/preview", layout=layout, keep_seats=keep_seats))["moves"]
        assert (move["zones"], move["new_zones"], move["new_seats"]) == (
            ["Standard"],
            [zone],
            [seat],
        )
        assert (move["new_from_stop"], move["new_to_stop"]) == (0, 2)

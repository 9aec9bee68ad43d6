"""The precondition on what seat names, zones and stop indexes mean."""

import pytest

from harness.observer import id_bytes, new_id
from harness.waiting import until

ROWS = [["A", "B", "C", "D"]]
NEVER = "0123456789abcdef"


def open_trip(client, observer, trip):
    """Returns the names id."""
    client.open_trip(trip=trip, rows=ROWS, standing=9, stops=["x", "y", "z"])
    names_id = f"{observer.trip(trip).names_id:016x}"
    assert client.get_trip(trip=trip).names_id == names_id
    return names_id


def update(observer, trip, **fields):
    observer.call(
        "Management/UpdateTrip", trip_id=trip, command_id=id_bytes(new_id()), update=fields
    )


def stops(names):
    return [{"name": name} for name in names]


@pytest.fixture
def shown(client, observer, unique):
    return open_trip(client, observer, unique)


def test_a_refused_ride_is_held_with_its_translated_stops(client, observer, unique, shown):
    granted = {"trip": unique, "seats": ["A"], "hold_id": new_id(), "if_names": shown}
    update(observer, unique, title="Another title")
    fence = client.hold(**granted).fence
    update(observer, unique, stops=stops("wxyz"))
    assert client.hold(**granted).fence == fence

    hold = {"trip": unique, "seats": ["B"], "hold_id": new_id()}
    refusal = client.error("hold", **hold, legs=[1, 2], if_names=shown)
    assert (refusal.kind, refusal.code) == ("refused", "NAMES_CHANGED")
    mapping = client.map_names(trip=unique, names_id=shown, legs=[1, 2], zone="Standing")
    assert (mapping.legs, mapping.zone) == ([2, 3], "Standing")
    client.hold(**hold, legs=mapping.legs, if_names=mapping.names_id)
    key = id_bytes(hold["hold_id"])
    legs = observer.call("Inventory/GetHold", trip_id=unique, hold_id=key).legs
    assert (getattr(legs, "from"), legs.to) == (2, 3)


def test_a_mapping_has_renamed_zones_and_lacks_what_is_gone(client, observer, unique, shown):
    rows = [{"places": [{"seat": seat} for seat in ROWS[0]]}]
    update(observer, unique, stops=stops("xz"), layout={"zones": [{"name": "Plus"}], "rows": rows})
    old = {"trip": unique, "names_id": shown}
    kept = client.map_names(**old, legs=[0, 2], zone="Standard")
    gone = client.map_names(**old, legs=[1, 2], zone="Standing")
    assert (kept.legs, kept.zone, gone.legs, gone.zone) == ([0, 1], "Plus", None, None)
    unknown = client.error("map_names", trip=unique, names_id=NEVER, legs=[0, 1], zone="Plus")
    assert (unknown.kind, unknown.code) == ("refused", "NAMES_CHANGED")


def test_every_command_that_names_places_checks_them(client, observer, unique, shown):
    booking, block_id = observer.hold(unique, "A"), client.block(trip=unique, seats=["B"]).block_id
    client.confirm(trip=unique, hold_id=booking)
    commands = {
        "swap": {"hold_id": booking, "give": ["A"], "take": ["C"]},
        "cancel": {"hold_id": booking, "seats": ["C"]},
        "unblock": {"block_id": block_id, "seats": ["B"]},
        "hold": {"seats": ["A"]},
        "block": {"seats": ["B"]},
        "set_channel": {"channel": "agent", "seats": ["C"]},
        "hold_best": {"quantity": 1},
        "hold_quantity": {"zone": "Standing", "quantity": 1},
        "join_waitlist": {"quantity": 1},
        "set_class": {"name": "Saver"},
        "set_classes": {"names": ["Flex"]},
        "update_trip": {"rows": ROWS, "standing": 10},
    }
    for op, fields in commands.items():
        assert client.error(op, trip=unique, if_names=NEVER, **fields).code == "NAMES_CHANGED", op
        client.start(op, trip=unique, if_names=shown, **fields).result()


def test_a_watch_has_the_id_after_an_update(client, observer, unique, shown):
    watch = client.open("watch", trip=unique)
    assert watch.next().names_id == shown
    update(observer, unique, stops=stops("wxyz"))
    snapshot = until(lambda: (event := watch.next()).kind == "SNAPSHOT" and event)
    assert snapshot.names_id == client.get_trip(trip=unique).names_id != shown


def test_bundles_and_season_tickets_check_their_names(client, observer, unique, shown):
    trips = [unique, f"{unique}-2"]
    assert open_trip(client, observer, trips[1]) == shown
    client.set_season(season=unique, trips=trips)
    assert client.get_season(season=unique).names_id == shown
    for trip in trips:
        update(observer, trip, stops=stops("wxyz"))
    present = client.get_season(season=unique).names_id
    for op, fields in {
        "hold_bundle": {"trips": trips, "seats": ["A"]},
        "hold_season": {"season": unique, "seats": ["B"]},
    }.items():
        assert client.error(op, if_names=shown, **fields).code == "NAMES_CHANGED", op
        assert client.start(op, if_names=present, **fields).result().state == "HELD"

"""What callers learn after a change of vehicle, stops or buyer."""

import pytest

from harness.observer import id_bytes, new_id


def test_a_confirm_has_the_present_places_after_a_vehicle_swap(client, observer, trip):
    hold = {"trip": trip, "hold_id": client.hold(trip=trip, seats=["1A"]).hold_id}
    assert client.update_trip(trip=trip, rows=[["X"]]).moved == 1
    # The second confirm is a replay.
    for _ in range(2):
        assert client.confirm(**hold).places == {"seats": ["X"], "legs": [0, 1], "moved": True}
    assert observer.taken(trip) == {"X": "SOLD"}


@pytest.mark.needs("guards")
def test_a_guard_confirms_a_reseated_hold(client, observer, trip):
    guard = client.open("guard", trip=trip, seats=["1A"])
    client.update_trip(trip=trip, rows=[["X"]])
    guard.confirm()
    assert observer.taken(trip) == {"X": "SOLD"}


def test_a_hold_that_names_its_stops_keeps_them_when_one_is_inserted(client, observer, unique):
    client.open_trip(trip=unique, rows=[["A", "B"]], stops=["x", "y", "z"])
    ride = {"trip": unique, "from_stop": "y", "to_stop": "z"}
    held = client.hold(**ride, seats=["A"])
    update, key = {"stops": [{"name": name} for name in "wxyz"]}, id_bytes(new_id())
    observer.call("Management/UpdateTrip", trip_id=unique, command_id=key, update=update)
    assert client.error("hold", **ride, seats=["B"], legs=[1, 2]).code == "VERSION_MISMATCH"
    places = client.confirm(trip=unique, hold_id=held.hold_id).places
    assert (places["seats"], places["legs"]) == (["A"], [2, 3])


def test_a_fence_keeps_a_former_owner_from_cancelling(client, observer, trip):
    hold = {"trip": trip, "hold_id": observer.hold(trip, "1A")}
    former, present = client.confirm(**hold).fence, client.transfer(**hold, buyer="bob").fence
    assert client.error("cancel", **hold, fence=former).code == "HOLD_FENCED"
    assert observer.taken(trip) == {"1A": "SOLD"}
    assert client.cancel(**hold, fence=present).left == 0

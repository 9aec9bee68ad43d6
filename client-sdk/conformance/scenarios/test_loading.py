"""Loading bookings."""

from harness.observer import new_id


def test_a_load_can_run_again_and_takes_no_seat_of_another(client, observer, trip):
    booking = {"trip": trip, "hold_id": new_id(), "seats": ["1A"], "buyer": "ada"}
    first, again = client.load_bookings(**booking), client.load_bookings(**booking)
    assert first.loaded
    assert (again.loaded, again.existed, again.fence) == (True, True, first.fence)
    assert not client.load_bookings(**booking | {"hold_id": new_id()}).loaded
    assert observer.taken(trip) == {"1A": "SOLD"}

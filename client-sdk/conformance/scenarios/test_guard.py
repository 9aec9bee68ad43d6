"""The hold guard."""

from harness.waiting import until


def test_a_guard_releases_its_hold_unless_it_is_confirmed(client, observer, trip):
    confirmed = client.open("guard", trip=trip, seats=["1A"])
    dropped = client.open("guard", trip=trip, seats=["2A"])
    assert observer.taken(trip) == {"1A": "HELD", "2A": "HELD"}
    assert confirmed.confirm().fence == confirmed.opened.fence
    dropped.drop()
    until(lambda: observer.state(trip, dropped.opened.hold_id) == "RELEASED")
    assert observer.taken(trip) == {"1A": "SOLD"}


def test_a_guard_keeps_extending_its_hold(client, observer, trip):
    guard = client.open("guard", trip=trip, seats=["1A"], ttl_ms=4_500, auto_extend_ms=4_500)
    later = guard.opened.expires_at_ms + 1_000
    until(lambda: observer.get_hold(trip, guard.opened.hold_id).expires_at_ms > later)
    guard.drop()
    until(lambda: not observer.taken(trip))


def test_a_failed_confirm_does_not_release(warm, observer, trip):
    client = warm(deadline_ms=1_500)
    guard = client.open("guard", trip=trip, seats=["1A"])
    observer.order_fault(scope={"trip_id": trip, "command": "confirm"}, refuse_overloaded={})
    assert guard.error("confirm").kind in ("overloaded", "unknown")
    # A release would be ahead of this command.
    client.settled("hold", trip=trip, seats=["none"])
    assert observer.taken(trip) == {"1A": "HELD"}

"""The hold guard."""

import pytest

from harness.observer import id_bytes, new_id
from harness.waiting import until, until_committed

pytestmark = pytest.mark.needs("guards")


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
    guard = client.child("guard")
    # With a chosen id, the hold can be repeated if it takes longer than the deadline.
    assert not guard.settled("open", trip=trip, seats=["1A"], hold_id=new_id()).failed
    observer.order_fault(scope={"trip_id": trip, "command": "confirm"}, refuse_overloaded={})
    assert guard.error("confirm").kind in ("overloaded", "unknown")
    # A release would be ahead of this command.
    client.settled("hold", trip=trip, seats=["none"])
    assert observer.taken(trip) == {"1A": "HELD"}


@pytest.mark.parametrize("duplicate_uses", ["the same client", "another client"])
def test_a_duplicate_guard_leaves_a_paying_hold(client, connect, observer, trip, duplicate_uses):
    other = client if duplicate_uses == "the same client" else connect()
    hold = {"trip": trip, "hold_id": new_id()}
    first = client.open("guard", **hold, seats=["1A"])
    duplicate = other.open("guard", **hold, seats=["1A"])
    client.begin_payment(**hold)
    duplicate.drop()
    # A release by the duplicate would be ahead of this one.
    other.open("guard", trip=trip, seats=["2A"]).drop()
    until(lambda: "2A" not in observer.taken(trip))
    first.confirm()
    assert observer.taken(trip) == {"1A": "SOLD"}


@pytest.mark.parametrize("payer", ["the guard", "its client", "another client"])
def test_a_guard_leaves_a_hold_whose_payment_has_begun(connect, client, observer, trip, payer):
    owner = connect()
    guard = owner.open("guard", trip=trip, seats=["1A"])
    hold = {"trip": trip, "hold_id": guard.opened.hold_id}
    if payer == "the guard":
        guard.begin_payment()
    else:
        (owner if payer == "its client" else client).begin_payment(**hold)
    guard.drop()
    # This waits for the background work of guards.
    owner.close()
    assert observer.state(trip, hold["hold_id"]) == "PAYING"


def test_a_guard_whose_own_reply_was_lost_still_releases(warm, observer, proxies, trip):
    guard = warm().child("guard")
    proxies.pause("replies")
    call = guard.start("open", trip=trip, seats=["1A"])
    until_committed(lambda: observer.taken(trip))
    proxies.cut()
    hold_id = call.result().hold_id
    guard.drop()
    until(lambda: observer.state(trip, hold_id) == "RELEASED")


@pytest.fixture
def hasty(warm, observer, trip):
    """A client whose holds get no reply until `observer.end_faults`, and soon give up."""
    client = warm(deadline_ms=600)
    observer.order_fault(scope={"trip_id": trip, "command": "hold"}, lose_answers={})
    return client


def open_without_a_reply(client, trip, **fields):
    assert client.child("guard").error("open", trip=trip, seats=["1A"], **fields).kind == "unknown"


def granted_id(observer, trip):
    """If a busy node has shed the hold, the guard's background work sends it again."""
    return until(lambda: observer.hold_ids(trip))[0]


def test_a_guard_resends_a_hold_whose_outcome_is_unknown(warm, observer, proxies, trip):
    client = warm(deadline_ms=600)
    proxies.pause("requests")
    open_without_a_reply(client, trip)
    tail = observer.read_feed(observer.shard(trip), end=True).next_offset
    # No attempt of the call itself arrives.
    proxies.cut()
    until(
        lambda: observer.change_kinds(trip, observer.shard(trip), tail),
        lambda kinds: kinds == ["HELD", "RELEASED"],
    )


def test_a_guard_releases_a_hold_whose_outcome_was_unknown(hasty, observer, trip):
    open_without_a_reply(hasty, trip)
    hold_id = granted_id(observer, trip)
    observer.end_faults()
    until(lambda: observer.state(trip, hold_id) == "RELEASED")


def test_a_guard_leaves_an_unknown_hold_whose_payment_has_begun(hasty, observer, trip):
    open_without_a_reply(hasty, trip)
    hold = {"trip_id": trip, "hold_id": id_bytes(granted_id(observer, trip))}
    observer.call("Inventory/BeginPayment", **hold)
    observer.end_faults()
    # This waits for the background work of guards.
    hasty.close()
    observer.call("Inventory/Confirm", **hold)
    assert observer.taken(trip) == {"1A": "SOLD"}


def test_a_guard_leaves_an_unknown_hold_that_its_client_sends_again(hasty, observer, trip):
    open_without_a_reply(hasty, trip)
    hold_id = granted_id(observer, trip)
    assert hasty.error("hold", trip=trip, seats=["1A"], hold_id=hold_id).kind == "unknown"
    observer.end_faults()
    hasty.close()
    assert observer.state(trip, hold_id) == "HELD"


def test_a_guard_leaves_an_unknown_hold_whose_id_the_caller_chose(hasty, observer, trip):
    hold_id = new_id()
    open_without_a_reply(hasty, trip, hold_id=hold_id)
    observer.end_faults()
    # The caller can resend it, whether or not the node has granted it.
    observer.hold(trip, "1A", hold_id=hold_id)
    hasty.close()
    assert observer.state(trip, hold_id) == "HELD"

"""The guards that an exchange takes from earlier results. The conformance suite has the rest."""

import pytest

from seatgrid import Code, HoldState, Layout, RefusedError, ReplacedBooking, commands, new_id


def refusal(call, *args, **kwargs):
    with pytest.raises(RefusedError) as raised:
        call(*args, **kwargs)
    return raised.value


def test_an_exchange_sends_the_guards_of_its_booking(client, trip):
    parts = [commands.hold(trip, "5A")]
    confirmed = client.confirm(client.hold(trip, ["1A", "1B"]))
    client.swap(confirmed, "1A", "2A")
    assert refusal(client.exchange, parts, confirmed).code is Code.HOLD_FENCED

    read = client.get_hold(trip, confirmed.id)
    client.cancel(read, seats="1B")
    assert refusal(client.exchange, parts, [read]).code is Code.VERSION_MISMATCH
    booked = client.exchange(parts, ReplacedBooking(read, if_revision=0))
    assert (booked.state, booked.replaces[0].id) == (HoldState.CONFIRMED, read.id)


def test_the_parts_of_a_bundle_can_be_replaced(client, trip):
    held = client.hold_bundle([commands.hold(trip, "1A")])
    client.confirm_bundle(held)
    first = client.exchange([commands.hold(trip, "2A")], held.parts)
    second = client.exchange([commands.hold(trip, "3A")], first.parts)
    assert [it.id for it in client.list_holds(trip)] == [second.bundle_id]


def test_a_listed_segment_stands_for_its_booking(client, name):
    client.open_trip(name, Layout.grid(1, "AB"), stops=["x", "y", "z"])
    blocks = [client.block(name, "1A", legs=(1, 2)), client.block(name, "1B", legs=(0, 1))]
    booking = client.confirm(client.hold_best(name, 1, split_seats=True))
    client.unblock(name, blocks[0].block_id)
    (later,) = (it for it in client.list_holds(name) if it.split_of)
    client.exchange([commands.hold(name, "1A")], later)
    assert client.get_hold(name, booking.id).state is HoldState.CANCELLED


def test_a_replay_says_that_the_changed_booking_stands(client, trip):
    old = client.confirm(client.hold(trip, "1A"))
    exchange = commands.exchange([commands.hold(trip, "2A")], old, bundle_id=new_id())
    client.swap(client.send(exchange).parts[0], "2A", "3A")
    replay = refusal(client.send, exchange)
    assert (replay.code, replay.superseded) == (Code.HOLD_CONFIRMED, True)

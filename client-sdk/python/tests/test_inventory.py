"""Calls that the conformance suite does not make."""

import pickle
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

import seatgrid as sg
from seatgrid import ChangeKind, Code, HoldState, Layout, RefusedError, commands


def refusal(call, *args, **kwargs):
    with pytest.raises(RefusedError) as raised:
        call(*args, **kwargs)
    return raised.value


def test_a_trip_is_read_as_it_was_opened(client, name):
    at = datetime(2099, 1, 1, 8, tzinfo=UTC)
    window = sg.Place("1A", "First", sg.Attribute.WINDOW | sg.Attribute.POWER, rank=3)
    zones = [sg.Zone("Standard"), sg.Zone("First"), sg.Zone("Deck", capacity=7)]
    stops = (sg.Stop("Köln", departure=at), sg.Stop("Bonn", at + timedelta(hours=1)))
    rules = sg.SaleRules(
        sale_closes_at=at,
        max_seats_per_buyer=4,
        default_hold_ttl=timedelta(minutes=2),
        late=sg.LatePolicy.REACQUIRE,
        close_at_departure=True,
        close_offset=timedelta(minutes=-5),
    )
    layout = Layout([sg.Row([window, None, "1B"])], zones)
    assert client.open_trip(name, layout, title="RE 5", stops=stops, rules=rules).places == 9

    trip = client.get_trip(name, seats=True)
    assert (trip.title, trip.stops, trip.zones["Deck"].free) == ("RE 5", stops, 7)
    for field in ("sale_closes_at", "default_hold_ttl", "late", "close_offset"):
        assert getattr(trip.rules, field) == getattr(rules, field)
    first, second = trip.seats
    assert (first.zone, first.attributes, first.rank) == ("First", window.attributes, 3)
    assert (second.name, second.zone, second.place) == ("1B", "Standard", 2)
    held = client.hold_best(name, 1, require=sg.Attribute.POWER, buyer="ada")
    assert held.seats == ("1A",)
    assert held.expires_at - client.get_hold(name, held.id).granted_at == timedelta(minutes=2)


def test_a_large_layout_is_streamed(client, name):
    command = commands.open_trip(name, Layout.grid(1400, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
    assert len(command.messages) > 2
    assert client.send(command).places == 36_400
    assert client.hold(name, "1400Z").seats == ("1400Z",)


def test_an_oversized_command_is_rejected(client, trip):
    with pytest.raises(sg.InvalidRequestError) as raised:
        client.hold(trip, "1A", reference="x" * (4 << 20))
    assert raised.value.code is Code.TOO_LARGE
    client.hold(trip, "1A")


def test_an_error_can_be_pickled_and_its_command_resent(client, trip):
    blocker = client.hold(trip, "1A")
    error = pickle.loads(pickle.dumps(refusal(client.hold, trip, "1A")))
    assert error.blocking == (sg.BlockingSeat("1A", sg.Legs(0, 1), sg.SeatState.HELD),)
    assert error.retry_at >= blocker.expires_at
    client.release(blocker)
    held = client.send(error.command)
    assert (held.id, held.replayed) == (error.command.id, False)
    assert client.send(error.command) == replace(held, replayed=True)


def test_a_batch_is_atomic_and_can_be_replayed(client, trip):
    client.hold(trip, "9A")
    refusal(client.batch, [commands.hold(trip, "1A"), commands.hold(trip, "9A")])
    assert client.get_trip(trip).totals.held == 1

    brief, kept = commands.hold(trip, "1A"), commands.hold(trip, "2A")
    batch = commands.batch([brief, commands.release(sg.HoldRef(trip, brief.id)), kept])
    *_, held = client.send(batch).results
    assert held.seats == ("2A",)
    assert client.send(batch).replayed
    client.release(held)
    assert refusal(client.send, batch).superseded


def test_blocks_channels_and_the_sale_state(client, trip):
    block = commands.block(trip, ["1A", "1B"], reason="broken")
    blocked = client.send(block)
    assert client.explain_seat(trip, "1A").owners[0].reason == "broken"
    assert client.unblock(trip, blocked.block_id, seats="1A").left == 1
    assert refusal(client.send, block).code is Code.UNKNOWN_BLOCK

    client.set_channel(trip, sg.Channel("agent", seats=["2A"]))
    assert refusal(client.hold, trip, "2A").code is Code.WRONG_CHANNEL
    client.hold(trip, "2A", channel="agent")
    (channel,) = client.get_trip(trip).channels
    assert (channel.name, channel.seats, channel.used) == ("agent", ("2A",), 1)

    client.set_sale(trip, sg.SaleAction.FREEZE)
    assert refusal(client.hold, trip, "3A").code is Code.TRIP_FROZEN


def test_a_closed_sale_grants_only_holds_with_after_close(client, name):
    layout = Layout.grid(2)
    client.open_trip(name, replace(layout, zones=[*layout.zones, sg.Zone("Floor", capacity=2)]))
    client.set_sale(name, sg.SaleAction.CLOSE)
    for hold, *what in (
        (client.hold, "1A"),
        (client.hold_best, 1),
        (client.hold_quantity, "Floor", 1),
    ):
        assert refusal(hold, name, *what).code is Code.SALE_CLOSED
        client.confirm(hold(name, *what, after_close=True))


def test_a_buyer_at_the_limit_gets_only_holds_that_override_it(client, name):
    layout = Layout.grid(2)
    layout = replace(layout, zones=[*layout.zones, sg.Zone("Floor", capacity=2)])
    client.open_trip(name, layout, rules=sg.SaleRules(max_seats_per_buyer=1))
    client.hold(name, "1B", buyer="ada")
    for hold, *what in (
        (client.hold, "1A"),
        (client.hold_best, 1),
        (client.hold_quantity, "Floor", 1),
    ):
        assert refusal(hold, name, *what, buyer="ada").code is Code.MAX_PER_BUYER_EXCEEDED
        client.confirm(hold(name, *what, buyer="ada", override_buyer_limit=True))


def test_a_booking_follows_its_trip(client, trip):
    booking = client.confirm(client.hold(trip, "12A", buyer="ada", reference="o-1"))
    booking = client.transfer(client.swap(booking, "12A", "12B"), "bob")
    assert [it.id for it in client.list_holds(trip, buyer="bob", reference="o-1")] == [booking.id]
    assert client.explain_seat(trip, "12B").changes[-1].kind is ChangeKind.TRANSFERRED

    update = sg.TripUpdate(title="Minibus", layout=Layout.grid(2))
    plan = client.preview_update(trip, update)
    assert client.update_trip(trip, update, if_version=plan.version).moved == 1
    assert client.get_hold(trip, booking.id).seats == plan.moves[0].new_seats

    assert client.cancel_trip(trip).ended == 1
    assert [it.id for it in client.list_holds(trip, states=[HoldState.CANCELLED])] == [booking.id]
    client.delete_trip(trip)
    assert list(client.list_trips(trip)) == []


def test_a_trip_can_be_read_as_of_an_earlier_time(client, trip):
    granted_at = client.get_hold(trip, client.hold(trip, "1A").id).granted_at
    while client.get_hold(trip, client.hold_best(trip, 1).id).granted_at == granted_at:
        pass
    held = client.get_trip(trip).totals.held
    assert client.get_trip(trip, as_of=granted_at).totals.held == held - 1


def test_a_waiting_party_gets_freed_seats(client, name):
    client.open_trip(name, Layout.grid(1, "AB"))
    first = client.join_waitlist(name, 2, buyer="ada")
    second, third = (client.join_waitlist(name, 2, buyer=buyer) for buyer in ("bob", "cy"))
    assert (first.queue_position, second.queue_position) == (None, 1)
    assert [it.buyer for it in client.list_waitlist(name)] == ["bob", "cy"]
    assert client.waitlist_status(name, third.id).queue_position == 2

    assert client.leave_waitlist(second).ended == 0
    client.release(first)
    offer = client.waitlist_status(name, third.id)
    assert (offer.state, offer.seats) == (HoldState.HELD, ("1A", "1B"))
    client.confirm(offer)
    assert refusal(client.join_waitlist, name, 2, buyer="ada", hold_id=first.id).superseded


def test_a_delivery_comes_again_until_it_is_committed(client, trip):
    shard = client.shard_of(trip)
    with client.consumer(trip, start="end") as consumer:
        client.batch([commands.hold(trip, "1A"), commands.hold(trip, "1B")])
        changes = next(consumer).changes
        assert [it.seats for it in changes] == [("1A",), ("1B",)]
        with pytest.raises(ZeroDivisionError), next(consumer):
            raise ZeroDivisionError
        with next(consumer) as delivery:
            client.reset_group(trip, shard, changes[0].offset)
        next(consumer).commit(1)
        with next(consumer) as delivery:
            assert delivery.changes == changes[1:]
        with pytest.raises(TimeoutError):
            consumer.next(timeout=0.01)

    feed = client.describe_feed()[shard]
    assert feed.groups[trip].offset == feed.end_offset
    assert client.read_feed(shard, changes[0].offset).changes == changes
    assert client.reset_group(trip, shard, "oldest").offset == feed.first_offset
    assert (client.delete_group(trip), client.delete_group(trip)) == (True, False)

"""Stops, plans, present places, blocks and manifests."""

import csv
import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

import seatgrid as sg
from seatgrid import Code, Layout, Row, Stop, TripUpdate, Zone, commands

AT, HOUR = datetime(2099, 1, 1, 8, tzinfo=UTC), timedelta(hours=1)
STOPS = (
    Stop("Köln", departure=AT, id="k4", station="k", platform="4"),
    Stop("Bonn", AT + HOUR, AT + HOUR, id="b1", station="b"),
    Stop("Mainz", AT + 2 * HOUR, id="m", expected_arrival=AT + 3 * HOUR),
)
DECK = Zone("Deck", 9)
MINIBUS = TripUpdate(layout=Layout([Row(["X", "Y"])], [Zone("Standard"), DECK]))


def refused(code):
    return pytest.raises(sg.SeatgridError, check=lambda error: error.code is code)


@pytest.fixture
def trip(client, name):
    layout = replace(Layout.grid(3), zones=[Zone("Standard"), DECK])
    client.open_trip(name, layout, stops=STOPS, source=7, source_key="RE5/1")
    return name


def test_stops_and_the_source_are_read_as_they_were_set(client, trip):
    read = client.get_trip(trip)
    assert (read.stops, read.source, read.source_key) == (STOPS, 7, "RE5/1")
    client.update_trip(trip, TripUpdate(source=0, source_key="RE5/2"))
    read = client.get_trip(trip)
    assert (read.source, read.source_key) == (0, "RE5/2")


def test_a_suspended_stop_is_off_sale_until_its_owner_is_resumed(client, trip):
    suspension = sg.Suspension("works", "the platform is closed", (1,))
    client.update_trip(trip, TripUpdate(suspend=[suspension]))
    assert client.get_trip(trip).suspensions == (suspension,)
    with pytest.raises(sg.SeatgridError, match="off sale: the platform is closed"):
        client.hold(trip, "1A", legs=(0, 1))
    client.hold(trip, "1B")
    client.update_trip(trip, TripUpdate(resume="works"))
    client.hold(trip, "1A", legs=(0, 1))


def test_every_kind_of_hold_can_name_its_stops(client, trip):
    assert client.hold(trip, "1A", from_stop="b1").places.legs == (1, 2)
    assert client.hold_best(trip, 1, to_stop="b").places.legs == (0, 1)
    assert client.hold_quantity(trip, "Deck", 2, from_stop="Bonn").places.legs == (1, 2)
    assert client.join_waitlist(trip, 1, from_stop="k", to_stop="b").places.legs == (0, 1)
    with refused(Code.INVALID_LEGS):
        client.hold(trip, "3A", from_stop="Paris")


def test_replies_have_the_present_places_after_a_vehicle_swap(client, trip):
    held = client.send(command := commands.hold(trip, ["1A", "1B"]))
    client.update_trip(trip, MINIBUS)
    with refused(Code.HOLD_FENCED) as replay:
        client.send(command)
    results = [call(held) for call in (client.extend, client.begin_payment, client.confirm)]
    transferred = client.transfer(held, "bob")
    for result in (replay.value, *results, transferred):
        assert (result.places.seats, result.places.moved) == (("X", "Y"), True)
    with refused(Code.HOLD_FENCED):
        client.cancel(held, seats="X")
    assert client.cancel(transferred, seats="X").places.seats == ("Y",)


def test_cancelling_a_result_cancels_the_whole_booking(client, trip):
    holds = client.hold(trip, ["1A", "1B"]), client.hold_quantity(trip, "Deck", 2)
    client.batch(map(commands.confirm, holds))
    client.update_trip(trip, MINIBUS)
    with pytest.raises(TypeError, match="'seat'"):
        client.cancel(holds[0], seat="X")
    assert [client.cancel(held).left for held in holds] == [0, 0]


def test_a_guard_follows_swaps_of_seats_and_of_the_vehicle(client, trip):
    with client.guard(commands.hold(trip, ["1A", "1B"])) as guard:
        guard.swap("1A", "2A")
        client.swap(guard.held, "1B", "2B")
        assert guard.held.seats == ("2A", "2B")
        client.update_trip(trip, MINIBUS)
        guard.confirm()
    assert guard.held.seats == ("X", "Y")


def test_a_plan_is_applied_only_while_it_lists_every_affected_booking(client, trip):
    late = TripUpdate(stops=[replace(STOPS[0], departure=AT + HOUR / 2), *STOPS[1:]])
    booking = client.confirm(client.hold(trip, "1A"))
    plan = client.preview_update(trip, late)
    (retiming,) = plan.retimings
    assert (retiming.hold.id, plan.needs_force) == (booking.id, False)
    assert (retiming.departure, retiming.new_departure) == (AT, AT + HOUR / 2)
    client.hold(trip, "2A")
    for outdated in (plan, plan.plan_id):
        with refused(Code.VERSION_MISMATCH):
            client.update_trip(trip, late, if_plan=outdated)
    with pytest.raises(sg.InvalidRequestError, match="if_plan: has no plan_id"):
        client.update_trip(trip, late, if_plan=replace(plan, plan_id=0))
    plan = client.preview_update(trip, late)
    client.hold(trip, "3A", from_stop="b")
    assert client.update_trip(trip, late, if_plan=plan).ended == 0


def test_a_plan_lists_a_shrinking_channel(client, trip):
    client.set_channel(trip, sg.Channel("agent", ["1A", "1B", "1C"]))
    plan = client.preview_update(trip, MINIBUS)
    (agent,) = plan.allocations
    assert (agent.channel, agent.places, agent.new_seats) == ("agent", 3, ("X", "Y"))
    assert plan.needs_force
    with refused(Code.BOOKINGS_AFFECTED):
        client.update_trip(trip, MINIBUS, if_plan=plan)


def test_a_plan_follows_the_zone_mapping_and_flags_a_lost_attribute(client, name):
    client.open_trip(name, Layout([Row([sg.Place("1", attributes=sg.Attribute.WOMEN_ONLY)])]))
    client.hold(name, "1")
    layout = Layout([Row(["X", sg.Place("Y", "Back")])], [Zone("Front"), Zone("Back")])
    plan = client.preview_update(name, TripUpdate(layout=layout, zone_mapping={"Standard": "Back"}))
    (move,) = plan.moves
    assert (move.new_seats, move.lost_attributes) == (("Y",), sg.Attribute.WOMEN_ONLY)
    assert plan.zone_mapping == {"Standard": "Back"}


def test_a_guarded_trip_cancellation_ends_no_later_booking(client, trip):
    seen = client.get_trip(trip)
    client.hold(trip, "1A")
    for guard in ({"if_version": seen.version}, {"if_incarnation": seen.incarnation + 1}):
        with refused(Code.VERSION_MISMATCH):
            client.cancel_trip(trip, **guard)
    assert client.cancel_trip(trip, if_version=seen.version + 1).ended == 1


def test_listed_blocks_can_be_unblocked(client, trip):
    client.block(trip, "1A", legs=(0, 1), reason="broken")
    client.block(trip, zone="Deck", quantity=2, reason="crew")
    broken, crew = sorted(client.list_blocks(trip), key=lambda it: it.reason)
    assert (broken.seats, broken.legs, crew.zone, crew.quantity) == (("1A",), (0, 1), "Deck", 2)
    client.unblock(trip, broken.block_id)
    assert list(client.list_blocks(trip)) == [crew]


def test_a_manifest_has_the_rows_that_the_command_prints(client, cli, trip):
    client.confirm(client.hold_quantity(trip, "Deck", 2, legs=(1, 2)))
    for buyer in ("=A1", "007", "1E5", "12E", "MAR1", "TRUE", 'Zoë"Z",Jr', "'x", "3-12"):
        client.confirm(client.hold_best(trip, 1, buyer=buyer, reference="o-1"))
    client.hold_best(trip, 1)
    manifest, printed = client.manifest(trip), cli("trip", "manifest", trip, "--csv").stdout
    assert manifest.stops_of(manifest.bookings[-1]) == STOPS[1:]
    assert list(csv.reader(manifest.to_csv().splitlines())) == list(
        csv.reader(printed.splitlines())
    )
    assert len(client.manifest(trip, legs=(0, 1)).bookings) == 9


def test_a_plan_lists_zones_classes_units_and_waiting_parties(client, name):
    table = sg.Layout.parse(
        json.dumps(
            {"name": "T", "zones": [{"name": "Box"}], "rows": [["A", "B"]], "units": [["A", "B"]]}
        )
    )
    client.open_trip(name, table, rules=sg.SaleRules(whole_units=True))
    client.set_class(name, "Saver", zone="Box", limit=1)
    held = client.hold(name, ["A", "B"])
    client.join_waitlist(name, 2, buyer="wim")
    hall = sg.Layout.parse("name: H\nzone: Front\nA B C\nzone: Back\nD E")
    plan = client.preview_update(name, TripUpdate(layout=hall, keep_seats=True))
    [move], [lost], [unit], [party] = plan.moves, plan.classes, plan.units, plan.waitlist
    assert (move.zones, move.new_zones, move.new_legs) == (("Box",), ("Front",), (0, 1))
    assert (lost.old_class.name, lost.new_class, plan.needs_force) == ("Saver", None, True)
    assert (unit.hold.id, unit.needs_force) == (held.id, True)
    assert (party.buyer, party.quantity, party.drop_reason) == ("wim", 2, "")

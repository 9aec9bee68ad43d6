"""Fare classes, selection rules, split seats, bundles and seasons."""

import asyncio
import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from seatgrid import (
    AsyncClient,
    BundleRef,
    Channel,
    Code,
    HoldState,
    InvalidRequestError,
    Layout,
    LayoutError,
    RefusedError,
    SaleRules,
    Season,
    SeatMapView,
    TripUpdate,
    commands,
    new_id,
)
from seatgrid._manifest import read_manifest
from seatgrid.v1.inventory_pb2 import GetHoldResponse


def tables(*units):
    zones = [{"name": "Z"}, {"name": "Y", "seats": ["E"]}]
    layout = {"name": "Diner", "zones": zones, "zone": "Z", "rows": [list("ABCDE")], "units": units}
    return Layout.parse(json.dumps(layout))


def feed_of(client, trip):
    changes = client.read_feed(client.shard_of(trip), max_changes=10_000).changes
    return [change for change in changes if change.trip == trip]


def test_a_class_keeps_the_settings_that_an_update_omits(client, name):
    closes_at = datetime(2100, 1, 1, tzinfo=UTC)
    client.open_trip(name, Layout.grid(2), stops=list("xyz"))
    client.set_class(name, "Saver", limit=2, rank=3, nested=True, closes_at=closes_at)
    client.set_class(name, "Saver", limit=0, legs=(1, 2))
    held = client.hold(name, "1A", legs=(0, 1), fare_class="Saver")
    [saver] = client.get_trip(name, legs=(0, 1)).classes
    assert (saver.limit, saver.leg_limits, saver.rank, saver.nested) == (2, {1: 0}, 3, True)
    assert (saver.closes_at, saver.used, saver.available) == (closes_at, 1, 1)
    *_, updated, change = feed_of(client, name)
    assert updated.definition.classes == (replace(saver, used=0, available=0),)
    assert change.fare_class == held.fare_class == "Saver"

    entry = client.join_waitlist(name, 1, fare_class="Saver")
    assert client.waitlist_status(name, entry.id).fare_class == "Saver"
    client.set_class(name, "Saver", unlimited=True, closes_at=0)
    assert client.waitlist_status(name, entry.id).state is HoldState.HELD
    assert client.join_waitlist(name, 1, cheapest_class=True).fare_class == "Saver"
    [saver] = client.get_trip(name).classes
    assert (saver.limit, saver.closes_at) == (None, None)
    client.set_class(name, "Saver", remove=True)
    assert client.get_trip(name).classes == ()


def test_selection_rules_and_units_survive_an_update_of_another_rule(client, name):
    client.open_trip(name, tables(["A", "B"], ["D", "C"]))
    for change in ({"whole_units": True, "no_single_gaps": True}, {"max_seats_per_hold": 4}):
        client.update_trip(name, TripUpdate(rules=replace(client.get_trip(name).rules, **change)))
    trip, view = client.get_trip(name, seats=True), SeatMapView()
    assert (trip.rules.whole_units, trip.rules.no_single_gaps) == (True, True)
    assert [seat.unit for seat in trip.seats] == [1, 1, 2, 2, 0]
    for change in feed_of(client, name):
        view.apply(change)
    assert view.seats() == trip.seats


@pytest.mark.parametrize(
    ("units", "cause"),
    [
        ([["A"], ["B", "A"]], r'units\[1\]: seat "A" is already in a unit'),
        ([["D", "E"]], '"E" is not in the zone'),
        ([["F"]], "unknown seat"),
        ([[]], "seats in the unit: found 0"),
    ],
)
def test_a_bad_unit_names_its_cause(client, name, units, cause):
    with pytest.raises(LayoutError, match=cause):
        client.open_trip(name, tables(*units))


def test_a_split_hold_is_guarded_and_listed_as_one(client, cli, name):
    client.open_trip(name, Layout.grid(1, "AB"), stops=["Köln", "Bonn", "Mainz"])
    client.hold(name, "1A", legs=(1, 2))
    client.hold(name, "1B", legs=(0, 1))
    with client.guard(commands.hold_best(name, 1, split_seats=True), auto_extend=60) as guard:
        segments = guard.held.segments
    assert [client.get_hold(name, it.id).state for it in segments] == [HoldState.RELEASED] * 2

    booking = client.confirm(client.hold_best(name, 1, split_seats=True))
    assert [it.split_of for it in feed_of(client, name)[-2:]] == [None, booking.id]
    for legs in (None, (0, 1), (1, 2)):
        manifest = client.manifest(name, legs=legs)
        assert [(it.id, it.ride) for it in manifest.bookings] == [(booking.id, (0, 2))]
    assert '"1A; change to 1B at Bonn","",1,"Köln","Mainz"' in manifest.to_csv()
    assert manifest.to_csv() == cli("trip", "manifest", name, "--csv").stdout


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_a_manifest_looks_up_a_split_booking_whose_first_segment_was_not_listed(
    client, endpoint, patient, name, is_cancelled
):
    client.open_trip(name, Layout.grid(1, "AB"), stops=["Köln", "Bonn", "Mainz"])
    client.hold(name, "1A", legs=(1, 2))
    client.hold(name, "1B", legs=(0, 1))
    booking = client.confirm(client.hold_best(name, 1, split_seats=True))
    if is_cancelled:
        client.cancel(booking)

    async def only_a_later_segment():
        yield GetHoldResponse(hold_id=new_id().bytes, split_of=booking.id.bytes)

    async def read():
        async with AsyncClient(endpoint, options=patient) as reader:
            return await read_manifest(reader, name, None, only_a_later_segment())

    expected = [] if is_cancelled else [booking.id]
    assert [it.id for it in asyncio.run(read()).bookings] == expected


def test_a_bundle_that_has_ended_promises_nothing(client, trip):
    other = f"{trip}-back"
    client.open_trip(other, Layout.grid(1))
    hold = commands.hold_bundle([commands.hold(trip, "1A"), commands.hold_best(other, 2)])
    bundle = client.send(hold)
    assert (bundle.replayed, client.send(hold).replayed) == (False, True)
    assert [(it.trip, it.bundle_trip) for it in bundle.parts] == [(trip, other), (other, other)]
    assert feed_of(client, trip)[-1].bundle_trip == other
    with pytest.raises(InvalidRequestError, match="not a valid HoldRef"):
        client.release(bundle)
    payment = commands.begin_bundle_payment(BundleRef(trip, str(hold.id)))
    assert client.send(payment).state is HoldState.PAYING
    assert client.release_bundle(bundle).expires_at is None
    for command in (hold, payment, commands.confirm_bundle(bundle)):
        with pytest.raises(RefusedError) as raised:
            client.send(command)
        assert raised.value.code is Code.HOLD_RELEASED


def test_a_season_counts_and_holds_the_selected_dates(client, name):
    dates = tuple(f"{name}-{day}" for day in range(3))
    for date in dates:
        client.open_trip(date, Layout.grid(1))
    client.set_season(name, dates)
    assert list(client.list_seasons(name)) == [Season(name, dates)]
    ticket = client.hold_season(commands.hold(name, "1A", buyer="ada"), trips=dates[1:])
    assert [(it.trip, it.buyer) for it in ticket.parts] == [(date, "ada") for date in dates[1:]]
    assert client.get_season(name).zones["Standard"].free == 3
    first = client.get_season(name, trips=dates[:1], seats=True)
    assert (first.counted_trips, len(first.free_seats)) == (dates[:1], 4)


@pytest.mark.parametrize(
    ("field", "build"),
    [
        ("parts", lambda: commands.hold_bundle([])),
        ("parts[0]", lambda: commands.hold_bundle([commands.block("trip", "1A")])),
        ("parts[0]", lambda: commands.hold_bundle(["trip"])),
        ("trips", lambda: commands.set_season("opera", "trip")),
        ("trips", lambda: commands.hold_season(commands.hold("opera", "1A"), trips=[])),
        ("limit", lambda: commands.set_class("trip", "Saver", limit=-1)),
        ("opens_at", lambda: commands.set_class("trip", "Saver", opens_at=5)),
        ("bundle", lambda: commands.confirm_bundle(new_id())),
    ],
)
def test_a_bad_argument_is_named(field, build):
    with pytest.raises(InvalidRequestError) as raised:
        build()
    assert raised.value.field == field


def test_classes_change_together_and_count_what_a_seller_can_hold(client, name):
    client.open_trip(name, Layout.grid(2), stops=list("xyz"))
    saver = commands.set_class(name, "Saver", limit=3)
    client.set_classes(name, [saver, commands.set_class(name, "Flex", rank=9, closed=True)])
    client.set_class(name, "Flex", closed=False, legs=(0, 1))
    client.set_channel(name, Channel("agent", ["1A", "1B"]))
    found = client.get_availability(name, channel="agent", fare_class="Saver", seats=True)
    assert (list(found.zones.values()), found.seats) == ([2], ("1A", "1B"))
    assert [(it.available, it.closed_legs) for it in found.classes] == [(2, ()), (0, (1,))]
    client.set_classes(name, [], replace=True)
    assert client.get_trip(name).classes == ()

    held = client.hold(name, ["2A", "2B"])
    client.update_trip(name, TripUpdate(rules=SaleRules(no_single_gaps=True)))
    assert client.swap(held, "2A", "2C", override_rules=True).places.seats == ("2B", "2C")
    client.update_trip(name, TripUpdate(rules=SaleRules(max_seats_per_hold=4)))
    assert client.get_trip(name).rules.no_single_gaps
    client.update_trip(name, TripUpdate(rules=SaleRules(no_single_gaps=False)))
    rules = client.get_trip(name).rules
    assert (rules.max_seats_per_hold, rules.no_single_gaps) == (4, False)

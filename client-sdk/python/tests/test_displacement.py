"""Displaced bookings in results and manifests. The conformance suite covers their commands."""

from dataclasses import replace

import pytest

import seatgrid as sg
from seatgrid import Attribute, Layout, NewBlock, Place, Row, StopPatch, TripUpdate, Zone

STOPS = ["Ash", "Birch", "Cedar", "Dale", "Elm"]
ZONES = [Zone("Standard"), Zone("Deck", 9)]
SEATS = [Place("W", attributes=Attribute.ACCESSIBLE), "1A", "1B"]


@pytest.fixture
def trip(client, name):
    client.open_trip(name, Layout([Row(SEATS)], ZONES), stops=STOPS)
    return name


def test_a_wheelchair_user_is_displaced_rather_than_given_an_ordinary_seat(client, trip):
    booking = client.confirm(client.hold(trip, "W", legs=(1, 3)))
    client.update_trip(trip, TripUpdate(block=NewBlock("W")), displace=True)
    (info,) = client.list_holds(trip, displaced=True)
    assert (info.id, info.displaced, info.party_size, info.ride) == (booking.id, True, 1, (1, 3))
    assert info.sold_ride.groups == (sg.RideGroup("Standard", 1, Attribute.ACCESSIBLE),)
    assert client.get_trip(trip).displaced == sg.DisplacedTotals(bookings=1, passengers=1)
    assert client.transfer(info, "bob").places.sold_ride == info.sold_ride
    assert client.manifest(trip, legs=(2, 4)).bookings[0].id == booking.id
    assert client.manifest(trip, legs=(3, 4)).bookings == ()


def test_a_manifest_describes_rides_as_the_command_does(client, cli, trip):
    def notes_after(**fields):
        client.update_trip(trip, TripUpdate(**fields), displace=True)
        manifest = client.manifest(trip)
        assert manifest.to_csv() == cli("trip", "manifest", trip, "--csv").stdout
        return [manifest.note(it) for it in manifest.bookings]

    party = client.confirm(client.hold(trip, ["1A", "1B"]))
    client.confirm(client.hold(trip, "W", legs=(3, 4)))
    broken = NewBlock(["1A", "W"], legs=(1, 2))
    assert notes_after(block=broken) == ["displaced; no place for 1 from Birch to Cedar", ""]
    assert client.manifest(trip, legs=(1, 2)).bookings[0].id == party.id
    assert notes_after(other_zones={"": "Deck"})[0] == "mixed places; in another zone: Deck"
    unserved, shortened = notes_after(stops=STOPS[1:4])
    assert unserved == "displaced; not served, booked from Dale to Elm"
    assert "shortened, booked from Ash to Elm" in shortened


def test_a_result_sends_no_revision_unasked(client, trip):
    info = client.get_hold(trip, client.hold(trip, "1A").id)
    client.begin_payment(info, if_revision=info.revision)
    client.confirm(info)
    assert client.get_hold(trip, info.id).revision > info.revision


@pytest.mark.parametrize(
    ("update", "field"),
    [
        (TripUpdate(stop_patches=[StopPatch("Ash", index=-1)]), "index"),
        (TripUpdate(stop_patches=[StopPatch("Ash", arrival="8:00")]), "stop_patches[0].arrival"),
        (TripUpdate(stop_patches=["Ash"]), "stop_patches[0]"),
        (TripUpdate(block="1A"), "update.block"),
        (TripUpdate(unblock=["1A"]), "unblock"),
        (TripUpdate(other_zones={"Standard": [1]}), "other_zones['Standard'][0]"),
    ],
)
def test_a_bad_patch_is_named(update, field):
    with pytest.raises(sg.InvalidRequestError) as error:
        sg.commands.update_trip("trip", update)
    assert error.value.field.endswith(field)


def test_a_patch_can_come_with_some_or_all_rules(client, trip):
    patches = [StopPatch("Ash", platform="2")]
    some = sg.SaleRules(max_seats_per_hold=3)
    client.update_trip(trip, TripUpdate(stop_patches=patches, rules=some))
    rules = replace(client.get_trip(trip).rules, max_seats_per_buyer=4)
    client.update_trip(trip, TripUpdate(stop_patches=patches, rules=rules))
    assert (client.get_trip(trip).rules, rules.max_seats_per_hold) == (rules, 3)

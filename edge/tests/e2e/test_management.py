"""Changing trips, sales rules and queries in the inventory API."""

import csv
import io

import pytest

from harness.client import invalid, ok, refused, unique
from harness.shop import ACCESSIBLE, REPLACEMENT, stops
from harness.waiting import from_now, until


def test_update_keeps_bookings(trip):
    booking, sender = trip.book("1A", from_stop=1, to_stop=2), trip.keyed()
    update = {"title": "Delayed", "stops": [{"name": "Depot"}, *stops(25, 26, 27)]}
    update |= {"capacities": {"Floor": 20}, "rules": {"max_seats_per_hold": 3}}
    receipt = ok(sender.post("update", **update))
    assert ok(sender.post("update", **update)) == receipt | {"replayed": True}
    read = ok(trip.get("seats"))
    assert (read["title"], read["version"]) == ("Delayed", receipt["version"])
    assert (read["zones"][2]["totals"]["capacity"], read["rules"]["max_seats_per_hold"]) == (20, 3)
    assert {"seats": ["1A"], "from_stop": 2, "to_stop": 3}.items() <= trip.lookup(booking).items()
    invalid(trip.post("update"))


def test_vehicle_swap(trip):
    pair, first = trip.book("1A", "1B"), trip.book("9A")
    trip.hold(zone="Floor", quantity=1)
    plan = ok(trip.post("update/preview", layout=REPLACEMENT))
    assert (plan["kept"], plan["moved"], plan["unfit"]) == (1, 1, 1)
    unfit, moved = plan["moves"]
    assert unfit["hold"]["hold_id"] == first["hold_id"]
    assert unfit["unfit_reason"]
    swap = {"layout": REPLACEMENT, "if_version": plan["version"]}
    refused(trip.post("update", **swap), 409, "BOOKINGS_AFFECTED")
    receipt = ok(trip.post("update", **swap, force=True))
    assert (receipt["moved"], receipt["ended"]) == (1, 1)
    assert trip.lookup(pair)["seats"] == moved["new_seats"]
    refused(trip.post("update", **swap), 409, "VERSION_MISMATCH")


def test_stream_follows_a_swap_and_ends_with_the_trip(trip):
    with trip.gateway.events(f"{trip.path}/changes") as events:
        next(events)
        version = ok(trip.post("update", layout=REPLACEMENT))["version"]
        assert next(events) == {"event": "reset", "version": version}
        trip.hold("21A")
        assert next(events)["seats"] == ["21A"]
        ok(trip.delete(force=True))
        list(events)


def test_cancelled_trip_stays_readable(trip):
    booking = trip.book("1A")
    assert ok(trip.post("cancel"))["ended"] == 1
    assert ok(trip.get("seats"))["cancelled"]
    refused(trip.command(booking, "confirm"), 410, "BOOKING_CANCELLED")
    refused(trip.post("holds", seats=["1A"]), 403, "SALE_CLOSED")


@pytest.mark.parametrize("archive", [False, True])
def test_removed_trip_can_be_opened_again(sqlite_shop, trip, archive):
    def remove(**fields):
        return trip.post("archive", **fields) if archive else trip.delete(**fields)

    trip.book(zone="Floor", quantity=1)
    old = ok(trip.get("seats"))["incarnation"]
    refused(remove(), 409, "BOOKINGS_AFFECTED")
    assert ok(remove(force=True))["ended"] == 1
    refused(trip.get("seats"), 404, "TRIP_NOT_FOUND")
    seated = {"name": "Hall", "zones": [{"name": "Floor"}], "rows": [{"row": 1, "pattern": "A"}]}
    sqlite_shop.trip(trip_id=trip.id, layout=seated)
    assert trip.hold(zone="Floor", quantity=1)["seats"] == ["1A"]
    with trip.gateway.events(f"{trip.path}/changes", after=1, incarnation=old) as events:
        assert next(events)["event"] == "reset"


def test_channels(trip):
    ok(trip.set_channel("box", seats=["1A", "1B"]))
    ok(trip.set_channel("agent", zone="Floor", quota=8, release_at=from_now(hours=1)))
    refused(trip.post("holds", seats=["1A"]), 409, "WRONG_CHANNEL")
    assert trip.post("holds", zone="Floor", quantity=3).status_code == 409
    assert trip.lookup(trip.hold("1A", channel="box"))["channel"] == "box"
    trip.hold(zone="Floor", quantity=3, channel="agent")
    used = {channel["name"]: channel["used"] for channel in ok(trip.get("seats"))["channels"]}
    assert used == {"box": 1, "agent": 3}
    invalid(trip.set_channel("box"))
    ok(trip.gateway.delete(f"{trip.path}/channels/box"))
    trip.hold("1B")


def test_entitlements(sqlite_shop):
    trip = sqlite_shop.trip(layout=ACCESSIBLE, rules={"entitlements": ["accessible"]})
    assert ok(trip.get("seats"))["rules"]["entitlements"] == ["accessible"]
    refused(trip.post("holds", seats=["2A"]), 403, "NOT_ENTITLED")
    invalid(trip.post("holds", seats=["2A"], entitlements=["vip"]))
    booking = trip.book("2A", entitlements=["accessible"])
    assert trip.lookup(booking)["entitlements"] == ["accessible"]
    refused(trip.command(booking, "transfer", buyer_id="buyer-2"), 403, "NOT_ENTITLED")
    ok(trip.command(booking, "transfer", buyer_id="buyer-2", entitlements=["accessible"]))


def test_stops_close_at_departure(sqlite_shop):
    sqlite_shop.trip(stops=stops(-1, 1, 2)).hold("1A")
    rules = {"close_at_departure": True, "close_offset_ms": -7_200_000}
    trip = sqlite_shop.trip(stops=stops(1, 3, 4), rules=rules)
    refused(trip.post("holds", seats=["1A"]), 403, "SALE_CLOSED")
    trip.hold("1A", from_stop=1, to_stop=2)


def test_transfer_after_the_sale(trip):
    booking, sender = trip.book("1A", buyer_id="buyer-1"), trip.keyed()
    ok(trip.post("sale", action="close"))
    fence = ok(sender.command(booking, "transfer", buyer_id="buyer-2"))["fence"]
    assert {"buyer_id": "buyer-2", "fence": fence}.items() <= trip.lookup(booking).items()
    ok(trip.command(booking, "transfer", buyer_id="buyer-3"))
    refused(sender.command(booking, "transfer", buyer_id="buyer-2"), 409, "SUPERSEDED")


def test_hold_lists(sqlite_shop):
    prefix = unique("line")
    trip, other = (sqlite_shop.trip(trip_id=f"{prefix}/{n}") for n in (1, 2))
    trip.book("1A", buyer_id="buyer-1", from_stop=0, to_stop=1)
    trip.hold("1B", reference="order-2")
    ok(trip.command(trip.hold("1C"), "release"))
    other.hold("1D", buyer_id="buyer-1")

    def seats(path=f"{trip.path}/holds", **query):
        page = ok(trip.gateway.get(path, limit=1, **query))
        token = page["next_page_token"]
        rest = seats(path, **query | {"page_token": token}) if token else []
        return sorted([hold["seats"][0] for hold in page["holds"]] + rest)

    assert seats() == ["1A", "1B"]
    assert seats(reference="order-2") == seats(from_stop=1, to_stop=2) == ["1B"]
    assert seats(state="confirmed,released") == ["1A", "1C"]
    assert seats("holds", trip_prefix=prefix, buyer_id="buyer-1") == ["1A", "1D"]
    invalid(trip.get("holds", state="sold"))


def test_manifest(trip):
    trip.book("1A", buyer_id="=1+1", reference='a,"é"', from_stop=1, to_stop=2)
    trip.book(zone="Floor", quantity=2, buyer_id="buyer-2", reference="007")
    trip.hold("2A")
    bookings = ok(trip.get("manifest"))["bookings"]
    origins = {booking["buyer_id"]: booking["origin"] for booking in bookings}
    assert origins == {"=1+1": "Riverside", "buyer-2": "Central"}
    assert len(ok(trip.get("manifest", from_stop=0, to_stop=1))["bookings"]) == 1
    response = trip.get("manifest.csv")
    assert response.headers["Content-Type"] == "text/csv; charset=utf-8"
    standing, seated = csv.DictReader(io.StringIO(response.content.decode("utf-8-sig")))
    assert (standing["quantity"], standing["reference"]) == ("2", "'007")
    assert (seated["seats"], seated["buyer_id"], seated["reference"]) == ("1A", "'=1+1", 'a,"é"')


def test_seat_map_as_of(trip):
    hold, moment = trip.hold("1A"), from_now(seconds=1)
    until(lambda: from_now(seconds=-0.2) >= moment)
    ok(trip.command(hold, "release"))
    assert trip.taken(as_of=moment) == {"1A": "held"}
    assert ok(trip.gateway.get(trip.path, as_of=moment))["totals"]["held"] == 1
    assert trip.taken() == {}

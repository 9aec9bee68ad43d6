"""Waitlists in the inventory API."""

from harness.client import invalid, ok, refused
from harness.shop import Shop

PARTY = {"quantity": 2, "zone": "First"}


def test_parties_get_freed_places_in_order(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    taken = trip.hold("9A", "9B")
    ann, bob = (
        ok(trip.post("waitlist", **PARTY, buyer_id=it, prefer=["window"]), 201)
        for it in ("ann", "bob")
    )
    assert [ann["queue_position"], bob["queue_position"]] == [1, 2]
    page = ok(trip.get("waitlist", limit=1))
    assert (page["length"], page["entries"][0]["hold_id"]) == (2, ann["hold_id"])
    [entry] = ok(trip.get("waitlist", page_token=page["next_page_token"]))["entries"]
    assert (entry["buyer_id"], entry["prefer"], entry["to_stop"]) == ("bob", ["window"], 2)
    assert ok(trip.get("waitlist", buyer_id="bob"))["entries"] == [entry]
    assert ok(trip.get(f"waitlist/{bob['hold_id']}")) == {"waiting": entry, "offer": None}

    ok(trip.command(taken, "release"))
    assert ok(trip.get(f"waitlist/{ann['hold_id']}"))["offer"]["seats"] == ["9A", "9B"]
    assert ok(trip.post(f"waitlist/{ann['hold_id']}/leave"))["released"]
    ok(trip.command(bob, "confirm"))
    refused(trip.post(f"waitlist/{bob['hold_id']}/leave"), 409, "HOLD_CONFIRMED")
    assert ok(trip.get(f"waitlist/{bob['hold_id']}"))["offer"]["state"] == "confirmed"


def test_a_retry_joins_once_and_reports_that_the_party_has_left(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    offer = ok(trip.post("waitlist", **PARTY), 201)
    assert (offer["state"], offer["places"]["seats"]) == ("held", ["9A", "9B"])
    assert "queue_position" not in offer
    join, leave = trip.keyed(), trip.keyed()
    entry = ok(join.post("waitlist", **PARTY), 201)
    assert ok(join.post("waitlist", **PARTY), 201) == entry | {"replayed": True}
    assert join.post("waitlist", quantity=1).status_code == 422
    path = f"waitlist/{entry['hold_id']}"
    for replayed in (False, True):
        assert ok(leave.post(f"{path}/leave")) == {"replayed": replayed, "released": False}
    refused(join.post("waitlist", **PARTY), 410, "HOLD_LOST")
    assert trip.get(path).status_code == 404


def test_bad_requests_join_nothing(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    for fields in ({"seats": ["1A"]}, {"require": ["sofa"]}, {"from_stop": 1}):
        invalid(trip.post("waitlist", **PARTY, **fields))
    invalid(trip.get("waitlist", limit=0))
    assert ok(trip.get("waitlist"))["length"] == 0

"""Fare classes, selection rules, split seats, bundles and seasons."""

from harness.observer import id_bytes, new_id


def test_a_full_class_names_the_next_and_reopens(client, observer, trip):
    client.set_class(trip=trip, name="Saver", limit=1, nested=True)
    client.set_class(trip=trip, name="Flex", limit=2, nested=True)
    saver = client.hold(trip=trip, seats=["1A"], cheapest_class=True)
    assert saver.fare_class == observer.get_hold(trip, saver.hold_id).fare_class == "Saver"
    refusal = client.error("hold_best", trip=trip, quantity=1, fare_class="Saver")
    assert (refusal.kind, refusal.code, refusal.next_class) == ("refused", "CLASS_CLOSED", "Flex")
    flex = client.hold_quantity(trip=trip, zone="Standing", quantity=1, cheapest_class=True)
    assert client.get_hold(trip=trip, hold_id=flex.hold_id).fare_class == "Flex"
    client.release(trip=trip, hold_id=saver.hold_id)
    assert client.get_trip(trip=trip).classes["Saver"] == 1
    client.set_class(trip=trip, name="Saver", limit=0)
    assert client.get_trip(trip=trip).classes["Saver"] == 0
    assert client.error("hold", trip=trip, seats=["2A"], fare_class="Free").code == "UNKNOWN_CLASS"


def test_a_selection_rule_offers_a_valid_choice(client, observer, unique):
    rows, rules = [["T1", "T2"], list("ABCD")], {"whole_units": True, "no_single_gaps": True}
    client.open_trip(trip=unique, rows=rows, units=rows[:1], **rules)
    refusal = client.error("hold", trip=unique, seats=["T1"])
    assert (refusal.code, refusal.alternatives) == ("SELECTION_RULE", ["T1", "T2"])
    refusal = client.error("hold", trip=unique, seats=["B", "C"])
    assert refusal.code == "SELECTION_RULE"
    client.hold(trip=unique, seats=refusal.alternatives)
    client.hold(trip=unique, seats=["T1"], override_rules=True)
    assert observer.taken(unique).keys() == {"T1", *refusal.alternatives}


def test_a_split_hold_is_one_booking(client, observer, unique):
    client.open_trip(trip=unique, rows=[["A", "B"]], stops=["x", "y", "z"])
    client.hold(trip=unique, seats=["A"], legs=[1, 2])
    client.hold(trip=unique, seats=["B"], legs=[0, 1])
    request = {"trip": unique, "quantity": 1, "split_seats": True, "hold_id": new_id()}
    segments = [{"seats": ["A"], "legs": [0, 1]}, {"seats": ["B"], "legs": [1, 2]}]
    # The second hold is a replay.
    for _ in range(2):
        assert client.hold_best(**request).segments == segments
    hold = {"trip": unique, "hold_id": request["hold_id"]}
    client.confirm(**hold)
    assert client.get_hold(**hold).segments == segments
    assert observer.taken(unique) == {"A": "SOLD", "B": "SOLD"}
    assert client.error("cancel", **hold, seats=["A"]).code == "NOT_SUPPORTED"


def test_a_bundle_takes_all_its_trips_or_none(client, connect_with, drivers, observer, trips):
    observer.hold(trips[1], "2A")
    refusal = client.error("hold_bundle", trips=trips, seats=["2A"])
    assert (refusal.code, refusal.trip, refusal.blocking) == ("SEAT_TAKEN", trips[1], ["2A"])

    request = {"trips": trips, "seats": ["1A"], "bundle_id": new_id()}
    held = client.hold_bundle(**request)
    assert (held.state, held.parts) == ("HELD", {trip: ["1A"] for trip in trips})
    for other in drivers.values():
        assert connect_with(other).hold_bundle(**request) == held
    bundle = {"trip": trips[0], "bundle_id": held.bundle_id}
    assert client.extend_bundle(**bundle, ttl_ms=900_000).expires_at_ms > held.expires_at_ms
    assert client.confirm_bundle(**bundle).state == "CONFIRMED"
    sold = {"1A": "SOLD"}
    assert [observer.taken(trip) for trip in trips] == [sold, sold | {"2A": "HELD"}, sold]
    assert client.error("release_bundle", **bundle).code == "HOLD_CONFIRMED"
    client.cancel_bundle(**bundle)
    assert client.get_bundle(**bundle).state == "CANCELLED"
    replay = client.error("hold_bundle", **request)
    assert (replay.code, replay.superseded) == ("HOLD_CANCELLED", True)


def test_a_season_ticket_has_a_seat_that_is_free_on_every_date(client, observer, unique):
    dates = [observer.open_trip(f"{unique}-{day}", rows=1) for day in (1, 2)]
    observer.hold(dates[0], "1A", "1B")
    observer.hold(dates[1], "1D")
    client.set_season(season=unique, trips=dates)
    assert client.list_seasons(prefix=unique).seasons == [unique]
    season = client.get_season(season=unique)
    assert (season.trips, season.free_seats) == (dates, ["1C"])
    ticket = client.hold_season(season=unique, quantity=1)
    assert ticket.parts == {date: ["1C"] for date in dates}
    client.confirm_bundle(trip=dates[0], bundle_id=ticket.bundle_id)
    observer.call("Inventory/Cancel", trip_id=dates[0], hold_id=id_bytes(ticket.bundle_id))
    assert client.error("hold_season", season=unique, seats=["1C"]).trip == dates[1]
    client.delete_season(season=unique)
    assert client.error("get_season", season=unique).code == "UNKNOWN_SEASON"


def test_a_new_date_serves_the_holders_and_lists_the_others(client, observer, unique):
    first, new = (observer.open_trip(f"{unique}-{day}", rows=1) for day in (1, 2))
    client.set_season(season=unique, trips=[first])
    for seat in ("1A", "1B"):
        ticket = client.hold_season(season=unique, seats=[seat])
        client.confirm_bundle(trip=first, bundle_id=ticket.bundle_id)
    observer.hold(new, "1B")
    added = client.extend_season(season=unique, trip=new)
    assert (added.served, added.unserved) == (1, ["SEAT_TAKEN"])
    assert observer.taken(new) == {"1A": "SOLD", "1B": "HELD"}

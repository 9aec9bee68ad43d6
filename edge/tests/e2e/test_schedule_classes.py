"""Fare classes that a schedule gives to each of its trips."""

from harness.client import invalid, ok
from harness.fleet import Fleet
from harness.waiting import until_equal

SAVER = {"name": "saver", "amount": 499, "limit": 2, "zone": "Standard"}


def test_trips_take_what_has_changed_in_the_classes_of_their_schedule(shop):
    owner = shop.org().owner
    fleet = Fleet(owner)
    body = fleet.schedule_body(classes=[SAVER])
    schedule = fleet.schedule(body)
    shows = fleet.trips()

    def classes(show):
        listed = ok(owner.get(f"operator/seat-maps/{show['id']}/classes"))
        return [(it["amount"], it["limit"], it["zone"]) for it in listed if it["name"] != "regular"]

    def min_price():
        return ok(shop.public.get(f"shows/{shows[0]['id']}"))["min_price"]

    assert [classes(show) for show in shows] == [[(499, 2, "Standard")]] * 3
    until_equal(min_price, 499)
    assert ok(shop.user().reserve(shows[0], "1A", "1B"), 201)["amount"] == 998
    until_equal(min_price, shows[0]["min_price"])
    assert ok(shop.user().reserve(shows[0], "2A"), 201)["amount"] > 499

    path = f"operator/seat-maps/{shows[1]['id']}/classes/saver"
    ok(owner.put(path, limit=5, zone="Standard"))
    fleet.edit(schedule, body | {"classes": [SAVER | {"amount": 599}]})
    assert [classes(show) for show in shows[:2]] == [[(599, 2, "Standard")], [(599, 5, "Standard")]]
    del body["classes"]
    assert fleet.edit(schedule, body)["classes"] == [SAVER | {"amount": 599}]
    ok(owner.post(f"catalog/trips/{shows[1]['id']}/follow", aspects=["prices"]))
    assert classes(shows[1]) == [(599, 2, "Standard")]

    fleet.edit(schedule, body | {"classes": [SAVER | {"zone": None}]})
    assert [classes(show) for show in shows] == [[(499, 2, None)]] * 3
    for bad, field in (
        ([SAVER, SAVER], "classes[1].name"),
        ([SAVER | {"zone": "Roof"}], "classes[0].zone"),
        ([SAVER | {"name": "regular"}], "classes[0].name"),
    ):
        assert invalid(owner.post("operator/schedules", **body, classes=bad))["field"] == field
    fleet.edit(schedule, body | {"classes": []})
    assert [classes(show) for show in shows] == [[]] * 3


def test_a_ride_uses_no_class_that_gives_it_no_discount(shop):
    owner = shop.org().owner
    show = Fleet(owner).trip(prices=[{"amount": 0, "per_leg": 600}])
    ok(owner.put(f"operator/seat-maps/{show['id']}/classes/saver", amount=999, limit=1))
    short = {"from_stop": 0, "to_stop": 1}
    assert "classes" not in ok(shop.public.get(f"shows/{show['id']}/fares", **short))[0]
    assert ok(shop.user().reserve(show, "1A", **short), 201)["amount"] == 600
    assert ok(shop.user().reserve(show, "1B"), 201)["amount"] == 999


def test_a_ride_with_a_seat_change_is_quoted_in_the_class_that_it_gets(shop):
    owner = shop.org().owner
    fleet = Fleet(owner)
    layout = {"name": "Taxi", "zones": [{"name": "Standard"}]}
    layout["rows"] = [{"row": 1, "pattern": "AB", "zone": "Standard"}]
    show = fleet.trip(bus_id=fleet.bus(layout)["id"], prices=[{"amount": 0, "per_leg": 750}])
    ok(shop.user().reserve(show, "1A", from_stop=1, to_stop=2), 201)
    ok(shop.user().reserve(show, "1B", from_stop=0, to_stop=1), 201)
    ok(owner.put(f"operator/seat-maps/{show['id']}/classes/saver", amount=999, limit=2))

    def quote():
        [fares] = ok(shop.public.get(f"shows/{show['id']}/fares"))
        lowest = ok(shop.public.get(f"shows/{show['id']}"))["min_price"]
        return fares["available"], fares["prices"]["adult"], lowest

    until_equal(quote, (0, 999, 999))
    request = {"show_id": show["id"], "quantity": 1, "split_seats": True}
    assert ok(shop.user().post("bookings/reserve", **request), 201)["amount"] == 999


def test_a_price_that_the_provider_cannot_charge_is_named_by_its_row(shop):
    fleet = Fleet(shop.org().owner)
    body = fleet.schedule_body(prices=[{"amount": 900}])
    for change, field in (
        ({"prices": [{"amount": 900}, {"zone": "Standard", "amount": 1}]}, "prices[1]"),
        ({"classes": [SAVER | {"amount": 1}]}, "classes[0].amount"),
    ):
        assert invalid(fleet.staff.post("operator/schedules", **body | change))["field"] == field

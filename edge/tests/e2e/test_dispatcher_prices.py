"""A dispatcher plans and changes trips at the prices that others have set."""

from functools import partial

import pytest

from harness.client import invalid, ok, refused, unique
from harness.fleet import Fleet, archive, day, feed
from harness.shop import LAYOUT, PRICES, REPLACEMENT, performance

FREE = [{"amount": 0}]
FREE_FLOOR = [{"amount": 1000}, {"zone": "Floor", "amount": 0}]
DEARER = [{"amount": 9900}]


def needs_pricing(response, field="prices"):
    assert refused(response, 403, "FORBIDDEN") == {"field": field, "permission": "pricing"}


def coach(*zones):
    """A layout with four standing places in each zone."""
    return {"name": "Coach", "zones": [{"name": zone, "capacity": 4} for zone in zones]}


@pytest.fixture
def org(sqlite_shop):
    return sqlite_shop.org()


@pytest.fixture
def fleet(org):
    return Fleet(org.owner)


@pytest.fixture
def dispatcher(org):
    return org.staff("dispatcher")


def test_a_new_trip_or_schedule_takes_the_prices_of_its_route(fleet, dispatcher):
    route = fleet.route()["id"]
    ride = {"route_id": route, "bus_id": fleet.bus()["id"], "departure": "08:00", "prices": PRICES}
    requests = [
        partial(dispatcher.post, "catalog/trips", **ride, date=day(5)),
        partial(dispatcher.post, "operator/schedules", **fleet.schedule_body(**ride)),
    ]
    fleet.trip()
    for request in requests:
        needs_pricing(request())
    priced = fleet.trip(route_id=route)
    assert [it["id"] for it in Fleet(dispatcher).trips(route_id=route)] == [priced["id"]]
    needs_pricing(requests[1](classes=[{"name": "saver", "amount": 500, "limit": 2}]), "classes")
    for request in requests:
        for other in ({"prices": FREE}, {"prices": DEARER}, {"currency": "USD"}):
            needs_pricing(request(**other))
        assert ok(request(), 201)["prices"] == priced["prices"]


def test_naming_a_zone_does_not_take_it_off_the_fare_table(fleet, dispatcher):
    priced = fleet.trip(prices=[{"amount": 1000}])
    named = [{"amount": 1000}, {"zone": "First", "amount": 1000}]
    assert Fleet(dispatcher).trip(route_id=priced["route_id"], prices=named)["prices"] == [
        {"zone": None, "amount": 1000, "per_leg": 0}
    ]


def test_a_new_show_takes_the_prices_of_its_event(org, dispatcher):
    event = ok(dispatcher.post("catalog/events", slug=unique("play"), name="Play"), 201)
    path, show = f"catalog/events/{event['slug']}/shows", performance(layout=LAYOUT)
    needs_pricing(dispatcher.post(path, **show))
    ok(org.owner.post(path, **show), 201)
    needs_pricing(dispatcher.post(path, **show | {"prices": FREE}))
    ok(dispatcher.post(path, **show), 201)


def test_an_edit_keeps_the_prices(org, fleet, dispatcher):
    saver = {"name": "saver", "amount": 500, "limit": 2}
    body = fleet.schedule_body(classes=[saver], last_day=day(2))
    schedule = fleet.schedule(body)
    edit = partial(dispatcher.put, f"operator/schedules/{schedule['id']}", **body)
    needs_pricing(edit(prices=DEARER))
    needs_pricing(edit(classes=[saver | {"limit": 3}]), "classes")
    needs_pricing(edit(classes=[]), "classes")
    assert Fleet(dispatcher).edit(schedule, body | {"departure": "09:00"})["departure"] == "09:00"

    path = f"catalog/trips/{fleet.trips()[0]['id']}"
    needs_pricing(dispatcher.put(path, prices=DEARER))
    needs_pricing(dispatcher.put(path, use_fare_table=False))
    ok(dispatcher.put(path, title="Relief coach"))
    ok(org.owner.put(path, prices=DEARER))
    needs_pricing(dispatcher.post(f"{path}/follow", aspects=["prices"]), "aspects")
    assert ok(dispatcher.post(f"{path}/follow", aspects=["title"]))["min_price"] == 9900


def test_a_schedule_moves_only_to_a_route_that_has_its_prices(org, fleet, dispatcher):
    body = fleet.schedule_body(prices=FREE, last_day=day(2))
    ok(org.owner.put(f"operator/routes/{body['route_id']}/fares", fares=[]))
    path = f"operator/schedules/{fleet.schedule(body)['id']}"
    moved = body | {"route_id": fleet.route()["id"]}
    needs_pricing(dispatcher.put(path, **moved))
    # Its price of 0 has stood for the fares of a table.
    assert invalid(org.owner.put(path, **moved))["field"] == "route_id"


def test_a_swap_leaves_a_zone_without_a_price_off_sale(fleet, dispatcher):
    standard = {"zone": "Standard", "amount": 1500}
    trip = fleet.trip(bus_id=fleet.bus(coach("Standard"))["id"], prices=[standard])
    larger = fleet.bus(coach("Standard", "First"))["id"]
    swap = partial(dispatcher.post, f"catalog/trips/{trip['id']}/vehicle", bus_id=larger)
    first = {"zone": "First", "amount": 100}
    needs_pricing(swap(prices=[standard, first]))
    needs_pricing(swap(prices=[standard | {"amount": 1400}, first | {"for_sale": False}]))
    swapped = ok(swap(prices=[standard, first | {"for_sale": False}]))
    assert (swapped["state"], swapped["min_price"]) == ("on_sale", 1500)
    assert swapped["use_fare_table"]
    needs_pricing(swap(prices=[standard, first | {"amount": 0}]))


def test_a_swap_keeps_a_free_zone_but_frees_no_other(fleet, dispatcher):
    path = f"catalog/trips/{fleet.trip(prices=FREE_FLOOR)['id']}/vehicle"
    swap = partial(dispatcher.post, path, bus_id=fleet.bus(REPLACEMENT)["id"])
    needs_pricing(swap(prices=[*FREE_FLOOR, {"zone": "Panorama", "amount": 0}]))
    ok(swap(prices=FREE_FLOOR))

    trip = fleet.trip(bus_id=fleet.bus(coach("Standard", "Floor"))["id"], prices=FREE_FLOOR)
    merge = {"bus_id": fleet.bus(coach("Floor"))["id"], "zone_mapping": {"Standard": "Floor"}}
    needs_pricing(dispatcher.post(f"catalog/trips/{trip['id']}/vehicle", **merge))


def test_an_import_keeps_the_prices_of_its_timetable(fleet, dispatcher):
    own = Fleet(dispatcher)
    upload = partial(own.upload, archive(feed({"t": [("Aach", "08:00"), ("Bern", "09:00")]})))
    bus = fleet.bus()["id"]
    settings = {"bus_id": bus, "from": day(2), "days": 1, "prices": PRICES}
    first = ok(upload(), 201)
    needs_pricing(dispatcher.post(f"operator/imports/{first['id']}/preview", **settings))
    fleet.preview(first, **settings)
    own.apply(first)

    second = ok(upload(), 201)
    rule = {"routes": ["7"], "bus_id": bus, "prices": FREE}
    for other in ({"prices": DEARER}, {"currency": "USD"}, {"fleet": [rule]}):
        path = f"operator/imports/{second['id']}/preview"
        needs_pricing(dispatcher.post(path, **settings | other))
    assert own.preview(second, **settings | {"days": 2})["counts"]["new"] == 1

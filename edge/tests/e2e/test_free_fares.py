"""Making tickets free needs the permission `pricing`, which a dispatcher lacks."""

from functools import partial

from harness.client import invalid, ok, refused, unique
from harness.fleet import Fleet, archive, day, feed
from harness.season import PRICES as SEASON_PRICES
from harness.season import season_request, weekly_shows
from harness.shop import LAYOUT, PRICES, REPLACEMENT, performance

FREE = [{"amount": 0}]
FREE_FLOOR = [{"amount": 1000}, {"zone": "Floor", "amount": 0}]


def needs_pricing(response, field="prices"):
    assert refused(response, 403, "FORBIDDEN")["field"] == field


def members(shop):
    org = shop.org()
    return org, org.owner, org.staff("dispatcher")


def test_a_dispatcher_keeps_a_free_class_but_adds_no_free_place(sqlite_shop):
    _, owner, dispatcher = members(sqlite_shop)
    fleet = Fleet(dispatcher)
    path = f"operator/seat-maps/{fleet.trip()['id']}/classes/guests"
    needs_pricing(dispatcher.put(path, amount=0, limit=2), "amount")
    ok(dispatcher.put(path, amount=500, limit=2))
    needs_pricing(dispatcher.put(path, amount=0), "amount")
    ok(owner.put(path, amount=0))
    ok(dispatcher.put(path, amount=0, limit=2))
    needs_pricing(dispatcher.put(path, limit=3), "amount")
    needs_pricing(dispatcher.put(path, limit=1, zone="First"), "amount")
    ok(dispatcher.put(path, limit=1))

    guests = {"name": "guests", "amount": 0, "limit": 2}
    body = fleet.schedule_body(classes=[guests])
    needs_pricing(dispatcher.post("operator/schedules", **body), "classes")
    schedule = Fleet(owner).schedule(body)
    fleet.edit(schedule, body | {"departure": "09:00"})
    more = body | {"classes": [guests | {"limit": 3}]}
    needs_pricing(dispatcher.put(f"operator/schedules/{schedule['id']}", **more), "classes")


def test_a_dispatcher_publishes_what_is_free_in_every_zone_or_in_none(sqlite_shop):
    org, owner, dispatcher = members(sqlite_shop)
    fleet = Fleet(dispatcher)
    ride = {"route_id": fleet.route()["id"], "bus_id": fleet.bus()["id"], "departure": "08:00"}
    event = ok(dispatcher.post("catalog/events", slug=unique("play"), name="Play"), 201)
    for path, body in [
        ("catalog/trips", ride | {"date": day(5)}),
        ("operator/schedules", fleet.schedule_body(**ride)),
        (f"catalog/events/{event['slug']}/shows", performance(layout=LAYOUT)),
    ]:
        needs_pricing(dispatcher.post(path, **body | {"prices": FREE_FLOOR}))
        ok(dispatcher.post(path, **body | {"prices": FREE}), 201)

    upload = partial(fleet.upload, archive(feed({"t": [("Aach", "08:00"), ("Bern", "09:00")]})))
    first = ok(upload(), 201)
    settings = {"bus_id": ride["bus_id"], "from": day(2), "days": 1, "prices": FREE_FLOOR}
    needs_pricing(dispatcher.post(f"operator/imports/{first['id']}/preview", **settings))
    Fleet(owner).preview(first, **settings)
    fleet.preview(ok(upload(), 201), **settings)

    prices = [*SEASON_PRICES[:2], {"zone": "Floor", "amount": 0}]
    season = season_request(weekly_shows(org, 2), prices=prices)
    needs_pricing(dispatcher.post("catalog/seasons", **season))
    ok(owner.post("catalog/seasons", **season), 201)


def test_a_dispatcher_keeps_a_free_zone_but_frees_no_other(sqlite_shop):
    _, owner, dispatcher = members(sqlite_shop)
    fleet = Fleet(dispatcher)
    trip, body = f"catalog/trips/{fleet.trip()['id']}", fleet.schedule_body()
    schedule = f"operator/schedules/{fleet.schedule(body)['id']}"
    for path, fields in [(trip, {}), (schedule, body)]:
        for prices in (FREE, FREE_FLOOR):
            needs_pricing(dispatcher.put(path, **fields | {"prices": prices}))
        ok(owner.put(path, **fields | {"prices": FREE_FLOOR}))
        ok(dispatcher.put(path, **fields | {"prices": [{"amount": 1200}, FREE_FLOOR[1]]}))

    swap = partial(dispatcher.post, f"{trip}/vehicle", bus_id=fleet.bus(REPLACEMENT)["id"])
    needs_pricing(swap(prices=[*FREE_FLOOR, {"zone": "Panorama", "amount": 0}]))
    ok(swap(prices=FREE_FLOOR))


def test_a_dispatcher_makes_no_ride_free_through_a_fare_table(sqlite_shop):
    _, owner, dispatcher = members(sqlite_shop)
    fleet = Fleet(dispatcher)
    route = fleet.route()
    path, stops = f"operator/routes/{route['id']}/fares", [stop["id"] for stop in route["stops"]]
    free = {"from": stops[0], "to": stops[1], "amount": 0}
    first = free | {"zone": "First", "amount": 500}
    through = {"from": stops[0], "to": stops[2], "amount": 1500}
    trip = f"catalog/trips/{fleet.trip(route_id=route['id'], prices=FREE)['id']}"
    needs_pricing(dispatcher.put(path, fares=[free]), "fares")
    file = b"From,To,Fare\nCentral,Coast,0"
    needs_pricing(dispatcher.request("POST", f"{path}.csv", content=file), "fares")
    ok(owner.put(path, fares=[free, first, through]))
    ok(dispatcher.put(path, fares=[free, first, through | {"amount": 1600}]))
    needs_pricing(dispatcher.put(path, fares=[free, through]), "fares")

    # A ride that leaves the table is off sale, not free.
    ok(dispatcher.put(path, fares=[free, first]))
    assert ok(dispatcher.get(trip))["min_price"] is None
    needs_pricing(dispatcher.put(trip, use_fare_table=False))
    ok(dispatcher.put(trip, prices=PRICES))
    body = fleet.schedule_body(route_id=route["id"], prices=FREE)
    schedule = f"operator/schedules/{fleet.schedule(body)['id']}"
    moved = body | {"route_id": fleet.route()["id"]}
    assert invalid(owner.put(schedule, **moved))["field"] == "route_id"
    ok(owner.put(f"operator/routes/{moved['route_id']}/fares", fares=[]))
    needs_pricing(dispatcher.put(schedule, **moved), "route_id")

"""Search between two stops, and station autocomplete."""

import itertools
import random
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from harness.client import invalid, ok, refused, unique
from harness.fleet import BERLIN, Fleet, day, feed
from harness.shop import Shop
from harness.waiting import until, until_equal

ZONES = {"Dover": "Europe/London", "Faro": "Europe/Lisbon"}
STATIONS = ["Aach", "Bern", "Celle", "Dover", "Eger", "Faro"]


def search(client, origin, destination, date=None, **query):
    query |= {"from": origin, "to": destination, "date": date or day(2)}
    return client.get("/v1/search", **{"per_page": 100} | query)


def found(client, origin, destination, **query):
    """Empty while a station is unknown."""
    response = search(client, origin, destination, **query)
    return [] if response.status_code == 404 else ok(response)


def suggestions(client, q):
    return [station["name"] for station in ok(client.get("search/stations", q=q))]


def random_trips():
    rng, trips = random.Random(7), {}
    for number in range(14):
        minute, calls = rng.randrange(0, 24 * 60, 5), []
        for stop in rng.sample(STATIONS, rng.randint(2, 4)):
            calls.append((stop, f"{minute // 60}:{minute % 60:02}"))
            minute += rng.randrange(20, 200, 5)
        trips[f"t{number}"] = calls
    return trips


def all_rides(trips, days):
    """(origin, destination, departure, arrival, trip) for each pair of stops of each trip."""
    for date, (trip, calls) in itertools.product(days, trips.items()):
        noon = datetime.fromisoformat(f"{date}T12:00").replace(tzinfo=BERLIN)
        start = noon.timestamp() - 12 * 3600
        times = [(stop, start + int(t[:-3]) * 3600 + int(t[-2:]) * 60) for stop, t in calls]
        for (origin, leaves), (destination, arrives) in itertools.combinations(times, 2):
            yield origin, destination, leaves, arrives, f"{trip}@{date}"


def local(stop, instant):
    return datetime.fromtimestamp(instant, ZoneInfo(ZONES.get(stop, "Europe/Berlin"))).isoformat()


def brute_force(rides, origin, destination, date):
    """The direct rides, and the times of the connections that nothing beats."""
    first = [r for r in rides if r[0] == origin and local(origin, r[2]).startswith(date)]
    direct = [ride for ride in first if ride[1] == destination]
    through = [ride for ride in rides if ride[:2] == (origin, destination)]
    changes = {
        (a[2], b[3])
        for a in first
        for b in rides
        if (b[0], b[1]) == (a[1], destination)
        and 600 <= b[2] - a[3] <= 6 * 3600
        and a[4] != b[4]
        and not any(r[4] == a[4] and r[3] < a[3] for r in direct)
        and not any(r[4] == b[4] and r[2] >= b[2] for r in through)
    }

    def beaten(one):
        others = (changes - {one}) | {ride[2:4] for ride in direct}
        return any(other[0] >= one[0] and other[1] <= one[1] for other in others)

    return direct, sorted(one for one in changes if not beaten(one))


def test_search_agrees_with_brute_force(new_shop):
    shop, trips, days = new_shop(), random_trips(), [day(n) for n in (2, 3, 4)]
    Fleet(shop.org().owner).import_feed(feed(trips, ZONES), days=3)
    rides, compared = list(all_rides(trips, days)), [0, 0]
    until(lambda: len(suggestions(shop.public, "")) == len(STATIONS))
    for origin, destination in itertools.permutations(STATIONS, 2):
        direct, changes = brute_force(rides, origin, destination, day(3))
        results = ok(search(shop.public, origin, destination, day(3), max_changes=1))
        parts = [result["parts"][0] for result in results if len(result["parts"]) == 1]
        assert sorted(
            (part["from"]["local_time"], part["to"]["local_time"], part["trip_id"].split("/")[-1])
            for part in parts
        ) == sorted((local(origin, r[2]), local(destination, r[3]), r[4]) for r in direct)
        assert [
            tuple(
                datetime.fromisoformat(it[end]).timestamp() for end in ("departs_at", "arrives_at")
            )
            for it in results
            if len(it["parts"]) == 2
        ] == changes, (origin, destination)
        compared = [compared[0] + len(direct), compared[1] + len(changes)]
    assert min(compared) >= 10


@pytest.fixture
def line(shop):
    """Three stations of its own, and an organisation that serves them."""
    names = [unique(name) for name in ("Central", "Riverside", "Coast")]
    fleet = Fleet(shop.org().owner)
    route = fleet.route([{"name": name, "minutes": 60 * n} for n, name in enumerate(names)])
    return fleet, names, {"route_id": route["id"], "bus_id": fleet.bus()["id"]}


def test_seats_and_prices_are_those_of_the_legs(shop, line):
    fleet, (central, riverside, coast), ids = line
    trip = fleet.trip(**ids)
    shop.inventory(trip).hold("9A", "9B", from_stop=0, to_stop=1)

    def first_class(origin, destination):
        results = found(shop.public, origin, destination, zone="first", passengers=2)
        return [(it["price"], it["free"], it["availability"]) for it in results]

    until_equal(lambda: first_class(central, coast), [(4000, 0, "sold_out")])
    assert first_class(riverside, coast) == [(3500, 2, "available")]
    assert first_class(coast, central) == []
    [result] = found(shop.public, central.upper(), coast)
    assert (result["price"], result["free"], result["minutes"]) == (1500, 42, 120)
    assert result["parts"][0]["operator"] == ok(fleet.staff.get("orgs"))[0]["name"]
    ok(shop.inventory(trip).post("sale", action="freeze"))
    until_equal(lambda: found(shop.public, central, coast)[0]["availability"], "not_on_sale")
    ok(shop.inventory(trip).post("sale", action="close"))
    [result] = found(shop.public, central, coast)
    assert (result["availability"], result["free"]) == ("not_on_sale", 0)


def test_a_sold_out_ride_is_offered_with_seat_changes(shop, line) -> None:
    fleet, (central, _, coast), ids = line
    inventory = shop.inventory(fleet.trip(**ids))
    inventory.hold("9A", from_stop=0, to_stop=1)
    inventory.hold("9B", from_stop=1, to_stop=2)

    def first_class(passengers: int) -> list[tuple[str, bool]]:
        results = found(shop.public, central, coast, zone="first", passengers=passengers)
        return [(it["availability"], it["parts"][0]["with_seat_changes"]) for it in results]

    until_equal(lambda: first_class(1), [("sold_out", True)])
    assert first_class(2) == [("sold_out", False)]


def test_filters_order_and_pages(shop, line):
    fleet, (central, _, coast), ids = line
    fares = {"07:00": 3000, "12:00": 1000, "19:00": 2000}
    trips = [fleet.trip(**ids, departure=t, prices=[{"amount": n}]) for t, n in fares.items()]
    ok(fleet.staff.post(f"catalog/trips/{trips[0]['id']}/delay", minutes=30, from_stop=1))
    ok(shop.inventory(trips[2]).post("sale", action="close"))

    def hours(**query):
        results = found(shop.public, central, coast, **query)
        return [int(result["parts"][0]["from"]["local_time"][11:13]) for result in results]

    until_equal(lambda: hours(sort="duration"), [12, 19, 7])
    assert hours() == [7, 12, 19]
    assert hours(sort="price") == [12, 19, 7]
    assert hours(max_price=2000) == hours(max_minutes=120) == [12, 19]
    assert hours(departs_after="07:01", departs_before="12:00") == [12]
    assert hours(available=True) == [7, 12]
    assert hours(available=True, passengers=33) == hours(operator="other") == []
    assert hours(per_page=2, page=2) == hours(per_page=2, page=2, max_price=9999) == [19]
    invalid(search(shop.public, central, coast, date="3 June"))


def test_every_process_follows_the_catalog(shop, line):
    fleet, (central, _, coast), ids = line
    trip, public = fleet.trip(**ids, departure="23:30"), shop.other_edge.public
    until(lambda: found(public, central, coast))
    island = unique("Island")
    later = [
        {"name": name, "arrival": at.isoformat(), "departure": at.isoformat()}
        for n, name in enumerate([central, island])
        for at in [datetime.fromisoformat(trip["starts_at"]) + timedelta(hours=2 + n)]
    ]
    ok(shop.inventory(trip).post("update", stops=later))
    until(lambda: found(public, central, island, date=day(3)))
    assert found(public, central, island) == []
    until_equal(lambda: suggestions(public, island)[:1], [island])
    ok(shop.inventory(trip).post("cancel"))
    until_equal(lambda: search(public, central, island).status_code, 404)
    until(lambda: island not in suggestions(public, island))


def test_autocomplete_tolerates_typos_and_accents(new_shop):
    shop = new_shop()
    names = ["München Hbf", "Münster (Westf)", "Munster", "Łódź Fabryczna", "Gießen", "Αθήνα"]
    names += ["Frankfurt(Main)Hbf", "Frankfurt (Oder)", "東京"]
    fleet = Fleet(shop.org().owner)
    for stops in (names, names[6:0:-6] + names[:1]):
        route = fleet.route([{"name": name, "minutes": n} for n, name in enumerate(stops)])
        fleet.trip(route_id=route["id"])
    # A new process answers only once it has the whole timetable.
    shop.edge.restart()
    best = {
        "München Hbf": ["munchen", "MUENCHEN", "Mu\u0308nch", "mnuchen", "hbf munchn"],
        "Łódź Fabryczna": ["lodz", "fabrycna"],
        "Gießen": ["giessen", "Giesen"],
        "Αθήνα": ["αθηνα"],
        "Frankfurt(Main)Hbf": ["frank", "frankfrut main"],
        "Frankfurt (Oder)": ["frankfurt o"],
        "東京": ["東"],
    }
    for name, typed in best.items():
        assert [suggestions(shop.public, q)[:1] for q in typed] == [[name]] * len(typed), typed
    assert suggestions(shop.public, 'zzzz OR name:* "') == []
    assert len(ok(search(shop.public, "munchen hbf", "frankfurt (main) hbf"))) == 1
    assert ok(search(shop.public, "Munster", "Münster (Westf)")) == []
    details = refused(search(shop.public, "Gießen", "Frankfurt"), 404, "NOT_FOUND")
    assert (details["field"], sorted(details["suggestions"])) == ("to", sorted(names[6:8]))


def test_distant_stops_of_a_feed_with_one_name_do_not_connect(shop: Shop) -> None:
    origin, near, far, change = (unique(name) for name in ("A", "B", "C", "Springfield"))
    trips = {"in": [(origin, "08:00"), ("X", "09:00")]}
    trips["near"] = [("Y", "10:00"), (near, "11:00")]
    trips["far"] = [("Z", "10:00"), (far, "11:00")]
    ends = [f"{n},{name},," for n, name in enumerate([origin, near, far])]
    places = ["39.80,-89.65", "39.81,-89.65", "37.21,-93.29"]
    changes = [f"{n},{change},{place}" for n, place in enumerate(places, start=3)]
    stops = "\n".join(["stop_id,stop_name,stop_lat,stop_lon", *ends, *changes])
    Fleet(shop.org().owner).import_feed(feed(trips) | {"stops.txt": stops}, days=1)
    until(lambda: found(shop.public, change, far))
    until(lambda: found(shop.public, origin, near, max_changes=1))
    assert found(shop.public, origin, far, max_changes=1) == []

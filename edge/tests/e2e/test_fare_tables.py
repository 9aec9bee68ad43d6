"""Fares by pair of stops, and their CSV files."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest
from httpx import Response

from harness.client import cause, invalid, ok, refused
from harness.crashes import crash_at
from harness.fleet import Fleet, day
from harness.shop import Shop
from harness.waiting import until, until_equal

AMOUNTS = json.loads((Path(__file__).parents[1] / "amounts.json").read_text())
STOPS = [{"name": name, "minutes": 60 * n} for n, name in enumerate(["Köln", "Bonn, Süd", "Trier"])]
CLEAN = 'From,To,Fare\nKöln,"Bonn, Süd",7.50\nKöln,Trier,15\n'
FARES = {(0, 1, None): 750, (0, 2, None): 1500}
GERMAN = "Preise 2030;;\r\n\r\nVon;Nach;Preis (€)\r\nKöln;Bonn, Süd;7,50 €\r\nKöln;Trier;15,-\r\n;;"


class Route:
    def __init__(self, shop: Shop) -> None:
        self.shop, self.staff = shop, shop.org().owner
        self.fleet = Fleet(self.staff)
        route = self.fleet.route(STOPS)
        self.path, self.stops = f"operator/routes/{route['id']}", route["stops"]
        prices = [{"amount": 500, "per_leg": 1000}]
        self.run = {"route_id": route["id"], "bus_id": self.fleet.bus()["id"], "prices": prices}

    def upload(self, file: str | bytes, **query: object) -> Response:
        return self.staff.request("POST", f"{self.path}/fares.csv", params=query, content=file)

    def fares(self) -> dict:
        index = {stop["id"]: n for n, stop in enumerate(self.stops)}
        fares = ok(self.staff.get(f"{self.path}/fares"))["fares"]
        return {(index[it["from"]], index[it["to"]], it["zone"]): it["amount"] for it in fares}

    def price(self, trip: dict, start: int, end: int, zone: str = "Standard") -> int:
        zones = ok(self.staff.get(f"shows/{trip['id']}/zones", from_stop=start, to_stop=end))
        return next(it["price"] for it in zones if it["name"] == zone)


@pytest.fixture
def route(sqlite_shop: Shop) -> Route:
    return Route(sqlite_shop)


def test_new_and_renamed_stops_leave_the_fares_alone(shop: Shop) -> None:
    route = Route(shop)
    schedule = route.fleet.schedule(route.fleet.schedule_body(last_day=day(2), **route.run))
    [trip] = route.fleet.trips()
    ok(route.upload(CLEAN))
    first, second, last = route.stops
    stops = [first, second, {"name": "Mayen", "minutes": 90}, last | {"name": "Porta Nigra"}]
    ok(route.staff.put(route.path, name="Eifel line", stops=stops))
    route.fleet.settled(schedule)
    until_equal(lambda: len(ok(shop.public.get(f"shows/{trip['id']}"))["stops"]), 4)
    assert [route.price(trip, 0, end) for end in (1, 2, 3)] == [750, 2500, 1500]
    assert route.fleet.trips()[0]["min_price"] == 1500
    assert ok(shop.user().reserve(trip, "1A"), 201)["amount"] == 1500
    query = {"from": "Köln", "to": "Porta Nigra", "date": day(2)}
    assert until(lambda: shop.public.get("search", **query).json().get("data"))[0]["price"] == 1500
    ok(route.staff.put(route.path, name="Eifel line", stops=[first, stops[3]]))
    assert route.fares() == {(0, 2, None): 1500}


def test_a_price_set_on_a_trip_replaces_the_table(route: Route) -> None:
    body = route.fleet.schedule_body(last_day=day(3), **route.run)
    schedule = route.fleet.schedule(body)
    trip, other = route.fleet.trips()
    ok(route.upload(CLEAN))
    path, own = f"catalog/trips/{trip['id']}", [{"amount": 4000}]
    assert "fare table" in cause(route.staff.put(path, prices=route.run["prices"]))
    edited = ok(route.staff.put(path, prices=own))
    assert (edited["overrides"], edited["use_fare_table"]) == (["prices"], False)
    route.fleet.edit(schedule, body | {"departure": "09:00"})
    assert [route.price(it, 0, 2) for it in (trip, other)] == [4000, 1500]
    assert ok(route.shop.user().reserve(trip, "1A"), 201)["amount"] == 4000
    ok(route.staff.put(path, use_fare_table=True))
    assert [route.price(trip, start, 2) for start in (0, 1)] == [1500, 4000]
    ok(route.staff.put(path, use_fare_table=False))
    assert ok(route.staff.post(f"{path}/follow", aspects=["prices"]))["use_fare_table"]
    assert [route.price(trip, start, 2) for start in (0, 1)] == [1500, 1500]
    ok(route.staff.post(f"{path}/vehicle", bus_id=route.fleet.bus()["id"], prices=own))
    assert route.price(trip, 0, 2) == 4000


def test_zone_fares_currencies_and_price_rules(route: Route) -> None:
    trip = route.fleet.trip(**route.run)
    abroad = route.fleet.trip(currency="CHF", departure="14:00", **route.run)
    other = next(zone for zone in trip["zones"] if zone != "Standard")
    ok(route.upload("from,to,zone,fare\nKöln,Trier,,15\nKöln,Trier,standard,12\nKöln,Bonn Süd,,0"))
    assert [route.price(trip, 0, 2), route.price(trip, 0, 2, other)] == [1200, 1500]
    assert [route.price(trip, 0, 1, other), route.price(abroad, 0, 2)] == [0, 2500]
    ok(route.staff.put("operator/pricing", rules=[{"name": "Half", "price": "price / 2"}]))
    assert route.price(trip, 0, 2) == 600
    saved = route.fares()
    ok(route.upload(route.staff.get(f"{route.path}/fares.csv").content))
    refused(route.staff.delete(route.path), 409, "CONFLICT")
    assert route.fares() == saved
    ok(route.upload(f"From,To,Standard,{other}\nKöln,Trier,9,8"))
    assert route.fares() == {(0, 2, "Standard"): 900, (0, 2, other): 800}


def test_a_category_column_gives_the_zone(route: Route) -> None:
    trip = route.fleet.trip(**route.run)
    assert "warnings" not in ok(route.upload("From,To,Fare,Category\nKöln,Trier,24,First"))
    assert [route.price(trip, 0, 2, zone) for zone in ("First", "Standard")] == [2400, 2500]


def test_a_value_that_would_be_ignored_is_refused(route: Route) -> None:
    for file, expected in [
        ("From,To,Fare,First class\nKöln,Trier,15,24", 'line 2: the column "First class" has "24"'),
        ("From,To,Fare,Passenger\nKöln,Trier,7,Child", "name any other column Note"),
        ("From,To,Fare,Category\nKöln,Trier,7,Child", '"Child" is not a zone'),
        ("From,To,Fare,Note\nKöln,Trier,24,First", "From, To, Zone and Fare"),
        ("Fares\n,,Köln,Trier\nSunday,Köln,,15", 'line 3: column 1 has "Sunday"'),
        ("Köln,Bonn Süd,7\nFrom,To,Fare\nKöln,Trier,9", "line 1: it looks like a fare"),
        ("First class\nFrom,To,Fare\nKöln,Trier,24", "names the zone First"),
        ("First,Köln,Trier\nKöln,,24", "names the zone First"),
    ]:
        for dry_run in (True, False):
            assert expected in cause(route.upload(file, dry_run=dry_run)), file
    assert route.fares() == {}
    saved = ok(route.upload("Saved,1 May\nFrom,To,Fare,Note,Empty\nKöln,Trier,15,new,"))
    assert saved["warnings"] == ["line 1 is ignored, because it is above the header"]


def test_zeros_in_the_unused_half_of_a_grid_need_confirmation(route: Route) -> None:
    grid = ",Köln,Trier\nKöln,0,0\nTrier,15,0"
    everything, ride = ok(route.upload(grid, dry_run=True))["warnings"]
    assert everything == "every ride in this table is free"
    assert ride.startswith("line 2: Köln to Trier is free, but line 3 has a price")
    assert "allow_free" in cause(route.upload(grid))
    assert "allow_free" in cause(route.upload(f"{grid}\nBonn Süd,7"))
    assert route.fares() == {}
    ok(route.upload(grid, allow_free=True))
    assert route.fares() == {(0, 2, None): 0}
    assert ok(route.upload("From,To,Fare\nKöln,Trier,0"))["warnings"] == [everything]


def test_files_as_spreadsheets_save_them(route: Route) -> None:
    for file in [
        CLEAN.encode("utf-8-sig"),
        GERMAN.encode("cp1252"),
        GERMAN.replace(";", "\t").encode("utf-16"),
        'sep=,\rPrice,Note,Origin,Destination\r"7,50",new, KOLN ,bonn sud\r15,,Köln,Trier',
        "Fares\n;Köln;Bonn, Süd;Trier\nKöln;-;7,5;15\nBonn, Süd\nTrier;14",
        ";Köln;Bonn, Süd\nBonn, Süd;7,50\nTrier;15;",
    ]:
        ok(route.upload(file))
        assert route.fares() == FARES, file


def test_amounts_are_read_or_refused_with_their_cause(route: Route) -> None:
    for text, currency, expected in AMOUNTS:
        reply = route.upload(f"From;To;Fare\nKöln;Trier;{text}", currency=currency, dry_run=True)
        if isinstance(expected, str):
            assert expected in cause(reply), text
        else:
            assert ok(reply)["fares"][0]["amount"] == expected, text
    assert route.fares() == {}


def test_bad_table_names_its_cause_and_changes_nothing(route: Route) -> None:
    saved, start = ok(route.upload(CLEAN)), "From,To,Fare\nKöln,Trier,9\n"
    for file, expected in [
        (start + "\nKöln,Metz,5", 'line 4: "Metz" is not a stop'),
        (start + "Köln,Trier,8", "another fare in line 2"),
        (start + "Köln,Bonn Süd,7,50", "line 3: it has more cells"),
        (start + "Köln,Köln,5", "to itself"),
        ("From,To,Fare,Note\nKöln,Trier,7,50,", "more cells"),
        ("From,To,Fare,Zone\nKöln,Trier,9,Roof", '"Roof" is not a zone'),
        ("From,To,Fare,Currency\nKöln,Trier,9,USD", "currency"),
        ("From,To,Fare (USD)\nKöln,Trier,9", "EUR"),
        ("Köln,Trier,9", "header row"),
        ("From,To,Fare", "no fares"),
        (b"PK\3\4\0\0", "save the sheet as CSV"),
    ]:
        assert expected in cause(route.upload(file)), file
    path, fare = f"{route.path}/fares", saved["fares"][0]
    for fares in [fare, fare], [fare | {"to": fare["from"]}], [fare | {"zone": "Roof"}]:
        invalid(route.staff.put(path, fares=fares))
    refused(route.staff.put(path, fares=[], if_version=0), 409, "CONFLICT")
    assert ok(route.staff.get(path)) == saved


def test_crash_while_saving_keeps_the_old_table(new_shop: Callable[[], Shop]) -> None:
    route = Route(new_shop())
    ok(route.upload(CLEAN))
    with crash_at(route.shop, "fares_written"):
        route.upload("From,To,Fare\nKöln,Trier,9")
    assert route.fares() == FARES
    assert len(ok(route.staff.get("orgs/audit", action="route.fares"))) == 1

"""Every trip has a time zone that a person or its feed has chosen."""

from collections.abc import Callable
from pathlib import Path

from harness.client import invalid, ok, unique
from harness.fleet import STOPS, Fleet, day, feed
from harness.shop import PRICES, Shop, performance
from harness.waiting import until

SAMPLES = Path(__file__).parents[3] / "samples"
TOKYO = "Asia/Tokyo"


def test_organisation_without_a_time_zone_is_asked_for_one(new_shop: Callable[..., Shop]) -> None:
    staff, slug = new_shop(time_zone=None).org(time_zone=None).owner, unique("e")
    fleet = Fleet(staff)
    ok(staff.post("catalog/events", slug=slug, name="Gala"), 201)
    shows = f"catalog/events/{slug}/shows"
    assert not ok(staff.get("orgs/current"))["has_time_zone"]
    assert (
        invalid(staff.post("operator/routes", name="Line", stops=STOPS))["field"]
        == "stops[0].time_zone"
    )
    assert invalid(staff.post(shows, **performance()))["field"] == "time_zone"
    assert ok(staff.post(shows, **performance(), time_zone=TOKYO), 201)["time_zones"][0] == TOKYO

    ok(staff.put("orgs/current", time_zone="Europe/Berlin"))
    route = fleet.route()
    assert fleet.trip(route_id=route["id"])["time_zones"] == ["Europe/Berlin"] * 3

    # The route's stops may be in the former zone or in the new one.
    ok(staff.put("orgs/current", time_zone=TOKYO))
    schedule = fleet.schedule_body(route_id=route["id"])
    assert "Europe/Berlin" in staff.post("operator/schedules", **schedule).text
    run = {key: schedule[key] for key in ("route_id", "bus_id", "departure", "prices")}
    assert invalid(staff.post("catalog/trips", date=day(2), **run))["field"] == "route_id"
    ok(staff.put(f"operator/routes/{route['id']}", name="Line", stops=STOPS))
    trip = fleet.trip(**run)
    assert (trip["time_zones"], trip["starts_at"][11:16]) == ([TOKYO] * 3, "23:00")


def test_published_trip_has_the_time_zone_of_its_feed_or_needs_one(
    new_shop: Callable[..., Shop], tmp_path: Path
) -> None:
    shop, prefix = new_shop(time_zone=None), unique("f")
    offer = {"trip_id": shop.trip().id, "currency": "EUR", "prices": PRICES}
    assert invalid(shop.admin.post("shows", **offer))["field"] == "time_zone"
    show = ok(shop.admin.post("shows", **offer, time_zone="UTC"), 201)
    assert ok(shop.admin.put(f"shows/{show['id']}", time_zone=TOKYO))["time_zones"] == [TOKYO] * 3

    trips = {
        "local": [("Bonn", "08:00"), ("Ulm", "11:00")],
        "abroad": [("Bonn", "09:00"), ("Dover", "19:00")],
    }
    for name, text in feed(trips, {"Dover": "Europe/London"}).items():
        (tmp_path / name).write_text(text)
    days = [f"--from={day(2)}", "--days=1", f"--id-prefix={prefix}"]
    layout = SAMPLES / "layouts/coach-50.json"
    shop.cluster.cli("trip", "import", "gtfs", tmp_path, "--layout", layout, *days)
    publish = ["trip", "publish", "--currency=EUR", "--price=10"]
    refused = shop.run(*publish, f"--prefix={prefix}abroad", status=None)
    assert refused.returncode != 0
    assert "pass --time-zone" in refused.stderr
    shop.cli(*publish, f"--prefix={prefix}local")
    [listed] = until(lambda: ok(shop.public.get("shows", q="Ulm")))
    assert listed["time_zones"] == ["Europe/Berlin"] * 2


def test_uploaded_stops_with_one_name_keep_their_time_zones(shop: Shop) -> None:
    fleet, zones = Fleet(shop.org().owner), ["America/Los_Angeles", "America/New_York"]
    files = feed(
        {"t": [("A", "08:00"), ("B", "20:00")], "u": [("B", "21:00"), ("C", "22:00")]},
        dict(zip("AB", zones, strict=True)),
    )
    for name in "AB":
        files["stops.txt"] = files["stops.txt"].replace(f",{name},", ",Portland,")
    fleet.import_feed(files, days=1)
    assert [trip["time_zones"] for trip in fleet.trips()] == [zones, [zones[1], "Europe/Berlin"]]

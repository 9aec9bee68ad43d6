"""A cluster below version 4 stores no geometry. The CLI and the HTTP API warn of that."""

import json
from collections.abc import Callable
from pathlib import Path

from harness.client import ok, unique
from harness.processes import Cluster, seatgrid
from harness.shop import LAYOUT, Shop, performance
from harness.waiting import from_now

DRAWN = LAYOUT | {"shapes": [{"kind": "stage", "at": [0, -100], "size": [200, 60]}]}
WARNING = "the positions and labels of the layout were not stored"
TIMETABLE = {
    "agency": "agency_name,agency_url,agency_timezone\nA,https://a.example,UTC",
    "routes": "route_id,route_short_name,route_type\nr,1,3",
    "stops": "stop_id,stop_name\na,A\nb,B",
    "trips": "route_id,service_id,trip_id\nr,s,t",
    "calendar_dates": "service_id,date,exception_type\ns,20300101,1",
    "stop_times": "trip_id,arrival_time,departure_time,stop_id,stop_sequence\n"
    "t,08:00:00,08:00:00,a,1\nt,09:00:00,09:00:00,b,2",
}


def http_warnings(shop: Shop, layout: object) -> list[bool]:
    trip, staff = unique("trip"), shop.org().owner
    hall = ok(staff.post("catalog/halls", name="Hall", layout=layout), 201)
    event = ok(staff.post("catalog/events", slug=unique("gala"), name="Gala"), 201)
    body = performance(layout=None, hall_id=hall["id"])
    show = ok(staff.post(f"catalog/events/{event['slug']}/shows", **body), 201)
    answers = [
        show,
        ok(staff.post(f"catalog/trips/{show['id']}/hall", hall_id=hall["id"])),
        ok(shop.gateway.post("trips", trip_id=trip, layout=layout), 201),
        ok(shop.gateway.post(f"trips/{trip}/update", layout=layout)),
    ]
    return [WARNING in answer.get("warning", "") for answer in answers]


def cli_warnings(shop: Shop, layout: object, folder: Path) -> list[bool]:
    trip, file = unique("trip"), folder / "layout.json"
    file.write_text(json.dumps(layout))
    for name, text in TIMETABLE.items():
        (folder / f"{name}.txt").write_text(text + "\n")
    days = "--from", "2030-01-01", "--days", 1, "--shift-to", from_now(days=2)[:10]
    commands = [
        ("open", trip),
        ("swap-vehicle", trip, "-o", "json"),
        ("import", "gtfs", folder, *days, "--id-prefix", trip[-8:]),
    ]
    target = "--endpoints", shop.cluster.endpoints[0], "--layout", file
    return [WARNING in seatgrid("trip", *command, *target).stderr for command in commands]


def test_version_3_warns_of_layouts_with_geometry(
    cluster_of_version_3: Cluster, run_shop: Callable, tmp_path: Path
) -> None:
    with run_shop(cluster=cluster_of_version_3) as shop:
        assert http_warnings(shop, DRAWN) + cli_warnings(shop, DRAWN, tmp_path) == [True] * 7
        assert not any(http_warnings(shop, LAYOUT) + cli_warnings(shop, LAYOUT, tmp_path))


def test_version_4_does_not_warn(sqlite_shop: Shop, tmp_path: Path) -> None:
    assert not any(http_warnings(sqlite_shop, DRAWN) + cli_warnings(sqlite_shop, DRAWN, tmp_path))

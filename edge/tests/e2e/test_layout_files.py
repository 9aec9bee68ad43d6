"""Seat lists and imported plans: their warnings, their best seats, and changed sections."""

import json
from pathlib import Path
from typing import Any

import pytest

from harness.client import ok, unique
from harness.order import Order
from harness.processes import seatgrid
from harness.shop import Shop, performance
from harness.waiting import until_equal

NORTH, SOUTH, WEST = (f"Grand balcony on the {it}ern side" for it in ("north", "south", "west"))
ZONED = "Section,Row,Seat,Zone\nPit,A,1-8,P1\n"
DRAWN = {
    "name": "Studio",
    "zones": [{"name": "Standard"}],
    "shapes": [{"kind": "stage", "at": [0, 200], "size": [400, 60]}],
    "rows": [{"from": "A", "to": "C", "pattern": "1..8", "at": [0, 0]}],
}


def seat_list(*sections: str) -> str:
    return "Section,Row,Seat\n" + "".join(f"{it},{row},1-8\n" for it in sections for row in "AB")


def pretix_plan(*sections: str) -> dict[str, Any]:
    """Floors that are drawn over each other. The last has the stage."""
    seats = [{"seat_number": n + 1, "position": {"x": 25 * n, "y": 0}} for n in range(8)]
    rows = [
        {"row_number": row, "position": {"x": 0, "y": 30 * n}, "seats": seats}
        for n, row in enumerate("AB")
    ]
    zones: list[dict[str, Any]] = [{"name": name, "rows": rows} for name in sections]
    zones[-1]["areas"] = [
        {"shape": "text", "position": {"x": x, "y": y}, "text": {"text": text}}
        for text, x, y in [("Stage door", 0, 40), ("S T A G E", 87, -80)]
    ]
    return {"categories": [], "zones": zones}


def show_in(staff: Any, layout: object) -> tuple[Any, Any]:
    hall = ok(staff.post("catalog/halls", name=unique("Hall"), layout=layout), 201)
    event = ok(staff.post("catalog/events", slug=unique("gala"), name="Gala"), 201)
    body = performance(layout=None, hall_id=hall["id"])
    return hall, ok(staff.post(f"catalog/events/{event['slug']}/shows", **body), 201)


def cli(shop: Shop, *arguments: object) -> Any:
    return seatgrid(*arguments, "--endpoints", shop.cluster.endpoints[0], "-o", "json")


def best_two(shop: Shop, trip: str) -> Any:
    return json.loads(cli(shop, "hold", trip, "--best", 2, "--buyer", "ann").stdout)["seats"]


@pytest.mark.parametrize(
    ("old", "new", "seat", "new_seat"),
    [
        (seat_list(NORTH, SOUTH), seat_list(WEST, NORTH, SOUTH), "S2-B-7", "S3-B-7"),
        (seat_list(NORTH, SOUTH), seat_list(SOUTH, NORTH), "S2-B-7", "S1-B-7"),
        (seat_list("Pit", "Box"), seat_list("Pit", "Loge"), "Box-B-7", "Loge-B-7"),
        (pretix_plan(NORTH, SOUTH), pretix_plan(WEST, NORTH, SOUTH), "Z2-B-7", "Z3-B-7"),
        (pretix_plan("Pit", "Box"), pretix_plan("Pit", "Loge"), "Box-B-7", "Loge-B-7"),
        (seat_list("Pit"), seat_list() + "Box,B,7\nMain,A,1-9\nMain,B,1-8", "Pit-B-7", "Main-B-7"),
        (seat_list("L", "R"), seat_list("W", "E") + "W,C,1\nE,C,1", "R-B-7", "E-B-7"),
        (
            seat_list("Top") + "Circle,A,1-4",
            seat_list("Circle") + "Dress,A,1-4",
            "Circle-A-2",
            "Dress-A-2",
        ),
        (ZONED + "Box,A,1-4,P1", ZONED + "Loge,A,1-4,P2", "Box-A-3", "Loge-A-3"),
    ],
    ids=[
        "inserted",
        "reordered",
        "renamed",
        "plan-inserted",
        "plan-renamed",
        "renamed-and-inserted",
        "two-renamed-and-grown",
        "label-reused",
        "renamed-with-new-zone",
    ],
)
def test_a_booking_follows_its_section(
    sqlite_shop: Shop, old: object, new: object, seat: str, new_seat: str
) -> None:
    staff = sqlite_shop.org().owner
    hall, show = show_in(staff, old)
    order = Order(sqlite_shop, show, seat=seat).buy()
    ok(staff.put(f"catalog/halls/{hall['id']}", if_version=1, layout=new))
    change = f"catalog/trips/{show['id']}/hall"
    preview = ok(staff.post(f"{change}/preview", hall_id=hall["id"]))
    assert [(it["seats"], it["new_seats"]) for it in preview["moves"]] == [([seat], [new_seat])]
    ok(staff.post(change, hall_id=hall["id"], plan_id=preview["plan_id"]))
    until_equal(lambda: ok(order.user.get(order.path))["seats"], [new_seat])


def test_the_best_seats_of_a_hall_are_central_and_near_the_stage(sqlite_shop: Shop) -> None:
    for layout, best in [
        (DRAWN, ["C4", "C5"]),
        (DRAWN | {"focal_point": ["A1", "A2"]}, ["A1", "A2"]),
        (pretix_plan("Balcony", "Stalls"), ["Stalls-A-4", "Stalls-A-5"]),
        (seat_list("Stalls", "Balcony") + "Balcony,C,1-2", ["Stalls-A-4", "Stalls-A-5"]),
    ]:
        _, show = show_in(sqlite_shop.org().owner, layout)
        assert best_two(sqlite_shop, show["trip_id"]) == best


def test_stage_ranks_do_not_count_when_a_trip_is_opened_again(
    sqlite_shop: Shop, tmp_path: Path
) -> None:
    staged, plain = tmp_path / "staged.json", tmp_path / "plain.json"
    staged.write_text(json.dumps(DRAWN))
    plain.write_text(json.dumps(DRAWN | {"shapes": []}))
    for first, second in [(staged, plain), (plain, staged)]:
        trip = unique("trip")
        cli(sqlite_shop, "trip", "open", trip, "--layout", first)
        assert "replayed" in cli(sqlite_shop, "trip", "open", trip, "--layout", second).stdout
    cli(sqlite_shop, "trip", "swap-vehicle", trip, "--layout", staged)
    assert best_two(sqlite_shop, trip) == ["C4", "C5"]


def test_every_interface_names_an_unused_column(sqlite_shop: Shop, tmp_path: Path) -> None:
    shop, staff, trip = sqlite_shop, sqlite_shop.org().owner, unique("trip")
    layout, warning = "Row,Seat,Price\nA,1,20\n", 'line 1: column 3 ("Price") is not used'
    (file := tmp_path / "seats.csv").write_text(layout)
    hall = ok(staff.post("catalog/halls", name="Hall", layout=layout), 201)
    bus = ok(staff.post("operator/buses", plate=unique("B"), layout=layout), 201)
    for answer in [
        hall,
        bus,
        ok(staff.put(f"operator/buses/{bus['id']}", layout=layout)),
        ok(staff.put(f"catalog/halls/{hall['id']}", if_version=1, layout=layout)),
        ok(staff.post("catalog/layouts/plan", layout=layout)),
        ok(staff.post("operator/layouts/preview", layout=layout))["document"],
        json.loads(cli(shop, "layout", "lint", file).stdout)["layouts"][0],
    ]:
        assert answer["warnings"] == [warning]
    event = ok(staff.post("catalog/events", slug=unique("gala"), name="Gala"), 201)
    for answer in [
        ok(staff.post(f"catalog/events/{event['slug']}/shows", **performance(layout=layout)), 201),
        ok(shop.gateway.post("trips", trip_id=trip, layout=layout), 201),
        ok(shop.gateway.post(f"trips/{trip}/update/preview", layout=layout)),
        ok(shop.gateway.post(f"trips/{trip}/update", layout=layout)),
        json.loads(cli(shop, "trip", "open", unique("trip"), "--layout", file).stderr),
        json.loads(cli(shop, "trip", "swap-vehicle", trip, "--layout", file).stderr),
    ]:
        assert answer["warning"].endswith(warning)


def test_every_route_takes_a_column_mapping_and_stores_it(sqlite_shop: Shop) -> None:
    shop, staff, trip = sqlite_shop, sqlite_shop.org().owner, unique("trip")
    text = "R,S,Crew\nA,1,yes\nA,2,\n"
    refused = staff.post("catalog/halls", name="Hall", layout=text)
    assert refused.status_code == 400
    assert refused.json()["error"]["details"]["open_mapping"]["mapping"] == "R=?, S=?, Crew=?"
    layout = {"seat_list": text, "columns": "R=row, S=seat, Crew=blocked"}
    hall, show = show_in(staff, layout)
    assert hall["capacity"] == 1
    Order(shop, show, seat="A-2").buy()
    saved = ok(staff.get(f"catalog/halls/{hall['id']}"))["layout"]
    assert saved == f"columns:R=row,S=seat,Crew=blocked\n{text}"
    assert ok(staff.put(f"catalog/halls/{hall['id']}", if_version=1, layout=saved))["capacity"] == 1
    bus = ok(staff.post("operator/buses", plate=unique("B"), layout=layout), 201)
    assert ok(staff.get(f"operator/buses/{bus['id']}"))["plan"]["capacity"] == 1
    assert ok(shop.gateway.post("trips", trip_id=trip, layout=layout), 201)["places"] == 1
    ok(shop.gateway.post(f"trips/{trip}/update", layout=layout))


def test_a_restriction_is_read_from_a_new_vehicle_and_not_added_to_an_old_one(
    sqlite_shop: Shop,
) -> None:
    staff, text = sqlite_shop.org().owner, "Row,Seat,Women only\nA,1,yes\n"
    bus = ok(staff.post("operator/buses", plate=unique("B"), layout=text), 201)

    def attributes() -> Any:
        plan = ok(staff.get(f"operator/buses/{bus['id']}"))["plan"]
        return plan["rows"][0]["places"][0]["attributes"]

    assert attributes() == ["women_only"]
    sqlite_shop.db.query("UPDATE buses SET layout = ? WHERE id = ?", text, bus["id"])
    assert attributes() == []


def test_a_hall_that_would_be_refused_today_is_still_drawn(sqlite_shop: Shop) -> None:
    staff, saved = sqlite_shop.org().owner, "Row,Seat,Note\nA,1,x\n"
    hall = ok(staff.post("catalog/halls", name="Hall", layout="Row,Seat\nA,1\n"), 201)
    sqlite_shop.db.query("UPDATE halls SET layout = ? WHERE id = ?", saved, hall["id"])
    plan = ok(staff.post("catalog/layouts/plan", hall_id=hall["id"]))
    assert plan["warnings"] == ['line 1: column 3 ("Note") is not used']
    stranger = sqlite_shop.org().owner
    assert stranger.post("catalog/layouts/plan", hall_id=hall["id"]).status_code == 400


def test_files_saved_by_an_earlier_release_keep_their_seats_and_zones(sqlite_shop: Shop) -> None:
    shop, staff = sqlite_shop, sqlite_shop.org().owner
    saved, as_it_was_read = "Row,Seat,To,Class\nA,1,4,First\nA,-,,\n", "Row,Seat\nA,1-2\n"
    bus = ok(staff.post("operator/buses", plate=unique("B"), layout=as_it_was_read), 201)
    hall = ok(staff.post("catalog/halls", name="Hall", layout=as_it_was_read), 201)
    for table, row in [("buses", bus), ("halls", hall)]:
        shop.db.query(f"UPDATE {table} SET layout = ? WHERE id = ?", saved, row["id"])
    [zone] = ok(staff.get(f"operator/buses/{bus['id']}"))["plan"]["zones"]
    assert (zone["name"], zone["capacity"]) == ("Standard", 2)
    event = ok(staff.post("catalog/events", slug=unique("gala"), name="Gala"), 201)
    body = performance(layout=None, hall_id=hall["id"])
    show = ok(staff.post(f"catalog/events/{event['slug']}/shows", **body), 201)
    assert ok(staff.get(f"catalog/trips/{show['id']}"))["zones"] == ["Standard"]
    again = ok(staff.put(f"catalog/halls/{hall['id']}", if_version=1, layout=saved))
    assert (again["zones"], again["capacity"]) == (["First"], 4)

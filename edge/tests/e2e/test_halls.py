"""Saved halls: their files, their versions, and the shows that use them."""

import json
from functools import partial

from harness.client import cause, invalid, not_found, ok, refused, unique
from harness.order import Order
from harness.shop import performance
from harness.waiting import concurrently, from_now, until_equal

THEATRE = {
    "name": "Theatre",
    "zones": [{"name": "Stalls", "color": "#2563eb"}],
    "shapes": [{"kind": "stage", "label": "Stage", "at": [0, -100], "size": [200, 60]}],
    "rows": [{"from": "A", "to": "B", "pattern": "1..4", "at": [0, 0], "curve": 300}],
}
BANQUET = {
    "name": "Banquet",
    "zones": [{"name": "Stalls"}],
    "rows": [{"row": 1, "pattern": "ABCDEF", "table": "round", "at": [0, 0]}],
    "units": [[f"1{place}" for place in "ABCDEF"]],
}
SEAT_LIST = "Section;Row;Seat;Zone\r\nParterre;A;1;Rang é\r\nParterre;A;2;Rang é\r\n"


def save(staff, layout=THEATRE, name=None):
    return ok(staff.post("catalog/halls", name=name or unique("Hall"), layout=layout), 201)


def new_event(staff, **fields):
    return ok(staff.post("catalog/events", slug=unique("gala"), name="Gala", **fields), 201)


def add_show(staff, event, hall, **fields):
    body = performance(layout=None, hall_id=hall["id"]) | fields
    return staff.post(f"catalog/events/{event['slug']}/shows", **body)


def next_day() -> dict[str, str]:
    return {"starts_at": from_now(days=8), "ends_at": from_now(days=8, hours=2)}


def plan_of(shop, show):
    return ok(shop.public.get(ok(shop.public.get(f"shows/{show['id']}/seating"))["plan_url"]))


def outdated(staff, hall):
    shows = ok(staff.get(f"catalog/halls/{hall['id']}"))["shows"]
    return {show["id"]: show["outdated"] for show in shows}


def test_a_hall_keeps_its_file_and_refuses_lost_updates(shop):
    staff = shop.org().owner
    create = partial(staff.keyed().post, "catalog/halls", name=" Studio ", layout=SEAT_LIST)
    hall = ok(create(), 201)
    assert ok(create(), 201) == hall
    assert (hall["name"], hall["capacity"], hall["zones"]) == ("Studio", 2, ["Rang é"])
    path = f"catalog/halls/{hall['id']}"
    assert ok(staff.get(path))["layout"] == SEAT_LIST
    other = save(staff, name="Main house")
    assert ok(staff.get("catalog/halls")) == [other, hall]
    taken = staff.put(path, if_version=1, name="MAIN HOUSE")
    assert refused(taken, 409, "CONFLICT")["field"] == "name"
    assert "Frist" in cause(staff.put(path, if_version=1, layout=THEATRE | {"zone": "Frist"}))
    invalid(staff.put(path, name="No version"))

    renames = [
        partial(staff.at(edge).put, path, if_version=1, name=name)
        for edge, name in [(shop.edge, "Left"), (shop.other_edge, "Right")]
    ]
    won, lost = sorted(concurrently(*renames), key=lambda response: response.status_code)
    assert refused(lost, 409, "VERSION_MISMATCH")["version"] == ok(won)["version"] == 2
    edited = ok(staff.put(path, if_version=2, layout=THEATRE))
    assert (edited["name"], edited["capacity"], edited["version"]) == (ok(won)["name"], 8, 3)
    assert json.loads(ok(staff.get(path))["layout"]) == THEATRE

    ok(staff.delete(path))
    not_found(staff.get(path))
    not_found(staff.put(path, if_version=3, name="Gone"))
    entries = [it for it in ok(staff.get("orgs/audit")) if it["subject"] == hall["id"]]
    assert [it["action"] for it in entries] == [
        f"hall.{verb}" for verb in ("delete", "update", "update", "create")
    ]


def test_shows_keep_their_plan_until_the_new_one_is_applied(shop):
    staff = shop.org().owner
    hall, event = save(staff), new_event(staff)
    first = ok(add_show(staff, event, hall), 201)
    second = ok(add_show(staff, event, hall, **next_day()), 201)
    drawn = ok(staff.post("catalog/layouts/plan", layout=THEATRE))
    assert plan_of(shop, first) == plan_of(shop, second) == drawn
    assert [shape["kind"] for shape in drawn["shapes"]] == ["stage"]
    order = Order(shop, first, seat="B4").buy()

    path = f"catalog/halls/{hall['id']}"
    ok(staff.put(path, if_version=1, name="Renamed"))
    assert outdated(staff, hall) == {first["id"]: False, second["id"]: False}
    smaller = THEATRE | {"rows": [THEATRE["rows"][0] | {"to": "A"}]}
    ok(staff.put(path, if_version=2, layout=smaller))
    assert outdated(staff, hall) == {first["id"]: True, second["id"]: True}
    assert plan_of(shop, first) == drawn

    change = f"catalog/trips/{first['id']}/hall"
    preview = ok(staff.post(f"{change}/preview", hall_id=hall["id"]))
    [move] = preview["moves"]
    assert (move["seats"], preview["moved"], preview["unfit"]) == (["B4"], 1, 0)
    assert ok(staff.post(change, hall_id=hall["id"], plan_id=preview["plan_id"]))["capacity"] == 4
    until_equal(lambda: ok(order.user.get(order.path))["seats"], move["new_seats"])
    assert outdated(staff, hall) == {first["id"]: False, second["id"]: True}
    # The public seating is cached for a moment.
    redrawn = ok(staff.post("catalog/layouts/plan", layout=smaller))
    until_equal(lambda: plan_of(shop, first), redrawn)

    ok(staff.delete(path))
    assert plan_of(shop, second) == drawn
    ok(shop.user().reserve(second, "B4"), 201)
    assert invalid(add_show(staff, event, hall))["field"] == "hall_id"


def test_a_change_of_hall_needs_prices_and_consent(sqlite_shop):
    shop, staff = sqlite_shop, sqlite_shop.org().owner
    prices = [{"zone": "Stalls", "amount": 2000}]
    show = ok(add_show(staff, new_event(staff), save(staff), prices=prices), 201)
    ok(shop.user().reserve(show, "A1", "A2", "A3"), 201)
    zones = [{"name": "Stalls"}, {"name": "Floor", "capacity": 9}]
    club = save(staff, {"name": "Club", "zones": zones, "rows": [["A1"]]})
    change = partial(staff.post, f"catalog/trips/{show['id']}/hall", hall_id=club["id"])
    assert "Floor" in cause(change())
    refused(change(prices=[{"amount": 900}]), 409, "BOOKINGS_AFFECTED")
    assert outdated(staff, club) == {}
    assert ok(change(prices=[{"amount": 900}], force=True))["capacity"] == 10
    assert outdated(staff, club) == {show["id"]: False}


def test_the_tables_of_a_hall_are_sold_whole(sqlite_shop):
    shop, staff = sqlite_shop, sqlite_shop.org().owner
    banquet, event = save(staff, BANQUET), new_event(staff, max_per_user=6)
    assert "allows 4 tickets" in cause(add_show(staff, new_event(staff), banquet))
    converted = ok(add_show(staff, event, save(staff)), 201)
    change = partial(staff.post, f"catalog/trips/{converted['id']}/hall", hall_id=banquet["id"])
    ok(change())
    for show in (converted, ok(add_show(staff, event, banquet, **next_day()), 201)):
        refused(shop.user().reserve(show, "1A"), 409, "SELECTION_RULE")
    ok(shop.user().reserve(show, *BANQUET["units"][0]), 201)

    ok(staff.put(f"operator/seat-maps/{converted['id']}/selection-rules", whole_units=False))
    ok(change())
    ok(shop.user().reserve(converted, "1A"), 201)


def test_a_show_needs_one_layout_of_its_own_organisation(sqlite_shop):
    staff, rival = sqlite_shop.org().owner, sqlite_shop.org().owner
    hall, event = save(staff), new_event(rival)
    assert invalid(add_show(rival, event, hall))["field"] == "hall_id"
    own = save(rival, name=hall["name"])
    assert "either" in cause(add_show(rival, event, own, layout=THEATRE))
    assert "either" in cause(add_show(rival, event, {"id": None}))
    show = ok(add_show(rival, event, own), 201)
    change = rival.post(f"catalog/trips/{show['id']}/hall", hall_id=hall["id"])
    assert invalid(change)["field"] == "hall_id"


def test_plan_limits_and_large_files(new_shop):
    plans = {"small": {"halls": 1, "places": 200}}
    shop = new_shop(orgs={"default_plan": "small", "plans": plans}, http={"max_body_bytes": 2000})
    staff = shop.org().owner

    def seat_list(seats):
        return "section,row,seat\n" + "".join(f"Stalls,A,{n + 1}\n" for n in range(seats))

    def limit(response):
        return refused(response, 409, "PLAN_LIMIT_REACHED")["resource"]

    assert limit(staff.post("catalog/layouts/plan", layout=seat_list(201))) == "places"
    assert limit(staff.post("catalog/halls", name="Arena", layout=seat_list(201))) == "places"
    hall = save(staff, seat_list(200))
    assert limit(staff.post("catalog/halls", name="Second", layout=THEATRE)) == "halls"
    assert ok(staff.get("orgs/usage"))["used"]["halls"] == 1
    ok(add_show(staff, new_event(staff), hall), 201)

"""GTFS uploads: preview, apply, and bad files."""

import pytest

from harness.client import invalid, ok, refused
from harness.crashes import await_abort
from harness.fleet import Fleet, archive, day, feed
from harness.order import Order
from harness.shop import PRICES
from harness.waiting import until

TRIPS = {
    "early": [("Aach", "08:00"), ("Bern", "09:00"), ("Celle", "10:00")],
    "noon": [("Aach", "12:00"), ("Celle", "14:00")],
    "late": [("Aach", "23:30"), ("Celle", "25:30")],
}
FILES = feed(TRIPS)


@pytest.fixture
def fleet(shop):
    return Fleet(shop.org().owner)


def by_name(fleet):
    return {trip["trip_id"].rpartition("/")[2]: trip for trip in fleet.trips()}


def test_new_version_is_previewed_and_then_applied(shop, fleet):
    assert fleet.import_feed(FILES)["counts"] == {"new": 6}
    before = by_name(fleet)
    retimed, dropped = (Order(shop, before[f"{n}@{day(2)}"]).buy() for n in ("early", "noon"))
    before = by_name(fleet)
    early = [("Aach", "08:20"), *TRIPS["early"][1:]]
    extra = [("Aach", "16:00"), ("Celle", "18:00")]
    files = feed({"early": early, "late": TRIPS["late"], "extra": extra})
    upload = ok(fleet.upload(archive(files)), 201)
    refused(fleet.staff.post(f"operator/imports/{upload['id']}/apply"), 409, "CONFLICT")
    preview = fleet.preview(upload)
    assert preview["counts"] == {"new": 2, "changed": 2, "vanished": 2, "unchanged": 2}
    assert (preview["trips"][0]["trip"], preview["bookings"]) == (f"noon@{day(2)}", 1)
    assert by_name(fleet) == before

    assert fleet.apply(upload, force=True) == preview
    dropped.assert_kept(displaced=True, served=False)
    assert "08:20" in shop.mail.wait(retimed.user.email, 2).get_body(("plain",)).get_content()
    states = {name: trip["state"] for name, trip in by_name(fleet).items()}
    assert (states[f"noon@{day(3)}"], states[f"extra@{day(3)}"]) == ("cancelled", "on_sale")
    assert fleet.preview(upload)["counts"] == {"unchanged": 6}


def test_booking_at_a_removed_stop_needs_force(shop, fleet):
    fleet.import_feed(FILES, days=1)
    order = Order(shop, by_name(fleet)[f"early@{day(2)}"]).buy()
    upload = ok(fleet.upload(archive(feed(TRIPS | {"early": TRIPS["early"][:2]}))), 201)
    fleet.preview(upload, days=1)
    waiting = fleet.apply(upload)
    assert (waiting["errors"], waiting["closed"]) == (1, {"pending": 1})
    assert waiting["closures"][0]["stops"] == ["Celle"]
    order.assert_booked()
    fleet.preview(upload, days=1)
    forced = fleet.apply(upload, force=True)
    assert (forced["errors"], forced["closed"]) == (0, {})
    order.assert_kept(displaced=False)


def uploaded(fleet, trips):
    return ok(fleet.upload(archive(feed(trips))), 201)


def test_renumbered_trips_keep_their_bookings_and_delays(shop, fleet):
    fleet.import_feed(FILES, days=1)
    trip = by_name(fleet)[f"early@{day(2)}"]
    order = Order(shop, trip).buy()
    ok(fleet.staff.post(f"catalog/trips/{trip['id']}/delay", minutes=40))
    assert "08:40" in shop.mail.wait(order.user.email, 2).get_body(("plain",)).get_content()
    before = by_name(fleet)
    renumbered = dict(zip(["noon", "early", "x"], TRIPS.values(), strict=True))
    applied = fleet.import_feed(feed(renumbered), days=1)
    assert (applied["counts"], applied["retimed"], applied["errors"]) == ({"changed": 3}, 0, 0)
    assert by_name(fleet) == before
    assert ok(order.user.get(order.path))["status"] == "confirmed"


def test_matches_accept_short_and_full_trip_ids(fleet):
    fleet.import_feed(feed({"noon": TRIPS["noon"]}), days=1)
    upload = uploaded(fleet, {"x": [("Aach", "13:00"), ("Celle", "15:00")]})
    for trip in (f"noon@{day(2)}", fleet.trips()[0]["trip_id"]):
        matches = {trip: trip.replace("noon@", "x@")}
        assert fleet.preview(upload, days=1, matches=matches)["counts"] == {"changed": 1}


def test_only_previewed_bookings_are_displaced_and_only_with_force(shop, fleet):
    fleet.import_feed(FILES, days=1)
    trip = by_name(fleet)[f"noon@{day(2)}"]
    orders = [Order(shop, trip).buy()]
    upload = uploaded(fleet, {name: TRIPS[name] for name in ("early", "late")})
    fleet.preview(upload, days=1)
    assert fleet.apply(upload)["errors"] == 1
    # The trip is off sale while its cancellation waits. The earlier feed ends that.
    fleet.import_feed(FILES, days=1)
    old = fleet.preview(upload, days=1)
    orders.append(Order(shop, trip, seat="1B").buy())
    assert "differ from the preview" in fleet.apply(upload, force=True)["trips"][0]["error"]
    for order in orders:
        order.assert_booked()
    new = fleet.preview(upload, days=1)
    path = f"operator/imports/{upload['id']}/apply"
    refused(fleet.staff.post(path, force=True, plan_id=old["plan_id"]), 409, "CONFLICT")
    assert fleet.apply(upload, force=True, plan_id=new["plan_id"])["bookings"] == 2
    for order in orders:
        order.assert_kept(displaced=True, served=False)


def test_good_feed_puts_withdrawn_trips_on_sale_again(shop, fleet):
    fleet.import_feed(FILES, days=1)
    assert fleet.import_feed(feed({"early": TRIPS["early"]}), days=1)["counts"]["vanished"] == 2
    assert fleet.import_feed(FILES, days=1)["counts"] == {"new": 2, "unchanged": 1}
    Order(shop, by_name(fleet)[f"noon@{day(2)}"]).buy().assert_booked()


def test_timetables_with_other_names_are_left_alone(fleet):
    fleet.import_feed(FILES, days=1)
    other = ok(fleet.upload(archive(feed({"early": TRIPS["noon"]})), name="night"), 201)
    assert fleet.preview(other, days=1)["counts"] == {"new": 1}


def test_feed_saved_by_a_spreadsheet_is_the_same_feed(fleet):
    fleet.import_feed(FILES, days=1)
    saved = {
        f"export/{name}": "\ufeff" + text.replace(",", ";").replace("\n", "\r\n")
        for name, text in FILES.items()
    }
    assert fleet.preview(ok(fleet.upload(archive(saved)), 201), days=1)["counts"] == {
        "unchanged": 3
    }


def edited(name, old, new):
    return archive(FILES | {name: FILES[name].replace(old, new)})


BAD_UPLOADS = {
    "expected a zip archive": b"trip_id,stop_id\n",
    "no folder with trips.txt": archive({"stops.txt": FILES["stops.txt"]}),
    "stop_times.txt, line 1: missing column `stop_id`": edited("stop_times.txt", "stop_id", "x"),
    "unknown time zone `Mars`": edited("agency.txt", "Europe/Berlin", "Mars"),
    "calendar.txt, line 2": edited("calendar.txt", "20200101", "01/02/2020"),
    "the line is longer": edited("stops.txt", "Aach", "A" * 300_000),
}


def test_bad_upload_names_its_cause_and_changes_nothing(fleet):
    for cause, content in BAD_UPLOADS.items():
        response = fleet.upload(content)
        assert invalid(response)["field"] == "file"
        assert cause in response.json()["error"]["message"]
    assert ok(fleet.staff.get("operator/imports")) == fleet.trips() == []


def test_unreadable_row_is_named_and_cancels_nothing(fleet):
    fleet.import_feed(FILES, days=1)
    upload = ok(fleet.upload(edited("stop_times.txt", "12:00:00,0,0", "12:00:00,0,x")), 201)
    assert "stop_times.txt, line 5" in upload["feed"]["warnings"][0]
    assert fleet.preview(upload, days=1)["counts"] == {"unchanged": 2, "unreadable": 1}


def test_days_outside_the_calendar_or_in_the_past_are_refused(fleet):
    path = f"operator/imports/{ok(fleet.upload(archive(FILES)), 201)['id']}/preview"
    settings = {"bus_id": fleet.bus()["id"], "days": 2, "prices": PRICES}
    for first in ("2100-01-01", day(-2)):
        assert invalid(fleet.staff.post(path, **settings, **{"from": first}))["field"] == "from"


def test_import_beyond_the_plan_is_refused(new_shop):
    shop = new_shop(orgs={"default_plan": "small", "plans": {"small": {"trips": 5}}})
    fleet = Fleet(shop.org().owner)
    upload = ok(fleet.upload(archive(FILES)), 201)
    fleet.preview(upload)
    refused(fleet.staff.post(f"operator/imports/{upload['id']}/apply"), 409, "PLAN_LIMIT_REACHED")
    assert fleet.trips() == []


def test_import_is_completed_after_a_crash(new_shop):
    shop = new_shop()
    shop.edge.restart(SEATGRID_CRASH_AT="timetable_opened")
    fleet = Fleet(shop.org().owner)
    upload = ok(fleet.upload(archive(FILES)), 201)
    fleet.preview(upload)
    ok(fleet.staff.post(f"operator/imports/{upload['id']}/apply"), 202)
    await_abort(shop)
    shop.db.query("UPDATE imports SET leased_until = 0")
    shop.edge.start()
    fleet.await_import(upload, "applied")
    assert [trip["state"] for trip in fleet.trips()] == ["on_sale"] * 6


def test_repeated_departures_and_unused_columns_are_named(fleet):
    files = feed({"noon": TRIPS["noon"], "again": TRIPS["noon"]})
    header, *rows = files["trips.txt"].splitlines()
    files["trips.txt"] = "\n".join([f"{header},note", *(f"{row},x" for row in rows)])
    upload = ok(fleet.upload(archive(files)), 201)
    assert upload["feed"]["unused_columns"]["trips.txt"] == ["note"]
    preview = fleet.preview(upload, days=1)
    assert preview["repeated"] == 1
    assert preview["repeats"] == [{"trip": f"again@{day(2)}", "repeats": f"noon@{day(2)}"}]


def test_trips_that_share_some_legs_are_named(fleet):
    upload = uploaded(fleet, {"early": TRIPS["early"], "short": TRIPS["early"][:2]})
    assert fleet.preview(upload, days=1)["repeats"] == [
        {"trip": f"short@{day(2)}", "repeats": f"early@{day(2)}", "section": ["Aach", "Bern"]}
    ]


def test_duplicate_is_off_sale_until_staff_sell_it_anyway(shop, fleet):
    files = feed({"noon": TRIPS["noon"], "again": TRIPS["noon"]})
    (closure,) = fleet.import_feed(files, days=1)["closures"]
    assert (closure["trip"], closure["reason"]) == (f"again@{day(2)}", f"it repeats noon@{day(2)}")
    trip = by_name(fleet)[f"again@{day(2)}"]
    refused(shop.inventory(trip).post("holds", seats=["1A"]), 423, "TRIP_FROZEN")
    assert fleet.import_feed(files, days=1, sell_anyway=["duplicate"])["closed"] == {}
    assert fleet.import_feed(files, days=1)["closed"] == {}
    Order(shop, trip).buy().assert_booked()

    copy = ok(fleet.upload(archive(files), name="copy"), 201)
    assert fleet.preview(copy, days=1)["closed"] == {"duplicate": 2}
    assert Fleet(shop.org().owner).import_feed(FILES, days=1)["closed"] == {}


def numbered_feed():
    rows = ["early,r,s,10", "noon,r,s,20", "late,r,s,30"]
    return FILES | {"trips.txt": "\n".join(["trip_id,route_id,service_id,trip_short_name", *rows])}


def test_rules_give_trips_their_vehicles_or_skip_them(shop, fleet):
    day_coach = fleet.bus()
    sleeper = ok(fleet.staff.post("operator/buses", plate="B-SG 7", capacity=12), 201)
    rules = [
        {"numbers": ["25-35"], "bus_id": sleeper["id"], "prices": [{"amount": 7700}]},
        {"routes": ["7"], "numbers": ["20"], "skip": True},
    ]
    applied = fleet.import_feed(numbered_feed(), days=1, bus_id=day_coach["id"], fleet=rules)
    assert applied["counts"] == {"new": 2, "skipped": 1}
    assert [rule["names"] for rule in applied["rules"]] == [["7 30"], ["7 20"], ["7 10"]]
    trips = by_name(fleet)
    assert {name: trip["bus_id"] for name, trip in trips.items()} == {
        f"early@{day(2)}": day_coach["id"],
        f"late@{day(2)}": sleeper["id"],
    }
    order = Order(shop, trips[f"late@{day(2)}"]).buy()
    assert ok(order.user.get(order.path))["amount"] == 7700

    again = fleet.import_feed(numbered_feed(), days=1, bus_id=day_coach["id"], fleet=rules[1:])
    assert (again["counts"], again["kept"]) == ({"unchanged": 2, "skipped": 1}, 1)
    assert "kept: its vehicle" in again["trips"][0]["details"][0]


def test_timetable_keeps_its_rules_and_time_zone_for_the_next_version(fleet):
    content = archive(numbered_feed())
    first = ok(fleet.upload(content, time_zone="Europe/Lisbon"), 201)
    fleet.preview(first, days=1, fleet=[{"numbers": ["20"], "skip": True}])
    fleet.apply(first)
    # A preview that is not applied leaves the timetable's rules alone.
    trial = fleet.preview(ok(fleet.upload(content), 201), days=1, fleet=[])
    assert trial["counts"] == {"unchanged": 2, "new": 1}
    assert fleet.import_feed(numbered_feed())["counts"] == {"unchanged": 2, "new": 2, "skipped": 2}
    assert ok(fleet.upload(content, time_zone="agency"), 201)["time_zone"] is None
    other = ok(fleet.upload(content, name="other"), 201)
    assert fleet.preview(other, days=1)["counts"] == {"new": 3}


def test_rule_that_matches_nothing_fails_the_preview(fleet):
    upload = ok(fleet.upload(archive(numbered_feed())), 201)
    path = f"operator/imports/{upload['id']}"
    rule = {"numbers": ["21"], "skip": True}
    settings = {"bus_id": fleet.bus()["id"], "from": day(2), "days": 1, "prices": PRICES}
    ok(fleet.staff.post(f"{path}/preview", **settings, fleet=[rule]), 202)
    error = until(lambda: ok(fleet.staff.get(path))["error"])
    assert "rule 1 of the fleet matches no trip" in error
    assert fleet.preview(upload, days=1, fleet=[rule | {"optional": True}])["counts"] == {"new": 3}


def test_bad_rule_is_refused(fleet):
    path = f"operator/imports/{ok(fleet.upload(archive(FILES)), 201)['id']}/preview"
    bus = fleet.bus()["id"]
    settings = {"bus_id": bus, "from": day(2), "days": 1, "prices": PRICES}
    for rule, field in (
        ({"routes": ["7"]}, "bus_id"),
        ({"bus_id": "unknown"}, "bus_id"),
        ({"bus_id": bus, "prices": []}, "prices"),
        ({"bus_id": bus, "skip": True}, "skip"),
        ({"numbers": ["9-1"], "skip": True}, "numbers"),
        ({"route_types": ["train"], "skip": True}, "route_types"),
    ):
        details = invalid(fleet.staff.post(path, **settings, fleet=[rule]))
        assert details["field"] == f"fleet[0].{field}"

"""Plans and suspension apply to vehicles, schedules and uploads."""

from harness.client import ok
from harness.fleet import Fleet, archive, day, feed
from harness.shop import PRICES
from harness.tenancy import lift, over_limit, suspend
from harness.waiting import concurrently, until

FEED = archive(feed({"t": [("Aach", "08:00"), ("Bern", "09:00")]}))


def test_uploads_applied_together_stay_within_the_plan(new_shop, backend):
    def apply(upload):
        path = f"operator/imports/{upload['id']}"
        response = fleet.staff.post(f"{path}/apply")
        if response.is_error:
            return response.json()["error"]["message"]
        done = until(lambda: ok(fleet.staff.get(path)), lambda it: it["state"] != "applying")
        return done["error"] or ""

    plans = {"default_plan": "small", "plans": {"small": {"trips": 10}}}
    fleet = Fleet(new_shop(backend, edges=1 + (backend == "postgres"), orgs=plans).org().owner)
    uploads = [ok(fleet.upload(FEED, name=name), 201) for name in "abc"]
    for upload in uploads:
        fleet.preview(upload, days=6)
    errors = concurrently(*(lambda it=upload: apply(it) for upload in uploads))
    assert sorted("allows 10 trips" in error for error in errors) == [False, True, True]
    assert len(fleet.trips()) == 6


def test_vehicle_beyond_a_reduced_plan_gets_no_more_trips(new_shop):
    shop = new_shop(orgs={"default_plan": "large", "plans": {"large": {}, "small": {"places": 9}}})
    fleet = Fleet(shop.org().owner)
    trip, body, upload = fleet.trip(), fleet.schedule_body(), ok(fleet.upload(FEED), 201)
    shop.db.query("UPDATE organisations SET plan = 'small'")
    bus = {"bus_id": body["bus_id"], "prices": PRICES}
    requests = {
        "operator/buses": {"plate": "X", "capacity": 10},
        "operator/schedules": body,
        "catalog/trips": bus | {"route_id": body["route_id"], "date": day(2), "departure": "08:00"},
        f"catalog/trips/{trip['id']}/vehicle": bus,
        f"operator/imports/{upload['id']}/preview": bus | {"from": day(2), "days": 1},
    }
    for path, fields in requests.items():
        assert over_limit(fleet.staff.post(path, **fields)) == "places"


def test_schedule_opens_no_days_during_a_suspension(new_shop):
    def advance():
        update = "UPDATE trip_schedules SET due_at = 0, definition = REPLACE(definition, ?, ?)"
        shop.db.query(update, day(4), day(5))

    shop = new_shop()
    org = shop.org()
    fleet = Fleet(org.owner)
    path = f"operator/schedules/{fleet.schedule(fleet.schedule_body())['id']}"
    suspend(shop, org.id)
    advance()
    assert "suspended" in until(lambda: ok(org.owner.get(path))["problem"])
    assert len(fleet.trips()) == 3
    lift(shop, org.id)
    advance()
    until(lambda: len(fleet.trips()) == 4)

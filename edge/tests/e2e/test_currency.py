"""An organisation's currency changes only when nothing is priced in the old one."""

from harness.client import ok, refused
from harness.fleet import Fleet, archive, day, feed


def test_each_price_in_the_old_currency_refuses_the_change(shop):
    owner = shop.org().owner
    fleet = Fleet(owner)
    route = fleet.route()
    fares = f"operator/routes/{route['id']}/fares"
    fare = {"from": route["stops"][0]["id"], "to": route["stops"][2]["id"], "amount": 700}
    ok(owner.put(fares, fares=[fare]))
    ok(owner.put("operator/refund-policy", fee=200))
    schedule = fleet.schedule(fleet.schedule_body(last_day=day(2)))
    trip = fleet.trip()
    fleet.trip(currency="CHF")

    def obstacles():
        details = refused(owner.put("orgs/current", currency="chf"), 409, "CURRENCY_IN_USE")
        assert details.pop("field") == "currency"
        return details

    assert obstacles() == {"schedules": 1, "trips": 2, "fare_tables": 1, "refund_policies": 1}
    assert ok(owner.put("orgs/current", name="Renamed", currency="eur"))["currency"] == "EUR"
    ok(owner.delete(f"operator/schedules/{schedule['id']}"))
    ok(owner.post(f"catalog/trips/{trip['id']}/cancel"))
    ok(owner.put("operator/refund-policy", fee_percent=10))
    assert obstacles() == {"fare_tables": 1}
    ok(owner.put(fares, currency="CHF", fares=[fare | {"amount": 650}]))
    assert ok(owner.put("orgs/current", currency="chf"))["currency"] == "CHF"
    assert fleet.trip(route_id=route["id"])["min_price"] == 650


def test_an_import_keeps_the_currency_of_its_preview(sqlite_shop):
    owner = sqlite_shop.org().owner
    fleet = Fleet(owner)
    upload = ok(fleet.upload(archive(feed({"t": [("Aach", "08:00"), ("Bern", "09:00")]}))), 201)
    fleet.preview(upload, days=1)
    ok(owner.put("orgs/current", currency="JPY"))
    fleet.apply(upload)
    assert [trip["currency"] for trip in fleet.trips()] == ["EUR"]

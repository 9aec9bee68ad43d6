"""An admin suspends an organisation, and lifts the suspension."""

import pytest

from harness.client import invalid, not_found, ok, unique
from harness.fleet import STOPS, Fleet
from harness.shop import performance
from harness.tenancy import SANDBOX, OrgKey, lift, suspend, suspended
from harness.tickets import Purchase, org_show
from harness.waiting import until, until_equal
from harness.waitlist import SoldOut


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def backend(request):
    return request.param


@pytest.fixture(scope="module")
def shop(backend, run_shop):
    edges = 2 if backend == "postgres" else 1
    with run_shop(backend, edges=edges, payments=SANDBOX) as shop:
        yield shop


def test_shows_leave_the_shop_and_search_until_it_is_lifted(shop):
    org, town, public = shop.org(), unique("Town"), shop.other_edge.public
    fleet = Fleet(org.owner)
    show = fleet.trip(route_id=fleet.route([{"name": town}, *STOPS[1:]])["id"])

    def visibility():
        lists = [bool(ok(public.get(path, q=town))) for path in ("shows", "search/stations")]
        return {*lists, public.get(f"shows/{show['id']}").is_success}

    until_equal(visibility, {True})
    suspend(shop, org.id)
    until_equal(visibility, {False})
    lift(shop, org.id)
    until_equal(visibility, {True})
    Purchase(shop, show, "1A")


def test_nothing_can_be_reserved_or_paid(shop):
    org, user = shop.org(), shop.user()
    show, sold_out = org_show(shop, org), SoldOut(shop, org)
    unpaid, party = ok(user.reserve(show, "2A"), 201), sold_out.join()
    suspend(shop, org.id)
    not_found(user.reserve(show, "1A"))
    not_found(user.header("Prefer", "respond-async").reserve(show, "1A"))
    not_found(sold_out.request(user))
    suspended(shop.inventory(show).post("holds", seats=["1A"]))
    assert user.pay(unpaid).is_client_error
    sold_out.free("1A")
    until(lambda: shop.db.query("SELECT id FROM jobs WHERE kind = 'await_sale'"))
    assert (party.read()["status"], ok(party.user.get("bookings"))) == ("waiting", [])
    lift(shop, org.id)
    assert party.await_offer()["seats"] == ["1A"]


def test_staff_and_keys_can_only_read(shop):
    key = OrgKey(org := shop.org())
    trip = key.trip()
    suspend(shop, org.id)
    for reply in (
        org.owner.put("orgs/current", name="Other"),
        org.owner.post("operator/routes", name="Coast", stops=STOPS),
        org.owner.put("operator/pricing", rules=[]),
        Fleet(org.owner).upload(b"zip"),
        key.open(),
        trip.post("holds", quantity=1),
        trip.delete(),
        key.client.post("feed/shards/0/groups/crm/claim", consumer="a"),
        shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=[{"amount": 100}]),
    ):
        suspended(reply)
    assert ok(org.owner.get("orgs/current"))["suspension_reason"] == "Unpaid invoices"
    assert trip.taken() == {}
    lift(shop, org.id)
    trip.hold("1A")


def test_sold_tickets_can_be_checked_and_refunded(shop):
    key = OrgKey(org := shop.org(), "check_in")
    show = org_show(shop, org)
    used, returned = Purchase(shop, show, "1A", "1B"), Purchase(shop, show, "2A")
    suspend(shop, org.id)
    first, second = used.codes()
    ok(org.owner.post("operator/check-ins", code=first, trip_id=show["trip_id"]))
    ok(key.client.post("check-ins", code=second, trip_id=show["trip_id"]))
    returned.refund()


def test_an_organizer_can_be_suspended(shop):
    organizer = shop.staff("organizer")
    show = organizer.show(event := organizer.event())
    path = f"events/{event['slug']}"
    suspend(shop, event["organisation_id"])
    not_found(shop.public.get(path))
    listed = shop.public.get("events")
    assert (ok(listed), listed.json()["meta"]["total"]) == ([], 0)
    assert ok(organizer.get("events")) == [event]
    suspended(organizer.post("events", slug=unique("event"), name="Other"))
    suspended(organizer.put(path, name="Other"))
    suspended(organizer.post(f"{path}/shows", **performance()))
    suspended(organizer.post(f"shows/{show['id']}/cancel"))
    ok(shop.admin.post(f"shows/{show['id']}/cancel"))


def test_each_change_is_audited_once_with_its_reason(shop):
    org = shop.org()
    invalid(shop.admin.put(f"admin/orgs/{org.id}/suspension", reason=" "))
    not_found(shop.admin.put("admin/orgs/default/suspension", reason="Test"))
    assert suspend(shop, org.id) == suspend(shop, org.id)
    assert lift(shop, org.id) == lift(shop, org.id)
    lifted, began, _ = ok(org.owner.get("orgs/audit"))
    assert (began["action"], lifted["action"]) == ("org.suspend", "org.lift_suspension")
    assert "Unpaid invoices" in str(began["details"])

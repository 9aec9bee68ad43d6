"""An organizer's events belong to an organisation of their own."""

from pathlib import Path

from harness.client import invalid, ok, refused
from harness.order import Order
from harness.shop import PASSWORD, performance
from harness.tenancy import over_limit, suspend, suspended
from harness.waiting import concurrently

MIGRATIONS = sorted((Path(__file__).parents[2] / "migrations").glob("*.sql"))


def in_console(user, event):
    return user.header("X-Organisation", event["organisation_id"])


def test_the_first_event_creates_one_metered_organisation(shop):
    organizer = shop.staff("organizer")
    invalid(organizer.post("events", slug="gala", name=""))
    assert ok(organizer.get("orgs")) == []
    events = concurrently(*[organizer.event] * 4)
    [org] = ok(organizer.get("orgs"))
    assert {event["organisation_id"] for event in events} == {org["id"]}
    Order(shop, organizer.show(events[0])).buy()
    console = in_console(organizer, events[0])
    [month] = ok(console.get("orgs/usage"))["months"]
    assert (month["trips_published"], month["tickets_sold"]) == (1, 1)
    ok(organizer.put(f"events/{events[1]['slug']}", status="draft"))
    ok(organizer.delete(f"events/{events[2]['slug']}"))
    assert console.get("catalog/events").json()["meta"]["total"] == 3


def test_another_membership_still_needs_no_header(new_shop):
    organizer = new_shop(orgs={"max_per_user": 1}).organizer
    organizer.event()
    org = ok(organizer.post("orgs", name="Coaches"), 201)
    assert ok(organizer.get("orgs/current")) == org


def test_losing_the_role_ends_access_to_the_organisation(shop):
    user = shop.user()

    def with_role(role):
        ok(shop.admin.put(f"admin/users/{user.id}/role", role=role))
        return shop.login(user.email)

    event = with_role("organizer").event()
    former = with_role("user")
    assert ok(former.get("orgs")) == []
    refused(in_console(former, event).get("catalog/events"), 403, "FORBIDDEN")
    assert former.post("auth/me/erase", password=PASSWORD).is_success


def test_the_shops_rules_apply_until_the_organizer_saves_some(new_shop):
    shop = new_shop()
    show = shop.organizer.show(event := shop.organizer.event())
    admin, user = shop.admin.header("X-Organisation", "default"), shop.user()
    ok(admin.put("operator/pricing", rules=[{"name": "Half", "price": "price / 2"}]))
    ok(admin.put("operator/fraud", rules=[], limits={"unpaid_tickets": 1}))
    assert ok(user.reserve(show, "1A"), 201)["amount"] == 2250
    assert user.reserve(show, "1B").is_client_error
    ok(in_console(shop.organizer, event).put("operator/pricing", rules=[]))
    assert ok(shop.user().reserve(show, "2A"), 201)["amount"] == 4500


def test_an_event_with_a_gateways_booking_is_kept(shop):
    event = shop.organizer.event()
    path, trip = f"events/{event['slug']}", shop.inventory(shop.organizer.show(event))
    booking = trip.book("1A", "1B", buyer_id="box-office")
    assert refused(shop.organizer.delete(path), 409, "CONFLICT") == {"bookings": 1}
    ok(trip.command(booking, "cancel"))
    ok(shop.organizer.delete(path))


def test_a_trip_without_the_prefix_belongs_to_its_events_organisation(new_shop):
    shop = new_shop(orgs={"plans": {"small": {"trips": 1}}, "default_plan": "small"})
    event, trip = shop.organizer.event(), shop.inventory(shop.show())
    as_migrated = "UPDATE shows SET tenant_id = ?, event_id = ?"
    shop.db.query(as_migrated, event["organisation_id"], event["id"])
    [show] = ok(in_console(shop.organizer, event).get("catalog/trips"))
    ok(shop.organizer.put(f"shows/{show['id']}", prices=[{"amount": 900}]))
    more = shop.organizer.post(f"events/{event['slug']}/shows", **performance())
    assert over_limit(more) == "trips"
    suspend(shop, event["organisation_id"])
    suspended(trip.post("holds", quantity=1))


def test_stored_events_and_queued_letters_are_migrated(new_database, backend):
    db, user = new_database(backend), "01a2bfb8-5a79-7698-b4df-e2b764d349b2"
    for migration in MIGRATIONS[:9]:
        db.script(migration.read_text())
    db.script(f"""
        INSERT INTO users (id, login, full_name, role, created_at)
        VALUES ('{user}', 'host', '', 'organizer', 1);
        INSERT INTO events
        VALUES ('gala', 'default', '{user}', 'gala', 'Gala', '', '', 'published', NULL, 4, 1);
        INSERT INTO shows (id, trip_id, event_id, title, venue, status, search_text, terms)
        VALUES ('concert', 'gala/1', 'gala', '', '', 'published', '', '{{}}'),
            ('ride', 'coach', NULL, '', '', 'published', '', '{{}}');
        INSERT INTO bookings (id, user_id, show_id, fingerprint, fence, seats, quantity, from_stop,
            to_stop, amount, currency, expires_at, created_at)
        SELECT id, '{user}', id, 0, 0, '[]', 1, 0, 1, 100, 'EUR', 1, 1 FROM shows;
        INSERT INTO payments
            (id, booking_id, attempt, status, amount, currency, provider, created_at)
        SELECT id, id, 1, 'succeeded', 100, 'EUR', 'sandbox', 1 FROM bookings;
        INSERT INTO risk_checks
        SELECT id, 'default', id, 'pending', '[]', '{{}}', 1, 1, 1 FROM bookings;
        INSERT INTO dead_letters
        SELECT 'crm', id, 'default', 0, 0, trip_id, 'held', '', 'queued', 9, '', 1 FROM shows;
    """)
    for migration in MIGRATIONS[9:]:
        db.script(migration.read_text())
    [owner] = db.query("SELECT * FROM staff WHERE user_id = ? AND role = 'owner'", user)
    for table in ("shows", "bookings", "payments", "risk_checks"):
        tenants = {row["id"]: row["tenant_id"] for row in db.query(f"SELECT * FROM {table}")}
        assert tenants == {"concert": owner["tenant_id"], "ride": "default"}, table
    assert db.query("SELECT subject FROM jobs WHERE kind = 'redeliver'") == [{"subject": "crm"}]

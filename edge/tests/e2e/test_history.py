"""Reports on past trips, and work that must not depend on the amount of data."""

from functools import partial

import psycopg
import pytest

from harness.client import ok
from harness.order import await_idle
from harness.shop import CAPACITY, PRICES, stops
from harness.tickets import Purchase, org_show, standing_show
from harness.waiting import concurrently, until, until_equal
from test_reports import SANDBOX, rebuild, report, settle, sold

NUMBERS = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)"


@pytest.fixture(scope="module")
def sqlite_shop(run_shop):
    with run_shop(**SANDBOX) as shop:
        yield shop


@pytest.fixture(scope="module")
def postgres_shop(run_shop):
    with run_shop("postgres", edges=2, **SANDBOX) as shop:
        yield shop


def retime(shop, show, *hours):
    """Stands in for the passing of time."""
    ok(shop.inventory(show).post("update", stops=stops(*hours), force=True))
    until(lambda: ok(shop.public.get(f"shows/{show['id']}"))["starts_at"] != show["starts_at"])
    settle(shop)


def sales(org, *figures):
    [currency] = report(org, "sales")["currencies"]
    return [currency["total"][name] for name in figures]


def test_a_single_cancelled_ticket_counts_once(shop):
    org = shop.org()
    show = org_show(shop, org)
    purchase = Purchase(shop, show, "1A", "1B", "1C")
    figures = partial(sales, org, "tickets", "cancelled_tickets", "cancelled_sales", "revenue")
    ok(shop.inventory(show).command({"hold_id": purchase.id}, "cancel", seats=["1B"]))
    until_equal(figures, [3, 1, 1500, 3000])
    assert sold(org, show) == [2, 2]
    purchase.refund()
    assert figures() == [3, 3, 4500, 0]


def test_a_trip_that_is_cancelled_halfway_keeps_its_finished_leg(shop):
    org = shop.org()
    show = org_show(shop, org)
    finished = Purchase(shop, show, "1A", "1B", from_stop=0, to_stop=1)
    stranded = Purchase(shop, show, "1A", from_stop=1, to_stop=2)
    retime(shop, show, -2, -1, 1)
    ok(shop.inventory(show).post("cancel"))
    stranded.user.await_status(stranded.path, "cancelled")
    assert (sales(org, "revenue"), sold(org, show)) == ([finished.amount], [2])
    rebuild(shop)
    assert report(org, "load")["total"] == {"sold": 2, "capacity": CAPACITY, "load_factor": 0.0455}


@pytest.mark.parametrize("ending", ["archive", "delete"])
def test_a_reused_trip_id_leaves_the_load_of_the_past_trip(shop, ending):
    org = shop.org()
    show = org_show(shop, org)
    trip = shop.inventory(show)
    trip.book("1A", "1B")
    retime(shop, show, -3, -2, -1)
    ok(trip.post("archive", force=True) if ending == "archive" else trip.delete(force=True))
    shop.trip(trip_id=trip.id)
    ok(shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=PRICES), 201)
    trip.book("1A")
    assert sold(org, show) == [2, 2, 1, 1]
    rebuild(shop)
    assert sold(org, show) == [2, 2, 1, 1]
    assert report(org, "load")["total"]["sold"] == 6


def test_orders_do_not_wait_for_the_numbering_of_their_events(postgres_shop):
    shop, org = postgres_shop, postgres_shop.org()
    show, user = standing_show(shop, 10, org), shop.user()
    buy = [partial(Purchase, shop, show, user=user.at(edge), quantity=1) for edge in shop.edges]
    with psycopg.connect(shop.db.url) as connection:
        connection.execute("SELECT * FROM counters FOR UPDATE")
        first, *_ = concurrently(*buy * 2)
        assert not ok(org.owner.get("operator/reports/sales"))["up_to_date"]
    assert sales(org, "reservations", "tickets", "revenue") == [4, 4, 4 * first.amount]
    events = shop.db.query("SELECT * FROM order_events ORDER BY seq")
    assert [event["seq"] for event in events] == list(range(1, len(events) + 1))
    kinds = [event["kind"] for event in events if event["order_id"] == first.id]
    assert kinds == ["reserved", "paying", "paid", "confirmed"]


def test_a_long_list_is_counted_only_so_far_beyond_its_page(shop):
    org = shop.org()
    insert = f"""INSERT INTO routes (id, tenant_id, name, stops)
        {NUMBERS} SELECT 'route-' || n, ?, 'Line', '[]' FROM numbers"""
    shop.db.query(insert, 10_030, org.id)
    metas = [org.owner.get("operator/routes", page=page).json()["meta"] for page in (1, 2, 3)]
    totals = [(meta["total"], meta.get("total_capped")) for meta in metas]
    assert totals == [(10_000, True), (10_020, True), (10_030, None)]


def test_revoked_keys_end_at_once_and_each_batch_of_bookings_is_told(new_shop, backend):
    shop, copies = new_shop(backend, **SANDBOX, tickets={"storage": "none"}), 110
    purchase = Purchase(shop, shop.show(), "1A")
    [code] = purchase.codes()
    await_idle(shop)
    [booking] = shop.db.query("SELECT * FROM bookings")
    columns = ", ".join(booking.keys() - {"id"})
    insert = f"""INSERT INTO bookings (id, {columns}) {NUMBERS}
        SELECT '00000000-0000-8000-8000-' || (100000000000 + n), {columns} FROM numbers, bookings"""
    shop.db.query(insert, copies)

    ok(shop.admin.post("admin/ticket-keys/rotate", revoke_previous=True))
    assert (
        shop.gate.post("check-ins", code=code, any_time=True).json()["error"]["code"]
        == "INVALID_TICKET"
    )
    ok(shop.user().reserve(purchase.show, "2A"), 201)
    select = "SELECT booking_id FROM deliveries WHERE template = 'ticket_replaced'"
    until(lambda: len(shop.db.query(select)) > copies)
    await_idle(shop)
    told = shop.db.query(select)
    assert len(told) == len({row["booking_id"] for row in told}) == copies + 1

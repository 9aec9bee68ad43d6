"""Reports, and the projections behind them."""

import csv
import io
import random
import signal
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime

import httpx
import pytest

from harness.client import invalid, ok, refused
from harness.order import await_idle
from harness.shop import CAPACITY, PRICES, REPLACEMENT, stops
from harness.tickets import Purchase, org_show, standing_show
from harness.waiting import DEADLINE_S, from_now, until, until_equal

SANDBOX = {"payments": {"provider": "sandbox"}}
CURRENT = {"order_events": 0, "feed_changes": 0, "stale_trips": 0}


@pytest.fixture(scope="module")
def sqlite_shop(run_shop):
    with run_shop(**SANDBOX) as shop:
        yield shop


@pytest.fixture(scope="module")
def postgres_shop(run_shop):
    with run_shop("postgres", edges=2, **SANDBOX) as shop:
        yield shop


def these_days():
    return {"from": from_now(days=-2)[:10], "to": from_now(days=4)[:10]}


def settle(shop):
    await_idle(shop, except_kind="render_ticket")
    until_equal(lambda: ok(shop.admin.get("admin/reports")), CURRENT)


def report(org, name, **query):
    settle(org.shop)
    return ok(org.owner.get(f"operator/reports/{name}", **these_days() | query))


def rows(org, name, **query):
    response = org.owner.get(f"operator/reports/{name}.csv", **these_days() | query)
    assert response.headers["Content-Type"] == "text/csv; charset=utf-8"
    return list(csv.DictReader(io.StringIO(response.content.decode("utf-8-sig"))))


def sold(org, show):
    trips = report(org, "legs", show_id=show["id"])
    return [leg["sold"] for trip in trips for leg in trip["legs"]]


def rebuild(shop):
    ok(shop.admin.post("admin/reports/rebuild"), 202)
    settle(shop)


def test_sales_add_up_in_each_currency(shop):
    org = shop.org()
    show, yen_trip = org_show(shop, org), shop.trip(trip_id=org.trip_prefix + "yen")
    yen = ok(shop.admin.post("shows", trip_id=yen_trip.id, currency="JPY", prices=PRICES), 201)
    Purchase(shop, show, "1A", "1B")
    Purchase(shop, show, "9A").refund()
    ok(shop.user().reserve(show, "2A"), 201)
    Purchase(shop, yen, "1A")
    Purchase(shop, org_show(shop), "1A")

    euros, yens = report(org, "sales")["currencies"]
    assert euros["total"] == {
        "reservations": 3,
        "converted": 2,
        "conversion": 0.6667,
        "bookings": 2,
        "tickets": 3,
        "sales": 7000,
        "cancelled_tickets": 1,
        "cancelled_sales": 4000,
        "paid": 7000,
        "refunded": 4000,
        "revenue": 3000,
    }
    assert (yens["currency"], yens["total"]["revenue"]) == ("JPY", 1500)
    assert report(org, "sales", show_id=yen["id"])["currencies"] == [yens]
    revenue = Counter()
    for row in rows(org, "sales", by="hour"):
        revenue[row["currency"]] += float(row["revenue"])
    assert revenue == {"EUR": 30.0, "JPY": 1500}


def test_periods_are_local_to_the_organisation(shop):
    org = shop.org(time_zone="Asia/Kathmandu")
    purchase = Purchase(shop, org_show(shop, org), "1A")
    purchase.refund()
    settle(shop)
    # Local midnight is at 18:15 UTC. The refund is moved to the next local day.
    midnight = int(datetime(2020, 5, 1, 18, 15, tzinfo=UTC).timestamp() * 1000)
    move = """UPDATE order_events SET reserved_at = ?,
        at = CASE WHEN kind IN ('cancelled', 'refunded') THEN ? ELSE ? END WHERE booking_id = ?"""
    shop.db.query(move, midnight - 1, midnight, midnight - 1, purchase.id)
    rebuild(shop)
    days = {"from": "2020-05-01", "to": "2020-05-02"}
    by_day = [(row["period"], row["revenue"]) for row in rows(org, "sales", **days)]
    assert by_day == [("2020-05-01", "15.00"), ("2020-05-02", "-15.00")]
    [sales] = report(org, "sales", by="hour", **days)["currencies"]
    assert len(sales["periods"]) == 48
    assert {row["period"]: row["revenue"] for row in sales["periods"] if row["revenue"]} == {
        "2020-05-01T23:00+05:45": 1500,
        "2020-05-02T00:00+05:45": -1500,
    }


def test_load_factor_counts_every_channel_on_each_leg(shop):
    org = shop.org()
    show = org_show(shop, org)
    trip = shop.inventory(show)
    Purchase(shop, show, "1A", "1B", from_stop=0, to_stop=1)
    group = trip.book("2A", "2B", "2C")
    trip.book(zone="Floor", quantity=4, from_stop=1, to_stop=2)
    ok(trip.command(trip.hold("3A"), "swap", give=["3A"], take=["3B"]))
    ok(trip.post("blocks", seats=["4A"], reason="crew"), 201)
    ok(trip.command(group, "cancel", seats=["2C"]))
    ok(trip.command(group, "swap", give=["2A"], take=["5A"]))
    assert sold(org, show) == [4, 6]
    load = report(org, "load", by="hour")
    assert load["total"] == {"sold": 10, "capacity": 2 * CAPACITY, "load_factor": 0.1136}
    assert [row["sold"] for row in load["periods"] if row["capacity"]] == [4, 6]

    # The new stop renumbers the legs, which the feed does not show.
    depot = {"name": "Depot", "departure": from_now(hours=23)}
    ok(trip.post("update", layout=REPLACEMENT, stops=[depot, *stops(24, 25, 26)], force=True))
    until_equal(lambda: sold(org, show), [0, 4, 6])
    until_equal(lambda: report(org, "load")["total"]["capacity"], 3 * trip.totals()["capacity"])
    ok(trip.post("archive", force=True))
    rebuild(shop)
    assert sold(org, show) == [0, 4, 6]


def test_trips_that_do_not_run_are_no_capacity(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    _, cancelled, deleted = (shop.inventory(org_show(shop, org)) for _ in range(3))
    cancelled.book("1A")
    ok(cancelled.post("cancel"))
    ok(cancelled.post("archive"))
    ok(deleted.delete())
    assert report(org, "load")["total"] == {"sold": 0, "capacity": 2 * CAPACITY, "load_factor": 0}


def test_a_trip_that_is_opened_again_starts_empty(shop):
    org = shop.org()
    show = org_show(shop, org)
    trip = shop.inventory(show)
    trip.book("1A")
    ok(trip.post("archive", force=True))
    assert sold(org, show) == [1, 1]
    shop.trip(trip_id=trip.id)
    assert sold(org, show) == [0, 0]


def test_sales_before_publication_count(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    trip = shop.trip(trip_id=org.trip_prefix + "late")
    early = trip.book("1A", "1B", "1C")
    settle(shop)
    show = ok(shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=PRICES), 201)
    ok(trip.command(early, "cancel", seats=["1C"]))
    assert sold(org, show) == [2, 2]


def test_exported_names_stay_text(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    names = ["=1+1", "007", 'Köln, "Süd"']
    route = [stop | {"name": name} for stop, name in zip(stops(24, 25, 26), names, strict=True)]
    shop.inventory(org_show(shop, org, title="@SUM(A1)", stops=route)).book("1A")
    settle(shop)
    fields = "title", "origin", "destination", "sold", "load_factor"
    assert [[row[name] for name in fields] for row in rows(org, "legs")] == [
        ["'@SUM(A1)", "'=1+1", "'007", "1", "0.0227"],
        ["'@SUM(A1)", "'007", 'Köln, "Süd"', "1", "0.0227"],
    ]
    assert sum(int(row["sold"]) for row in rows(org, "load")) == 2


def test_a_bad_range_names_its_field(sqlite_shop):
    analyst = sqlite_shop.shared_org.staff("analyst")
    for query, field in [
        ({"from": "04.01.2030"}, "from"),
        ({"from": "2030-01-02", "to": "2030-01-01"}, "to"),
        ({"from": "2030-01-01", "to": "2030-02-01", "by": "hour"}, "to"),
    ]:
        assert invalid(analyst.get("operator/reports/sales", **query))["field"] == field


def test_only_admins_read_the_shop_s_own_sales(sqlite_shop):
    shop = sqlite_shop
    show = shop.show()
    Purchase(shop, show, "1A")
    settle(shop)
    admin, owner = (
        u.header("X-Organisation", "default") for u in (shop.admin, shop.shared_org.owner)
    )
    sales = ok(admin.get("operator/reports/sales", show_id=show["id"], **these_days()))
    assert sales["currencies"][0]["total"]["revenue"] == 1500
    refused(owner.get("operator/reports/sales"), 403, "FORBIDDEN")
    assert report(shop.shared_org, "legs", show_id=show["id"]) == []
    assert report(shop.shared_org, "sales", show_id=show["id"])["currencies"] == []


def test_changes_that_the_feed_dropped_are_made_up_for(run_cluster, run_shop):
    with run_cluster() as cluster:
        cluster.restart_with(retention={"feed_mib": 0}, memory={"reserve_mib": 1})
        with run_shop(cluster=cluster, **SANDBOX) as shop:
            org = shop.org()
            show = org_show(shop, org)
            settle(shop)
            shop.edge.kill()
            hold = cluster.cli("hold", show["trip_id"], "1A", "1B")["hold"]
            cluster.cli("confirm", show["trip_id"], hold)
            shop.edge.start()
            assert sold(org, show) == [2, 2]
            assert "reports missed changes" in shop.logs()


def trade(shop, shows, user, stop):
    """Buys and cancels in the shop and as a gateway. A request may meet a dead edge."""
    rng = random.Random(user.id)
    while not stop.wait(0.01):
        show, start = rng.choice(shows), rng.randrange(2)
        places = {
            "quantity": rng.randint(2, 4),
            "from_stop": start,
            "to_stop": rng.randint(start + 1, 2),
        }
        with suppress(httpx.TransportError):
            trip = shop.inventory(show)
            ok(
                trip.keyed().command(
                    trip.book(zone="Floor", **places), "cancel", quantity=rng.randint(1, 2)
                )
            )
            purchase = Purchase(shop, show, user=user, **places)
            if rng.random() < 0.4:
                ok(user.post(f"{purchase.path}/cancel"))


def projections(shop):
    return [
        shop.db.query(f"SELECT * FROM {table} ORDER BY 1, 2, 3, 4")
        for table in ("report_sales", "report_bookings")
    ]


def test_rebuilt_projections_equal_the_live_ones_after_kill_9(new_shop, backend):
    edges = 2 if backend == "postgres" else 1
    shop = new_shop(backend, edges=edges, **SANDBOX, saga={"step_timeout_ms": 2000})
    org, stop = shop.org(), threading.Event()
    shows = [standing_show(shop, 5000, org) for _ in range(3)]

    def events():
        return shop.db.query("SELECT COUNT(*) AS n FROM order_events WHERE kind = 'confirmed'")[0][
            "n"
        ]

    with ThreadPoolExecutor(2) as pool:
        traders = [pool.submit(trade, shop, shows, shop.user(), stop) for _ in range(2)]
        try:
            for _ in range(3):
                target = events() + 3
                until(lambda target=target: events() >= target)
                for edge in reversed(shop.edges):
                    edge.restart()
            # Also between a projection's writes and its commit, where a kill seldom lands.
            for point in ("sales_projected", "occupancy_projected"):
                shop.other_edge.kill()
                with suppress(AssertionError, httpx.TransportError):
                    shop.edge.restart(SEATGRID_CRASH_AT=point)
                assert shop.edge.process.wait(DEADLINE_S) == -signal.SIGABRT
            for edge in shop.edges:
                edge.restart()
        finally:
            stop.set()
    for trader in traders:
        trader.result()

    until(lambda: not shop.db.query("SELECT 1 FROM bookings WHERE status = 'confirming'"))
    [sales] = report(org, "sales")["currencies"]
    confirmed = shop.db.query("SELECT * FROM bookings WHERE status = 'confirmed'")
    assert sales["total"]["revenue"] == sum(booking["amount"] for booking in confirmed) > 0
    assert sales["total"]["reservations"] == len(shop.db.query("SELECT id FROM bookings"))
    for show in shows:
        legs = [ok(shop.inventory(show).get("seats", from_stop=n, to_stop=n + 1)) for n in (0, 1)]
        assert sold(org, show) == [leg["totals"]["sold"] for leg in legs]

    live = projections(shop)
    shop.db.query("UPDATE report_sales SET paid = 1")
    shop.db.query("UPDATE report_bookings SET hold_id = hold_id || 'x'")
    ok(shop.admin.post("admin/reports/rebuild"), 202)
    shop.edge.restart()
    settle(shop)
    assert projections(shop) == live
    # The trips' actors were not asked.
    assert shop.db.query("SELECT * FROM report_trips WHERE tenant_id = ?", org.id) == []

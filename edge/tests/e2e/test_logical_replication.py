"""The edge on a PostgreSQL database whose tables are published."""

from harness.client import ok, refused
from harness.shop import PRICES
from harness.tickets import Purchase, standing_show
from harness.waiting import until, until_equal

PUBLISH = "CREATE PUBLICATION everything FOR ALL TABLES"


def test_migrations_run_under_a_publication_and_give_every_table_a_key(sqlite_shop, new_database):
    database = new_database("postgres")
    database.query(PUBLISH)
    sqlite_shop.run("saga", "list", env={"SEATGRID_EDGE__DATABASE_URL": database.url})
    assert "order_events" in database.tables()
    without_identity = """SELECT relname FROM pg_class
        WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' AND NOT (relreplident = 'd'
            AND EXISTS (SELECT 1 FROM pg_index WHERE indrelid = pg_class.oid AND indisprimary))"""
    assert database.query(without_identity) == []


def test_a_shop_publishes_sells_and_reports_under_a_publication(new_shop):
    shop = new_shop("postgres", payments={"provider": "sandbox"})
    shop.db.query(PUBLISH)
    Purchase(shop, standing_show(shop, 10), quantity=1).refund()
    until(lambda: shop.db.query("SELECT 1 FROM order_events WHERE seq IS NOT NULL"))
    until_equal(lambda: ok(shop.admin.get("admin/reports"))["order_events"], 0)
    assert "replica identity" not in shop.logs()


def test_a_missing_replica_identity_is_not_a_connection_fault(new_shop):
    shop = new_shop("postgres")
    trip = shop.trip()
    shop.db.query(PUBLISH)
    shop.db.query("ALTER TABLE catalog_clock REPLICA IDENTITY NOTHING")
    response = shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=PRICES)
    assert refused(response, 503, "UNAVAILABLE")["database"] == "misconfigured"
    assert shop.edge.metric("db_errors_total", kind="misconfigured") >= 1
    assert shop.edge.metric("db_errors_total", kind="connection") == 0
    until(lambda: "replica identity" in shop.logs())

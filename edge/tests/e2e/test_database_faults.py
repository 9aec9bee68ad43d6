"""The edge while its database is silent, locked, read-only or behind a pooler."""

import resource
import shlex
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

import psycopg
import pytest

from harness.client import ok, refused, unique
from harness.database_proxies import SettingsDroppingProxy, SilentProxy, pgbouncer
from harness.databases import postgres_server
from harness.fleet import STOPS
from harness.order import Order
from harness.processes import BINARY, free_port
from harness.shop import LAYOUT
from harness.tickets import Purchase, standing_show
from harness.waiting import DEADLINE_S, concurrently, until, until_equal

SANDBOX = {"payments": {"provider": "sandbox"}}
SHORT = {"database": {"timeout_ms": 3000}}
IGNORE_FLOAT_DIGITS = {"ignore_startup_parameters": "extra_float_digits"}
OPEN_TRANSACTIONS = """SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND state = 'idle in transaction'"""


def failed_checks(edge):
    response = edge.public.get("/readyz")
    return {} if response.is_success else refused(response, 503, "UNAVAILABLE")["checks"]


def await_ready(edge):
    until_equal(partial(failed_checks, edge), {})


def retried(request):
    return until(request, lambda response: response.status_code != 503)


def fault(response):
    return refused(response, 503, "UNAVAILABLE")["database"]


def bookings_of(shop, user):
    return [
        row["id"] for row in shop.db.query("SELECT id FROM bookings WHERE user_id = ?", user.id)
    ]


@pytest.fixture
def proxied(new_shop):
    """A shop whose second edge reaches the database through the proxy, with short timeouts."""
    shop = new_shop("postgres", edges=2, **SANDBOX)
    with SilentProxy(shop.db) as proxy:
        shop.other_edge.restart(
            SEATGRID_EDGE__DATABASE_URL=proxy.url, SEATGRID_EDGE__DATABASE__TIMEOUT_MS="3000"
        )
        yield shop, proxy


@pytest.mark.parametrize("committed", [False, True])
def test_an_edge_cut_off_at_commit_is_unready_and_recovers(proxied, committed):
    shop, proxy = proxied
    show, user, silent = shop.show(), shop.user(), shop.other_edge
    keyed = user.keyed()
    proxy.silence_commit(user.id, deliver=committed, partition=True)
    with ThreadPoolExecutor() as pool:
        lost = pool.submit(keyed.at(silent).reserve, show, "1A")
        assert proxy.triggered.wait(DEADLINE_S)
        # Without the commit, this waits until PostgreSQL ends the silent transaction.
        booking = ok(keyed.reserve(show, "1A"), 201)
        until(partial(failed_checks, silent), lambda it: {"database", "writer", "jobs"} <= set(it))
        assert "\nedge_ready 0" in silent.scrape().text
        assert refused(lost.result(), 503, "UNAVAILABLE")["outcome"] == "unknown"
    await_ready(shop.edge)
    proxy.heal()
    assert ok(retried(partial(keyed.at(silent).reserve, show, "1A")), 201)["id"] == booking["id"]
    assert bookings_of(shop, user) == [booking["id"]]
    await_ready(silent)
    assert silent.metric("edge_ready") == 1
    assert silent.metric("db_unknown_commits_total") >= 1


@pytest.mark.parametrize("committed", [False, True])
def test_a_commit_without_a_reply_is_looked_up(proxied, committed):
    shop, proxy = proxied
    staff, plate = shop.org().owner.keyed().at(shop.other_edge), unique("B").upper()
    create = partial(staff.post, "operator/buses", plate=plate, layout=LAYOUT)
    proxy.silence_commit("bus.create", deliver=committed)
    first = create()
    assert proxy.triggered.is_set(), first.text
    if committed:
        ok(first, 201)
    else:
        assert refused(first, 503, "UNAVAILABLE") == {"database": "timeout"}
    bus = ok(retried(create), 201)
    assert shop.db.query("SELECT id FROM buses") == [{"id": bus["id"]}]


def test_a_retry_after_an_unknown_outcome_creates_no_second_route(new_shop):
    shop = new_shop("postgres", edges=2, http={"timeout_ms": 3000})
    staff = shop.org().owner.keyed()

    def create(edge):
        return staff.at(edge).post("operator/routes", name="Coast express", stops=STOPS)

    with SilentProxy(shop.db) as proxy:
        shop.other_edge.restart(SEATGRID_EDGE__DATABASE_URL=proxy.url)
        proxy.silence_commit("route.create", deliver=True, partition=True)
        assert create(shop.other_edge).is_server_error
        retry = until(partial(create, shop.edge), lambda it: "IN_FLIGHT" not in it.text)
    assert shop.db.query("SELECT id FROM routes") == [refused(retry, 409, "CONFLICT")]


@pytest.mark.parametrize("step", ["reserve", "confirm"])
def test_other_edges_sell_while_a_silent_transaction_is_open(new_shop, step):
    # The transaction outlasts the test, so no sale can have waited for it.
    shop = new_shop("postgres", edges=2, **SANDBOX)
    show, user, other = standing_show(shop, 10), shop.user(), shop.user()
    keyed, silent = user.keyed(), shop.other_edge
    with ThreadPoolExecutor() as pool, SilentProxy(shop.db) as proxy:
        shop.edge.kill()
        silent.restart(
            SEATGRID_EDGE__DATABASE_URL=proxy.url, SEATGRID_EDGE__DATABASE__TIMEOUT_MS="600000"
        )
        proxy.silence_commit(user.id if step == "reserve" else "tickets_sold")
        reserved = pool.submit(keyed.at(silent).reserve, show, quantity=1)
        if step == "confirm":
            payment = ok(user.at(silent).pay(ok(reserved.result(), 201)), 201)
            ok(user.at(silent).post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
        assert proxy.triggered.wait(DEADLINE_S)
        silent.kill()
        [blocker] = until(lambda: shop.db.query(OPEN_TRANSACTIONS), lambda rows: len(rows) == 1)
        shop.edge.start(SEATGRID_EDGE__DATABASE__TIMEOUT_MS="60000")
        pool.submit(keyed.reserve, show, quantity=1)
        waiters = "SELECT pid FROM pg_stat_activity WHERE ? = ANY(pg_blocking_pids(pid))"
        until(lambda: shop.db.query(waiters, blocker["pid"]))
        Purchase(shop, show, user=other, quantity=2)
        assert blocker in shop.db.query(OPEN_TRANSACTIONS)
        await_ready(shop.edge)
    assert len(until(partial(bookings_of, shop, user))) == 1


def test_a_read_only_database_gets_503_until_it_can_write(new_shop, postgres):
    shop = new_shop("postgres", **SANDBOX)
    show, user = shop.show(), shop.user()
    reserve = partial(user.keyed().reserve, show, "1A")
    postgres.query(f'ALTER DATABASE "{shop.db.name}" SET default_transaction_read_only = on')
    end = "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = ?"
    postgres.query(end, shop.db.name)
    until_equal(lambda: failed_checks(shop.edge).get("database"), "the database is read-only")
    assert fault(reserve()) == fault(shop.register()) == "read_only"
    assert ok(user.get("bookings/pending")) == []
    assert shop.edge.metric("db_errors_total", kind="read_only") >= 2
    # Open sessions stay read-only, like those to a former primary.
    postgres.query(f'ALTER DATABASE "{shop.db.name}" RESET default_transaction_read_only')
    ok(reserve(), 201)
    await_ready(shop.edge)


def test_an_edge_that_cannot_write_bookings_is_unready(new_shop):
    shop = new_shop("postgres", **SHORT)
    reserve = partial(shop.user().keyed().reserve, shop.show(), "1A")
    with psycopg.connect(shop.db.url) as connection:
        connection.execute("LOCK TABLE bookings IN SHARE MODE")
        until(lambda: fault(reserve()) == "locked" and "writer" in failed_checks(shop.edge))
    await_ready(shop.edge)
    ok(retried(reserve), 201)


@pytest.mark.parametrize(("size", "writers"), [(8, 7), (4, 4)])
def test_only_writes_stop_while_the_synchronous_standby_is_down(run_shop, size, writers):
    def set_standbys(names):
        server.query(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
        server.query("SELECT pg_reload_conf()")

    def waiting():
        return len(server.query("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))

    def reserve():
        return user.keyed().reserve(show, quantity=1)

    def reserve_at_once():
        statuses = [it.status_code for it in concurrently(reserve, reserve, reserve)]
        assert waiting() <= writers
        return statuses

    database = {"max_connections": size, "timeout_ms": 1500}
    with postgres_server() as server, run_shop(db=server, database=database, **SANDBOX) as shop:
        show, user, other = standing_show(shop, 200), shop.user(), shop.user()
        set_standbys("absent")
        until(waiting)
        until(lambda: reserve_at_once() and waiting() == writers)
        for _ in range(2):
            assert reserve_at_once() == [503] * 3
            ok(shop.public.get("shows"))
            ok(user.get("bookings"))
        assert waiting() == writers
        set_standbys("")
        await_ready(shop.edge)
        ok(retried(partial(other.keyed().reserve, show, quantity=1)), 201)


def test_a_locked_order_leaves_the_edge_ready(new_shop):
    shop = new_shop("postgres", **SHORT)
    order = Order(shop).begin().capture()
    with psycopg.connect(shop.db.url) as connection:
        connection.execute("UPDATE orders SET user_id = user_id")
        assert fault(order.confirm()) == "locked"
        assert "writer" not in failed_checks(shop.edge)
    ok(retried(order.confirm))


def test_locked_waiting_rooms_leave_connections_for_checkouts(new_shop):
    shop = new_shop("postgres", database={"max_connections": 4, "timeout_ms": 600_000})
    show, first, second = shop.show(), shop.user(), shop.user()
    rooms = [shop.show(waiting_room=True)["id"] for _ in range(4)]
    for room in rooms:
        ok(first.post("queue/join", show_id=room))
    waiting = "SELECT pid FROM pg_stat_activity WHERE datname = ? AND wait_event_type = 'Lock'"
    with ThreadPoolExecutor(4) as pool, psycopg.connect(shop.db.url) as connection:
        connection.execute("UPDATE queues SET status = status")
        joins = [pool.submit(second.post, "queue/join", show_id=room) for room in rooms]
        until(lambda: len(shop.db.query(waiting, shop.db.name)) >= 3)
        ok(first.reserve(show, "1A"), 201)
    assert all(ok(join.result()) for join in joins)


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_the_default_isolation_level_does_not_matter(new_shop, postgres, level):
    shop = new_shop("postgres", **SANDBOX)
    postgres.query(
        f"ALTER DATABASE \"{shop.db.name}\" SET default_transaction_isolation = '{level}'"
    )
    shop.edge.restart()
    show, user = standing_show(shop, 10), shop.user()
    booking = Purchase(shop, show, user=user, quantity=1)
    waiting = """SELECT pid FROM pg_stat_activity
        WHERE datname = current_database() AND wait_event_type = 'Lock'"""
    with ThreadPoolExecutor() as pool, psycopg.connect(shop.db.url) as connection:
        connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
        connection.execute("UPDATE orders SET user_id = user_id; UPDATE users SET role = role")
        in_transaction = pool.submit(user.post, f"{booking.path}/cancel")
        single_statement = pool.submit(user.put, "auth/me", full_name="New Name")
        until(lambda: len(shop.db.query(waiting)) >= 2)
    ok(in_transaction.result())
    ok(single_statement.result())


def test_transactions_have_their_limits_in_a_session_without_settings(new_shop, postgres):
    shop = new_shop("postgres")
    shop.edge.kill()
    # This level behaves like the edge's own, so single statements are not disturbed.
    postgres.query(
        f"ALTER DATABASE \"{shop.db.name}\" SET default_transaction_isolation = 'read uncommitted'"
    )
    shop.db.script(
        """CREATE TABLE seen (name TEXT, settings TEXT);
        CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO seen VALUES (TG_TABLE_NAME, concat_ws(', ',
                current_setting('statement_timeout'), current_setting('lock_timeout'),
                current_setting('transaction_isolation')));
            RETURN NULL;
        END $$;
        CREATE TRIGGER published AFTER UPDATE ON catalog_clock EXECUTE FUNCTION see();
        CREATE TRIGGER purged AFTER DELETE ON created_records EXECUTE FUNCTION see();
        DELETE FROM schedules"""
    )
    with SettingsDroppingProxy(shop.db) as proxy:
        shop.edge.start(SEATGRID_EDGE__DATABASE_URL=proxy.url)
        shop.show()
        until_equal(
            partial(shop.db.query, "SELECT DISTINCT name, settings FROM seen ORDER BY name"),
            [
                {"name": "catalog_clock", "settings": "9s, 6s, read committed"},
                {"name": "created_records", "settings": "1h, 6s, read committed"},
            ],
        )


def test_the_smallest_pool_sells_through_pgbouncer(new_shop):
    shop = new_shop("postgres", database={"max_connections": 4}, **SANDBOX)
    show, user = standing_show(shop, 10), shop.user()
    with pgbouncer(shop.db, **IGNORE_FLOAT_DIGITS) as url:
        shop.edge.restart(SEATGRID_EDGE__DATABASE_URL=url)
        concurrently(*[partial(Purchase, shop, show, user=user, quantity=1)] * 6)
        sessions = """SELECT pid FROM pg_stat_activity
            WHERE datname = current_database() AND application_name ^@ 'seatgrid-edge'"""
        assert 2 <= len(shop.db.query(sessions)) <= 4


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({}, "ignore_startup_parameters = extra_float_digits"),
        (IGNORE_FLOAT_DIGITS | {"pool_mode": "transaction"}, "pool_mode = session"),
    ],
)
def test_a_wrong_pgbouncer_setting_is_named(sqlite_shop, new_database, settings, advice):
    with pgbouncer(new_database("postgres"), **settings) as url:
        env, listen = {"SEATGRID_EDGE__DATABASE_URL": url}, f"127.0.0.1:{free_port()}"
        done = sqlite_shop.run("edge", "--listen", listen, env=env, status=None)
    assert done.returncode != 0
    assert advice in done.stderr


def test_a_locked_sqlite_file_gets_503(new_shop):
    shop = new_shop(**SHORT)
    reserve = partial(shop.user().keyed().reserve, shop.show(), "1A")
    with closing(sqlite3.connect(shop.db.path, DEADLINE_S, isolation_level=None)) as connection:
        connection.execute("BEGIN IMMEDIATE")
        response, checks = concurrently(reserve, partial(failed_checks, shop.edge))
        assert fault(response) in ("locked", "timeout")
        assert "database" in checks
        ok(shop.public.get("shows"))
    ok(retried(reserve), 201)
    await_ready(shop.edge)


def test_a_sqlite_file_that_cannot_grow_gets_503(new_shop, tmp_path):
    shop = new_shop()
    # With the signal ignored, a write beyond the file size limit fails instead.
    shop.edge.program = tmp_path / "seatgrid"
    shop.edge.program.write_text(f"#!/bin/sh\ntrap '' XFSZ\nexec {shlex.quote(BINARY)} \"$@\"\n")
    shop.edge.program.chmod(0o700)
    shop.edge.restart()
    user = shop.user()
    reserve = partial(user.keyed().reserve, shop.show(), "1A")
    limit = partial(resource.prlimit, shop.edge.process.pid, resource.RLIMIT_FSIZE)
    before = limit((shop.db.path.with_suffix(".db-wal").stat().st_size, limit()[1]))
    assert fault(reserve()) == "storage"
    assert "database" in failed_checks(shop.edge)
    ok(shop.public.get("shows"))
    limit(before)
    assert [ok(reserve(), 201)["id"]] == bookings_of(shop, user)
    await_ready(shop.edge)


def test_a_read_only_sqlite_file_is_named(new_shop):
    shop = new_shop()
    env = {"SEATGRID_EDGE__DATABASE_URL": f"{shop.db.url}?mode=ro"}
    done = shop.run("user", "create", "a@example.com", env=env, status=None)
    assert done.returncode != 0
    assert "the database is read-only" in done.stderr

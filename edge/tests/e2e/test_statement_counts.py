"""How much SQL an order and a waiting buyer cause, counted in the database driver's log."""

import re
from contextlib import contextmanager

from harness.client import ok
from harness.order import Order, await_idle
from harness.shop import standing
from harness.tickets import org_show
from harness.waiting import until

STATEMENT = re.compile(r'DEBUG summary="(.*)" db\.statement="(.*)" rows_affected')
TRANSACTION_CONTROL = re.compile(r"BEGIN|COMMIT|ROLLBACK|SET |PRAGMA")
# One run of these serves all orders: the reports, the numbering of events, the search for jobs, and
# the shop's counter.
SHARED = re.compile(
    r"report_|FROM shows WHERE trip_id IN|^UPDATE (counters|order_events) |^WITH RECURSIVE tenants"
    r"|^UPDATE cluster_history SET counter "
)
# SQLite gets the writes of one step as a script, with a statement per table.
MAX_STATEMENTS = {"postgres": 30, "sqlite": 54}
MAX_QUERIES = 30


class QueryLog:
    def __init__(self, shop):
        shop.edge.restart(RUST_LOG="sqlx::query=debug")
        self.edge, self.periodic = shop.edge, set()

    def _since(self, start):
        found = STATEMENT.findall(self.edge.log.read_text()[start:])
        return [" ".join((text or short).replace("\\n", " ").split()) for short, text in found]

    def ignore_periodic_work(self):
        """Learns what the idle edge sends during three of its reloads of the credentials."""
        start = len(self.edge.log.read_text())
        until(lambda: sum("FROM signing_keys" in text for text in self._since(start)) > 3)
        self.periodic = set(self._since(start))

    @contextmanager
    def record(self):
        queries, start = [], len(self.edge.log.read_text())
        yield queries
        queries += (
            text
            for text in self._since(start)
            if not (text in self.periodic or TRANSACTION_CONTROL.match(text) or SHARED.search(text))
        )


def test_a_lone_order_from_reserve_to_delivered_tickets(new_shop, backend, tmp_path):
    delivery = {"notifications": {"attach_tickets": True}, "tickets": {"storage": str(tmp_path)}}
    shop = new_shop(backend, saga={"retry_delay_ms": 20_000}, **delivery)
    show, users = org_show(shop), [shop.user() for _ in range(3)]
    await_idle(shop)
    log, attempts = QueryLog(shop), []
    await_idle(shop)
    log.ignore_periodic_work()
    # A rare periodic task can add to one order.
    for user, seat in zip(users, ["1A", "1B", "1C"], strict=True):
        # Fills the caches of the show and its rules, which all buyers share.
        ok(user.reserve(show, zone="Floor", quantity=1), 201)
        with log.record() as queries:
            order = Order(shop, show, user.keyed(), seat).begin().capture()
            assert ok(order.confirm())["status"] == "confirmed"
            order.webhook()
            await_idle(shop)
        attempts.append(queries)
        assert any(list(mail.iter_attachments()) for mail in shop.mail.to(user.email))
    assert len(list(tmp_path.rglob("*.pdf"))) == 3
    assert shop.db.query("SELECT kind FROM jobs") == []
    queries = min(attempts, key=len)
    statements = sum(1 + text.count(";") for text in queries)
    print(f"{len(queries)} queries, {statements} statements", *queries, sep="\n")
    assert sum("INSERT INTO tickets" in text for text in queries) == 1
    assert len(queries) <= MAX_QUERIES
    assert statements <= MAX_STATEMENTS[backend]


def test_the_poll_of_a_waiting_buyer_needs_no_sql(new_shop, backend):
    shop = new_shop(backend)
    show = shop.organizer.show(shop.organizer.event(), layout=standing(1), waiting_room=True)
    first, user = shop.user(), shop.user()
    _, place = (ok(it.post("queue/join", show_id=show["id"])) for it in (first, user))
    until(lambda: ok(first.get("queue/status", show_id=show["id"]))["queue_token"])
    await_idle(shop)
    log = QueryLog(shop)
    log.ignore_periodic_work()

    def queries_of_polls(**signed):
        with log.record() as queries:
            for _ in range(5):
                assert ok(user.get("queue/status", show_id=show["id"], **signed))["position"] == 1
                assert ok(shop.public.get(place["serving_url"]))["now_serving"] == 1
        return queries

    assert [] in [queries_of_polls(position_token=place["position_token"]) for _ in range(3)]
    assert len(queries_of_polls()) >= 5

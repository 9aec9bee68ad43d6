"""Upgrades three nodes and the edge from an earlier release while buyers pay and cancel.

It needs that binary, so it runs only when named:

    SEATGRID_OLD=/path/to/old edge/tests/e2e/run NEW_BINARY -n0 upgrade_from_release.py
"""

import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import httpx
import pytest

from harness.client import ok
from harness.journey import trips
from harness.order import await_saga
from harness.payments import platform, resolve
from harness.processes import BINARY, Edge, free_port, seatgrid
from harness.shop import Shop, User, stops
from harness.three_nodes import ThreeNodes
from harness.tickets import org_show, standing_show
from harness.waiting import until, until_equal

OLD = os.environ["SEATGRID_OLD"]
# The major and minor version.
RELEASE = tuple(map(int, seatgrid("--version", program=OLD).stdout.split()[1].split(".")[:2]))
# The last breaking migration is in 0.3.0.
IS_BREAKING = RELEASE < (0, 3)
CLUSTER_VERSION = 7
BUYERS = 3
PAUSE_S = 1
SETTINGS = {"payments": {"provider": "sandbox"}, "stripe": None, "saga": {"step_timeout_ms": 5000}}


def answered(request) -> httpx.Response:
    """Retries as a client should: after a lost connection, a 5xx, or a key that is still in use."""

    def attempt() -> httpx.Response | None:
        with suppress(httpx.TransportError):
            return request()

    return until(attempt, lambda it: it and not it.is_server_error and "IN_FLIGHT" not in it.text)


@dataclass
class Sale:
    """What the edge has acknowledged to a buyer."""

    user: User
    booking: dict
    payment: dict | None = None
    code: str | None = None
    cancelled: bool = False

    def read(self, suffix: str = "") -> dict:
        return ok(answered(partial(self.user.get, f"bookings/{self.booking['id']}{suffix}")))

    def begin_payment(self) -> None:
        self.payment = ok(answered(partial(self.user.keyed().pay, self.booking)), 201)

    def finish(self) -> None:
        path = f"payments/{self.payment['id']}/sandbox"
        ok(answered(partial(self.user.keyed().post, path, outcome="succeed")), 202)
        until_equal(lambda: self.read()["status"], "confirmed")
        [ticket] = self.read("/tickets")["tickets"]
        self.code = ticket["code"]

    def cancel(self) -> None:
        ok(answered(partial(self.user.keyed().post, f"bookings/{self.booking['id']}/cancel")))
        self.cancelled = True


def reserve(user: User, show: dict) -> Sale:
    return Sale(user, ok(answered(partial(user.keyed().reserve, show, quantity=1)), 201))


def buy_until(stop: threading.Event, user: User, show: dict, sales: list[Sale]) -> None:
    while not stop.wait(PAUSE_S):
        sale = reserve(user, show)
        sale.begin_payment()
        sale.finish()
        if len(sales) % 4 == 0:
            sale.cancel()
        sales.append(sale)


def audit(shop: Shop, shows: list[dict], sales: list[Sale]) -> None:
    """Compares the buyers' records with the edge, the door, the provider and the cluster."""
    for sale in sales:
        booking, payment = ("cancelled", "refunded") if sale.cancelled else ("confirmed", "success")
        assert sale.read()["status"] == booking
        sale.user.await_status(f"payments/{sale.payment['id']}", payment)
        scan = shop.shared_org.owner.post("operator/check-ins", code=sale.code)
        assert scan.status_code == (410 if sale.cancelled else 200), scan.text
    ledger = shop.db.query("SELECT * FROM sandbox_intents WHERE status = 'captured'")
    assert sorted(
        (it["payment_id"], it["amount"] - it["refunded_amount"]) for it in ledger
    ) == sorted((it.payment["id"], 0 if it.cancelled else it.booking["amount"]) for it in sales)
    assert len(shop.db.query("SELECT id FROM bookings")) == len(sales)
    kept = sum(not sale.cancelled for sale in sales)
    until_equal(lambda: sum(shop.inventory(show).totals()["sold"] for show in shows), kept)
    months = ok(shop.shared_org.owner.get("orgs/usage"))["months"]
    assert sum(month["tickets_sold"] for month in months) == len(sales)
    assert shop.jobs("--dead") == []
    shop.run("saga", "reconcile")
    print(f"{len(sales)} sales, of which {len(sales) - kept} were refunded")


@pytest.fixture
def old_shop(backend, new_database, stripe_url, tmp_path_factory, monkeypatch):
    directory = tmp_path_factory.mktemp("shop")
    with closing(ThreeNodes(directory)) as cluster:
        for number in cluster.nodes:
            cluster.run_node(number, OLD)
        cluster.await_ready()
        with closing(Shop(directory, cluster, new_database(backend), stripe_url)) as shop:
            with monkeypatch.context() as patch:
                patch.setattr(Edge, "program", OLD)
                patch.setattr(shop, "run", partial(shop.run, program=OLD))
                shop.start(**SETTINGS, notifications=None)
                shop.admin = shop.staff("admin")
            yield shop


def restart_edge(shop: Shop, program: str | Path) -> None:
    assert shop.edge.stop(signal.SIGTERM) == 0
    shop.edge.program = program
    shop.edge.start()


def test_an_upgrade_under_load_loses_nothing(old_shop):
    shop, cluster, sales, stop = old_shop, old_shop.cluster, [], threading.Event()
    shows = [standing_show(shop, 2000) for _ in range(BUYERS)]
    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(stop.set)
        buyers = [pool.submit(buy_until, stop, shop.user(), show, sales) for show in shows]

        def await_sales() -> None:
            target = len(sales) + 2 * BUYERS
            until(lambda: [it.result() for it in buyers if it.done()] or len(sales) >= target)

        for number in cluster.nodes:
            await_sales()
            cluster.run_node(number, BINARY)
            cluster.await_ready()
        until_equal(cluster.versions, {CLUSTER_VERSION})
        if IS_BREAKING:
            early = shop.run("edge", "--listen", f"127.0.0.1:{free_port()}", status=None)
            assert "stop all edge processes of earlier releases" in early.stderr
        else:
            # The release must be able to take over again after additive migrations.
            for program in (BINARY, OLD):
                await_sales()
                restart_edge(shop, program)
        await_sales()
        reserved, paying = (reserve(shop.user(), shows[0]) for _ in range(2))
        paying.begin_payment()
        restart_edge(shop, BINARY)
        reserved.begin_payment()
        for sale in (reserved, paying):
            sale.finish()
            sales.append(sale)
        next(sale for sale in sales if not sale.cancelled).cancel()
        await_sales()
    for buyer in buyers:
        buyer.result()
    audit(shop, shows, sales)


@pytest.mark.skipif(not IS_BREAKING, reason="no breaking migration follows the release")
@pytest.mark.parametrize("backend", ["postgres"])
def test_an_old_edge_that_was_frozen_during_the_migration_takes_no_payment(old_shop):
    shop = old_shop
    show, user = standing_show(shop, 10), shop.user()
    sale = reserve(user, show)
    shop.edge.process.send_signal(signal.SIGSTOP)
    shop.db.query(
        """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE datname = current_database() AND pid <> pg_backend_pid()"""
    )
    shop.run("saga", "list")
    shop.edge.process.send_signal(signal.SIGCONT)
    assert user.pay(sale.booking).is_server_error
    assert shop.db.query("SELECT status FROM bookings") == [{"status": "reserved"}]


class Exchanges:
    """Pays for an order in the sandbox, and exchanges its tickets."""

    def __init__(self, user: User, booking: dict) -> None:
        self.user, self.id, self.payments = user, booking["id"], []
        self.pay(booking)

    def pay(self, booking: dict) -> None:
        if booking.get("exchange") is None or booking["exchange"]["amount_due"]:
            self.payments.append(ok(self.user.pay(booking), 201)["id"])
            self.simulate("succeed")
        ok(self.user.post(f"bookings/{booking['id']}/confirm"))

    def simulate(self, outcome: str) -> None:
        ok(self.user.post(f"payments/{self.payments[-1]}/sandbox", outcome=outcome), 202)

    def exchange(self, ticket: str, show: dict) -> str:
        path = f"bookings/{ticket.split('.')[0]}/exchanges"
        new = ok(self.user.post(path, tickets=[ticket], show_id=show["id"]), 201)
        self.pay(new)
        return new["id"]

    def held(self, shop: Shop) -> int:
        await_saga(shop)
        rows = shop.db.query("SELECT * FROM sandbox_intents")
        own = [it for it in rows if it["payment_id"] in self.payments]
        return sum(it["amount"] - it["refunded_amount"] for it in own)


@pytest.mark.skipif(RELEASE != (0, 2), reason="only 0.2.0 has exchanges without a ledger")
def test_money_that_the_release_has_mishandled_is_accounted_for(old_shop):
    shop, user = old_shop, old_shop.user()
    a, b = shop.org(), shop.org()

    def show(org, price: int, **trip) -> dict:
        return org_show(shop, org, [{"amount": price}], **trip)

    rides = trips([show(a, 2000), show(b, 2000, stops=stops(27, 28, 29))], seats=["1A", "1B"])
    short = Exchanges(user, ok(user.post("journeys", trips=rides), 201))
    dearer = short.exchange(f"{short.id}.1", show(a, 5000))
    other = short.exchange(f"{short.id}.2", show(a, 2000))
    for booking in (short.exchange(f"{dearer}.1", show(a, 5500)), other):
        ok(user.post(f"bookings/{booking}/cancel"))
    ok(user.post(f"journeys/{short.id}/cancel"))
    disputed = Exchanges(user, ok(user.reserve(show(a, 10_000), "1A"), 201))
    disputed.exchange(f"{disputed.id}.1", show(a, 10_100))
    for outcome in ("dispute", "lose_dispute"):
        disputed.simulate(outcome)
    assert (short.held(shop), disputed.held(shop)) == (3000, 0)

    restart_edge(shop, BINARY)
    # The money is in a payment to one seller, and is owed by the other.
    [issue] = ok(platform(shop).get("operator/payment-issues"))
    assert (issue["kind"], issue["amount"], issue["order_id"]) == ("unbalanced", 3000, short.id)
    assert [it["total"] for it in ok(user.get(f"orders/{disputed.id}/receipts"))] == [0]
    shop.run("saga", "reconcile", status=1)
    assert short.held(shop) == 3000
    ok(resolve(platform(shop), issue, "refund"))
    assert short.held(shop) == 0
    shop.run("saga", "reconcile")
    for org in (a, b):
        report = until(partial(read_report, org), lambda it: it["up_to_date"])
        assert report["currencies"][0]["total"]["revenue"] == 0


def read_report(org) -> dict:
    return ok(org.owner.get("operator/reports/sales"))

"""Upgrades three nodes and the edge from the latest release while buyers pay and cancel.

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
from harness.processes import BINARY, Edge
from harness.shop import Shop, User
from harness.three_nodes import ThreeNodes
from harness.tickets import standing_show
from harness.waiting import until, until_equal

OLD = os.environ["SEATGRID_OLD"]
CLUSTER_VERSION = 8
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
        scan = shop.shared_org.owner.post("operator/check-ins", code=sale.code, any_time=True)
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
                shop.start(**SETTINGS, notifications=None, new_shop=None)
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
        await_sales()
        reserved, paying = (reserve(shop.user(), shows[0]) for _ in range(2))
        paying.begin_payment()
        restart_edge(shop, BINARY)
        # The release cannot read the encrypted signing keys, and must say so.
        assert "needs a newer release" in shop.run("saga", "list", program=OLD, status=None).stderr
        reserved.begin_payment()
        for sale in (reserved, paying):
            sale.finish()
            sales.append(sale)
        next(sale for sale in sales if not sale.cancelled).cancel()
        await_sales()
    for buyer in buyers:
        buyer.result()
    audit(shop, shows, sales)

"""Each alert about the edge fires from its cause. Run with `.ci/deploy BINARY --alert-causes`."""

import base64
import json
import sqlite3
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from subprocess import PIPE, Popen

import pytest

from deployment import HOST, SHOP, Deployment
from harness import Buyer, run
from hosts import start_postgres
from testkit.web import http

DATABASE = f"postgres://shop:a@{HOST}/shop"
# No server listens at this address.
MAIL_DOWN = {"email.from": "shop@example.com", "email.smtp_url": f"smtp://{HOST}:2525"}


class Service(ThreadingHTTPServer):
    """An outside service that answers every request with `status`."""

    status = 200
    url = f"http://{HOST}:8090"


class Handler(BaseHTTPRequestHandler):
    server: Service

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(self.server.status)
        self.end_headers()
        empty = {"object": "list", "data": [], "has_more": False}
        body = empty if self.server.status == 200 else {"error": {"message": "injected"}}
        self.wfile.write(json.dumps(body).encode())

    def do_POST(self) -> None:
        self.do_GET()


@pytest.fixture
def service() -> Iterator[Service]:
    with Service((HOST, 8090), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@contextmanager
def traffic(request: Callable[[], object], interval_s: float = 0.5) -> Iterator[None]:
    """Starts a request at each interval, whether or not earlier ones have succeeded or ended."""
    stopped = threading.Event()

    def attempt() -> None:
        with suppress(OSError):
            request()

    def repeat() -> None:
        while not stopped.wait(interval_s):
            threading.Thread(target=attempt, daemon=True).start()

    threading.Thread(target=repeat).start()
    try:
        yield
    finally:
        stopped.set()


def request_mail(buyer: Buyer) -> None:
    http(f"{SHOP}/api/v1/auth/forgot-password", {"email": buyer.email})


def test_the_database_becomes_read_only(site: Deployment) -> None:
    def set_read_only(value: str) -> None:
        change = f"ALTER SYSTEM SET default_transaction_read_only = {value}"
        run("psql", DATABASE, "-c", change, "-c", "SELECT pg_reload_conf()")

    start_postgres(site.stack, HOST, "shop", "a")
    site.start_shop({"database_url": DATABASE})
    alerts = site.monitor()
    with alerts.fires("EdgeNotReady", "DatabaseRefusing"):
        set_read_only("on")
    set_read_only("off")
    alerts.await_inactive("EdgeNotReady")


def test_a_transaction_keeps_the_bookings_locked(site: Deployment) -> None:
    start_postgres(site.stack, HOST, "shop", "a")
    site.start_shop({"database_url": DATABASE, "database.max_connections": 4})
    buyer = Buyer(SHOP)
    seats = iter([f"{row}{letter}" for row in range(1, 12) for letter in "ABCD"] * 10)
    with (
        traffic(lambda: http(f"{SHOP}/api/v1/bookings", headers=buyer.headers)),
        site.monitor().fires(
            "DatabasePoolExhausted", "HttpErrors", "HttpLatencyHigh", "BookingLatencyCritical"
        ) as cause,
    ):
        psql = cause.enter_context(Popen(["psql", DATABASE], stdin=PIPE, text=True))
        print("BEGIN; LOCK bookings;", file=psql.stdin, flush=True)
        cause.enter_context(traffic(lambda: buyer.reserve(next(seats)), 1))


def test_the_provider_rejects_the_key_and_then_fails(site: Deployment, service: Service) -> None:
    keys = {"secret_key": "sk_test_a", "publishable_key": "pk_test_a", "webhook_secret": "whsec_a"}
    stripe = {f"stripe.{key}": value for key, value in keys.items()}
    stripe |= {"payments.provider": "stripe", "stripe.api_url": service.url}
    site.start_shop(stripe | {"email.from": "shop@example.com", "email.directory": "mail"})
    alerts, buyer = site.monitor(), Buyer(SHOP)
    payment = {"booking_id": buyer.reserve("1A")}
    with alerts.fires("PaymentKeyRejected"):
        service.status = 401
        with pytest.raises(OSError, match="503"):
            buyer.call("payments", payment)
    with alerts.fires("PaymentProviderErrors", "CircuitBreakerOpen") as cause:
        service.status = 503
        cause.enter_context(traffic(lambda: buyer.call("payments", payment), 0.2))


def test_a_buyer_disputes_a_payment(site: Deployment) -> None:
    site.start_shop()
    buyer = Buyer(SHOP)
    buyer.buy("1A")
    with site.monitor().fires("PaymentIssues"):
        buyer.call(f"payments/{buyer.payment}/sandbox", {"outcome": "dispute"})


def test_the_cluster_is_replaced_by_an_empty_one(site: Deployment) -> None:
    site.start_shop({"saga.reconcile_interval_s": 2})
    Buyer(SHOP).buy("1A")
    with site.monitor().fires("ReconciliationUnresolved"):
        site.kill("node-1")
        site.start_nodes("empty")


def test_a_restore_loses_a_booking_and_the_old_cluster_returns(site: Deployment) -> None:
    site.start_shop()
    site.cli("backup", "create", "backup")
    Buyer(SHOP).buy("1A")
    alerts = site.monitor()
    with alerts.fires("TripsBlockedAfterRestore"):
        site.kill("edge")
        site.restore_node(1, "backup")
        site.await_nodes()
        site.start_edge("--gateway-only")
    with alerts.fires("BookingsLostInRestore"):
        site.kill("edge")
        site.cli("cluster", "reopen", "--force")
        # Another client buys every seat that the booking could get.
        for _ in range(6):
            held = json.loads(site.cli("hold", "coach-101", "--best=8"))
            site.cli("confirm", "coach-101", held["hold"])
        site.start_edge()
    alerts.await_inactive("TripsBlockedAfterRestore")
    with alerts.fires("ClusterHistoryRefused"):
        site.kill("node-1")
        site.start_nodes()


def test_a_webhook_receiver_refuses_messages(site: Deployment, service: Service) -> None:
    secret = f"whsec_{base64.b64encode(bytes(32)).decode()}"
    sink = {"sinks.crm.webhook.url": service.url, "sinks.crm.webhook.secrets": [secret]}
    site.start_shop(sink | {"webhook_origins": [service.url]})
    alerts = site.monitor()
    with alerts.fires("SinkFailing", "OutsideServiceMisconfigured"):
        service.status = 401
        site.cli("hold", "coach-101", "1A")
    with alerts.fires("SinkDeadLetters"):
        service.status = 422
    with alerts.fires("SinkPaused"):
        service.status = 410
        site.cli("hold", "coach-101", "1B")
    with alerts.fires("SinkCursorExpired"):
        site.kill("node-1")
        site.config.write_text(site.config.read_text() + "[retention]\nfeed_mib = 0\n")
        site.start_nodes()
        site.cli("hold", "coach-101", "1C")


def test_the_mail_server_is_down(site: Deployment) -> None:
    site.start_shop(MAIL_DOWN | {"notifications.max_retries": 1, "saga.retry_delay_ms": 100})
    buyer = Buyer(SHOP)
    with site.monitor().fires("OutsideServiceDown", "DeadJobs") as cause:
        cause.enter_context(traffic(lambda: request_mail(buyer), 2))


def test_mail_is_requested_faster_than_it_may_be_sent(site: Deployment) -> None:
    mail = {"email.from": "shop@example.com", "email.directory": "mail", "email.per_second": 1}
    site.start_shop(mail)
    buyer = Buyer(SHOP)
    with site.monitor().fires("OutboxLag"):
        for _ in range(10_700):
            request_mail(buyer)


def test_a_long_queue_for_a_show(site: Deployment) -> None:
    site.start_shop({"waiting_room.max_active": 1}, "--waiting-room")
    [show] = json.loads(http(f"{SHOP}/api/v1/shows"))["data"]
    Buyer(SHOP).call("queue/join", {"show_id": show["id"]})
    # Stands for 50,000 more buyers, whose passwords would take too long to hash.
    with closing(sqlite3.connect(site.directory / "edge.db", 30, isolation_level=None)) as database:
        database.execute("UPDATE queues SET last_ticket = last_ticket + 50000")
    with site.monitor().fires("WaitingRoomDeep"):
        Buyer(SHOP).call("queue/join", {"show_id": show["id"]})

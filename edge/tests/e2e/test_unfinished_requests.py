"""Clients that disconnect, time out or stall in the middle of a write."""

import json
import socket
import sqlite3
from collections.abc import Callable
from contextlib import ExitStack, closing

from harness.client import ok, refused
from harness.fleet import Fleet, archive, feed
from harness.order import Order
from harness.shop import Shop, User
from harness.waiting import DEADLINE_S, until, until_equal

TIMETABLE = archive(feed({"noon": [("Aach", "12:00"), ("Celle", "14:00")]}))


def begin(shop: Shop, user: User, path: str, length: int) -> tuple[socket.socket, int]:
    """Sends the head of a POST. The status is 100 if the edge waits for the body."""
    headers = user.headers | {"Host": "shop", "Expect": "100-continue"}
    headers |= {"Content-Type": "application/json", "Content-Length": length}
    lines = [f"POST /api/v1/{path} HTTP/1.1", *(f"{name}: {it}" for name, it in headers.items())]
    connection = socket.create_connection(("127.0.0.1", shop.edge.port), DEADLINE_S)
    connection.sendall("\r\n".join([*lines, "", ""]).encode())
    return connection, int(connection.recv(4096).split()[1])


def recorded_intents(shop: Shop) -> int:
    return len(shop.db.query("SELECT id FROM payments WHERE transaction_id IS NOT NULL"))


def disconnect_during(
    shop: Shop, user: User, path: str, started: Callable[[], object], **fields: object
) -> None:
    body = json.dumps(fields).encode()
    with closing(begin(shop, user, path, len(body))[0]) as connection:
        connection.sendall(body)
        until(started)
        connection.shutdown(socket.SHUT_WR)
        assert connection.recv(1) == b""


def test_a_hold_gets_its_booking_after_a_disconnect(new_shop: Callable[..., Shop]) -> None:
    shop = new_shop()
    show, user = shop.show(), shop.user()
    fields = {"show_id": show["id"], "seats": ["1A"]}
    shop.await_taken(show, {})
    with closing(sqlite3.connect(shop.db.path, DEADLINE_S)) as writer:
        writer.execute("BEGIN IMMEDIATE")
        disconnect_during(shop, user, "bookings/reserve", shop.inventory(show).taken, **fields)
    until_equal(lambda: [booking["seats"] for booking in ok(user.get("bookings"))], [["1A"]])


def test_a_shutdown_waits_for_a_write_without_a_client(new_shop: Callable[..., Shop]) -> None:
    shop = new_shop()
    order = Order(shop)
    shop.stripe.stalling = "POST /v1/payment_intents"
    disconnect_during(
        shop, order.user, "payments", shop.stripe.intents, booking_id=order.booking["id"]
    )
    shop.edge.process.terminate()

    def stopped_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", shop.edge.port)) != 0

    until(stopped_listening)
    shop.stripe.stalling = None
    shop.edge.process.wait(DEADLINE_S)
    assert recorded_intents(shop) == 1


def test_a_write_keeps_its_key_beyond_the_timeout(
    new_shop: Callable[..., Shop], backend: str
) -> None:
    shop = new_shop(backend, http={"timeout_ms": 3000})
    order = Order(shop)
    user = order.user.keyed()
    shop.stripe.stalling = "POST /v1/payment_intents"
    refused(user.pay(order.booking), 504, "DEADLINE_EXCEEDED")
    refused(user.pay(order.booking), 409, "IDEMPOTENCY_IN_FLIGHT")
    shop.stripe.stalling = None
    retry = until(lambda: user.pay(order.booking), lambda response: response.is_success)
    assert retry.headers["Idempotent-Replayed"] == "true"


def test_stalled_uploads_leave_room_for_other_organisations(sqlite_shop: Shop) -> None:
    org = sqlite_shop.org()
    with ExitStack() as stack:

        def stall(user: User) -> int:
            connection, status = begin(sqlite_shop, user, "operator/imports", 2 << 20)
            stack.enter_context(connection)
            return status

        assert [stall(org.staff("conductor")) for _ in range(8)] == [403] * 8
        assert [stall(org.owner) for _ in range(8)] == [100] * 2 + [503] * 6
        assert stall(org.staff("manager")) == 503
        second = ok(org.owner.post("orgs", name="Second"), 201)
        assert stall(org.owner.header("X-Organisation", second["id"])) == 503
        ok(Fleet(sqlite_shop.org().owner).upload(TIMETABLE), 201)
    until_equal(lambda: Fleet(org.owner).upload(TIMETABLE).status_code, 201)

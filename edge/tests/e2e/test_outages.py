"""The edge while the cluster, the database or Stripe is down."""

from functools import partial

from harness.client import ok, refused
from harness.order import Order
from harness.waiting import concurrently, from_now, until, until_equal

REJECTIONS = "circuit_breaker_rejections_total"


def test_stripe_breaker_opens_and_closes(new_shop):
    shop = new_shop()
    order = Order(shop)
    shop.stripe.failing = "/v1"
    for _ in range(10):
        refused(order.user.pay(order.booking), 503, "UNAVAILABLE")
    sent = sum(call.startswith("POST") for call, _ in shop.stripe.calls)
    assert 5 <= sent < 10
    assert shop.edge.metric(REJECTIONS) == 10 - sent
    shop.stripe.failing = None
    until(lambda: order.user.pay(order.booking).is_success)
    order.buy().assert_booked()


def test_checkout_finishes_after_a_cluster_outage(new_shop, run_cluster):
    with run_cluster() as cluster:
        shop = new_shop(cluster=cluster, saga={"max_retries": 1, "step_timeout_ms": 1500})
        cancelled = Order(shop).buy()
        paid = Order(shop).begin().capture()
        hold = partial(shop.inventory(paid.show).post, "holds", seats=["2A"])
        cluster.stop()
        paid.webhook().await_booking("confirming")
        cancel, ready, *holds = concurrently(
            cancelled.cancel, partial(shop.public.get, "/readyz"), *[lambda: (hold(), hold())] * 8
        )
        ok(cancel)
        assert ready.status_code == 503
        assert {response.status_code for pair in holds for response in pair} <= {503, 504}
        assert shop.edge.metric(REJECTIONS) > 0
        # An enquiry with a staleness reaches the cluster although the breaker is open.
        items = [{"trip_id": shop.inventory(paid.show).id}]
        (stale,) = ok(shop.gateway.post("enquiries", items=items, max_staleness_ms=60_000))
        assert "circuit breaker" not in stale["error"]["message"]
        assert shop.public.get("/healthz").is_success
        assert shop.jobs("--dead") == []
        cluster.start()
        paid.assert_booked()
        cancelled.assert_refunded()
        assert shop.public.get("/readyz").is_success


def test_reservations_outlive_their_first_deadline_after_an_outage(new_shop, run_cluster):
    with run_cluster() as cluster:
        shop = new_shop(cluster=cluster)
        show, users = shop.show(rules={"default_hold_ttl_ms": 8000}), [shop.user(), shop.user()]
        listed = Order(shop, show, users[0])
        read, retried, paid = (Order(shop, show, users[1], seat) for seat in ("2A", "2B", "2C"))
        cluster.stop()
        until(lambda: from_now(seconds=-1) > paid.booking["expires_at"])
        cluster.start()
        booking = read.await_booking("reserved")
        assert booking["expires_at"] > read.booking["expires_at"]
        assert len(ok(listed.user.get("bookings/pending"))) == 1
        assert ok(retried.reserve(), 201)["status"] == "reserved"
        paid.buy().assert_booked()


def test_holds_and_streams_continue_after_a_node_crash(new_shop, run_cluster):
    with run_cluster() as cluster:
        trip = new_shop(cluster=cluster).trip()
        with trip.gateway.events(f"{trip.path}/changes") as events:
            version = next(events)["version"]
            for crashes in (1, 2):
                cluster.kill_node()
                hold = partial(trip.keyed().post, "holds", zone="Floor", quantity=1)
                ok(until(hold, lambda response: not response.is_server_error), 201)
                assert any(event["version"] == version + crashes for event in events)
        assert trip.totals()["held"] == 2


def test_database_outage(new_shop, postgres):
    shop = new_shop("postgres")
    show, user = shop.show(), shop.user()
    order = Order(shop, show).begin().capture()
    reserve = partial(user.keyed().reserve, show, "2A")
    postgres.query(f'ALTER DATABASE "{shop.db.name}" ALLOW_CONNECTIONS false')
    sql = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ?"
    until_equal(lambda: postgres.query(sql, shop.db.name), [])
    assert shop.public.get("/readyz").status_code == 503
    assert shop.public.get("/healthz").is_success
    assert reserve().is_server_error
    postgres.query(f'ALTER DATABASE "{shop.db.name}" ALLOW_CONNECTIONS true')
    ok(until(reserve, lambda response: not response.is_server_error), 201)
    order.webhook().assert_booked()

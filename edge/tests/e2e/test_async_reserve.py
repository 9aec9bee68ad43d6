"""`Prefer: respond-async`: reservations that are accepted first and processed later."""

from functools import partial

import pytest

from harness.client import invalid, not_found, ok, refused
from harness.crashes import crash_at
from harness.journey import FARE, connecting_shows, trips
from harness.waiting import concurrently, until


def queueing(user):
    return user.header("Prefer", "wait=5, Respond-Async")


def outcome(user, accepted):
    url = ok(accepted, 202)["status_url"]
    return until(lambda: ok(user.get(url)), lambda request: request["status"] != "queued")


def test_request_is_accepted_and_then_reserved(shop):
    show, user = shop.show(), queueing(shop.user()).keyed()
    accepted = user.reserve(show, "1A")
    assert accepted.headers["Location"] == ok(accepted, 202)["status_url"]
    assert accepted.headers["Preference-Applied"] == "respond-async"
    done = outcome(user.at(shop.other_edge), accepted)
    [booking] = done["bookings"]
    assert (done["status"], booking["id"], booking["amount"]) == ("reserved", done["id"], FARE)
    assert shop.inventory(show).taken() == {"1A": "held"}
    again = user.reserve(show, "1A")
    assert (ok(again, 202), again.headers["Idempotent-Replayed"]) == (done, "true")
    refused(user.reserve(show, "1B"), 422, "IDEMPOTENCY_MISMATCH")
    assert ok(user.header("Prefer", "").reserve(show, "1A"), 201) == booking
    not_found(shop.user().get(done["status_url"]))
    ok(user.keyed().pay(booking), 201)


def test_refusal_is_the_requests_result(shop):
    shows, user = connecting_shows(shop), queueing(shop.user())
    shop.inventory(shows[1]).hold("1A")
    failed = outcome(user, user.post("journeys", trips=trips(shows)))
    assert (failed["status"], failed["bookings"]) == ("failed", [])
    error = failed["error"]
    assert (error["status"], error["code"], error["details"]["trip"]) == (409, "SEAT_TAKEN", 1)
    assert shop.inventory(shows[0]).taken() == {}
    done = outcome(user, user.post("journeys", trips=trips(shows, seats=["2A"])))
    assert [booking["show_id"] for booking in done["bookings"]] == [show["id"] for show in shows]


def test_malformed_request_is_refused_at_once(sqlite_shop):
    show, user = sqlite_shop.show(), queueing(sqlite_shop.user())
    invalid(user.reserve(show))
    not_found(user.reserve({"id": "missing"}, "1A"))
    refused(user.reserve(show, *["1A" * 500] * 20), 413, "TOO_LARGE")
    refused(user.reserve(sqlite_shop.show(waiting_room=True), "1A"), 429, "QUEUE_REQUIRED")


def test_burst_sells_each_place_once(shop):
    show, user = shop.show(), queueing(shop.user())
    calls = [partial(user.at(e).reserve, show, zone="Floor", quantity=1) for e in shop.edges]
    results = [outcome(user, accepted) for accepted in concurrently(*(calls * 16)[:16])]
    assert sorted(result["status"] for result in results) == ["failed"] * 6 + ["reserved"] * 10
    assert shop.inventory(show).totals()["held"] == 10


@pytest.mark.parametrize("point", ["request_queued", "hold_granted", "requests_processed"])
def test_accepted_request_survives_a_crash(new_shop, backend, point):
    edges = 2 if backend == "postgres" else 1
    shop = new_shop(backend, edges=edges, saga={"step_timeout_ms": 1000})
    show, user = shop.show(), queueing(shop.user()).keyed()
    with crash_at(shop, point):
        user.reserve(show, zone="Floor", quantity=2)
    [booking] = until(lambda: ok(user.get("bookings")))
    user.await_status(f"reservation-requests/{booking['id']}", "reserved")
    assert shop.inventory(show).totals()["held"] == 2


def test_queue_is_bounded_and_waits_for_the_cluster(new_shop, run_cluster, backend):
    with run_cluster() as cluster:
        saga = {"step_timeout_ms": 1000}
        shop = new_shop(
            backend,
            cluster,
            edges=2 - (backend == "sqlite"),
            saga=saga,
            reserve_queue={"capacity": 3},
        )
        show, user = shop.show(), queueing(shop.user())
        cluster.stop()
        calls = [partial(user.at(e).reserve, show, zone="Floor", quantity=1) for e in shop.edges]
        responses = concurrently(*(calls * 8)[:8])
        accepted = [response for response in responses if response.is_success]
        assert len(accepted) == 3
        for response in set(responses) - set(accepted):
            refused(response, 503, "OVERLOADED")
        assert shop.edge.metric("reserve_queue_depth") == 3
        overdue = ok(accepted[0], 202)["id"]
        shop.db.query("UPDATE reservation_requests SET created_at = 1 WHERE id = ?", overdue)
        assert outcome(user, accepted[0])["error"]["code"] == "OVERLOADED"
        cluster.start()
        assert [outcome(user, it)["status"] for it in accepted[1:]] == ["reserved"] * 2
        assert shop.inventory(show).totals()["held"] == 2

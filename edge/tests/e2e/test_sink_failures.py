"""Sinks whose target is gone, silent or shared, or whose cluster is restored."""

import json
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing
from pathlib import Path

import pytest

from harness.brokers import Kafka, Nats
from harness.client import not_found, ok, unique
from harness.faulty_peers import Canned, Link, calls
from harness.processes import Cluster
from harness.receivers import WebhookReceiver, webhook_secret
from harness.restore import reopen, restore_cluster
from harness.shop import Shop, standing
from harness.waiting import until, until_equal
from test_sinks import Sink

NewShop = Callable[..., Shop]
CLUSTER_AUTHORIZATION_FAILED, INVALID_RECORD = 31, 87


@pytest.fixture
def receiver() -> Iterator[WebhookReceiver]:
    with closing(WebhookReceiver()) as server:
        yield server


@pytest.fixture
def nats(tmp_path: Path) -> Iterator[Nats]:
    with closing(Nats(tmp_path)) as server:
        server.start()
        server.create_stream()
        yield server


def test_a_gone_receiver_pauses_the_sink_until_it_is_resumed(
    new_shop: NewShop, receiver: WebhookReceiver, backend: str
) -> None:
    receiver.status = lambda _: 410
    settings = {"webhook": receiver.settings | {"max_retries": 0}}
    edges = 2 if backend == "postgres" else 1
    sink = Sink(new_shop, settings, webhook_origins=[receiver.url], backend=backend, edges=edges)
    shop = sink.shop
    sink.open()
    assert sink.await_state("paused")["paused_at"]
    until(lambda: shop.other_edge.metric("sink_paused", sink=sink.name))
    shop.edge.stop()
    receiver.status = lambda _: 200
    shop.edge.start()
    sink.sell()
    status = sink.status()
    assert (status["state"], status["dead_letters"], receiver.accepted) == ("paused", 0, [])

    not_found(shop.admin.post("admin/sinks/other/resume"))
    for resumed in (True, False):
        assert ok(shop.admin.post(f"{sink.path}/resume")) == {"resumed": resumed}
    sink.drain()
    sink.assert_complete(dict.fromkeys(receiver.accepted))
    assert (sink.metric("sink_paused"), sink.status()["paused_at"]) == (0, None)


def test_a_hanging_receiver_times_out(new_shop: NewShop) -> None:
    with closing(Canned()) as peer:
        hook = {"url": peer.url, "secrets": [webhook_secret()], "max_retries": 1}
        sink = Sink(new_shop, {"webhook": hook, "timeout_ms": 100}, webhook_origins=[peer.url])
        sink.open()
        [letter] = until(lambda: ok(sink.shop.admin.get(f"{sink.path}/dead-letters")))
        assert "timed out" in letter["error"]
        assert calls(sink.shop, "webhook", "transient") >= 2


def test_two_nats_sinks_share_a_stream(new_shop: NewShop, nats: Nats) -> None:
    names, trip_id = [unique("sink") for _ in range(2)], unique("trip")
    sinks = {
        name: {"trip_prefix": trip_id, "nats": nats.settings | {"subject": f"seatgrid.{name}"}}
        for name in names
    }
    shop = new_shop(sinks=sinks)
    shop.trip(trip_id=trip_id).book("1A")
    until_equal(lambda: shop.edge.metric("sink_delivered_total"), 6)
    stored = Counter(message.subject.split(".")[1] for message in nats.messages())
    assert stored == dict.fromkeys(names, 3)


def test_a_silent_nats_connection_is_replaced(new_shop: NewShop, nats: Nats) -> None:
    with closing(Link(nats.port)) as link:
        settings = nats.settings | {"servers": [f"nats://{link.address}"]}
        sink = Sink(new_shop, {"nats": settings, "timeout_ms": 500})
        trip = sink.open()
        sink.drain()
        link.silent = True
        trip.book("1A")
        until(lambda: link.silenced >= 2 and sink.metric("sink_failing"))
        link.silent = False
        sink.drain()
        assert sink.metric("sink_failing") == 0
    sink.assert_complete(message.data for message in nats.messages())


def test_kafka_keeps_order_after_a_failed_batch_a_fatal_error_and_a_hang(new_shop: NewShop) -> None:
    with closing(Kafka()) as kafka:
        try:
            sink = Sink(new_shop, {"kafka": kafka.settings, "timeout_ms": 1000})
        except AssertionError as error:
            if "--features kafka" in str(error):
                pytest.skip("the binary was built without the kafka feature")
            raise
        trip = sink.shop.trip(trip_id=sink.name, layout=standing(500))
        sink.trips.append(trip)
        sink.drain()
        hold = {"command": "hold", "body": {"quantity": 1, "zone": "Floor"}}
        first_connections = set(kafka.connections)
        for code in (INVALID_RECORD, CLUSTER_AUTHORIZATION_FAILED, None):
            kafka.produce_errors.append(code)
            # More than one of the producer's 16 KiB batches.
            ok(trip.post("batch", commands=[hold] * 50))
            sink.drain()
        until_equal(lambda: first_connections & kafka.connections, set())
        assert calls(sink.shop, "kafka", "misconfigured") == 2
        assert calls(sink.shop, "kafka", "transient") >= 1
        sink.assert_complete(dict.fromkeys(record.value() for record in kafka.messages()))


def test_a_running_sink_continues_with_new_ids_after_a_restore(
    new_shop: NewShop,
    run_cluster: Callable[[], AbstractContextManager[Cluster]],
    receiver: WebhookReceiver,
    tmp_path: Path,
) -> None:
    with run_cluster() as cluster:
        settings = {"webhook": receiver.settings}
        sink = Sink(new_shop, settings, webhook_origins=[receiver.url], cluster=cluster)
        trip = sink.open()
        cluster.cli("backup", "create", tmp_path / "backup")
        trip.hold("1A")
        sink.drain()
        restore_cluster(cluster, tmp_path / "backup")
        reopen(cluster)
        for seat in ("2A", "3A"):
            cluster.cli("hold", trip.id, seat)
        until(lambda: '["3A"]' in receiver.accepted[-1])
        # A change that survived the restore keeps its id when it is sent again.
        sink.rewind()
        sink.drain()
    changes = [json.loads(body)["data"] for body in receiver.accepted]
    by_id = {change["id"]: change for change in changes}
    assert [change["seats"] for change in by_id.values()] == [[], ["1A"], ["2A"], ["3A"]]
    assert len({change["offset"] for change in changes}) == 4 < len(changes)

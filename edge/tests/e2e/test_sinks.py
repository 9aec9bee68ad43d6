"""Webhook, NATS and Kafka sinks."""

import json
import signal
from collections import defaultdict
from contextlib import closing

import pytest
from standardwebhooks import Webhook, WebhookVerificationError

from harness.brokers import Kafka, Nats
from harness.client import not_found, ok, refused, unique
from harness.processes import Edge, seatgrid
from harness.receivers import WebhookReceiver, webhook_secret
from harness.waiting import until, until_equal


class Sink:
    """A shop with one sink, which gets only the trips opened here."""

    def __init__(self, new_shop, settings, **shop):
        self.name = unique("sink")
        self.path = f"admin/sinks/{self.name}"
        defaults = {"trip_prefix": self.name, "retry_delay_ms": 10, "lease_ms": 2000}
        self.shop = new_shop(sinks={self.name: defaults | settings}, **shop)
        self.trips = []

    def open(self):
        self.trips.append(self.shop.trip(trip_id=unique(self.name)))
        return self.trips[-1]

    def sell(self):
        for trip in [self.open() for _ in range(4)]:
            ok(trip.post("batch", commands=[{"command": "hold", "body": {"quantity": 1}}] * 10))

    def status(self):
        [status] = ok(self.shop.admin.get("admin/sinks"))
        return status

    def await_state(self, state):
        return until(self.status, lambda status: status["state"] == state)

    def drain(self):
        until(self.status, lambda status: (status["state"], status["lag"]) == ("running", 0))

    def rewind(self):
        for shard in (0, 1):
            path = f"feed/shards/{shard}/groups/sink.{self.name}/reset"
            ok(self.shop.gateway.post(path, to="oldest"))

    def metric(self, name):
        return self.shop.edge.metric(name, sink=self.name)

    def assert_complete(self, bodies):
        """Every version of every trip arrived once and in order."""
        versions = defaultdict(list)
        for data in (json.loads(body)["data"] for body in bodies):
            versions[data["trip_id"]].append(data["version"])
        last = {trip.id: ok(trip.get("seats"))["version"] for trip in self.trips}
        assert versions == {trip: list(range(1, n + 1)) for trip, n in last.items()}


@pytest.fixture
def receiver():
    with closing(WebhookReceiver()) as receiver:
        yield receiver


@pytest.fixture
def webhook(new_shop, receiver):
    def start(max_retries=100, sink=None, **shop):
        settings = {"webhook": receiver.settings | {"max_retries": max_retries}} | (sink or {})
        return Sink(new_shop, settings, webhook_origins=[receiver.url], **shop)

    return start


def test_webhook_is_signed_with_every_secret(webhook, receiver):
    sink = webhook(sink={"kinds": ["confirmed"]})
    for trip in (sink.shop.trip(), sink.open()):
        hold = trip.hold("1A", buyer_id="käufer-1", reference='order "7"')
        ok(trip.command(hold, "confirm"))
    sink.drain()
    [(body, headers)] = receiver.requests
    event, same = (Webhook(secret).verify(body, headers) for secret in receiver.settings["secrets"])
    assert event == same
    assert (event["type"], event["timestamp"]) == ("seatgrid.confirmed", event["data"]["at"])
    expected = {"id": headers["webhook-id"], "trip_id": trip.id, "hold_id": hold["hold_id"]}
    expected |= {"seats": ["1A"], "buyer_id": "käufer-1", "reference": 'order "7"'}
    assert expected.items() <= event["data"].items()
    with pytest.raises(WebhookVerificationError):
        Webhook(webhook_secret()).verify(body, headers)
    assert sink.metric("sink_delivered_total") == 1


def test_retries_keep_the_order(webhook, receiver):
    receiver.status = lambda _: 503 if len(receiver.requests) % 3 == 0 else 200
    sink = webhook()
    sink.sell()
    sink.drain()
    sink.assert_complete(dict.fromkeys(receiver.accepted))
    assert sink.metric("sink_failures_total") > 0


def test_a_failing_sink_keeps_its_lease(webhook, receiver):
    receiver.status = lambda _: 500
    sink = webhook(sink={"lease_ms": 3000})
    sink.open()
    assert "HTTP 500" in sink.await_state("failing")["error"]
    assert sink.metric("sink_lag") > 0

    def lease():
        groups = (g for shard in ok(sink.shop.gateway.get("feed")) for g in shard["groups"])
        return min(g["lease_until"] or "" for g in groups if g["name"] == f"sink.{sink.name}")

    first = until(lease)
    until(lambda: lease() > first)


@pytest.mark.parametrize("stop", [signal.SIGKILL, signal.SIGINT], ids=lambda stop: stop.name)
def test_another_edge_takes_over(webhook, receiver, stop):
    receiver.status = lambda data: 200 if data["version"] < 5 else 503
    # A clean stop gives the lease up, so its length does not matter.
    lease = {"lease_ms": 600_000} if stop == signal.SIGINT else {}
    sink = webhook(sink=lease, backend="postgres", edges=2)
    sink.sell()
    until(lambda: len(receiver.requests) > len(receiver.accepted))
    for edge in sink.shop.edges:
        edge.stop(stop)
        edge.start()
    receiver.status = lambda _: 200
    sink.drain()
    sink.assert_complete(dict.fromkeys(receiver.accepted))


def test_dead_letters(webhook, receiver, backend):
    receiver.status = lambda data: {"held": 500, "released": 422}.get(data["kind"], 200)
    sink = webhook(max_retries=2, backend=backend, sink={"lease_ms": 15_000})
    trip, admin = sink.open(), sink.shop.admin
    for command in ("release", "release", "confirm"):
        ok(trip.command(trip.hold("1A"), command))
    sink.drain()
    assert (len(receiver.accepted), len(receiver.requests)) == (2, 2 + 3 * 3 + 2)

    def listed():
        return ok(admin.get(f"{sink.path}/dead-letters"))

    assert ok(admin.post(f"{sink.path}/redeliver")) == {"count": 5}
    letters = until(listed, lambda letters: {letter["state"] for letter in letters} == {"dead"})
    assert [letter["kind"] for letter in letters] == ["held", "released"] * 2 + ["held"]
    assert "HTTP 422" in letters[1]["error"]
    assert sink.metric("sink_dead_letters") == 5
    receiver.status = lambda _: 200
    assert ok(admin.delete(f"{sink.path}/dead-letters/{letters[0]['id']}")) == {"count": 1}
    not_found(admin.post(f"{sink.path}/redeliver", id=letters[0]["id"]))
    ok(admin.post(f"{sink.path}/redeliver", id=letters[1]["id"]))
    until_equal(listed, letters[2:])
    ok(admin.post(f"{sink.path}/redeliver"))
    until_equal(listed, [])
    assert receiver.accepted[2:] == [letter["body"] for letter in letters[1:]]


def test_redirects_are_not_followed(webhook, receiver):
    with closing(WebhookReceiver()) as other:
        receiver.status, receiver.headers = lambda _: 307, {"Location": other.url}
        sink = webhook(max_retries=0)
        sink.open()
        [letter] = until(lambda: ok(sink.shop.admin.get(f"{sink.path}/dead-letters")))
        assert "HTTP 307" in letter["error"]
        assert other.requests == []


def test_a_new_sink_can_start_at_the_end(webhook, receiver, trip):
    sink = webhook(sink={"start": "end", "trip_prefix": trip.id})
    sink.drain()
    trip.hold("1A")
    sink.drain()
    assert [json.loads(body)["type"] for body in receiver.accepted] == ["seatgrid.held"]


def test_expired_cursor_stops_the_sink_until_it_is_reset(webhook, receiver, run_cluster):
    with run_cluster() as cluster:
        sink = webhook(cluster=cluster)
        shop, trip = sink.shop, sink.open()
        show = shop.show()
        sink.drain()
        shop.edge.stop()
        cluster.restart_with(retention={"feed_mib": 0}, memory={"reserve_mib": 1})
        cluster.cli("hold", trip.id, "1A")
        cluster.cli("hold", show["trip_id"], "1A")
        shop.edge.start()
        shards = sink.await_state("cursor_expired")["expired_shards"]
        assert sink.metric("sink_cursor_expired") == len(shards)
        read = shop.gateway.get(f"feed/shards/{shards[0]}", start=0)
        assert refused(read, 410, "CURSOR_EXPIRED")["first_offset"] > 0
        # The catalog resynchronises by itself.
        ok(shop.inventory(show).post("update", title="Renamed"))
        until(lambda: ok(shop.public.get("shows", q="renamed")))
        assert len(receiver.requests) == 1
        sink.rewind()
        sink.drain()
        cluster.restart_with(memory={"reserve_mib": 1})
        cluster.cli("hold", trip.id, "1B")
        [body] = until(lambda: receiver.accepted[1:])
        assert json.loads(body)["data"]["seats"] == ["1B"]


@pytest.fixture
def startup_error(sqlite_shop, tmp_path):
    def start(sink, **settings):
        settings |= {"endpoints": sqlite_shop.cluster.endpoints, "sinks": {"crm": sink}}
        settings["payments"] = {"provider": "sandbox"}
        edge = Edge(tmp_path, settings | {"database_url": f"sqlite://{tmp_path}/edge.db"})
        return seatgrid("edge", "--config", edge.config, status=2).stderr

    return start


def test_invalid_settings_name_their_cause(startup_error, receiver):
    hook = receiver.settings
    for origins in ([], [receiver.url.replace("http", "https")], [f"{receiver.url}/hook"]):
        assert "edge.webhook_origins" in startup_error({"webhook": hook}, webhook_origins=origins)
    for sink, cause in [
        ({}, "exactly one"),
        ({"webhook": hook, "nats": {"subject": "a"}}, "exactly one"),
        ({"webhook": hook | {"secrets": ["whsec_aGlkZGVu"]}}, "webhook.secrets"),
        ({"webhook": hook | {"secrets": []}}, "webhook.secrets"),
        ({"webhook": hook | {"url": "hook"}}, "webhook.url"),
        ({"webhook": hook, "kinds": ["booked"]}, "booked"),
        ({"webhook": hook, "lease_ms": 1}, "lease_ms"),
        ({"nats": {"servers": []}}, "nats.servers"),
    ]:
        error = startup_error(sink, webhook_origins=[receiver.url])
        assert "edge.sinks.crm" in error
        assert cause in error
        assert "aGlkZGVu" not in error
    assert receiver.requests == []


def test_nats_stores_each_change_once(new_shop, tmp_path):
    with closing(Nats(tmp_path)) as nats:
        nats.start()
        sink = Sink(new_shop, {"nats": nats.settings})
        sink.sell()
        assert "no stream" in sink.await_state("failing")["error"]
        nats.create_stream()
        sink.drain()
        nats.stop()
        sink.sell()
        nats.start()
        sink.drain()
        sink.rewind()
        sink.drain()
        messages = nats.messages()
    sink.assert_complete(message.data for message in messages)
    assert sink.metric("sink_delivered_total") >= 2 * len(messages)
    for message in messages:
        event = json.loads(message.data)
        assert message.subject == event["type"]
        assert message.headers["Nats-Msg-Id"] == event["data"]["id"]


def test_layout_above_the_broker_limit_does_not_stop_the_sink(new_shop, tmp_path):
    rows = [{"from": 1, "to": 1500, "pattern": "ABCDEFGHJK"}]
    arena = {"name": "Arena", "zones": [{"name": "Stalls"}], "rows": rows}
    with closing(Nats(tmp_path)) as nats:
        nats.start()
        nats.create_stream()
        sink = Sink(new_shop, {"nats": nats.settings})
        ok(sink.open().post("update", layout=arena))
        sink.drain()
        small, large = (json.loads(message.data)["data"] for message in nats.messages())
    assert len(small["definition"]["layout"]["seats"]) == 34
    assert (large["definition"]["layout"], large["definition"]["layout_omitted"]) == (None, True)
    page = sink.shop.gateway.get(f"feed/shards/{large['shard']}", start=large["offset"], limit=1)
    assert len(ok(page)["changes"][0]["definition"]["layout"]["seats"]) == 15_000


def test_definition_above_the_limit_is_omitted(webhook, receiver):
    sink = webhook(sink={"max_definition_bytes": 0})
    sink.open()
    sink.drain()
    [(body, _)] = receiver.requests
    data = json.loads(body)["data"]
    assert data["definition_omitted"]
    assert "definition" not in data


def test_kafka_partitions_by_trip(new_shop, startup_error):
    if "--features kafka" in startup_error({"kafka": {"servers": []}}):
        pytest.skip("the binary was built without the kafka feature")
    with closing(Kafka()) as kafka:
        sink = Sink(new_shop, {"kafka": kafka.settings})
        sink.sell()
        sink.drain()
        kafka.failing = True
        sink.sell()
        assert "Kafka" in sink.await_state("failing")["error"]
        kafka.failing = False
        sink.drain()
        records = kafka.messages()
        partitions = {trip.id: kafka.partition_of(trip.id) for trip in sink.trips}
    sink.assert_complete(dict.fromkeys(record.value() for record in records))
    for record in records:
        data = json.loads(record.value())["data"]
        assert record.key().decode() == data["trip_id"]
        assert record.partition() == partitions[data["trip_id"]]
        assert dict(record.headers()) == {name: data[name].encode() for name in ("id", "kind")}

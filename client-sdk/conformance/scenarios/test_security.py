"""TLS, certificates and tokens."""

import pytest

from harness.driver import Handle
from harness.waiting import until, until_committed


@pytest.fixture
def cluster(secure_cluster):
    secure_cluster.start()
    return secure_cluster


@pytest.fixture
def ca(cluster):
    return {"ca_file": str(cluster.certs / "ca.crt")}


@pytest.fixture
def create_token(observer):
    def create(role, **fields):
        return observer.call("Security/CreateToken", name="conformance", roles=[role], **fields)

    return create


def test_a_certificate_or_a_token_can_book(connect, cluster, observer, ca, create_token, trip):
    certificate = {
        "cert_file": str(cluster.certs / "edge.crt"),
        "key_file": str(cluster.certs / "edge.key"),
    }
    for seat, identity in [("1A", certificate), ("2A", {"token": create_token("booking").secret})]:
        client = connect(**ca, **identity)
        watch = client.open("watch", trip=trip)
        watch.next()
        held = client.hold(trip=trip, seats=[seat])
        client.confirm(trip=trip, hold_id=held.hold_id)
        assert watch.next().kind == "HELD"
        assert client.get_hold(trip=trip, hold_id=held.hold_id).state == "CONFIRMED"
    assert observer.taken(trip) == {"1A": "SOLD", "2A": "SOLD"}
    assert not cluster.proxies.nodes_that_received(trip.encode())


def test_connecting_reports_bad_credentials(driver, cluster, ca, tmp_path):
    cluster.create_certs(tmp_path / "other")
    for settings, expected in [
        (ca, ("invalid", "UNAUTHENTICATED")),
        (ca | {"token": "wrong"}, ("invalid", "UNAUTHENTICATED")),
        ({"ca_file": str(tmp_path / "missing.crt")}, ("invalid", "INVALID_ARGUMENT")),
        (
            {"ca_file": str(tmp_path / "other" / "ca.crt"), "deadline_ms": 300},
            ("unavailable", "UNAVAILABLE"),
        ),
    ]:
        endpoints, settings = list(cluster.endpoints.values()), {"deadline_ms": 30_000} | settings
        error = Handle(driver, "client").error("connect", endpoints=endpoints, **settings)
        assert (error.kind, error.code) == expected


def test_a_role_limits_the_calls(connect, observer, ca, create_token, trip):
    client = connect(**ca, token=create_token("read-only").secret)
    error = client.error("hold", trip=trip, seats=["1A"])
    assert (error.kind, error.code) == ("invalid", "PERMISSION_DENIED")
    assert client.get_trip(trip=trip).held == 0


def test_a_revoked_token_does_not_settle_a_lost_reply(
    warm, observer, proxies, ca, create_token, trip
):
    created = create_token("booking")
    client = warm(**ca, token=created.secret)
    proxies.pause("replies")
    call = client.start("hold", trip=trip, seats=["1A"])
    until_committed(lambda: observer.taken(trip))
    observer.call("Security/RevokeToken", id=created.token.id)
    proxies.cut()
    assert call.error().kind == "unknown"

    error = client.settled("hold", trip=trip, seats=["2A"])
    assert (error.kind, error.code) == ("invalid", "UNAUTHENTICATED")
    assert "2A" not in observer.taken(trip)


def test_a_consumer_passes_the_changes_of_other_tenants(connect, observer, ca, create_token, trip):
    tenant = trip.removeprefix("trip-")
    observer.call("Security/CreateTenant", tenant={"name": tenant, "prefix": f"{tenant}:"})
    own = observer.open_trip(f"{tenant}:1")
    client = connect(**ca, token=create_token("booking", tenant=tenant).secret)
    consumer = client.open("consumer", group="g", start="oldest", lease_ms=30_000)
    delivery = consumer.next()
    assert [(it["trip"], it["kind"]) for it in delivery.changes] == [(own, "OPENED")]
    consumer.commit(shard=delivery.shard)

    observer.hold(trip, "1A")
    shard = observer.shard(trip)
    end = observer.call("Feed/DescribeFeed").shards[shard].end_offset
    until(lambda: observer.groups(f"tenant.{tenant}.g")[shard].offset >= end)

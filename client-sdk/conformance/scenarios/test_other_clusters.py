"""The advertised addresses lead to a node of another cluster, which has the same trips."""

from contextlib import nullcontext

import pytest

from harness.cluster import CLUSTER_ID, Cluster
from harness.waiting import until
from harness.workloads import run_workloads

OTHER_ID = "production"


@pytest.fixture(scope="session")
def other_clusters(tmp_path_factory):
    with (
        Cluster(tmp_path_factory.mktemp("other-id"), size=1, name=OTHER_ID) as other,
        Cluster(tmp_path_factory.mktemp("same-id"), size=1) as namesake,
    ):
        yield {"another id": other, "the same id": namesake}


@pytest.mark.parametrize("other_has", ["another id", "the same id"])
def test_all_workloads_stay_in_their_cluster(
    connect, cluster, observer, proxies, trips, other_clusters, other_has
):
    other = other_clusters[other_has]
    other.start()
    for it in (cluster, other):
        it.await_uid()
    versions = [other.observer.trip(other.observer.open_trip(it)).version for it in trips]
    proxies.misroute("client", other.port)
    run_workloads(connect, observer, trips, nullcontext(), endpoints=[proxies.balance()])
    assert [other.observer.trip(it).version for it in trips] == versions
    assert other.observer.groups(trips[0]) == {}


def test_a_call_that_reaches_only_another_cluster_names_both(
    connect, observer, proxies, trip, other_clusters
):
    other = other_clusters["another id"]
    other.start()
    other.observer.open_trip(trip)
    client = connect(endpoints=[proxies.balance()], deadline_ms=700)
    proxies.misroute("client", other.port)
    proxies.misroute("entry", other.port)

    # On a slow machine, a call can end before the other cluster has answered it.
    error = until(
        lambda: client.error("hold", trip=trip, seats=["1A"]),
        lambda it: it.kind == "unavailable" and OTHER_ID in it.message,
    )
    assert CLUSTER_ID in error.message
    assert "127.0.0.1:" in error.message
    assert observer.taken(trip) == other.observer.taken(trip) == {}

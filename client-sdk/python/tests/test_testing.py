"""`seatgrid.testing`. `.ci/packages` tests the pytest plugin and the binary's wheel."""

import json
import os
import ssl
from datetime import timedelta
from pathlib import Path
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

import pytest

from seatgrid import HoldState, InvalidRequestError, Layout
from seatgrid.testing import ClusterError, TestCluster, find_binary


@pytest.fixture(autouse=True)
def _binary(monkeypatch):
    monkeypatch.setenv("SEATGRID_BIN", os.environ["SEATGRID"])


def test_advancing_expires_holds_whatever_the_shell_points_to(monkeypatch, endpoint, tmp_path):
    monkeypatch.setenv("SEATGRID_ENDPOINTS", endpoint)
    for name in "TLS_CA", "TLS_CERT", "AUTH_TOKEN_FILE", "CONFIG":
        monkeypatch.setenv(f"SEATGRID_{name}", str(tmp_path / "missing"))
    monkeypatch.setenv("SEATGRID_AUTH_TOKEN", "for-another-cluster")
    with TestCluster() as cluster:
        assert (len(cluster.endpoints), cluster.trips, cluster.shop) == (1, [], None)
        client = cluster.client()
        client.open_trip("coach", Layout.grid(2))
        held = client.hold("coach", "1A", ttl=600)
        cluster.advance(0)
        cluster.advance(timedelta(minutes=5))
        assert client.get_hold(held.trip, held.id).state is HoldState.HELD
        cluster.advance(300)
        assert client.get_hold(held.trip, held.id).state is HoldState.EXPIRED

        for wrong in -1, timedelta(seconds=-1), float("nan"), "10m", None:
            with pytest.raises(InvalidRequestError, match=r"^by: "):
                cluster.advance(wrong)
        with pytest.raises(ClusterError, match=r"(?s)`seatgrid trip show ferry` exited .*error"):
            cluster.run("trip", "show", "ferry")
    assert not cluster.directory.exists()
    cluster.stop()


def test_every_option_reaches_the_cluster():
    with TestCluster(nodes=2, edge=True, samples=True, faults=True, secure=True) as cluster:
        assert [each.split(":")[0] for each in cluster.endpoints] == ["https", "https"]
        held = cluster.client().hold(cluster.trips[0], "1A", ttl=600)
        cluster.advance(600)
        assert cluster.client().get_hold(held.trip, held.id).state is HoldState.EXPIRED
        cluster.run("fault", "list")
        url = f"{cluster.shop.url}/api/v1/trips/{cluster.trips[0]}"
        request = Request(url, headers={"Authorization": f"Bearer {cluster.shop.api_key}"})
        trusting = HTTPSHandler(
            context=ssl.create_default_context(cafile=cluster.credentials.ca_file)
        )
        with build_opener(ProxyHandler({}), trusting).open(request) as reply:
            assert json.load(reply)["data"]["trip_id"] == cluster.trips[0]


def test_a_failed_start_shows_the_binarys_error():
    with pytest.raises(ClusterError, match=r"(?s)exited with 2:\n.*invalid value '0' for '--nodes"):
        TestCluster(nodes=0)


def test_another_program_is_reported(monkeypatch, tmp_path):
    monkeypatch.setenv("SEATGRID_BIN", "echo")
    with pytest.raises(ClusterError, match=r"printed 'dev --ephemeral .* instead of its addresses"):
        TestCluster()
    (tmp_path / "empty").touch(0o755)
    monkeypatch.setenv("SEATGRID_BIN", str(tmp_path / "empty"))
    with pytest.raises(ClusterError, match=r"cannot run .*empty: Exec format error"):
        TestCluster()


def test_the_variable_comes_before_the_path(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("SEATGRID_BIN", "")
    with pytest.raises(ClusterError, match=r"install the wheel of seatgrid-bin, .* SEATGRID_BIN"):
        find_binary()
    (tmp_path / "seatgrid").symlink_to(os.environ["SEATGRID"])
    assert Path(find_binary()) == tmp_path / "seatgrid"
    monkeypatch.setenv("SEATGRID_BIN", str(tmp_path / "missing"))
    with pytest.raises(ClusterError, match=r"SEATGRID_BIN is .*missing', which is not an exec"):
        find_binary()

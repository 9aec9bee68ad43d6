"""New nodes open the data directories and restore the backup of each release."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from compat.recording import recorded_answers, recorded_cluster
from compat.releases import Release, releases
from testkit.cluster import Cluster
from testkit.processes import run

EXIT_REFUSED = 4


@pytest.fixture
def cluster(release: Release, tmp_path: Path) -> Iterator[Cluster]:
    with recorded_cluster(release.data / "cluster.tar.xz", tmp_path) as cluster:
        yield cluster


@pytest.mark.parametrize("release", releases(), ids=str)
def test_data_directories_open(cluster: Cluster) -> None:
    cluster.start_nodes()
    assert_intact(cluster)


@pytest.mark.parametrize("release", releases("backup"), ids=str)
def test_a_backup_restores(cluster: Cluster) -> None:
    for node in cluster.nodes:
        shutil.rmtree(cluster.directory / f"node-{node}")
        run("backup", "restore", cluster.directory / "backup", *cluster.node_args(node))
    cluster.start_nodes()
    cluster.cli("cluster", "reopen")
    assert_intact(cluster)


def assert_intact(cluster: Cluster) -> None:
    assert_searches_match_a_scan(cluster)
    for command, answer in recorded_answers(cluster).items():
        assert_keeps(cluster.cli(*command.split()), answer, f"{command}: ")
    run(*cluster.client_flags(), "hold", "old-coach", "1A", "--buyer=new", status=EXIT_REFUSED)
    cluster.cli("hold", "old-coach", "9A", "--buyer=new")
    cluster.cli("check")


def assert_searches_match_a_scan(cluster: Cluster) -> None:
    holds = cluster.cli("holds", "--limit=100000")["holds"]
    for field in "buyer", "reference":
        for text in sorted({hold[field] for hold in holds if hold.get(field)})[:3]:
            found = cluster.cli("holds", f"--{field}={text}", "--limit=100000")["holds"]
            assert found == [hold for hold in holds if hold.get(field) == text], text


def assert_keeps(new: object, old: object, at: str) -> None:
    """Objects may gain fields. Lists keep their length and order."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            assert key in new, at
            # The log position of a read advances with every election.
            if key != "position":
                assert_keeps(new[key], value, f"{at}.{key}")
    elif isinstance(old, list) and isinstance(new, list):
        assert len(new) == len(old), at
        for index, value in enumerate(old):
            assert_keeps(new[index], value, f"{at}[{index}]")
    else:
        assert new == old, at

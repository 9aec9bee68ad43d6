"""The tests run as root in private network and mount namespaces; see .ci/deploy."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from collector import Collector
from dev_cluster import DevCluster
from harness import run


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--release-build", action="store_true", help="the binary embeds the shop")


@pytest.fixture(scope="session", autouse=True)
def _private_network() -> None:
    assert "lo" not in run("ip", "-brief", "link", "show", "up"), "run the tests with .ci/deploy"
    run("ip", "link", "set", "lo", "up")


@pytest.fixture(scope="module")
def collector(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Collector]:
    with ExitStack() as stack:
        yield Collector(stack, tmp_path_factory.mktemp("collector"))


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory, collector: Collector) -> Iterator[DevCluster]:
    with ExitStack() as stack:
        yield DevCluster(stack, tmp_path_factory.mktemp("dev"), collector.url)

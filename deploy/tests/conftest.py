"""The tests run as root in private network and mount namespaces; see .ci/deploy."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from collector import Collector
from deployment import Deployment
from dev_cluster import DevCluster
from harness import run
from monitoring import CAUSES


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--release-build", action="store_true", help="the binary embeds the shop")
    parser.addoption("--alert-causes", action="store_true", help="run only the alerts' causes")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    wanted = config.getoption("--alert-causes")
    items[:] = [item for item in items if item.path.match(CAUSES) == wanted]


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


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Deployment]:
    with ExitStack() as stack:
        yield Deployment(stack, tmp_path)

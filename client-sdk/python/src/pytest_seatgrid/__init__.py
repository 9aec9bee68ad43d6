"""The pytest fixtures of Seatgrid.

pytest loads this module in every run. It is therefore outside the package `seatgrid`, and imports
the SDK and gRPC only once a test uses a fixture.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from seatgrid import Client
    from seatgrid.testing import TestCluster


def pytest_configure(config: "pytest.Config") -> None:
    config.addinivalue_line(
        "markers",
        "seatgrid(nodes=1, edge=False, samples=False, faults=False, secure=False): "
        "options of the fixture seatgrid_cluster",
    )


@pytest.fixture
def seatgrid_cluster(request: "pytest.FixtureRequest") -> Iterator["TestCluster"]:
    """A new cluster for each test, so that moving its clock affects no other test."""
    from seatgrid.testing import TestCluster

    options: dict[str, Any] = {}
    # A test's marker comes before those of its class and module.
    for marker in request.node.iter_markers("seatgrid"):
        if marker.args:
            raise TypeError("the marker `seatgrid` takes only keyword arguments, such as nodes=3")
        options = {**marker.kwargs, **options}
    with TestCluster(**options) as cluster:
        yield cluster


@pytest.fixture
def seatgrid_client(seatgrid_cluster: "TestCluster") -> "Client":
    """A client of `seatgrid_cluster`."""
    return seatgrid_cluster.client()

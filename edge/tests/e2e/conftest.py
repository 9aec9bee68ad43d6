"""Fixtures. `shop` is shared within a file; `new_shop` starts a private one."""

from contextlib import ExitStack, closing, contextmanager
from functools import cache

import pytest

pytest.register_assert_rewrite("harness")

from harness.databases import Sqlite, postgres_server  # noqa: E402
from harness.processes import ENVIRONMENT, Clock, Cluster  # noqa: E402
from harness.provider import localstripe_server  # noqa: E402
from harness.sampling import BACKENDS  # noqa: E402
from harness.shop import Shop  # noqa: E402

pytest_plugins = ("harness.budget", "harness.crash_coverage", "harness.sampling")


@pytest.fixture(scope="module", autouse=True)
def _password_cost(request):
    with pytest.MonkeyPatch.context() as patch:
        if not request.node.get_closest_marker("real_password_hashes"):
            patch.setitem(ENVIRONMENT, "SEATGRID_CHEAP_PASSWORD_HASHES", "1")
        yield


@pytest.fixture
def clock(tmp_path_factory):
    """For the option `clock` of `new_shop` and `run_cluster`."""
    return Clock(tmp_path_factory.mktemp("clock") / "advanced-ms")


@pytest.fixture(scope="session")
def run_cluster(tmp_path_factory):
    @contextmanager
    def run(clock=None, **options):
        cluster = Cluster(tmp_path_factory.mktemp("cluster"), clock)
        try:
            cluster.start(**options)
            yield cluster
        finally:
            cluster.close()

    return run


@pytest.fixture(scope="session")
def postgres():
    with postgres_server() as server:
        yield server


@pytest.fixture(scope="session")
def new_database(request, tmp_path_factory):
    def create(backend):
        if backend == "sqlite":
            return Sqlite(tmp_path_factory.mktemp("sqlite") / "edge.db")
        return request.getfixturevalue("postgres").create_database()

    return create


@pytest.fixture(scope="session")
def migrated_database(new_database, tmp_path_factory):
    """Copies a template, which each worker migrates once."""
    template = cache(lambda backend: new_database(backend).migrate())

    def create(backend):
        if backend == "sqlite":
            return template(backend).copy(tmp_path_factory.mktemp("sqlite") / "edge.db")
        return template(backend).copy()

    return create


@pytest.fixture(scope="session")
def stripe_url():
    with localstripe_server() as url:
        yield url


@pytest.fixture(scope="module")
def run_shop(request, tmp_path_factory, run_cluster, new_database, migrated_database, stripe_url):
    """Only the shops of one file share a cluster, because each new edge reads all of its trips."""
    is_empty = request.node.get_closest_marker("empty_databases")
    database = new_database if is_empty else migrated_database
    with ExitStack() as stack:
        shared_cluster = cache(lambda: stack.enter_context(run_cluster()))

        @contextmanager
        def run(backend="sqlite", cluster=None, db=None, **settings):
            directory, cluster = tmp_path_factory.mktemp("shop"), cluster or shared_cluster()
            with closing(Shop(directory, cluster, db or database(backend), stripe_url)) as shop:
                yield shop.start(**settings)

        yield run


@pytest.fixture
def new_shop(run_shop):
    with ExitStack() as stack:
        yield lambda *args, **settings: stack.enter_context(run_shop(*args, **settings))


@pytest.fixture(scope="module")
def sqlite_shop(run_shop):
    with run_shop("sqlite") as shop:
        yield shop


@pytest.fixture(scope="module")
def postgres_shop(run_shop):
    """Two edge processes: requests go to the first, webhooks to the second."""
    with run_shop("postgres", edges=2) as shop:
        yield shop


@pytest.fixture(params=["open", "secure"])
def shop_with_orgs(request, run_cluster, run_shop):
    """On a secure cluster, the edge calls it as the tenant of a trip's organisation."""
    if request.param == "open":
        yield request.getfixturevalue("sqlite_shop")
        return
    with run_cluster(secure=True) as cluster:
        files = {"ca": "ca.crt", "cert": "edge.crt", "key": "edge.key", "ops_cert": "admin.crt"}
        certs = cluster.directory / "certs"
        access = {f"{name}_file": str(certs / file) for name, file in files.items()}
        with run_shop("sqlite", cluster, access=access) as shop:
            yield shop


@pytest.fixture(params=BACKENDS)
def backend(request):
    return request.param


@pytest.fixture
def shop(request, backend):
    return request.getfixturevalue(f"{backend}_shop")


@pytest.fixture
def trip(sqlite_shop):
    return sqlite_shop.trip()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Adds the end of the most recently written edge logs to a failure report."""
    report = yield
    if report.failed and (factory := item.funcargs.get("tmp_path_factory")):
        logs = factory.getbasetemp().glob("shop[0-9]*/edge-*.log")
        for log in sorted(logs, key=lambda log: log.stat().st_mtime)[-2:]:
            report.sections.append((str(log), "\n".join(log.read_text().splitlines()[-15:])))
    return report

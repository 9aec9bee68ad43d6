"""A release of the chart with cert-manager, an ingress and backups, as real processes."""

import json
import quopri
import re
import tomllib
import zipfile
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

import pytest

from chart import Release, render
from harness import LAYOUT, ROOT, SEATGRID, Buyer, Json, run, until
from hosts import BRIDGE, Hosts
from proxy import NGINX, nginx
from testkit.web import http

NODES = {n: f"sg-node-{n}.sg-node.shop.svc.cluster.local" for n in (1, 2, 3, 4)}
EDGE = "http://edge:8080"
EDGE_CONFIG = """
payments.provider = "sandbox"
email.from = "shop@example.com"
email.directory = "/var/lib/seatgrid/mail"
orgs.self_service = true
rate_limits.browse.per_minute = 1
rate_limits.browse.burst = 1
"""
SETTINGS = (
    "tls.certManager.issuerRef.name=ca,monitoring.podMonitors=true,"
    "edge.ingress.host=shop.example.com,edge.ingress.tlsSecret=shop,"
    f"edge.trustedProxies[0]={BRIDGE},edge.insecureHosts[0]=postgres,"
    f"edge.databasePoolSize=5,edge.idleTimeoutMs=90000,edge.extraConfig={EDGE_CONFIG},"
    "backup.destination=/var/lib/seatgrid/backups,backup.existingClaim=backups,backup.keySecret=key"
)


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    directory = tmp_path_factory.mktemp("release")
    # Only the CA is used, and the node certificate as that of nginx.
    run(SEATGRID, "certs", "init", "--node=1=127.0.0.1", cwd=directory)
    with ExitStack() as stack:
        hosts = Hosts(stack, directory, [*NODES.values(), "edge", "backup"])
        release = Release(hosts, directory / "certs", SETTINGS)
        release.issue_certificates()
        for n in (1, 2, 3):
            release.start(NODES[n], "StatefulSet", "sg-node", n)
        hosts.start_postgres("sg", "a")
        for n in (1, 2, 3):
            release.probe(NODES[n], "StatefulSet", "sg-node")
        seatgrid = release.start("edge", "Deployment", "sg-edge")
        release.probe("edge", "Deployment", "sg-edge")
        run(*seatgrid, "trip", "open", "coach-101", "--layout", LAYOUT)
        yield release


@pytest.fixture
def curl(release: Release, tmp_path: Path) -> Iterator[list[str]]:
    """Starts nginx with the shipped file, and yields a command that prints a request's status."""
    with nginx(tmp_path, EDGE, release.certs):
        trust = "--cacert", f"{release.certs}/ca.crt"
        yield ["curl", "-sS", "--noproxy", "*", *trust, f"-o{tmp_path}/reply", "-w%{http_code}"]


def edge_settings(objects: dict[tuple[str, str], Json]) -> Json:
    return dict(tomllib.loads(objects["ConfigMap", "sg-edge"]["data"]["cluster.toml"])["edge"])


def metrics(release: Release, node: int) -> list[str]:
    """Scrapes a node with the files and the server name of the PodMonitor."""
    [endpoint] = release.objects["PodMonitor", "sg-node"]["spec"]["podMetricsEndpoints"]
    tls = endpoint["tlsConfig"]
    files = {"cacert": tls["ca"]["secret"], "cert": tls["cert"]["secret"], "key": tls["keySecret"]}
    curl = ["curl", "-fsS", "--noproxy", "*", "--connect-to", f"::{NODES[node]}:"]
    for option, source in files.items():
        (release.certs / option).write_text(release.secrets[source["name"]][source["key"]])
        curl += [f"--{option}", option]
    return run(*curl, f"https://{tls['serverName']}:7201/metrics", cwd=release.certs).splitlines()


def test_buyers_behind_the_ingress_have_their_own_rate_limits(curl: list[str]) -> None:
    limits = iter([1, 2, 3])

    def browse(address: str, *flags: str) -> str:
        # A repeated URL would be answered from nginx's cache.
        url = f"https://127.0.0.1/api/v1/shows?limit={next(limits)}"
        return run(*curl, "--interface", address, *flags, url)

    assert browse("127.0.0.2") == "200"
    assert browse("127.0.0.2", "-H", "X-Forwarded-For: 127.0.0.9") == "429"
    assert browse("127.0.0.3") == "200"


def test_links_in_mail_lead_to_the_ingress(release: Release) -> None:
    http(f"{EDGE}/api/v1/auth/forgot-password", {"email": Buyer(EDGE).email})

    def mailed() -> None:
        files = release.hosts.directory.glob("edge/var/lib/seatgrid/mail/*.eml")
        text = b"".join(quopri.decodestring(file.read_bytes()) for file in files)
        assert b"https://shop.example.com/#/reset" in text

    until(mailed)


def test_a_timetable_of_2_mib_passes_nginx(curl: list[str], tmp_path: Path) -> None:
    owner = Buyer(EDGE)
    owner.call("orgs", {"id": "coaches", "name": "Coaches", "time_zone": "UTC", "currency": "EUR"})
    with zipfile.ZipFile(tmp_path / "feed.zip", "w") as feed:
        for file in ROOT.glob("samples/gtfs/*.txt"):
            feed.write(file, file.name)
        feed.writestr("padding", bytes(2 << 20))
    headers = owner.headers | {"X-Organisation": "coaches", "Content-Type": "application/zip"}
    flags = [f"-H{name}: {value}" for name, value in headers.items()]
    url = "https://127.0.0.1/api/v1/operator/imports"
    assert run(*curl, *flags, "--data-binary", "@feed.zip", url, cwd=tmp_path) == "201"


def test_the_ingress_has_the_limits_of_the_nginx_file(release: Release) -> None:
    directives = dict(re.findall(r"(\w+) (\w+);", NGINX.read_text()))
    size, timeout = directives["client_max_body_size"], directives["proxy_read_timeout"]
    assert release.objects["Ingress", "sg-edge"]["metadata"]["annotations"] == {
        "nginx.ingress.kubernetes.io/proxy-body-size": size,
        "nginx.ingress.kubernetes.io/proxy-read-timeout": timeout.removesuffix("s"),
        "nginx.org/client-max-body-size": size,
        "nginx.org/proxy-read-timeout": timeout,
    }


def test_the_edge_runs_with_the_pool_size_and_idle_timeout(release: Release) -> None:
    settings = edge_settings(release.objects)
    assert settings["database"]["max_connections"] == 5
    assert settings["http"]["idle_timeout_ms"] == 90_000


def test_explicit_values_replace_the_defaults_of_the_ingress() -> None:
    explicit = 'edge.trustedProxies={10.1.0.0/16},edge.extraConfig=public_url = "https://a.test"'
    settings = edge_settings(render(f"edge.ingress.host=b.test,{explicit}"))
    assert settings["http"]["trusted_proxies"] == ["10.1.0.0/16"]
    assert settings["public_url"] == "https://a.test"
    assert edge_settings(render("edge.ingress.host="))["http"]["trusted_proxies"] == []


@pytest.mark.parametrize(
    ("settings", "missing"),
    [
        ("edge.ingress.host=*.example.com,edge.trustedProxies[0]=10.1.0.1", "edge.publicUrl"),
        ("backup.destination=/var/lib/seatgrid/backups", "backup.existingClaim"),
    ],
)
def test_a_missing_value_is_named(settings: str, missing: str) -> None:
    with pytest.raises(AssertionError, match=missing):
        render(settings)


def test_the_cron_job_and_the_archiver_make_restorable_backups(
    release: Release, tmp_path: Path
) -> None:
    run(SEATGRID, "backup", "keygen", tmp_path / "key")
    release.secrets["key"] = {"backup.key": (tmp_path / "key").read_text()}
    release.run_job("backup", "sg-backup")
    seatgrid = release.start("backup", "Deployment", "sg-archiver")
    volume = release.hosts.directory / "backup/var/lib/seatgrid/backups"
    [backup] = (volume / "full").iterdir()
    config = release.hosts.directory / NODES[1] / "etc/seatgrid/config/cluster.toml"
    restore = "backup", "restore", backup, f"--archive={volume}/archive", "--id=1"
    target = f"--config={config}", f"--data-dir={tmp_path}/data"
    with pytest.raises(AssertionError, match="encrypted"):
        run(SEATGRID, *restore, *target, "--to=latest")

    def restore_to_the_reached_time() -> None:
        report = run(*seatgrid, "backup", "verify", backup, f"--archive={volume}/archive")
        until_ms = json.loads(report)["until_ms"]
        assert until_ms, report
        reached = datetime.fromtimestamp(until_ms / 1000, UTC)
        run(*seatgrid, *restore, *target, f"--to={reached.isoformat(timespec='milliseconds')}")

    until(restore_to_the_reached_time)


def test_an_added_pod_becomes_ready_without_an_operator(release: Release) -> None:
    release.objects = render(f"{SETTINGS},node.replicas=4")
    release.issue_certificates()
    release.start(NODES[4], "StatefulSet", "sg-node", 4)
    release.probe(NODES[4], "StatefulSet", "sg-node")
    # The rolling update begins once the new pod is ready.
    release.hosts.servers[NODES[3]].terminate()
    release.hosts.servers[NODES[3]].wait()
    release.start(NODES[3], "StatefulSet", "sg-node", 3)
    release.probe(NODES[3], "StatefulSet", "sg-node")
    assert 'seatgrid_members{state="active"} 4' in metrics(release, 4)

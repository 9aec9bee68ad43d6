"""The systemd units, the Compose file and the Helm chart. No container is run."""

import json
import os
import shutil
import ssl
import subprocess
import tomllib
from contextlib import ExitStack
from pathlib import Path

import pytest

from chart import CHART, Release, render
from collector import Collector
from harness import DEPLOY, LAYOUT, SEATGRID, Buyer, Json, run, until
from hosts import BRIDGE, Hosts, put_on_sale
from testkit.processes import EDGE_KEY
from testkit.web import http

NODES = [f"sg-node-{n}.sg-node.shop.svc.cluster.local" for n in (1, 2, 3)]
# No collector listens at this endpoint, which must not affect sales.
EVERYTHING = (
    "monitoring.podMonitors=true,monitoring.rules=true,monitoring.dashboard=true,"
    "edge.ingress.host=shop.test,edge.ingress.tlsSecret=shop,tracing.endpoint=http://127.0.0.1:1,"
    f"edge.trustedProxies[0]={BRIDGE},edge.insecureHosts[0]=postgres,"
    'edge.extraConfig=payments.provider = "sandbox"'
)


@pytest.mark.parametrize("unit", sorted(it.name for it in DEPLOY.glob("systemd/*.service")))
def test_units_are_valid_and_sandboxed(unit: str, tmp_path: Path) -> None:
    text = (DEPLOY / "systemd" / unit).read_text()
    (tmp_path / unit).write_text(text.replace("/usr/local/bin/seatgrid", SEATGRID))
    instance = tmp_path / unit.replace("@", "@1")
    run(SEATGRID, "man", tmp_path / "man1")
    # Unknown keys are only warnings.
    verify = 'systemd-analyze verify --recursive-errors=no "$0" 2>&1'
    assert run("sh", "-c", verify, instance, env={"MANPATH": str(tmp_path)}) == ""
    run("systemd-analyze", "security", "--offline=true", "--threshold=20", instance)
    run("systemd-sysusers", "--dry-run", f"--root={tmp_path}", DEPLOY / "systemd/sysusers.conf")


def issue_certificates(project: Json, directory: Path) -> dict[str, Path]:
    """Runs the script of the service `certs`, and returns the directory of each of its volumes."""
    service = project["services"]["certs"]
    volumes = {
        volume["source"]: directory / Path(volume["target"]).relative_to(service["working_dir"])
        for volume in service["volumes"]
    }
    for path in [*volumes.values(), directory / "bin"]:
        path.mkdir(parents=True)
    (directory / "bin/seatgrid").symlink_to(SEATGRID)
    env = service["environment"] | {"PATH": f"{directory}/bin:{os.environ['PATH']}"}
    # The second run renews them.
    for _ in range(2):
        run("sh", project["configs"]["issue-certs"]["file"], env=env, cwd=directory)
    return volumes


def certificate_files(service: Json, volumes: dict[str, Path]) -> dict[str, str]:
    [mount] = [volume for volume in service["volumes"] if volume["source"] in volumes]
    files = volumes[mount["source"]].iterdir()
    return {f"{mount['target']}/{file.name}": file.read_text() for file in files}


def test_the_compose_services_sell_a_ticket(tmp_path: Path) -> None:
    compose = ["docker-compose", "-f", DEPLOY / "compose/compose.yaml", "config", "--format=json"]
    secrets = {"POSTGRES_PASSWORD": "a", "GRAFANA_PASSWORD": "b", "METRICS_TOKEN": "c"}
    project = json.loads(run(*compose, env=secrets | {"ENCRYPTION_KEY": EDGE_KEY}))
    services = project["services"]
    volumes = [volume for service in services.values() for volume in service.get("volumes", [])]
    assert all(Path(volume["source"]).is_file() for volume in volumes if volume["type"] == "bind")
    for file in [DEPLOY / "compose/prometheus.yml", DEPLOY / "monitoring/alerts.yml"]:
        shutil.copy(file, tmp_path)
    certs = issue_certificates(project, tmp_path / "volumes")
    holders = {name: name for name in ["node-1", "node-2", "node-3", "edge"]}
    for name, holder in (holders | {"prometheus": "monitor"}).items():
        paths = map(Path, certificate_files(services[name], certs))
        assert [path.stem for path in paths if path.suffix == ".key"] == [holder]
    monitor = shutil.copytree(certs["certs-monitor"], tmp_path / "certs")
    tls = ssl.create_default_context(cafile=monitor / "ca.crt")
    run("promtool", "check", "config", tmp_path / "prometheus.yml")

    with ExitStack() as stack:
        hosts = Hosts(stack, tmp_path, ["node-1", "node-2", "node-3", "edge"])
        database = services["postgres"]["environment"]
        hosts.start_postgres(database["POSTGRES_USER"], database["POSTGRES_PASSWORD"])
        collector = Collector(stack, tmp_path, BRIDGE)
        config = Path(project["configs"]["cluster"]["file"]).read_text()
        for names in [["node-1", "node-2", "node-3"], ["edge"]]:
            for name in names:
                service = services[name]
                files = {service["configs"][0]["target"]: config}
                files |= certificate_files(service, certs)
                seatgrid = hosts.start(name, service["command"], service["environment"], files)
            for name in names:
                hosts.await_ready(name, services[name]["healthcheck"]["test"][-1], tls)
        put_on_sale(seatgrid, LAYOUT)
        Buyer("http://edge:8080").buy("1A")
        for url in ["http://edge:8080/metrics", "https://node-1:7201/metrics"]:
            with pytest.raises(OSError, match="401"):
                http(url, tls=tls)
        token = {"Authorization": f"Bearer {(monitor / 'metrics.token').read_text()}"}
        assert "waiting_room_depth 0" in http("http://edge:8080/metrics", headers=token)
        scraper = ssl.create_default_context(cafile=monitor / "ca.crt")
        scraper.load_cert_chain(monitor / "monitor.crt", monitor / "monitor.key")
        assert "seatgrid_ready 1" in http("https://node-1:7201/metrics", tls=scraper)

        def traced() -> None:
            assert {"job.sync_payment", "shard.confirm"} <= {span.name for span in collector.spans}

        until(traced)


def test_the_chart_renders_with_and_without_its_options() -> None:
    objects = render(EVERYTHING)
    assert len(objects["PrometheusRule", "sg"]["spec"]["groups"]) == 2
    assert json.loads(objects["ConfigMap", "sg-dashboard"]["data"]["seatgrid.json"])["panels"]
    plaintext = "tls.enabled=false,tls.allowUnauthenticated=true"
    objects = render(f"{plaintext},edge.enabled=false,node.replicas=4,node.firstId=2")
    config = tomllib.loads(objects["ConfigMap", "sg-node"]["data"]["cluster.toml"])
    assert [node["id"] for node in config["cluster"]["nodes"]] == [2, 3, 4, 5]
    assert "tls" not in config
    assert ("Deployment", "sg-edge") not in objects
    too_few = ["helm", "template", str(CHART), "--set", "node.replicas=2"]
    assert b"at least" in subprocess.run(too_few, capture_output=True).stderr


def test_the_pods_of_the_chart_sell_a_ticket(tmp_path: Path) -> None:
    certs, service = tmp_path / "certs", "sg.shop.svc.cluster.local"
    names = [f"--node={n}={host},{service}" for n, host in enumerate(NODES, 1)]
    run(SEATGRID, "certs", "init", "--dir", certs, *names)

    def secret(name: str) -> dict[str, str]:
        return {f.name: f.read_text() for f in [certs / "ca.crt", *certs.glob(f"{name}*")]}

    with ExitStack() as stack:
        release = Release(Hosts(stack, tmp_path, [*NODES, "edge"]), certs, EVERYTHING)
        release.secrets |= {"sg-node-tls": secret("node-"), "sg-edge-tls": secret("edge.")}
        release.hosts.start_postgres("sg", "a")
        first = release.objects["StatefulSet", "sg-node"]["spec"]["ordinals"]["start"]
        for ordinal, host in enumerate(NODES, first):
            release.start(host, "StatefulSet", "sg-node", ordinal)
        for host in NODES:
            release.probe(host, "StatefulSet", "sg-node")
        seatgrid = release.start("edge", "Deployment", "sg-edge")
        release.probe("edge", "Deployment", "sg-edge")
        put_on_sale(seatgrid, LAYOUT)
        Buyer("http://edge:8080").buy("1A")

        release.tls.load_cert_chain(certs / "monitor.crt", certs / "monitor.key")
        assert "seatgrid_ready 1" in http(f"https://{NODES[0]}:7201/metrics", tls=release.tls)
        token = {"Authorization": "Bearer token"}
        assert "outbox_lag" in http("http://edge:8080/metrics", headers=token)

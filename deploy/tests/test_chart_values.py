"""The chart's probes, volumes and scaling. .ci/chart also runs these, without a private network."""

import re
import signal
import ssl
import tomllib
from contextlib import closing
from pathlib import Path

import pytest

from chart import CHART, render
from harness import ROOT, SEATGRID, Json, run, until
from testkit.cluster import Cluster
from testkit.web import http

NODES = "StatefulSet", "sg-node"


def test_an_update_waits_for_catch_up_but_a_start_does_not() -> None:
    objects = render("node.replicas=3")
    nodes = objects[NODES]["spec"]
    [container] = nodes["template"]["spec"]["containers"]
    assert container["readinessProbe"]["httpGet"]["path"] == "/readyz/caught-up"
    # No node is ready before a quorum has started and can resolve its peers.
    assert nodes["podManagementPolicy"] == "Parallel"
    assert objects["Service", nodes["serviceName"]]["spec"]["publishNotReadyAddresses"]
    for probe in ["startupProbe", "livenessProbe"]:
        assert container[probe]["httpGet"]["path"] == "/healthz"
        # Otherwise a hung node would keep its container for the pod's grace period.
        assert container[probe]["terminationGracePeriodSeconds"] == 10


def test_the_pause_between_updates_names_the_kubernetes_version_that_it_needs() -> None:
    nodes = render("node.minReadySeconds=20")[NODES]["spec"]
    # Before 1.34, the controller ignores the pause under this policy. The chart allows 1.30.
    assert (nodes["podManagementPolicy"], nodes["minReadySeconds"]) == ("Parallel", 20)
    for page in [CHART / "values.yaml", ROOT / "docs/cluster/install.md"]:
        assert "Kubernetes 1.34" in page.read_text(), page


def test_the_readiness_probe_passes_after_a_first_start_and_a_full_restart(tmp_path: Path) -> None:
    [container] = render("tls.auth=true")[NODES]["spec"]["template"]["spec"]["containers"]
    path = container["readinessProbe"]["httpGet"]["path"]
    with closing(Cluster(tmp_path, 3, shards=2)) as cluster:
        cluster.configure(secure=True)
        # The kubelet has no credentials.
        tls = ssl.create_default_context(cafile=tmp_path / "certs/ca.crt")
        urls = [f"https://{cluster.address(n, 'admin')}{path}" for n in cluster.nodes]
        for _ in range(2):
            cluster.start_nodes()
            until(lambda: [http(url, tls=tls) for url in urls])
            cluster.stop()


def test_a_pod_stops_only_when_the_others_can_do_without_it(tmp_path: Path) -> None:
    pod = render("node.okToStopSeconds=8")[NODES]["spec"]["template"]["spec"]
    assert pod["terminationGracePeriodSeconds"] == 45 + 8
    *shell, script = pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    with closing(Cluster(tmp_path, 3)) as cluster:
        cluster.configure(secure=True)
        cluster.start_nodes()
        script = re.sub(r"(?<=--endpoints=)\S+", ",".join(cluster.endpoints), script)
        script = script.replace("/etc/seatgrid/tls", str(cluster.certs))
        script = script.replace("exec seatgrid", f"exec {SEATGRID}")
        until(lambda: run(*shell, script, env={"NODE_ID": "1"}))
        with pytest.raises(AssertionError, match=r"node 1 has reserved its stop"):
            run(*shell, script, env={"NODE_ID": "3"})
        cluster.nodes[2].kill()
        with pytest.raises(AssertionError, match=r"waiting: .*node 2 does not respond"):
            run(*shell, script, env={"NODE_ID": "1"})
        hung = cluster.nodes[3].started()
        hung.send_signal(signal.SIGSTOP)
        try:
            assert "no answer" in until(lambda: run(*shell, script, env={"NODE_ID": "3"}))
        finally:
            hung.kill()


@pytest.mark.parametrize("settings", ["node.okToStopSeconds=0", "cluster.replicationFactor=1"])
def test_a_pod_that_would_wait_in_vain_stops_at_once(settings: str) -> None:
    pod = render(settings)[NODES]["spec"]["template"]["spec"]
    assert pod["terminationGracePeriodSeconds"] == 45
    assert "lifecycle" not in pod["containers"][0]


def test_the_steps_for_larger_volumes_name_the_claims_and_restart_no_pod() -> None:
    before, after = render("node.storage.size=20Gi"), render("node.storage.size=40Gi")
    [claim] = after[NODES]["spec"].pop("volumeClaimTemplates")
    del before[NODES]["spec"]["volumeClaimTemplates"]
    assert claim["spec"]["resources"]["requests"] == {"storage": "40Gi"}
    assert before == after

    page = (ROOT / "docs/cluster/install.md").read_text()
    steps = page.split("### Larger volumes")[1].split("\n##")[0]
    assert f"pvc/{claim['metadata']['name']}-sg-node-{{1,2,3}}" in steps
    assert "delete statefulset sg-node --cascade=orphan" in steps
    assert "--set node.storage.size=40Gi" in steps
    assert '"Larger volumes"' in (CHART / "values.yaml").read_text()


@pytest.mark.parametrize(
    ("section", "workload"),
    [
        ("node", NODES),
        ("edge", ("Deployment", "sg-edge")),
        ("backup", ("Deployment", "sg-archiver")),
    ],
)
def test_extra_volumes_are_mounted(section: str, workload: tuple[str, str]) -> None:
    volume, mount = f"{section}.extraVolumes[0]", f"{section}.extraVolumeMounts[0]"
    objects = render(
        f"backup.destination=s3://backups,{volume}.name=fonts,{volume}.configMap.name=brand,"
        f"{mount}.name=fonts,{mount}.mountPath=/usr/local/share/fonts"
    )
    pod = objects[workload]["spec"]["template"]["spec"]
    [container] = pod["containers"]
    assert {"name": "fonts", "configMap": {"name": "brand"}} in pod["volumes"]
    assert {"name": "fonts", "mountPath": "/usr/local/share/fonts"} in container["volumeMounts"]


def test_edges_scale_by_the_backlog_of_their_own_scrape_job() -> None:
    scaler = "HorizontalPodAutoscaler", "sg-edge"
    [cpu] = render("edge.enabled=true")[scaler]["spec"]["metrics"]
    objects = render("edge.autoscaling.targetJobsPerReplica=200,monitoring.podMonitors=true")
    first, second = objects[scaler]["spec"]["metrics"]
    assert first == cpu
    assert second["external"]["target"] == {"type": "AverageValue", "averageValue": "200"}

    metric = second["external"]["metric"]
    [endpoint] = objects["PodMonitor", "sg-edge"]["spec"]["podMetricsEndpoints"]
    assert metric["selector"]["matchLabels"] == {"job": endpoint["relabelings"][0]["replacement"]}
    steps = (ROOT / "docs/cluster/install.md").read_text().split("### Scaling edges")[1]
    assert f"as: {metric['name']}" in steps
    assert "`outbox_lag`" in (ROOT / "docs/reference/metrics.md").read_text()


def node_variables(settings: str) -> set[str]:
    [container] = render(settings)[NODES]["spec"]["template"]["spec"]["containers"]
    return {variable["name"] for variable in container["env"]}


@pytest.mark.parametrize("settings", ["tls.enabled=false", "tls.auth=false"])
def test_nodes_without_authentication_need_a_value_that_says_so(settings: str) -> None:
    with pytest.raises(AssertionError, match=r"tls\.allowUnauthenticated"):
        run("helm", "template", CHART, "--set", settings)
    variable = "SEATGRID_ALLOW_UNAUTHENTICATED"
    assert variable in node_variables(f"{settings},tls.allowUnauthenticated=true")
    assert variable not in node_variables("tls.auth=true")


def test_cert_manager_narrows_the_monitor_and_backup_certificates() -> None:
    settings = "tls.certManager.issuerRef.name=ca,monitoring.podMonitors=true"
    objects = render(f"{settings},backup.destination=s3://bucket/prefix")
    for holder in ["monitor", "backup"]:
        uris = objects["Certificate", f"sg-{holder}"]["spec"]["uris"]
        assert f"urn:seatgrid-only:{holder}" in uris


def edge_settings(settings: str) -> Json:
    config = render(settings)["ConfigMap", "sg-edge"]["data"]["cluster.toml"]
    return dict(tomllib.loads(config)["edge"])


@pytest.mark.parametrize(
    ("settings", "missing"),
    [
        ("edge.ingress.host=shop.test,edge.ingress.tlsSecret=shop", "edge.trustedProxies"),
        ("edge.publicUrl=https://shop.test", "edge.trustedProxies"),
        ("edge.ingress.host=shop.test,edge.trustedProxies[0]=10.1.0.1", "edge.ingress.tlsSecret"),
        ("tracing.endpoint=http://collector:4317", "collector in edge.insecureHosts"),
    ],
)
def test_values_that_leave_the_edge_unprotected_are_refused(settings: str, missing: str) -> None:
    with pytest.raises(AssertionError, match=missing):
        run("helm", "template", CHART, "--set", settings)


def test_the_edge_trusts_only_what_the_values_name() -> None:
    default = edge_settings("edge.enabled=true")
    assert default["http"]["trusted_proxies"] == []
    assert "insecure_hosts" not in default

    named = edge_settings(
        "edge.ingress.host=shop.test,edge.ingress.tlsSecret=shop,edge.trustedProxies[0]=10.1.0.1,"
        "tracing.endpoint=http://collector:4317,edge.insecureHosts[0]=collector"
    )
    assert named["http"]["trusted_proxies"] == ["10.1.0.1"]
    assert (named["public_url"], named["insecure_hosts"]) == ("https://shop.test", ["collector"])

    plaintext = edge_settings("tls.enabled=false,tls.allowUnauthenticated=true")
    nodes = [f"sg-node-{n}.sg-node.shop.svc.cluster.local" for n in (1, 2, 3)]
    assert plaintext["insecure_hosts"] == nodes

"""The chart's check before an upgrade. .ci/chart also runs these, without a private network."""

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from chart import CHART, render
from harness import Json, run

PODS = "/api/v1/namespaces/shop/pods/sg-node-"
NODES = "/apis/apps/v1/namespaces/shop/statefulsets/sg-node"
KINDS = {
    "v1": ["Pod", "ConfigMap", "Service"],
    "apps/v1": ["StatefulSet"],
    "policy/v1": ["PodDisruptionBudget"],
}
NEW_IMAGE = "image.tag=new"


class Kubernetes:
    """The objects of a release of three ready nodes, as an API server would return them."""

    def __init__(self, config: Path) -> None:
        self.config = config
        self.objects: dict[str, Json] = {
            "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"},
            "/api": {"kind": "APIVersions", "versions": ["v1"]},
            "/apis": {"kind": "APIGroupList", "groups": []},
            NODES: render("edge.enabled=false")["StatefulSet", "sg-node"],
        }
        for version, kinds in KINDS.items():
            self._add_api(version, kinds)
        self.set_ready(1, 2, 3)

    def _add_api(self, version: str, kinds: list[str]) -> None:
        group = version.rpartition("/")[0]
        if group:
            versions = [{"groupVersion": version, "version": "v1"}]
            self.objects["/apis"]["groups"].append({"name": group, "versions": versions})
        resources = [
            {"name": f"{kind.lower()}s", "kind": kind, "namespaced": True, "verbs": ["get"]}
            for kind in kinds
        ]
        path = f"/apis/{version}" if group else "/api/v1"
        self.objects[path] = {"groupVersion": version, "resources": resources}

    def set_ready(self, *ready: int) -> None:
        for node in (1, 2, 3):
            condition = {"type": "Ready", "status": str(node in ready)}
            self.objects[f"{PODS}{node}"] = {
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": {"name": f"sg-node-{node}"},
                "status": {"conditions": [{"type": "Initialized", "status": "True"}, condition]},
            }

    def upgrade(self, settings: str) -> None:
        run(
            *("helm", "template", "sg", CHART, "--namespace=shop", "--is-upgrade"),
            *("--dry-run=server", "--disable-openapi-validation", f"--kubeconfig={self.config}"),
            *("--set", f"edge.enabled=false,{settings}"),
            env={"KUBECACHEDIR": str(self.config.parent)},
        )


@pytest.fixture
def kubernetes(tmp_path: Path) -> Iterator[Kubernetes]:
    state = Kubernetes(tmp_path / "config")

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            found = state.objects.get(self.path.partition("?")[0])
            missing = {"apiVersion": "v1", "kind": "Status", "reason": "NotFound", "code": 404}
            self.send_response(200 if found else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(found or missing).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        cluster = {"server": f"http://127.0.0.1:{server.server_port}"}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "current-context": "test",
        }
        state.config.write_text(json.dumps(config))
        threading.Thread(target=server.serve_forever).start()
        yield state
        server.shutdown()


def test_an_upgrade_stops_no_node_while_another_is_down(kubernetes: Kubernetes) -> None:
    kubernetes.upgrade(NEW_IMAGE)
    kubernetes.set_ready(2, 3)
    for settings in [NEW_IMAGE, "node.replicas=4", f"{NEW_IMAGE},node.acceptDown={{2}}"]:
        with pytest.raises(AssertionError, match="the pod of node 1 is not ready"):
            kubernetes.upgrade(settings)
    kubernetes.upgrade(f"{NEW_IMAGE},node.acceptDown={{1}}")

    kubernetes.set_ready(1, 2, 3)
    del kubernetes.objects[f"{PODS}1"]
    kubernetes.objects[f"{PODS}2"]["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    with pytest.raises(AssertionError, match="the pod of node 1,2 is not ready"):
        kubernetes.upgrade(NEW_IMAGE)


def test_an_upgrade_that_risks_no_quorum_goes_ahead(kubernetes: Kubernetes) -> None:
    # A broken release is repaired, which has reached either the first pod or all of them.
    for ready in [(1, 2), ()]:
        kubernetes.set_ready(*ready)
        kubernetes.upgrade(NEW_IMAGE)
    # No pod restarts, or the node that is down has been removed.
    kubernetes.set_ready(2, 3)
    kubernetes.upgrade("node.minReadySeconds=1")
    kubernetes.upgrade("node.firstId=2")

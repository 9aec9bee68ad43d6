"""The collector's configuration against Prometheus's parser and real log lines.

.ci/chart also runs these. No package source of CI has the collector itself.
"""

import json
import re
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from harness import Json, run, until
from monitoring import COLLECTOR, log_pattern
from testkit.cluster import Cluster

ENVIRONMENT = {
    "SEATGRID_NODE_ADMIN": "127.0.0.1:7201",
    "SEATGRID_EDGE_HTTP": "127.0.0.1:8080",
    "SEATGRID_METRICS_TOKEN": "token",
    "OTLP_BACKEND": "127.0.0.1:4318",
}
IDS = {"trace_id": "4bf92f3577b34da6a3ce929d0e0e4736", "span_id": "00f067aa0ba902b7"}


def config_on(host: str) -> Json:
    variables = ENVIRONMENT | {"SEATGRID_HOST": host}
    text = re.sub(r"\$\{env:(\w+)\}", lambda it: variables[it[1]], COLLECTOR.read_text())
    return dict(yaml.safe_load(text))


def discovered_instance(scrapes: Path, job: str) -> str:
    def discover() -> str:
        # promtool always waits for its whole timeout.
        found = run("promtool", "check", "service-discovery", "--timeout=200ms", scrapes, job)
        targets = json.loads(found)
        assert len(targets) == 1
        return str(targets[0]["labels"]["instance"])

    return until(discover)


def test_hosts_with_the_same_addresses_write_different_series(tmp_path: Path) -> None:
    scrapes = tmp_path / "prometheus.yml"
    for host in ["db1", "db2"]:
        jobs = config_on(host)["receivers"]["prometheus"]["config"]["scrape_configs"]
        # promtool would look for the certificates.
        jobs = [{key: job[key] for key in job if key != "tls_config"} for job in jobs]
        scrapes.write_text(yaml.safe_dump({"scrape_configs": jobs}))
        for job in ["seatgrid-node", "seatgrid-edge"]:
            assert discovered_instance(scrapes, job) == host


def test_the_scrape_jobs_are_valid_and_every_component_is_used(tmp_path: Path) -> None:
    config = config_on("db1")
    scrapes = tmp_path / "prometheus.yml"
    scrapes.write_text(yaml.safe_dump(config["receivers"]["prometheus"]["config"]))
    run("promtool", "check", "config", "--syntax-only", scrapes)
    for kind in ["receivers", "processors", "exporters"]:
        pipelines = config["service"]["pipelines"].values()
        assert {name for pipeline in pipelines for name in pipeline[kind]} == set(config[kind])


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_the_level_is_read_from_a_nodes_log(tmp_path: Path, log_format: str) -> None:
    with closing(Cluster(tmp_path, shards=1)) as cluster:
        cluster.configure({"telemetry": {"log_format": log_format}})
        cluster.start_nodes()
        lines = [line for line in cluster.nodes[1].output().splitlines() if "INFO" in line]
    found = [log_pattern("level").search(line) for line in lines]
    assert {level and level["level"] for level in found} == {"INFO"}


def test_only_ids_at_the_end_of_a_line_are_its_trace() -> None:
    text = " ".join(f"{name}={value}" for name, value in IDS.items())
    for line in [f"INFO sold {text}", json.dumps({"message": "sold"} | IDS, separators=(",", ":"))]:
        found = log_pattern("trace").search(line)
        assert found
        assert found.groupdict() == IDS
    assert not log_pattern("trace").search(f'WARN refused buyer="a {text}"')

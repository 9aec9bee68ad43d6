"""Traces in a collector, and the dashboard and the alerts in Prometheus."""

import json
import re
import secrets
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import yaml

from collector import Collector
from dev_cluster import DevCluster
from harness import DEPLOY, METRICS_TOKEN, run, until
from monitoring import ALERTS, log_pattern, rules, values
from testkit.processes import background

PIPELINE = "seatgrid.v1.Inventory/Pipeline"
RESERVE = "POST /api/v1/bookings/reserve"
CALLER = "00f067aa0ba902b7"


def await_paths(collector: Collector, trace: str, expected: set[str]) -> None:
    def arrived() -> None:
        assert expected <= collector.paths(trace), sorted(collector.paths(trace))

    until(arrived)


def to_commit(command: str) -> str:
    return f"sdk.{command} > {PIPELINE} > shard.{command} > raft.commit"


PURCHASE = {
    f"{RESERVE} > {to_commit('hold')}",
    f"{RESERVE} > sql.insert_booking",
    f"{RESERVE} > checkout.start_payment > {to_commit('begin_payment')}",
    f"{RESERVE} > job.sync_payment",
    f"{RESERVE} > job.confirm_booking > {to_commit('confirm')}",
    f"{RESERVE} > job.confirm_booking > sdk.call > seatgrid.v1.Inventory/GetHold",
    f"{RESERVE} > job.send_email",
}


def test_a_purchase_is_one_trace(dev: DevCluster, collector: Collector) -> None:
    dev.buyer().buy("1A")

    def trace_of_reservation() -> str:
        found = [span.trace for span in collector.spans if span.name == RESERVE]
        assert found
        return found[0]

    trace = until(trace_of_reservation)
    await_paths(collector, trace, PURCHASE)
    spans = [span for span in collector.spans if span.trace == trace]
    assert {span.service for span in spans} == {"seatgrid-edge", "seatgrid-node"}
    assert [span.name for span in spans if not span.parent] == [RESERVE]
    confirms = [span.attributes for span in spans if span.name == "shard.confirm"]
    assert ("coach-101", "OK") in [(a["seatgrid.trip"], a["seatgrid.outcome"]) for a in confirms]
    lines = (dev.data / "edge.log").read_text().splitlines()
    assert trace in [ids["trace_id"] for ids in map(log_pattern("trace").search, lines) if ids]


def test_the_caller_decides_what_is_sampled(dev: DevCluster, collector: Collector) -> None:
    buyer, skipped, sampled = dev.buyer(), secrets.token_hex(16), secrets.token_hex(16)
    for seat, context in [("2A", f"{skipped}-{CALLER}-00"), ("2B", f"{sampled}-{CALLER}-01")]:
        buyer.headers["traceparent"] = f"00-{context}"
        buyer.buy(seat)
    await_paths(collector, sampled, PURCHASE | {"POST /api/v1/payments"})
    assert collector.paths(skipped) == set()
    buyer.headers["traceparent"] = "not a trace context"
    assert buyer.call("auth/me")["full_name"] == "Ann"


def test_a_forwarded_call_stays_in_its_trace(
    dev: DevCluster, collector: Collector, tmp_path: Path
) -> None:
    trace, method = secrets.token_hex(16), "seatgrid.v1.Inventory/Hold"
    # At most one of the nodes leads the trip's shard.
    for node in dev.nodes:
        fields = {1: b"coach-101", 2: secrets.token_bytes(16), 4: f"{node['node'] + 3}A".encode()}
        hold = b"".join(bytes([n << 3 | 2, len(value)]) + value for n, value in fields.items())
        (tmp_path / "hold").write_bytes(len(hold).to_bytes(5) + hold)
        run(
            *("curl", "-sS", "--noproxy", "*", "--http2", "-o", tmp_path / "reply"),
            *("--cacert", "ca.crt", "--cert", "edge.crt", "--key", "edge.key"),
            *("-H", "content-type: application/grpc", "-H", f"traceparent: 00-{trace}-{CALLER}-01"),
            *("--data-binary", f"@{tmp_path}/hold", f"{node['endpoint']}/{method}"),
            cwd=dev.certs,
        )
    await_paths(collector, trace, {f"{method} > {method} > shard.hold > raft.commit"})


@pytest.fixture
def prometheus(dev: DevCluster, tmp_path: Path) -> Iterator[str]:
    """Scrapes `dev` with the Compose file's configuration."""
    config = yaml.safe_load((DEPLOY / "compose/prometheus.yml").read_text())
    config |= {"global": {"scrape_interval": "500ms"}, "rule_files": [str(ALERTS)]}
    nodes, edge = config["scrape_configs"]
    edge["authorization"] = {"credentials": METRICS_TOKEN}
    for job, urls in [(nodes, [node["metrics"] for node in dev.nodes]), (edge, [dev.shop])]:
        job["static_configs"] = [{"targets": [urlsplit(url).netloc for url in urls]}]
        files = {"ca_file": "ca.crt", "cert_file": "monitor.crt", "key_file": "monitor.key"}
        job["tls_config"] = {key: str(dev.certs / name) for key, name in files.items()}
        job["scheme"] = "https"
    (tmp_path / "prometheus.yml").write_text(yaml.safe_dump(config))
    flags = "--config.file=prometheus.yml", "--storage.tsdb.path=data"
    listen = "--web.listen-address=127.0.0.1:9090"
    with background(tmp_path / "prometheus.log", "prometheus", listen, *flags):
        yield "http://127.0.0.1:9090/api/v1"


def test_every_dashboard_query_and_alert_has_data(dev: DevCluster, prometheus: str) -> None:
    def all_are_scraped() -> None:
        assert values(prometheus, "up") == [1, 1, 1, 1]

    until(all_are_scraped)
    buyer = dev.buyer()
    buyer.buy("3A")
    dev.cli("feed", "reset", "reports", "--to", "oldest")
    dev.cli("backup", "create", f"{dev.data}/backup", "--max-rate=0")
    dev.cli("backup", "archive", f"{dev.data}/archive")
    dashboard = (DEPLOY / "monitoring/dashboard.json").read_text()
    for variable in ["node", "edge"]:
        dashboard = dashboard.replace(f"${variable}s", f"seatgrid-{variable}")
    panels = json.loads(dashboard.replace("$__rate_interval", "1m"))["panels"]
    queries = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    assert len(queries) > 30
    # An alert on a misspelt metric would never fire.
    expressions = re.sub(r'"[^"]*"', "", " ".join(rule["expr"] for rule in rules()))
    queries += set(re.findall(r"\b[a-z]+_\w+\b(?!\()", expressions))

    def all_have_data() -> None:
        assert [query for query in queries if not values(prometheus, query)] == []

    until(all_have_data)

"""The shipped alerts in a real Prometheus, and the collector's configuration."""

import json
import re
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.parse import urlencode

import yaml

from harness import DEPLOY, Json, until
from testkit.processes import background
from testkit.web import http

ALERTS = DEPLOY / "monitoring/alerts.yml"
COLLECTOR = DEPLOY / "monitoring/otel-collector.yaml"
# The modules that make the alerts fire. They take too long for .ci/run.
CAUSES = "test_*_alert_causes.py"
# docs/reference/alerts.md gives the reasons.
NOT_TRIED = ["CommandQueueDeep", "TripFenced", "TripRestoreUnfinished"]
ADDRESS = "127.0.0.1:9090"
API = f"http://{ADDRESS}/api/v1"


def rules() -> list[Json]:
    groups = yaml.safe_load(ALERTS.read_text())["groups"]
    return [rule for group in groups for rule in group["rules"]]


def log_pattern(operator: str) -> re.Pattern[str]:
    """The regular expression of one of the collector's log operators."""
    operators = yaml.safe_load(COLLECTOR.read_text())["receivers"]["journald/node"]["operators"]
    [pattern] = [it["regex"] for it in operators if it.get("id") == operator]
    return re.compile(pattern.replace("$$", "$"))


def values(api: str, query: str) -> list[float]:
    series = json.loads(http(f"{api}/query?{urlencode({'query': query})}"))["data"]["result"]
    return [float(one["value"][1]) for one in series if one["value"][1] != "NaN"]


def shortened(rule: Json) -> Json:
    """Shortens the pending period, ranges, offsets, and ages in minutes or hours."""
    expression = re.sub(r"\b\d+[mh]\b", "20s", rule["expr"])
    expression = re.sub(r"> \d+ \* (60|3600)\b", "> 20", expression)
    return rule | {"expr": expression} | ({"for": "5s"} if "for" in rule else {})


class Prometheus:
    """Alerts are named without their prefix."""

    def __init__(self, stack: ExitStack, directory: Path, jobs: list[Json]) -> None:
        self.rules = {rule["alert"].removeprefix("Seatgrid"): shortened(rule) for rule in rules()}
        group = {"name": "seatgrid", "interval": "1s", "rules": list(self.rules.values())}
        (directory / "alerts.yml").write_text(yaml.safe_dump({"groups": [group]}))
        config = {
            # The interval is also the longest timeout, and an edge may wait for its database.
            "global": {"scrape_interval": "4s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": jobs,
        }
        self.config_file = directory / "prometheus.yml"
        self.config_file.write_text(yaml.safe_dump(config))
        flags = "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb"
        listen = f"--web.listen-address={ADDRESS}"
        server = background(directory / "prometheus.log", "prometheus", listen, *flags)
        self.process = stack.enter_context(server).started()
        targets = sum(len(job["static_configs"][0]["targets"]) for job in jobs)

        def have_rates() -> None:
            assert len(values(API, "sum_over_time(up[1m]) >= 2")) == targets

        until(have_rates)

    def stop_scraping(self, target: str) -> None:
        """Ends the series of a node, as the loss of its host's collector does."""
        config = yaml.safe_load(self.config_file.read_text())
        config["scrape_configs"][0]["static_configs"][0]["targets"].remove(target)
        self.config_file.write_text(yaml.safe_dump(config))
        self.process.send_signal(signal.SIGHUP)

    def firing(self) -> set[str]:
        alerts = json.loads(http(f"{API}/alerts"))["data"]["alerts"]
        names = [alert["labels"]["alertname"] for alert in alerts if alert["state"] == "firing"]
        return {name.removeprefix("Seatgrid") for name in names}

    def await_inactive(self, *names: str) -> None:
        """Waits until the alerts are neither firing nor pending."""

        def inactive() -> None:
            active = self.firing() | {it for it in names if values(API, self.rules[it]["expr"])}
            assert active.isdisjoint(names), f"still active: {active.intersection(names)}"

        until(inactive)

    @contextmanager
    def fires(self, *names: str) -> Iterator[ExitStack]:
        """Checks that the alerts are inactive before the block, and all firing after it.

        A cause that is entered into the yielded stack lasts until then.
        """

        def fired() -> None:
            firing = self.firing()
            assert firing.issuperset(names), f"not firing: {set(names) - firing}; firing: {firing}"

        self.await_inactive(*names)
        with ExitStack() as cause:
            yield cause
            until(fired)

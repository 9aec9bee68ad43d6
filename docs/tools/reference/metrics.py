"""The metrics in the Rust sources. A comment above a metric's help text continues that text.

node/tests/metrics.rs compares the nodes' names and types with a scrape.
"""

import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field

from .markdown import ROOT, prose, read, table

MACRO = r"(?:describe_)?(counter|gauge|histogram)!"
COMMENT = r"^((?: *// .*\n)*).*?"
# A call whose first argument may be the name of a metric.
CALL = re.compile(rf'{COMMENT}\b(\w+!?)\(\s*"(\w+)"(?=([^;]*))', re.MULTILINE)
# The nodes write these without the macros.
HISTOGRAM = re.compile(
    rf'{COMMENT}(?:= \(|name: )"(seatgrid_\w+)",\s*(?:help: )?"(.*)"', re.MULTILINE
)
TEXT = re.compile(r'let name = "(\w+)";\n.*# HELP {name} (.*)\\n# TYPE {name} (\w+)((?s:.*?))\n\n')
NODES = """
Each node serves Prometheus text at `/metrics` on its admin port. To combine the nodes' values:

- Sum the counters of commands, because each leader counts its own decisions.
- Do not sum the gauges of members, moves and rebalancing. Every node reports the whole cluster.
- Take the maximum of the backup and archive gauges, and of the time of the last successful audit.

Timestamps are Unix seconds. `seatgrid_tls_*` exists only with `[tls]`, and `seatgrid_auth_*` and
`seatgrid_tenant_*` only with `[auth]`.
"""
EDGE = """
Each edge process serves `/metrics` on its HTTP port. Send `edge.http.metrics_token` as bearer
token. While that is unset, nobody can read them.
"""


@dataclass
class Metric:
    type: str = ""
    help: str = ""
    comment: str = ""
    labels: set[str] = field(default_factory=set)


def page() -> Iterator[str]:
    yield "# Metrics"
    yield "These are the metrics of the [nodes](#nodes) and of the [edge](#edge)."
    for title, text, globs in [
        ("Nodes", NODES, ["node/src/**/*.rs"]),
        ("Edge", EDGE, ["edge/src/**/*.rs", "edge/*/src/**/*.rs"]),
    ]:
        metrics: defaultdict[str, Metric] = defaultdict(Metric)
        for file in sorted(file for glob in globs for file in ROOT.glob(glob)):
            if "metrics::" in (source := read(file)):
                collect(with_constants(source), metrics)
        rows = (row(name, metrics[name]) for name in sorted(metrics))
        yield from (f"## {title}", text, table(["Name", "Type", "Labels", "Meaning"], rows))


def row(name: str, metric: Metric) -> list[str]:
    if not (metric.help or metric.comment):
        sys.exit(f"the metric {name} needs a help text, or a comment above it")
    meaning = f"{metric.help.rstrip('.')}. {metric.comment}" if metric.help else metric.comment
    return [f"`{name}`", metric.type, ", ".join(sorted(metric.labels)), meaning]


def with_constants(source: str) -> str:
    for name, value in re.findall(r'const (\w+): &str = ("\w+");', source):
        source = re.sub(rf"\b{name}\b", value, source)
    return source


def collect(source: str, metrics: defaultdict[str, Metric]) -> None:
    for call in CALL.finditer(source):
        comment, callee, name, arguments = call.groups()
        before = source[: call.start()]
        # The callee is a macro, or a closure that passes its argument `name` to one.
        code = f"{callee}(name{arguments}" if "!" in callee else binding(callee, before)
        if not (macro := re.search(rf"{MACRO}\(name\b", code)):
            continue
        metric = metrics[name]
        metric.type = macro[1]
        metric.labels.update(re.findall(r'"(\w+)" =>', code))
        if arguments.startswith(", &labels"):
            metric.labels.update(re.findall(r'\("(\w+)",', binding("labels", before)))
        if macro[0].startswith("describe_"):
            text = binding("help", before) if arguments.startswith(", help") else ""
            metric.help = (text or source[call.end() :]).split('"')[1]
            metric.comment = prose(comment)
        elif comment and not metric.help:
            metric.comment = prose(comment)
    for comment, name, text in HISTOGRAM.findall(source):
        metrics[name] = Metric("histogram", text, prose(comment))
    for name, text, kind, code in TEXT.findall(source):
        metrics[name] = Metric(kind, text, labels=set(re.findall(r'(\w+)=\\"', code)))


def binding(name: str, source: str) -> str:
    """The value of the last `let name`, with its indented lines."""
    found = re.findall(rf"^( +)let {name} = (.*\n(?:\1 .*\n)*)", source, re.MULTILINE)
    return found[-1][1] if found else ""

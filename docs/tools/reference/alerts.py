"""The alert rules. A comment above a rule explains it, and one inside it names its tested cause."""

import re
import sys
from collections.abc import Iterator

from .markdown import prose, read, table

RULE = re.compile(r"((?:^ {6}#.*\n)*) {6}- alert: Seatgrid(\w+)\n((?: {8}.*\n)+)", re.MULTILINE)
INTRODUCTION = """
These are the Prometheus alerts in [`alerts.yml`](../../deploy/monitoring/alerts.yml), which has
their expressions. All names start with `Seatgrid`. An alert fires once its condition has held for
the time under "For". Words in italics stand for the alert's labels and value.
[Monitoring](../cluster/observability.md) shows how to install the alerts.

`.ci/deploy BINARY --alert-causes` produces each tested cause while Prometheus scrapes real
processes, and checks that the alert is inactive before and fires after. Only the rules' durations
are shortened.
"""


def page() -> Iterator[str]:
    yield from ("# Alerts", INTRODUCTION)
    for group in read("deploy/monitoring/alerts.yml").split("  - name: seatgrid-")[1:]:
        rows = [row(*rule) for rule in RULE.findall(group)]
        if len(rows) != group.count("- alert:"):
            sys.exit("alerts.yml has a rule with an unexpected name or indentation")
        yield f"## {group.split()[0].capitalize()}"
        yield table(["Alert", "Severity", "For", "Meaning", "Tested cause"], rows)


def row(comment: str, name: str, body: str) -> list[str]:
    fields = dict(re.findall(r"\b(for|severity|summary|runbook_url): (.*)", body))
    summary = re.sub(r"{{ \$(?:labels\.)?(\w+) }}", r"*\1*", fields["summary"].strip('"'))
    runbook = fields["runbook_url"].replace("docs/", "../")
    cause = prose(body)
    if not cause.startswith(("Tested cause: ", "Not tried: ")):
        sys.exit(f"the alert {name} needs a comment 'Tested cause: …' or 'Not tried: …'")
    return [
        f"`{name}`",
        fields["severity"].rstrip("}"),
        fields.get("for", ""),
        " ".join(filter(None, [f"{summary}.", prose(comment), f"[Runbook]({runbook})"])),
        cause.removeprefix("Tested cause: "),
    ]

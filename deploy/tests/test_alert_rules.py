"""Each alert has a tested threshold, a runbook section and a cause. .ci/chart also runs these."""

import re
from pathlib import Path

from harness import DEPLOY, ROOT, run
from monitoring import ALERTS, CAUSES, NOT_TRIED, rules


def test_alerts_fire_at_their_thresholds() -> None:
    tests = list(DEPLOY.glob("monitoring/*_test.yml"))
    run("promtool", "check", "rules", "--lint-fatal", ALERTS)
    run("promtool", "test", "rules", *tests)
    text = "".join(file.read_text() for file in tests)
    assert [rule["alert"] for rule in rules() if rule["alert"] not in text] == []


def test_every_alert_links_to_a_section_of_the_runbook() -> None:
    headings = re.findall(r"^#+ (.+)", (ROOT / "docs/OPERATIONS.md").read_text(), re.MULTILINE)
    anchors = {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}
    links = {rule["annotations"]["runbook_url"] for rule in rules()}
    assert links - {f"docs/OPERATIONS.md#{anchor}" for anchor in anchors} == set()


def test_every_alert_has_a_tested_cause_or_is_documented_as_not_tried() -> None:
    source = "".join(file.read_text() for file in Path(__file__).parent.glob(CAUSES))
    calls = "".join(re.findall(r"\.fires\(([^)]*)\)", source))
    tried = set(re.findall(r'"(\w+)"', calls))
    shipped = {rule["alert"].removeprefix("Seatgrid"): rule for rule in rules()}
    assert sorted([*tried, *NOT_TRIED]) == sorted(shipped)
    page = (ROOT / "docs/reference/alerts.md").read_text()
    rows = re.findall(r"^\| `(\w+)` \| (critical|warning) \|(.*)", page, re.MULTILINE)
    assert {name: (severity, "Not tried" in text) for name, severity, text in rows} == {
        name: (rule["labels"]["severity"], name in NOT_TRIED) for name, rule in shipped.items()
    }

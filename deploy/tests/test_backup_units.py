"""The commands of the systemd units for backups. systemd itself is not run."""

import re
from pathlib import Path
from string import Template

from deployment import HOST, Deployment
from harness import DEPLOY, LAYOUT, SEATGRID, run, until
from testkit.web import http

UNITS = DEPLOY / "systemd"


def assignments(name: str) -> dict[str, str]:
    return dict(re.findall(r"^(\w+)=(.*)", (UNITS / name).read_text(), re.MULTILINE))


def arguments(unit: str) -> list[str]:
    """Makes paths below /var/lib relative."""
    command = Template(assignments(unit)["ExecStart"]).substitute(assignments("backup.env"))
    return command.replace("/var/lib/", "").split()[1:]


def test_the_timer_is_valid(tmp_path: Path) -> None:
    for unit in UNITS.glob("seatgrid-backup.*"):
        text = unit.read_text().replace("/usr/local/bin/seatgrid", SEATGRID)
        (tmp_path / unit.name).write_text(text)
    verify = 'systemd-analyze verify --man=no --recursive-errors=no "$0" 2>&1'
    assert run("sh", "-c", verify, tmp_path / "seatgrid-backup.timer") == ""


def test_a_trip_opened_after_the_last_backup_is_restored(site: Deployment) -> None:
    site.start_cluster()
    for _ in range(2):
        site.cli(*arguments("seatgrid-backup.service"))
    state = site.directory / assignments("seatgrid-backup.service")["StateDirectory"]
    _, backup = sorted((state / "full").iterdir())
    site.cli("trip", "open", "late", "--layout", LAYOUT)
    site.start("archiver", SEATGRID, *arguments("seatgrid-archiver.service"))

    def archived() -> None:
        metrics = http(f"http://{HOST}:7201/metrics")
        assert re.search(r"seatgrid_last_archive_timestamp_seconds [1-9]", metrics)

    until(archived)
    site.restore_node(1, backup, f"--archive={state}/archive", "--to=latest")
    site.await_nodes()
    assert '"late"' in site.cli("trip", "list")

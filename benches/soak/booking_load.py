"""Compares `seatgrid booking load` with PostgreSQL's COPY of the same bookings."""

import csv
import json
import os
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from nodes import cluster
from testkit.postgres import postgres_program, postgres_server

ROWS = 125
SEATS = [f"{row}{letter}" for row in range(1, ROWS + 1) for letter in "ABCD"]
LAYOUT = {
    "name": "Train",
    "zones": [{"name": "Standard"}],
    "rows": [{"from": 1, "to": ROWS, "pattern": "AB_CD"}],
}
# Each seat is sold once on each leg, so both systems have to compare legs.
LEGS = 2
PER_TRIP = len(SEATS) * LEGS
TABLE = """
CREATE EXTENSION btree_gist;
CREATE TABLE bookings (
    id uuid PRIMARY KEY,
    trip text NOT NULL,
    seat text NOT NULL,
    legs int4range NOT NULL,
    buyer text NOT NULL,
    reference text NOT NULL,
    EXCLUDE USING gist (trip WITH =, seat WITH =, legs WITH &&)
)
"""


class Booking(NamedTuple):
    id: str
    trip: str
    seat: str
    leg: int
    buyer: str
    reference: str


def booking_load(binary: Path) -> None:
    """BOOKINGS sets their number. Both systems sync to disk; only Seatgrid replicates."""
    count = int(os.environ.get("BOOKINGS", "1000000"))
    with tempfile.TemporaryDirectory(prefix="seatgrid-bookings-") as name:
        lines = Path(name, "bookings.jsonl")
        rows = Path(name, "bookings.csv")
        write_files(count, lines, rows)
        seatgrid = load_into_seatgrid(binary, lines, count)
        postgres = copy_into_postgres(rows, count)
    for system, seconds in (("Seatgrid, three nodes", seatgrid), ("PostgreSQL, one", postgres)):
        print(f"{system}: {count:,} bookings in {seconds:.1f} s, {count / seconds:,.0f} per second")
    print(f"Seatgrid's rate ÷ PostgreSQL's: {postgres / seatgrid:.2f}")


def trip_of(number: int) -> str:
    return f"t{number // PER_TRIP}"


def bookings(count: int) -> Iterator[Booking]:
    for number in range(count):
        seat, leg = divmod(number % PER_TRIP, LEGS)
        yield Booking(
            str(uuid.uuid4()), trip_of(number), SEATS[seat], leg, f"buyer-{number}", f"o-{number}"
        )


def write_files(count: int, lines: Path, rows: Path) -> None:
    with lines.open("w") as json_file, rows.open("w", newline="") as csv_file:
        table = csv.writer(csv_file)
        for it in bookings(count):
            line = {
                "id": it.id,
                "trip": it.trip,
                "seats": [it.seat],
                "legs": f"{it.leg}..{it.leg + 1}",
                "buyer": it.buyer,
                "reference": it.reference,
            }
            print(json.dumps(line), file=json_file)
            legs = f"[{it.leg},{it.leg + 1})"
            table.writerow([it.id, it.trip, it.seat, legs, it.buyer, it.reference])


def load_into_seatgrid(binary: Path, lines: Path, count: int) -> float:
    """Returns the seconds of the command, which include reading the file."""
    with cluster(binary) as nodes:
        (nodes.root / "train.json").write_text(json.dumps(LAYOUT))
        for first in range(0, count, PER_TRIP):
            nodes.run(f"trip open {trip_of(first)} --layout train.json --stops A,B,C")
        command = f"booking load {lines} --timeout 60s"
        start = time.monotonic()
        report = nodes.run(command)
        seconds = time.monotonic() - start
        # After a lost reply, the SDK's retry finds its own bookings.
        assert report["loaded"] + report["existing"] == count, report
        assert nodes.run(command)["existing"] == count, "the cluster lacks bookings"
        nodes.run("check")
    return seconds


def copy_into_postgres(rows: Path, count: int) -> float:
    """Returns the seconds of the COPY."""
    with postgres_server(settings=["fsync=on", "shared_buffers=512MB", "max_wal_size=4GB"]) as port:
        assert psql(port, "SHOW fsync") == "on"
        psql(port, TABLE)
        start = time.monotonic()
        psql(port, f"\\copy bookings FROM '{rows}' CSV")
        seconds = time.monotonic() - start
        assert psql(port, "SELECT count(*) FROM bookings") == str(count)
    return seconds


def psql(port: int, command: str) -> str:
    words = [str(postgres_program("psql")), "-XAt", "-h127.0.0.1", f"-p{port}", "-Upostgres"]
    return subprocess.check_output([*words, "-c", command], text=True).strip()

"""Seats of a pretix plan have UUIDs as names, and people read their labels."""

import csv
import json
import re
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.client import ok, refused
from harness.counter import sold
from harness.fleet import Fleet
from harness.order import await_saga
from harness.processes import seatgrid
from harness.restore import reopen_when_reconciled, restore_cluster
from harness.shop import Shop
from harness.tickets import Purchase, org_show, scan, text_of
from harness.waiting import until, until_equal

FARE = [{"amount": 2000}]


def guid(place: str, plan: str = "hall") -> str:
    """The name of a seat such as `Stalls C 2`."""
    return uuid.uuid5(uuid.NAMESPACE_URL, f"{plan} {place}").hex


def hall(plan: str = "hall", rows: str = "CD") -> dict:
    def row(section: str, letter: str, y: int) -> dict:
        seats = [
            {
                "seat_guid": str(uuid.UUID(guid(f"{section} {letter} {number}", plan))),
                "seat_number": str(number),
                "category": "Standard",
                "position": {"x": 25 * number, "y": 0},
            }
            for number in range(1, 7)
        ]
        return {"row_number": letter, "position": {"x": 0, "y": y}, "seats": seats}

    zones = [
        {
            "name": section,
            "position": {"x": 0, "y": 200 * index},
            "rows": [row(section, letter, 30 * n) for n, letter in enumerate(rows)],
        }
        for index, section in enumerate(["Stalls", "Circle"])
    ]
    return {"name": "Hall", "categories": [{"name": "Standard"}], "zones": zones}


def stalls(*numbers: int) -> list[str]:
    return [f"Stalls, row C, seat {number}" for number in numbers]


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def backend(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def shop(run_cluster: Callable, run_shop: Callable, backend: str) -> Iterator[Shop]:
    payments = {"provider": "sandbox"}
    with run_cluster() as cluster, run_shop(backend, cluster=cluster, payments=payments) as shop:
        yield shop


def mail(purchase: Purchase, subject: str) -> str:
    """The text of the first such e-mail. Neither of its parts may have a seat's name."""
    inbox = purchase.shop.mail.to
    found = until(lambda: [it for it in inbox(purchase.user.email) if subject in it["Subject"]])
    text, html = (found[0].get_body((kind,)).get_content() for kind in ("plain", "html"))
    assert not re.search(r"[\da-f]{32}", re.sub(r"http\S+", "", text + html))
    return text


def labels(purchase: Purchase) -> list[str] | None:
    return ok(purchase.user.get(purchase.path)).get("seat_labels")


def test_a_purchase_is_labelled_everywhere(shop: Shop, tmp_path: Path) -> None:
    org = shop.org()
    show, staff = org_show(shop, org, FARE, layout=hall()), org.owner
    names = [guid("Stalls C 2"), guid("Stalls C 3")]
    reserved = ok(shop.user().reserve(show, zone="Standard", quantity=1), 201)
    assert re.fullmatch(r"\w+, row [CD], seat \d", reserved["seat_labels"][0])
    ok(shop.inventory(show).post(f"holds/{reserved['id']}/release"))
    purchase = Purchase(shop, show, *names)
    booking = ok(purchase.user.get(purchase.path))
    assert (booking["seats"], booking["seat_labels"]) == (names, stalls(2, 3))
    assert "Seats: Stalls, row C, seat 2; Stalls, row C, seat 3" in mail(purchase, "confirmed")
    pdf = purchase.pdf()
    assert all(label in text_of(pdf) for label in stalls(2, 3))
    assert scan(pdf) == purchase.codes()

    order = f"operator/orders/{purchase.id}"
    for tickets in (
        purchase.tickets()["tickets"],
        ok(purchase.user.get(f"{purchase.path}/qr-codes")),
        ok(purchase.user.get(f"{purchase.path}/names")),
        ok(purchase.user.get(f"orders/{purchase.id}"))["tickets"],
        ok(staff.get(order))["tickets"],
        ok(staff.get("operator/passengers", q=booking["order_reference"])),
    ):
        assert [it["seat"] for it in tickets] == names
        assert [it["seat_label"] for it in tickets] == stalls(2, 3)

    shop.inventory(show).book(guid("Circle D 1"))
    assert sold(staff, show, guid("Stalls C 5"))["seat_labels"] == stalls(5)
    passengers = ok(staff.get(f"operator/boarding/{show['id']}"))["passengers"]
    assert [it["seat_label"] for it in passengers] == [*stalls(2, 3, 5), "Circle, row D, seat 1"]
    rows = csv.DictReader(staff.get("operator/orders.csv").text.lstrip("\ufeff").splitlines())
    assert [row["seat"] for row in rows] == stalls(2, 3, 5)

    first, second = purchase.codes()
    assert (
        ok(staff.post("operator/check-ins", code=first, any_time=True))["ticket"]["seat_label"]
        == stalls(2)[0]
    )
    [entry] = [it for it in ok(staff.get(f"{order}/history")) if it["source"] == "check_in"]
    assert entry["details"] == {"seats": names[:1], "seat_labels": stalls(2)}
    keys = tmp_path / "keys.json"
    keys.write_text(shop.public.get("/.well-known/ticket-keys.json").text)
    offline = "--keys", keys, "--scans", keys.with_name("scans"), "--any-time"
    assert "| Stalls, row C, seat 3 |" in seatgrid("check-in", *offline, second).stdout


def test_labels_follow_changes_and_outlast_the_trip(shop: Shop) -> None:
    staff = shop.org().owner
    fleet = Fleet(staff)
    trip = fleet.trip(bus_id=fleet.bus(hall())["id"], prices=FARE)
    purchase = Purchase(shop, trip, guid("Stalls C 1"), guid("Stalls C 2"))
    user, path = purchase.user, purchase.path
    ok(user.post(f"{path}/returns", tickets=[f"{purchase.id}.1"]))
    assert "Seats: Stalls, row C, seat 1\r\n" in mail(purchase, "returned")
    moved = user.post(f"{path}/seat-changes", ticket=f"{purchase.id}.2", seat=guid("Stalls C 4"))
    assert ok(moved)["seat_labels"] == stalls(4)
    assert "Stalls, row C, seat 4 (were Stalls, row C, seat 2)" in mail(purchase, "New seats")

    swap = f"catalog/trips/{trip['id']}/vehicle"
    other = fleet.bus(hall("other", rows="XY"))["id"]
    [move] = ok(staff.post(f"{swap}/preview", bus_id=other))["moves"]
    [new] = move["new_seat_labels"]
    assert move["seat_labels"] == stalls(4)
    assert re.fullmatch(r"\w+, row [XY], seat \d", new)
    ok(staff.post(swap, bus_id=other))
    assert f"{new} (were Stalls, row C, seat 4)" in mail(purchase, "New vehicle")
    assert new in text_of(purchase.pdf())

    ok(shop.inventory(trip).delete(force=True))
    user.await_status(path, "cancelled")
    shop.edge.restart()
    tickets = ok(staff.get(f"operator/orders/{purchase.id}"))["tickets"]
    assert [it["seat_label"] for it in tickets] == [*stalls(1), new]
    assert labels(purchase) == [new]


def test_a_trip_without_geometry_gets_that_of_its_vehicle(shop: Shop) -> None:
    def coach(**keys: str) -> dict:
        rows = [{"row": 1, "pattern": "AB", **keys}]
        return {"name": "Coach", "zones": [{"name": "Standard"}], "rows": rows}

    fleet = Fleet(shop.org().owner)
    trip = fleet.trip(bus_id=fleet.bus(coach(label="C"))["id"], prices=FARE)
    ok(shop.inventory(trip).post("update", layout=coach()))
    purchase = Purchase(shop, trip, "1A")
    until_equal(lambda: labels(purchase), None)
    # The edge looks for shows without geometry when it starts, and then only once an hour.
    until(
        lambda: shop.db.query("SELECT terms FROM shows WHERE id = ?", trip["id"]),
        lambda rows: not json.loads(rows[0]["terms"]).get("geometry_id"),
    )
    await_saga(shop)
    shop.edge.restart()
    until_equal(lambda: labels(purchase), ["Row C, seat A"])
    await_saga(shop)
    assert not [it for it in shop.mail.to(purchase.user.email) if "New" in it["Subject"]]

    [code] = purchase.codes()
    ok(shop.inventory(trip).post("update", layout=coach(label="D")))
    assert "Row D, seat A (were Row C, seat A)" in mail(purchase, "New seats")
    assert ok(fleet.staff.post("operator/check-ins", code=code, any_time=True))["outdated"]


def test_a_plain_layout_has_no_labels(shop: Shop) -> None:
    purchase = Purchase(shop, org_show(shop), "1A", "1B")
    assert labels(purchase) is None
    assert "seat_label" not in purchase.tickets()["tickets"][0]
    assert "Seats: 1A, 1B" in mail(purchase, "confirmed")


def test_a_trip_that_a_restore_has_lost_keeps_its_labels(shop: Shop, tmp_path: Path) -> None:
    shop.cluster.cli("backup", "create", tmp_path / "backup")
    show = org_show(shop, prices=FARE, layout=hall())
    purchase = Purchase(shop, show, guid("Stalls C 1"))
    await_saga(shop)
    restore_cluster(shop.cluster, tmp_path / "backup")
    reopen_when_reconciled(shop)
    refused(shop.user().reserve(show, guid("Stalls C 1")), 409, "SEAT_TAKEN")
    assert labels(Purchase(shop, show, guid("Stalls C 2"))) == stalls(2)
    assert labels(purchase) == stalls(1)

"""Staff find, correct and export orders; the e-mails that carry tickets."""

import csv
import io
import re
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta

import pytest

from harness.client import invalid, not_found, ok, refused
from harness.crashes import crash_at
from harness.order import await_saga
from harness.orgs import Org
from harness.receivers import body_of
from harness.shop import Shop, address, stops
from harness.tickets import Purchase, org_show, scan, text_of
from harness.waiting import until

SETTINGS = {"payments": {"provider": "sandbox"}, "tickets": {"storage": "none"}}
# The timeout leaves a busy machine time to render the PDF.
ATTACHING = {"notifications": None, "saga": {"step_timeout_ms": 40_000}}


@pytest.fixture(scope="module")
def sqlite_shop(run_shop: Callable) -> Iterator[Shop]:
    with run_shop(**SETTINGS, **ATTACHING) as shop:
        yield shop


@pytest.fixture(scope="module")
def postgres_shop(run_shop: Callable) -> Iterator[Shop]:
    with run_shop("postgres", edges=2, **SETTINGS, **ATTACHING) as shop:
        yield shop


def found(org: Org, **query: str) -> list[str]:
    return [match["booking"]["id"] for match in ok(org.owner.get("operator/orders", **query))]


def names(booking: str, *texts: str) -> list[dict[str, str]]:
    return [{"ticket_id": f"{booking}.{n}", "name": text} for n, text in enumerate(texts, 1)]


def test_an_order_is_found_by_reference_address_trip_or_name(shop: Shop) -> None:
    org = shop.org(time_zone="UTC")
    show, later = org_show(shop, org), org_show(shop, org)
    first = Purchase(shop, show, "1A", user=shop.user(full_name="Zoë Größe"))
    second, third = Purchase(shop, show, "1B"), Purchase(shop, later, "1A", user=first.user)
    ok(first.user.reserve(show, "2A"), 201)
    ok(first.user.put(f"{first.path}/names", names=names(first.id, "Łukasz O'Test")))
    booking = ok(first.user.get(first.path))

    assert found(org) == [third.id, second.id, first.id]
    assert found(org, q=booking["order_reference"].lower().replace("-", " ")) == [first.id]
    assert found(org, q=first.id) == [first.id]
    assert found(org, q=f" {first.user.email.upper()} ") == [third.id, first.id]
    assert found(org, q=first.user.email, show_id=later["id"]) == [third.id]
    assert found(org, show_id=show["id"]) == [second.id, first.id]
    for text in ("grosse, zoe", "LUKASZ", "o'test"):
        assert found(org, q=text, show_id=show["id"]) == [first.id]
    assert found(org, q="%", show_id=show["id"]) == []
    day = booking["created_at"][:10]
    assert first.id in found(org, **{"from": day, "to": day})
    assert found(org, to="2020-01-01") == found(org, **{"from": "2999-01-01"}) == []
    for query in ({"q": "Zoë"}, {"q": "zoe@"}, {"from": day, "to": "2020-01-01"}):
        invalid(org.owner.get("operator/orders", **query))
    assert found(shop.shared_org, q=first.user.email) == []
    assert found(shop.shared_org, q=booking["order_reference"]) == []
    not_found(shop.shared_org.owner.get("operator/orders", show_id=show["id"]))


def test_corrected_tickets_are_resent_and_work_at_the_door(shop: Shop) -> None:
    org, corrected = shop.org(), address()
    ok(org.owner.put("orgs/current", name='Coast, "Lines"', reply_to="desk@example.com"))
    purchase = Purchase(shop, org_show(shop, org, stops=stops(720, 721, 722)), "1A", "1B")
    path, codes = f"operator/orders/{purchase.id}", purchase.codes()
    assert len(list(shop.mail.wait(purchase.user.email).iter_attachments())) == 1
    await_saga(shop)
    before = ok(org.owner.get(path))
    invalid(
        org.owner.post(f"{path}/correct", email=corrected, names=names(purchase.id, "A", "B\nC"))
    )
    invalid(org.owner.post(f"{path}/correct", email="nobody"))
    assert ok(org.owner.get(path)) == before

    ok(org.owner.post(f"{path}/correct", email=corrected, names=names(purchase.id, "First Guest")))
    assert shop.mail.wait(corrected)["Subject"].startswith("New tickets")
    assert set(codes).isdisjoint(purchase.codes())
    codes = purchase.codes()
    await_saga(shop)
    for _ in range(2):
        ok(org.owner.keyed("once").post(f"{path}/resend"), 202)
    await_saga(shop)
    [_, mail] = shop.mail.to(corrected)
    [seller] = mail["Reply-To"].addresses
    assert (seller.display_name, seller.addr_spec) == ('Coast, "Lines"', "desk@example.com")
    [pdf] = mail.iter_attachments()
    assert pdf.get_filename() == f"tickets-{before['reference']}.pdf"
    assert scan(pdf.get_content()) == codes
    assert all(name in text_of(pdf.get_content()) for name in ("First Guest", "Test Buyer"))
    expiry = int(re.search(r"pdf\?token=(\d+)", body_of(mail))[1])
    assert datetime.fromtimestamp(expiry, UTC) > datetime.now(UTC) + timedelta(days=31)
    assert found(org, q=corrected) == [purchase.id]
    assert ok(purchase.user.get("auth/me"))["email"] == purchase.user.email

    ok(org.owner.post("operator/check-ins", code=codes[0], trip_id=purchase.show["trip_id"]))
    refused(org.owner.post(f"{path}/correct", names=names(purchase.id, "B")), 409, "TICKET_USED")
    history = ok(org.owner.get(f"{path}/history"))
    assert " ".join(entry["kind"] for entry in history) == (
        "reserved paying paid confirmed booking_confirmed order.correct_address "
        "order.correct_name ticket_replaced order.resend tickets_resent checked_in"
    )
    [entry] = ok(org.owner.get("orgs/audit", action="order.resend"))
    assert entry["labels"][entry["subject"]]["text"] == before["reference"]


def test_a_seller_sees_and_redirects_only_its_part_of_a_journey(shop: Shop) -> None:
    org, user, corrected = shop.org(), shop.user(), address()
    shows = org_show(shop), org_show(shop, org, stops=stops(27, 28, 29))
    trips = [{"show_id": show["id"], "seats": ["1A"]} for show in shows]
    journey = ok(user.post("journeys", trips=trips), 201)
    foreign, own = (booking["id"] for booking in journey["bookings"])
    payment, path = ok(user.pay(journey), 201), f"operator/orders/{journey['id']}"
    ok(org.owner.post(f"{path}/correct", email=corrected))
    ok(user.post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
    assert own in body_of(shop.mail.wait(corrected))
    assert foreign in body_of(shop.mail.wait(user.email))
    assert [ticket["id"] for ticket in ok(org.owner.get(path))["tickets"]] == [f"{own}.1"]
    assert {entry["booking_id"] for entry in ok(org.owner.get(f"{path}/history"))} == {own, None}
    not_found(org.owner.post(f"{path}/correct", names=names(foreign, "Other")))
    assert (found(org, q=corrected), found(shop.shared_org, q=corrected)) == ([own], [])


def test_names_and_addresses_are_exported_as_text_and_erased(shop: Shop) -> None:
    org, corrected, formula = shop.org(), address(), '=SUM(1,"2")'
    purchase = Purchase(shop, org_show(shop, org), "1A", "9A")
    path = f"operator/orders/{purchase.id}"
    ok(org.owner.post(f"{path}/correct", email=corrected, names=names(purchase.id, formula)))

    def exported() -> list[list[str]]:
        text = org.owner.get("operator/orders.csv").content.decode("utf-8-sig")
        columns = "name", "email", "seat", "price", "state"
        return [[row[name] for name in columns] for row in csv.DictReader(io.StringIO(text))]

    assert exported() == [
        [f"'{formula}", corrected, "1A", "15.00", "valid"],
        ["Test Buyer", corrected, "9A", "40.00", "valid"],
    ]
    records = ok(purchase.user.get("auth/me/export"))["records"]
    assert records["ticket_names"][0]["name"] == formula
    assert records["order_contacts"][0]["email"] == corrected
    for table in ("ticket_names", "order_contacts", "audit_entries"):
        assert not re.search(rf"SUM\(|{corrected}", str(shop.db.query(f"SELECT * FROM {table}")))

    purchase.refund()
    refused(org.owner.post(f"{path}/resend"), 409, "CONFLICT")
    ok(shop.admin.post(f"admin/users/{purchase.user.id}/erase"), 202)
    assert exported() == [["", "", "1A", "15.00", "void"], ["", "", "9A", "40.00", "void"]]
    assert found(org, q=corrected) == []
    refused(org.owner.post(f"{path}/correct", email=corrected), 409, "CONFLICT")


def test_crashes_lose_no_message_and_leave_no_half_correction(
    new_shop: Callable[..., Shop], backend: str
) -> None:
    reminding = {"reminder_hours": 24}
    shop = new_shop(backend, **SETTINGS, notifications=reminding, saga={"step_timeout_ms": 5000})
    org = shop.shared_org
    purchase = Purchase(shop, org_show(shop, org, stops=stops(48, 49, 50)), "1A")
    path = f"operator/orders/{purchase.id}"
    before = ok(org.owner.get(path))
    with crash_at(shop, "order_corrected"):
        org.owner.post(f"{path}/correct", email=address(), names=names(purchase.id, "Other"))
    assert ok(org.owner.get(path)) == before
    assert ok(org.owner.get("orgs/audit", subject=purchase.id)) == []

    with crash_at(shop, "resend_queued"):
        org.owner.post(f"{path}/resend")
    ok(shop.inventory(purchase.show).post("update", stops=stops(5, 6, 7)))
    shop.mail.wait(purchase.user.email, 3)
    # A poll that is still skipping the recent booking would undo the update below.
    until(lambda: shop.db.query("SELECT id FROM bookings WHERE reminded_until > 0"))
    with crash_at(shop, "reminder_queued"):
        # Makes it a booking from long ago.
        update = "UPDATE bookings SET created_at = 1, reminded_until = 0 WHERE id = ?"
        shop.db.query(update, purchase.id)
    until(lambda: shop.mail.to(purchase.user.email)[3:])
    await_saga(shop)
    mails = {mail["Message-ID"]: mail for mail in shop.mail.to(purchase.user.email)}
    subjects = [mail["Subject"].split(":")[0] for mail in mails.values()]
    assert subjects == ["Booking confirmed", "Your tickets", "New time", "Reminder"]

"""The counter, guests and boarding, in a shop that has no payment provider."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.client import invalid, ok, refused
from harness.counter import guest_link, new_guest, sell, sold, totals
from harness.crashes import crash_at
from harness.receivers import body_of
from harness.shop import COUNTER_ONLY, LAYOUT, Shop, address, stops
from harness.tickets import org_show, pdf_of, text_of
from harness.waiting import until, until_equal

FREE = [{"amount": 0}]
PAYOUTS = "operator/counter/payouts"


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def backend(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def shop(run_shop: Callable, backend: str) -> Iterator[Shop]:
    # Rendering a PDF can outlast the short timeout that lets jobs resume soon after a crash.
    no_pdfs = {"tickets": {"storage": "none"}, "notifications": {"attach_tickets": False}}
    with run_shop(
        backend, payments=COUNTER_ONLY, saga={"step_timeout_ms": 2000}, **no_pdfs
    ) as shop:
        assert ok(shop.public.get("shop"))["payment_provider"] is None
        yield shop


def audited(shop: Shop, subject: str) -> list[str]:
    select = "SELECT action FROM audit_entries WHERE subject = ? ORDER BY sequence"
    return [row["action"] for row in shop.db.query(select, subject)]


def test_cash_and_complimentary_tickets_add_up_per_staff_member(shop: Shop) -> None:
    org = shop.org()
    show, driver, email = org_show(shop, org), org.staff("cashier"), address()
    ok(org.owner.put("operator/fraud", rules=[{"name": "All", "when": "true", "decision": "deny"}]))
    details = {"full_name": "First Name", "names": ["", "Second Name"], "email": email}
    sale = ok(sell(driver.keyed("k"), show, "1A", "9A", amount=5500, **details), 201)
    order = sale["booking"]["id"]
    assert sold(driver.keyed("k"), show, "1A", "9A", amount=5500, **details)["id"] == order
    refused(sell(driver.keyed("k"), show, "1B"), 422, "IDEMPOTENCY_MISMATCH")
    assert "Second Name" in text_of(pdf_of(shop.public.get(sale["pdf_url"])))
    tickets = ok(shop.admin.get(f"bookings/{order}/tickets"))["tickets"]
    assert [ticket["zone"] for ticket in tickets] == ["Standard", "First"]
    refused(sell(driver, show, "2A", method="complimentary"), 403, "FORBIDDEN")
    assert sold(org.owner, show, "2A", method="complimentary")["amount"] == 0

    ok(org.owner.post(f"catalog/trips/{show['id']}/cancel"))
    [owed] = until(lambda: ok(driver.get(PAYOUTS)))
    assert (owed["order_id"], owed["amount"]) == (order, 5500)
    until(lambda: any("55.00 EUR back in cash" in body_of(it) for it in shop.mail.to(email)))
    refused(org.owner.post(PAYOUTS, order_id=order, amount=1500), 409, "CONFLICT")
    ok(org.owner.post(PAYOUTS, order_id=order, amount=5500))
    refused(driver.post(PAYOUTS, order_id=order, amount=5500), 409, "CONFLICT")
    assert ok(driver.get(PAYOUTS)) == []
    assert totals(driver) == [(2, 0, 5500, 0)]
    assert totals(org.owner) == [(0, 1, 0, 5500), (2, 0, 5500, 0)]
    assert audited(shop, order) == ["order.sell", "order.pay_out"]


def test_a_refused_sale_takes_no_seat_and_no_money(shop: Shop) -> None:
    org = shop.org()
    show = org_show(shop, org)
    for fields in ({"method": "free"}, {"email": "x"}, {"names": ["A", "B"]}, {"names": ["A\nB"]}):
        invalid(sell(org.owner, show, "1A", **fields))
    refused(sell(org.owner, show, "1A", amount=1400), 409, "PRICE_CHANGED")
    invalid(org.owner.get("operator/counter/totals", **{"from": "2030-01-02", "to": "2030-01-01"}))
    assert (shop.inventory(show).taken(), totals(org.owner)) == ({}, [])


def test_staff_sell_to_latecomers_until_their_ride_is_over(shop: Shop) -> None:
    show, staff = org_show(shop, stops=stops(-2, -1, 1)), shop.shared_org.owner
    with ThreadPoolExecutor() as pool:
        sales = pool.map(lambda seat: sold(staff, show, seat)["status"], ["1A", "1B", "1C"])
    assert list(sales) == ["confirmed"] * 3
    refused(sell(staff, show, "1A"), 409, "SEAT_TAKEN")
    finished = {"show_id": show["id"], "seats": ["2A"], "from_stop": 0, "to_stop": 1}
    for response in (
        sell(staff, show, places=finished),
        shop.user().reserve(show, "2A"),
        shop.inventory(show).post("holds", seats=["2A"]),
    ):
        assert response.json()["error"]["code"] == "SALE_CLOSED"


def test_a_guest_gets_free_tickets_and_returns_through_the_link(shop: Shop) -> None:
    org, email = shop.org(), address()
    show = org_show(shop, org, FREE)
    refused(new_guest(shop, show), 403, "ACCOUNT_REQUIRED")
    ok(org.owner.put("orgs/current", guest_checkout=True))
    guest = shop.public.bearer(ok(new_guest(shop, show, email), 201)["access_token"])
    for response in (
        guest.post("bookings/reserve", show_id=org_show(shop)["id"], seats=["1A"]),
        guest.post("orgs", name="Coaches"),
        guest.post("waitlist", show_id=show["id"], passengers=["adult"]),
    ):
        refused(response, 403, "ACCOUNT_REQUIRED")
    order = ok(guest.post("bookings/reserve", show_id=show["id"], seats=["1A"]), 201)["id"]
    with crash_at(shop, "direct_payment_recorded"):
        guest.post("payments", booking_id=order)
    booking = ok(guest.get(f"bookings/{order}"))
    assert (booking["status"], booking["payment_method"]) == ("confirmed", "free")

    mistyped, corrected = guest_link(shop, email), address()
    ok(shop.public.post("auth/guests/resume", **mistyped))
    ok(org.owner.post(f"operator/orders/{order}/correct", email=corrected))
    assert org.owner.post(f"operator/orders/{order}/resend").is_success
    invalid(shop.public.post("auth/guests/resume", **mistyped))
    assert guest.get(f"bookings/{order}").status_code == 401
    link = guest_link(shop, corrected)
    guest = shop.public.bearer(ok(shop.public.post("auth/guests/resume", **link))["access_token"])
    assert ok(guest.post(f"bookings/{order}/cancel"))["payment_status"] == "refunded"
    ok(shop.public.post("auth/register", email=email, password="long enough", full_name="A"), 201)
    ok(guest.post("auth/me/erase"), 202)
    assert shop.public.post("auth/guests/resume", **link).is_client_error


def test_a_customer_that_bought_nothing_is_erased(shop: Shop) -> None:
    org = shop.org()
    show = org_show(shop, org)
    assert [sell(org.owner, show, "1A", email=address()).status_code for _ in "12"] == [201, 409]
    guests = f"guest.{org.id}.%"
    shop.db.query("UPDATE users SET guest_expires_at = 1 WHERE id LIKE ?", guests)
    shop.db.query("UPDATE schedules SET last_run_at = 0 WHERE name = 'purge'")
    shop.edge.restart()
    select = "SELECT email FROM users WHERE id LIKE ? ORDER BY created_at"
    until_equal(lambda: [bool(it["email"]) for it in shop.db.query(select, guests)], [True, False])


def test_blocks_channels_and_a_pause_decide_what_is_sold(shop: Shop) -> None:
    show, staff, buyer = org_show(shop), shop.shared_org.owner, shop.user()
    path = f"operator/seat-maps/{show['id']}"
    with crash_at(shop, "seat_map_edited"):
        staff.keyed("block").post(f"{path}/blocks", seats=["1A"])
    shop.db.query("UPDATE idempotency_keys SET expires_at = 1 WHERE status IS NULL")
    block = ok(staff.keyed("block").post(f"{path}/blocks", seats=["1A"]), 201)["block_id"]
    ok(staff.put(f"{path}/channels/Box office", seats=["1B", "1C"]))
    assert not any(buyer.reserve(show, seat).is_success for seat in ("1A", "1B"))
    sold(staff, show, "1B", channel="Box office")
    assert ok(staff.get(path))["states"].startswith("bsff")
    ok(staff.delete(f"{path}/blocks/{block}"))
    ok(staff.delete(f"{path}/channels/Box office"))
    ok(staff.put(f"{path}/sale", paused=True))
    assert buyer.reserve(show, "1A").json()["error"]["code"] == "TRIP_FROZEN"
    ok(staff.put(f"{path}/sale", paused=False))
    ok(buyer.reserve(show, "1A", "1C"), 201)
    actions = "block.create channel.set block.remove channel.remove sale.pause sale.resume"
    assert audited(shop, show["id"])[1:] == actions.split()


def test_the_list_has_every_passenger_and_each_is_admitted_once(shop: Shop) -> None:
    layout = LAYOUT | {"marks": {"accessible": ["1A"], "companion": ["1B"]}}
    show = org_show(shop, prices=FREE, layout=layout, stops=stops(48, 49, 50))
    staff, buyer = shop.shared_org.owner, shop.user()
    ok(staff.put(f"operator/seat-maps/{show['id']}/wheelchair-places", kept=True))
    for need, states in [(False, "bbf"), (True, "fff")]:
        seats = ok(buyer.get(f"shows/{show['id']}/availability", wheelchair=need))
        assert seats["states"].startswith(states)
    assert buyer.reserve(show, "1A").json()["error"]["code"] == "NOT_ENTITLED"
    booking = ok(buyer.reserve(show, "1A", "1B", wheelchair=True, from_stop=1, to_stop=2), 201)
    ok(buyer.pay(booking), 201)
    ok(buyer.post(f"bookings/{booking['id']}/confirm"))
    reference = sold(staff, show, "3A", full_name="Zoë Müller")["order_reference"]
    shop.inventory(show).book("2A")
    listed = ok(staff.get(f"operator/boarding/{show['id']}"))["passengers"]
    assert [(p["from_stop"], p["seat"], p["wheelchair"], bool(p["name"])) for p in listed] == [
        (0, "2A", False, False),
        (0, "3A", False, True),
        (1, "1A", True, True),
        (1, "1B", False, True),
    ]

    later = org_show(
        shop,
        prices=FREE,
        layout=LAYOUT | {"marks": {"accessible": ["7A"]}},
        stops=stops(58, 59, 60),
    )
    assert ok(buyer.get(f"bookings/{booking['id']}/options"))["wheelchair"]
    exchange = {"tickets": [f"{booking['id']}.1"], "show_id": later["id"]}
    path = f"bookings/{booking['id']}/exchanges"
    # Only staff may leave the companion behind.
    refused(buyer.post(path, **exchange), 403, "NOT_ENTITLED")
    assert ok(staff.post(f"operator/{path}", **exchange), 201)["seats"] == ["7A"]

    [found] = ok(staff.get("operator/passengers", q="muller zoe", show_id=show["id"]))
    assert ok(staff.get("operator/passengers", q=reference.lower())) == [found]
    assert ok(shop.org().owner.get("operator/passengers", q=reference)) == []
    path = f"operator/check-ins/{found['ticket_id']}"
    refused(staff.post(path), 409, "WRONG_DAY")
    refused(staff.post(path, trip_id="other"), 409, "WRONG_TRIP")
    refused(staff.post(f"{path}0"), 404, "NOT_FOUND")
    with crash_at(shop, "check_in_recorded"):
        staff.keyed("admit").post(path, any_time=True)
    assert ok(staff.keyed("admit").post(path, any_time=True))["holder"] == "Zoë Müller"
    refused(staff.post(path), 409, "TICKET_USED")
    ok(buyer.post(f"bookings/{booking['id']}/cancel"))
    refused(staff.post(f"operator/check-ins/{booking['id']}.1"), 410, "TICKET_CANCELLED")


def test_a_cashier_reads_only_their_own_sales_again(shop: Shop) -> None:
    org = shop.org()
    show, cashier = org_show(shop, org), org.staff("cashier")
    own, other = sold(cashier, show, "1A")["id"], sold(org.owner, show, "1B")["id"]
    for staff in (cashier, org.owner):
        assert ok(staff.get(f"operator/counter/sales/{own}"))["booking"]["seats"] == ["1A"]
    refused(cashier.get(f"operator/counter/sales/{other}"), 404, "NOT_FOUND")
    lost = sold(cashier.keyed("lost"), show, "2A")["id"]
    attempt = "operator/counter/attempt"
    assert ok(cashier.keyed("lost").get(attempt))["sale"]["booking"]["id"] == lost
    for staff in (cashier.keyed("unused"), org.owner.keyed("lost")):
        assert ok(staff.get(attempt))["sale"] is None


def test_the_boarding_list_is_filtered_and_paged(shop: Shop) -> None:
    org = shop.org()
    shows = {at: org_show(shop, org, stops=stops(at, 5, 6)) for at in (2, -2, 1, -1)}
    sold(org.owner, shows[2], "1A", "1B")

    def listed(**query: object) -> list[tuple[int, int]]:
        starts = {show["id"]: at for at, show in shows.items()}
        trips = ok(org.owner.get("operator/boarding", **query))
        return [(starts[trip["show_id"]], trip["booked"]) for trip in trips]

    assert listed() == [(-2, 0), (-1, 0), (1, 0), (2, 2)]
    assert listed(started="true") == [(-1, 0), (-2, 0)]
    assert listed(started="false", on_sale="true", per_page=1, page=2) == [(2, 2)]
    assert listed(trip_id=shows[1]["trip_id"], events="false") == [(1, 0)]
    assert listed(events="true") == []


def test_a_late_sale_and_its_payout_count_once_across_crashes(shop: Shop) -> None:
    org = shop.org()
    show, staff = org_show(shop, org, stops=stops(-1, 1, 2)), org.owner.keyed("sale")
    for point in ("hold_granted", "counter_sale_reserved", "direct_payment_recorded"):
        with crash_at(shop, point):
            sell(staff, show, "1A")
        refused(shop.inventory(show).post("holds", seats=["2A"]), 403, "SALE_CLOSED")
    shop.await_taken(show, {"1A": "sold"})
    order = sold(staff, show, "1A")["id"]
    ok(shop.admin.post(f"bookings/{order}/cancel"))
    with crash_at(shop, "payout_recorded"):
        org.owner.post(PAYOUTS, order_id=order, amount=1500)
    refused(org.owner.post(PAYOUTS, order_id=order, amount=1500), 409, "CONFLICT")
    assert totals(org.owner) == [(1, 0, 1500, 1500)]

"""An edge reconciles a restored cluster by itself, whatever state each trip comes back in.

The situations share one restore. Each is a generator that pauses for the backup, for the restore
and for the reconciliation.
"""

from collections.abc import Callable, Iterator
from typing import Any

from harness.client import ok
from harness.crashes import run_until
from harness.fleet import Fleet
from harness.order import await_saga
from harness.restore import (
    await_followed,
    reopen,
    reopen_when_reconciled,
    restore_cluster,
    shard_of,
)
from harness.shop import PRICES, REPLACEMENT, SHORT_HOLDS, Shop, stops
from harness.tickets import Purchase, org_show, standing_show
from harness.waiting import from_now, until, until_equal
from harness.waitlist import TWO_SEATS, SoldOut

Steps = Iterator[None]
SETTINGS: dict[str, Any] = {"payments": {"provider": "sandbox"}, "saga": {"step_timeout_ms": 2000}}


class Sale(Purchase):
    def __init__(self, shop: Shop, show: dict[str, Any], *seats: str, **fields: Any) -> None:
        super().__init__(shop, show, *seats, **{"user": shop.organizer} | fields)
        self.trip, self.hold = shop.inventory(show), {"hold_id": self.id}
        self.issued = self.codes()

    def read(self) -> dict[str, Any]:
        return ok(self.user.get(self.path))

    def change(self, command: str, **fields: Any) -> None:
        ok(self.trip.keyed().command(self.hold, command, **fields))
        self.issued = until(self.codes, lambda codes: codes != self.issued)

    def assert_kept(self) -> None:
        booking, hold = self.read(), self.trip.lookup(self.hold)
        assert (booking["status"], hold["state"]) == ("confirmed", "confirmed")
        assert (sorted(hold["seats"]), hold["quantity"]) == (
            sorted(booking["seats"]),
            booking["quantity"],
        )
        assert self.codes() == self.issued


def definition(shop: Shop, show: dict[str, Any]) -> dict[str, Any]:
    return ok(shop.gateway.get(shop.inventory(show).path)) | {"version": 0, "incarnation": 0}


def a_restored_waitlist_does_not_take_a_paid_seat(shop: Shop) -> Steps:
    sold_out = SoldOut(shop)
    ok(sold_out.trip.command(sold_out.sold["1A"], "cancel"))
    first, left = Sale(shop, sold_out.show, "1A"), sold_out.join(shop.admin)
    yield
    ok(left.leave())
    first.refund()
    second, joined = Sale(shop, sold_out.show, "1A"), sold_out.join(shop.admin)
    yield
    yield
    second.assert_kept()
    joined.await_position(1)
    assert len(sold_out.queue()) == 1


def a_paid_offer_replaces_its_restored_entry(shop: Shop) -> Steps:
    sold_out = SoldOut(shop)
    party = sold_out.join(shop.admin)
    yield
    sold_out.free("1B")
    booking = party.await_offer()
    payment = ok(party.user.pay(booking), 201)
    ok(party.user.post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
    party.user.await_status(f"bookings/{booking['id']}", "confirmed")
    yield
    yield
    hold = sold_out.trip.lookup({"hold_id": booking["id"]})
    assert (hold["state"], hold["seats"], sold_out.queue()) == ("confirmed", ["1B"], [])
    assert f"{sold_out.sold['1B']['hold_id']} of another client had 1B" in shop.logs()


def a_lost_trip_is_reopened_with_its_bookings(shop: Shop) -> Steps:
    fleet = Fleet(shop.shared_org.owner)
    yield
    body = fleet.schedule_body()
    schedule = fleet.schedule(body)
    show = fleet.trips(schedule_id=schedule["id"])[-1]
    sale, before = Sale(shop, show, "3A"), definition(shop, show)
    seats = ok(sale.trip.get("seats"))["seats"]
    yield
    yield
    assert (definition(shop, show), ok(sale.trip.get("seats"))["seats"]) == (before, seats)
    fleet.edit(schedule, body | {"prices": PRICES[:1]})
    assert shop.admin.reserve(show, "3A").json()["error"]["code"] == "SEAT_TAKEN"
    sale.assert_kept()
    ok(shop.gate.post("check-ins", code=sale.issued[0], any_time=True))
    Sale(shop, show, "3B").assert_kept()


def holds_blocks_channels_limits_and_a_freeze_give_way(shop: Shop) -> Steps:
    show = shop.show(rules={"max_seats_per_buyer": 1})
    trip = shop.inventory(show)
    hold, moved = trip.hold("1A", buyer_id="a"), trip.book("1D", buyer_id="b")
    block = ok(trip.post("blocks", seats=["1B", "8A"], reason="crew"), 201)
    ok(trip.set_channel("box", seats=["1C", "7A"]))
    ok(trip.post("sale", action="freeze"))
    yield
    ok(trip.post("sale", action="thaw"))
    ok(trip.command(hold, "release"))
    ok(trip.command(moved, "swap", give=["1D"], take=["2A"]))
    ok(trip.post(f"blocks/{block['block_id']}/unblock", seats=["1B"]))
    ok(trip.set_channel("box", seats=["7A"]))
    ok(trip.post("update", rules={"max_seats_per_buyer": 4}))
    sale = Sale(shop, show, "1A", "1B", "1C", "1D")
    ok(trip.post("update", rules={"sale_closes_at": from_now(minutes=-1)}))
    ok(trip.post("sale", action="close"))
    before = definition(shop, show), trip.taken()
    yield
    yield
    sale.assert_kept()
    assert (definition(shop, show), trip.taken()) == before


def a_newer_vehicle_and_stops_come_back(shop: Shop) -> Steps:
    show = shop.show()
    early = Sale(shop, show, "1A", from_stop=1, to_stop=2)
    yield
    route = [{"name": "Depot", "departure": from_now(hours=29)}, *stops(30, 31, 32)]
    ok(early.trip.post("update", layout=REPLACEMENT, stops=route))
    early.issued = until(early.codes, lambda codes: codes != early.issued)
    early.change("swap", give=early.read()["seats"], take=["24C"])
    names_id = ok(early.trip.get("seats"))["names_id"]
    late = Sale(shop, show, "30A", from_stop=0, to_stop=3, if_names=names_id)
    before = definition(shop, show)
    yield
    yield
    early.assert_kept()
    late.assert_kept()
    assert definition(shop, show) == before


def swaps_and_partial_cancellations_are_repeated(shop: Shop) -> Steps:
    show = shop.show()
    one, two = Sale(shop, show, "1A", "1B"), Sale(shop, show, "2A")
    yield
    one.change("cancel", seats=["1B"])
    one.change("swap", give=["1A"], take=["3A"])
    two.change("swap", give=["2A"], take=["1A"])
    one.change("swap", give=["3A"], take=["2A"])
    three = Sale(shop, show, "1B")
    yield
    yield
    for sale in (one, two, three):
        sale.assert_kept()
    assert one.trip.taken() == dict.fromkeys(["1A", "1B", "2A"], "sold")


def standing_places_are_taken_from_unpaid_holds(shop: Shop) -> Steps:
    show = standing_show(shop, 4)
    early = Sale(shop, show, zone="Floor", quantity=2)
    hold = early.trip.hold(zone="Floor", quantity=2)
    yield
    early.change("cancel", quantity=1)
    ok(early.trip.command(hold, "release"))
    late = Sale(shop, show, zone="Floor", quantity=3)
    yield
    yield
    early.assert_kept()
    late.assert_kept()


def cancelled_deleted_and_replaced_trips_stay_so(shop: Shop) -> Steps:
    shows = [shop.show() for _ in range(3)]
    cancelled, deleted, replaced = map(shop.inventory, shows)
    refunded = [Sale(shop, show, "1A") for show in shows]
    yield
    ok(cancelled.post("cancel"))
    ok(deleted.delete(force=True))
    ok(replaced.delete(force=True))
    for old in refunded:
        old.user.await_status(old.path, "cancelled")
    sale = Sale(shop, shop.show(trip_id=replaced.id, stops=stops(48, 49, 50)), "1A")
    yield
    yield
    assert definition(shop, shows[0])["cancelled"]
    assert deleted.get("seats").status_code == 404
    sale.assert_kept()


def a_ride_under_way_keeps_its_used_ticket(shop: Shop) -> Steps:
    show = shop.show()
    yield
    sale = Sale(shop, show, "1A")
    ok(sale.trip.post("update", stops=stops(-1, 1, 2), force=True))
    sale.issued = until(sale.codes, lambda codes: codes != sale.issued)
    ok(shop.gate.post("check-ins", code=sale.issued[0], any_time=True))
    yield
    yield
    sale.assert_kept()
    assert shop.gate.post("check-ins", code=sale.issued[0], any_time=True).status_code == 409


def a_lost_reservation_can_still_be_paid(shop: Shop) -> Steps:
    show, user = shop.show(), shop.admin
    yield
    booking = ok(user.reserve(show, "1A"), 201)
    yield
    yield
    payment = ok(user.pay(booking), 201)
    ok(user.post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
    user.await_status(f"bookings/{booking['id']}", "confirmed")


def a_hold_that_was_paid_late_is_confirmed_again(shop: Shop) -> Steps:
    show, user = shop.show(rules=SHORT_HOLDS), shop.admin
    trip, booking = shop.inventory(show), ok(user.reserve(show, "1A"), 201)
    payment = ok(user.pay(booking), 201)
    shop.await_taken(show, {})
    # The edge cancels the payment at its deadline, which not every provider can do.
    job = f"sync_payment.{payment['id']}.deadline"
    until_equal(lambda: shop.db.query("SELECT id FROM jobs WHERE id = ?", job), [])
    shop.db.query("UPDATE sandbox_intents SET status = 'open' WHERE payment_id = ?", payment["id"])
    other = trip.hold("1A", ttl_ms=600_000)
    yield
    ok(trip.command(other, "release"))
    ok(user.post(f"payments/{payment['id']}/sandbox", outcome="succeed"), 202)
    user.await_status(f"bookings/{booking['id']}", "confirmed")
    yield
    yield
    assert trip.lookup({"hold_id": booking["id"]})["state"] == "confirmed"


def cursors_of_the_lost_history_do_not_resume(shop: Shop) -> Steps:
    trip = shop.trip()
    yield
    trip.book("1A")
    path, version = f"feed/shards/{shard_of(trip)}", ok(trip.get("seats"))["version"]
    offset = ok(shop.gateway.get(path, start="end"))["next_offset"]
    yield
    yield
    trip.book("2A")
    trip.book("2B")
    assert shop.gateway.get(path, start=offset).json()["error"]["details"]["lost_history"]
    with shop.gateway.events(f"{trip.path}/changes", after=version) as events:
        assert next(events)["event"] == "reset"


def tickets_and_reports_follow_the_new_history(shop: Shop) -> Steps:
    show = org_show(shop)
    yield
    sale = Sale(shop, show, "1A", "1B", "1C")
    sale.trip.book("2A")
    yield
    yield
    ok(sale.trip.command(sale.hold, "cancel", seats=["1C"]))
    sql = "SELECT quantity FROM bookings WHERE id = ?"
    until_equal(lambda: shop.db.query(sql, sale.id), [{"quantity": 2}])
    sql = "SELECT places FROM report_bookings WHERE trip_id = ?"
    until_equal(lambda: shop.db.query(sql, sale.trip.id), [{"places": 2}])


def sell_without_the_edge(shop: Shop, trip: str, *seats: str) -> None:
    shop.cluster.cli("confirm", trip, shop.cluster.cli("hold", trip, *seats)["hold"])


def a_seat_sold_again_by_another_client_is_replaced_or_refunded(shop: Shop) -> Steps:
    roomy, full = shop.show(), org_show(shop, prices=PRICES[:1], layout=TWO_SEATS)
    yield
    moved, lost = Sale(shop, roomy, "1A"), Sale(shop, full, "1A", user=shop.user())
    yield
    sell_without_the_edge(shop, moved.trip.id, "1A")
    sell_without_the_edge(shop, lost.trip.id, "1A", "1B")
    yield
    assert moved.read()["seats"] == moved.trip.lookup(moved.hold)["seats"] != ["1A"]
    lost.user.await_status(f"payments/{lost.payment['id']}", "refunded")
    until_equal(lambda: len({mail["Message-ID"] for mail in shop.mail.to(lost.user.email)}), 3)
    (finding,) = [line for line in shop.logs().splitlines() if f"booking {lost.id}:" in line]
    assert "refunded after a restore" in finding


def the_earlier_payment_gets_the_last_place(shop: Shop) -> Steps:
    layout = TWO_SEATS | {"rows": [["1A", "1B", "1C"]]}
    seated, standing = org_show(shop, prices=PRICES[:1], layout=layout), standing_show(shop, 2)
    yield
    sales = [Sale(shop, seated, seat) for seat in ("1A", "1B")]
    sales += [Sale(shop, standing, zone="Floor", quantity=1) for _ in range(2)]
    yield
    sell_without_the_edge(shop, seated["trip_id"], "1A", "1B")
    sell_without_the_edge(shop, standing["trip_id"], "--zone=Floor", "--quantity=1")
    yield
    assert [sale.read()["status"] for sale in sales] == ["confirmed", "cancelled"] * 2


def changes_made_since_the_restore_are_kept(shop: Shop) -> Steps:
    show, closed, deleted = shop.show(), shop.show(), shop.show()
    swapped, refunded = Sale(shop, show, "1A"), Sale(shop, deleted, "1A")
    yield
    sale, lost = Sale(shop, show, "2A"), Sale(shop, closed, "1A")
    yield
    shop.cluster.cli("swap", sale.trip.id, swapped.id, "--give=1A", "--take=5A")
    shop.cluster.cli("hold", sale.trip.id, "2A")
    shop.cluster.cli("sale", "freeze", sale.trip.id)
    shop.cluster.cli("sale", "close", lost.trip.id)
    shop.cluster.cli("trip", "delete", refunded.trip.id, "--force")
    yield
    sale.assert_kept()
    assert (swapped.read()["seats"], definition(shop, show)["frozen"]) == (["5A"], True)
    assert refunded.read()["status"] == "cancelled"
    lost.assert_kept()
    assert [row["hold_id"] for row in ok(lost.trip.get("manifest"))["bookings"]] == [lost.id]
    assert lost.trip.post("holds", seats=["2A"]).json()["error"]["code"] == "SALE_CLOSED"
    ok(shop.gate.post("check-ins", code=lost.issued[0], any_time=True))


def a_closed_sale_gives_other_seats_and_standing_places(shop: Shop) -> Steps:
    shows = seated, standing = shop.show(), standing_show(shop, 2)
    yield
    moved, kept = Sale(shop, seated, "1A"), Sale(shop, standing, zone="Floor", quantity=2)
    yield
    sell_without_the_edge(shop, moved.trip.id, "1A")
    for show in shows:
        shop.cluster.cli("sale", "close", show["trip_id"])
    yield
    kept.assert_kept()
    assert moved.read()["seats"] == moved.trip.lookup(moved.hold)["seats"] != ["1A"]
    assert all(definition(shop, show)["closed"] for show in shows)


def advance(situations: list[Steps]) -> None:
    failures = []
    for situation in situations:
        try:
            next(situation, None)
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise ExceptionGroup("situations have failed", failures)


def until_the_loss(shop: Shop, *situations: Callable[[Shop], Steps]) -> list[Steps]:
    running = [situation(shop) for situation in situations]
    advance(running)
    shop.cluster.cli("backup", "create", shop.directory / "backup")
    advance(running)
    await_followed(shop)
    await_saga(shop)
    return running


def test_a_running_edge_gives_paid_bookings_their_places_back(run_cluster, run_shop):
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=SETTINGS["payments"]) as shop:
        situations = until_the_loss(
            shop,
            a_restored_waitlist_does_not_take_a_paid_seat,
            a_paid_offer_replaces_its_restored_entry,
            a_lost_trip_is_reopened_with_its_bookings,
            a_newer_vehicle_and_stops_come_back,
            swaps_and_partial_cancellations_are_repeated,
            standing_places_are_taken_from_unpaid_holds,
            cancelled_deleted_and_replaced_trips_stay_so,
            a_ride_under_way_keeps_its_used_ticket,
            a_lost_reservation_can_still_be_paid,
            a_hold_that_was_paid_late_is_confirmed_again,
            cursors_of_the_lost_history_do_not_resume,
            tickets_and_reports_follow_the_new_history,
        )
        restore_cluster(cluster, shop.directory / "backup")
        reopen_when_reconciled(shop)
        advance(situations)
        advance(situations)
        assert shop.edge.metric("restore_findings_total", outcome="refunded") == 0


def test_reconciliation_continues_after_crashes_and_other_clients_changes(run_cluster, run_shop):
    with run_cluster() as cluster, run_shop("postgres", cluster, edges=2, **SETTINGS) as shop:
        situations = until_the_loss(
            shop,
            a_lost_trip_is_reopened_with_its_bookings,
            holds_blocks_channels_limits_and_a_freeze_give_way,
            a_seat_sold_again_by_another_client_is_replaced_or_refunded,
            the_earlier_payment_gets_the_last_place,
            changes_made_since_the_restore_are_kept,
            a_closed_sale_gives_other_seats_and_standing_places,
        )
        for edge in shop.edges:
            edge.kill()
        restore_cluster(cluster, shop.directory / "backup")
        reopen(cluster, "--force")
        advance(situations)
        for point in ("sale_suspended", "trip_reopened", "booking_restored", "sale_resumed"):
            run_until(shop, point)
            if point != "sale_resumed":
                shop.db.query("UPDATE cluster_history SET lease_until = 0")
        for edge in shop.edges:
            edge.start()
        reopen_when_reconciled(shop)
        advance(situations)


def test_a_crash_after_reseating_does_not_displace_the_other_client(run_cluster, run_shop):
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=SETTINGS["payments"]) as shop:
        show = shop.show()
        cluster.cli("backup", "create", shop.directory / "backup")
        sale = Sale(shop, show, "1A")
        # With further trips, the repair of one of them could reach the crash point first.
        await_followed(shop, [show])
        await_saga(shop)
        shop.edge.kill()
        restore_cluster(cluster, shop.directory / "backup")
        reopen(cluster, "--force")
        sell_without_the_edge(shop, sale.trip.id, "1A")
        run_until(shop, "sale_resumed")
        assert len(cluster.cli("holds", sale.trip.id)["holds"]) == 2
        shop.db.query("UPDATE cluster_history SET lease_until = 0")
        shop.edge.start()
        reopen_when_reconciled(shop)
        assert sale.read()["seats"] == sale.trip.lookup(sale.hold)["seats"] != ["1A"]


def test_a_ticket_is_admitted_while_its_lost_trip_is_being_reopened(run_cluster, run_shop):
    with run_cluster() as cluster, run_shop(cluster=cluster, payments=SETTINGS["payments"]) as shop:
        cluster.cli("backup", "create", shop.directory / "backup")
        sale, gate = Sale(shop, shop.show(), "3A"), shop.gate
        await_followed(shop)
        await_saga(shop)
        shop.edge.kill()
        restore_cluster(cluster, shop.directory / "backup")
        run_until(shop, "booking_restored")
        # As if another edge were still repairing the trip.
        shop.db.query("UPDATE cluster_history SET lease_until = lease_until + 3600000")
        shop.edge.start()
        ok(gate.post("check-ins", code=sale.issued[0], any_time=True))
        assert shop.edge.metric("restore_blocked_trips") > 0

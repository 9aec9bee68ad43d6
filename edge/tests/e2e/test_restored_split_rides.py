"""A paid ride with a seat change is booked again after a restore, also on a trip off sale."""

from uuid import uuid4

from harness.client import ok
from harness.crashes import run_until
from harness.journey import Journey, trips
from harness.order import await_idle
from harness.restore import await_followed, reopen_when_reconciled, restore_cluster
from harness.waiting import from_now

LAYOUT = {"name": "Taxi", "zones": [{"name": "Standard"}], "rows": [["1A", "1B", "1C"]]}


class SplitRide:
    """The only ride left for general sale changes from 1A to 1B."""

    def __init__(self, shop):
        self.shop, self.trip = shop, shop.trip(layout=LAYOUT)
        self.trip.book("1A", from_stop=1, to_stop=2)
        self.trip.book("1B", from_stop=0, to_stop=1)
        ok(self.trip.set_channel("box", seats=["1C"]))
        offer = {"trip_id": self.trip.id, "currency": "EUR", "prices": [{"amount": 1500}]}
        self.show = ok(shop.admin.post("shows", **offer), 201)

    def reserve(self):
        ride = trips([self.show], quantity=1, split_seats=True)
        self.order = Journey(self.shop, [self.show], self.shop.organizer, rides=ride)
        return self.order

    def definition(self):
        return ok(self.shop.gateway.get(self.trip.path)) | {"version": 0}

    def assert_booked(self):
        self.order.assert_settled("confirmed")
        [booking] = self.order.bookings()
        assert (booking["seats"], booking["seat_changes"][0]["seats"]) == (["1A"], ["1B"])


def restore(shop, backup):
    await_followed(shop)
    await_idle(shop)
    shop.edge.kill()
    restore_cluster(shop.cluster, backup)


def test_split_rides_come_back_off_sale_and_through_crashes(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        rides = closed, frozen, ended, awaited = [SplitRide(shop) for _ in range(4)]
        closed_later, unpaid = SplitRide(shop), SplitRide(shop)
        hold, left, waiting = awaited.trip.hold("1A", from_stop=0, to_stop=1), uuid4(), uuid4()
        cluster.cli("waitlist", "join", awaited.trip.id, "--legs=0..1", "--id", left)
        cluster.cli("waitlist", "join", frozen.trip.id, "--id", waiting)
        cluster.cli("backup", "create", tmp_path / "backup")
        cluster.cli("waitlist", "leave", awaited.trip.id, left)
        ok(awaited.trip.command(hold, "release"))
        for ride in (*rides, closed_later):
            ride.reserve().pay()
        unpaid.reserve()
        ok(closed.trip.post("sale", action="close"))
        ok(frozen.trip.post("sale", action="freeze"))
        rules = {"sale_closes_at": from_now(minutes=-1), "max_seats_per_buyer": 1}
        ok(ended.trip.post("update", rules=rules))
        before = [ride.definition() for ride in rides]
        restore(shop, tmp_path / "backup")
        for ride in (closed_later, unpaid):
            cluster.cli("sale", "close", ride.trip.id)

        for point in ("sale_thawed", "split_held"):
            run_until(shop, point)
            shop.db.query("UPDATE cluster_history SET lease_until = 0")
        shop.edge.start()
        reopen_when_reconciled(shop)
        for ride in rides:
            ride.assert_booked()
        assert [ride.definition() for ride in rides] == before
        # The thaw has not offered the channel's seat to this party.
        entries = cluster.cli("waitlist", "list", frozen.trip.id)["entries"]
        assert len(entries) == 1
        closed_later.assert_booked()
        manifest = ok(closed_later.trip.get("manifest"))["bookings"]
        assert closed_later.order.bookings()[0]["hold_id"] in {row["hold_id"] for row in manifest}
        assert closed_later.definition()["closed"]
        assert unpaid.order.bookings()[0]["status"] == "cancelled"
        for outcome in ("refunded", "unresolved"):
            assert shop.edge.metric("restore_findings_total", outcome=outcome) == 0

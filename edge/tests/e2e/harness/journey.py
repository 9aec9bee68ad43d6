"""A journey's checkout, and the audit of its money against its seats and its events."""

from collections import Counter
from functools import partial

from harness.client import ok, unique
from harness.order import await_saga
from harness.shop import stops
from harness.waiting import until

# Of one Standard seat from end to end.
FARE = 1500


def org_show(org, **trip):
    return org.shop.show(trip_id=org.trip_prefix + unique("trip"), **trip)


def connecting_shows(shop, count=2, **trip):
    hours = [(24 + 3 * n, 25 + 3 * n, 26 + 3 * n) for n in range(count)]
    return [shop.show(stops=stops(*times), **trip) for times in hours]


def trips(shows, **fields):
    return [{"show_id": show["id"]} | (fields or {"seats": ["1A"]}) for show in shows]


class Journey:
    """Seat 1A on each of the shows."""

    def __init__(self, shop, shows=None, user=None, key=None, rides=None):
        self.shop, self.shows = shop, shows or connecting_shows(shop)
        self.user = user or shop.user()
        rides = rides or trips(self.shows)
        self.reserve = partial(self.user.keyed(key).post, "journeys", trips=rides)
        self.reserved = ok(self.reserve(), 201)
        self.id, self.path = self.reserved["id"], f"journeys/{self.reserved['id']}"
        self.booking_ids = [booking["id"] for booking in self.reserved["bookings"]]
        self.payment = None

    def begin(self):
        self.payment = ok(self.user.pay(self.reserved), 201)
        return self

    def capture(self):
        self.shop.stripe.capture(self.payment)
        return self

    def webhook(self, edge=None):
        self.shop.stripe.deliver(edge or self.shop.other_edge, self.shop.stripe.event(self.payment))
        return self

    def pay(self, status="confirmed"):
        self.begin().capture().webhook().user.await_status(self.path, status)
        return self

    def bookings(self):
        return ok(self.user.get(self.path))["bookings"]

    def events(self, position=0):
        sql = "SELECT kind FROM order_events WHERE booking_id = ? ORDER BY seq, arrival"
        return [row["kind"] for row in self.shop.db.query(sql, self.booking_ids[position])]

    def assert_settled(self, *statuses):
        """The provider keeps exactly the price of the seats that the cluster has sold."""
        until(self.bookings, lambda found: tuple(b["status"] for b in found) == statuses)
        await_saga(self.shop)
        kept = 0
        for show, booking in zip(self.shows, self.bookings(), strict=True):
            holds = ok(self.shop.inventory(show).get("holds", buyer_id=self.user.id))["holds"]
            states = [hold["state"] for hold in holds if hold["hold_id"] == booking["hold_id"]]
            sold = booking["status"] in ("confirmed", "review")
            assert states == ["confirmed"] * sold
            assert (booking["payment_status"] == "refunded") != sold
            kept += booking["amount"] * sold
        captured = self.shop.stripe.intent(self.payment)["amount"]
        refunded = sum(self.shop.stripe.refunds(self.payment))
        assert (captured, captured - refunded) == (self.reserved["amount"], kept)
        assert ok(self.user.get(f"payments/{self.payment['id']}"))["refunded_amount"] == refunded
        logged = Counter()
        for event in self.shop.db.query("SELECT * FROM order_events WHERE order_id = ?", self.id):
            logged[event["kind"]] += event["amount"]
        assert logged["paid"] - logged["refunded"] == kept

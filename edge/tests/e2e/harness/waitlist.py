"""A sold-out show and the parties that wait for it."""

from harness.client import ok, unique
from harness.shop import PRICES
from harness.waiting import until

TWO_SEATS = {"name": "Minibus", "zones": [{"name": "Standard"}], "rows": [["1A", "1B"]]}


class SoldOut:
    """Seats 1A and 1B, each sold by a gateway for the whole trip."""

    def __init__(self, shop, org=None, **offer):
        trip_id = (org.trip_prefix if org else "") + unique("trip")
        self.shop, self.trip = shop, shop.trip(trip_id=trip_id, layout=TWO_SEATS)
        offer |= {"trip_id": trip_id, "currency": "EUR", "prices": PRICES[:1]}
        self.show = ok(shop.admin.post("shows", **offer), 201)
        self.sold = {seat: self.trip.book(seat) for seat in ("1A", "1B")}

    def request(self, user, passengers=("adult",), **fields):
        return user.post("waitlist", show_id=self.show["id"], passengers=passengers, **fields)

    def join(self, user=None, **fields):
        user = user or self.shop.user()
        return Party(user, ok(self.request(user, **fields), 201))

    def free(self, seat):
        """Cancels the seat's booking without the edge."""
        self.shop.cluster.cli("cancel", self.trip.id, self.sold[seat]["hold_id"])

    def queue(self):
        """The cluster's waiting entries."""
        return self.shop.cluster.cli("waitlist", "list", self.trip.id)["entries"]


class Party:
    def __init__(self, user, entry):
        self.user, self.entry, self.id = user, entry, entry["id"]
        self.path = f"waitlist/{self.id}"

    def read(self):
        return ok(self.user.get(self.path))

    def leave(self):
        return self.user.post(f"{self.path}/leave")

    def await_status(self, status):
        return self.user.await_status(self.path, status)

    def await_position(self, position):
        until(self.read, lambda entry: entry["position"] == position)

    def await_offer(self):
        """Returns the offer's booking."""
        offer = self.await_status("offered")["offer"]
        return ok(self.user.get(f"bookings/{offer['booking_id']}"))

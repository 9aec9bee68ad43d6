"""Access rules of the routes that find and correct orders."""

from harness import routes
from harness.routes import OWNER, RIVAL, Rule, can
from harness.tickets import Purchase, org_show

# These requests leave the order usable, so one per buyer is enough.
_ORDERS: dict[str, str] = {}


class Resources(routes.Resources):
    def sold(self) -> str:
        if self.owner.id not in _ORDERS:
            purchase = Purchase(self.shop, org_show(self.shop), "1A", user=self.owner)
            _ORDERS[self.owner.id] = purchase.id
        return _ORDERS[self.owner.id]

    def sold_ticket(self) -> str:
        return f"{self.sold()}.1"


SELLER = can("orders") - RIVAL
RULES = [
    Rule("GET operator/orders", can("orders")),
    Rule("GET operator/orders.csv", can("orders")),
    Rule("GET operator/orders/{sold}", SELLER),
    Rule("GET operator/orders/{sold}/history", SELLER),
    Rule("POST operator/orders/{sold}/correct", SELLER, {"email": "corrected@example.com"}),
    Rule("POST operator/orders/{sold}/reissue", SELLER, {"ticket_id": "{sold_ticket}"}),
    Rule("POST operator/orders/{sold}/reprint", SELLER, {"booking_id": "{sold}"}),
    Rule("POST operator/orders/{sold}/resend", SELLER),
    Rule("GET bookings/{sold}/names", OWNER),
    Rule("PUT bookings/{sold}/names", OWNER, {"names": []}),
]

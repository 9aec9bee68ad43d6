"""A trip's waiting room, as an integrator uses it."""

from harness.client import ok, refused
from harness.shop import standing
from harness.waiting import until_equal

GATEWAY = {"gateway_only": True, "payments": None, "stripe": None, "email": None, "sms": None}


class Room:
    def __init__(self, shop, capacity):
        self.shop, self.trip = shop, shop.trip(layout=standing(capacity))
        self.path = f"{self.trip.path}/waiting-room"
        self.serving_url = ok(shop.gateway.put(self.path))["serving_url"]

    def join(self, buyer, **fields):
        return ok(self.trip.post("waiting-room/join", buyer_id=buyer, **fields))

    def await_serving(self, number, status="waiting"):
        def read():
            serving = ok(self.shop.other_edge.public.get(self.serving_url))
            return serving["now_serving"], serving["status"]

        until_equal(read, (number, status))

    def terms(self, buyer):
        return {"trips": [{"trip_id": self.trip.id}], "max_places": 2, "buyer_id": buyer}

    def token(self, buyer, place, client=None):
        client = (client or self.shop.gateway).header("Queue-Token", place["position_token"])
        return client.post("picker-tokens", **self.terms(buyer))


def reason(response):
    return refused(response, 429, "QUEUE_REQUIRED")["reason"]

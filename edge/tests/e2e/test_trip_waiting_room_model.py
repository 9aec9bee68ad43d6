"""Random actions on a trip's waiting room, compared with a model after each step."""

from dataclasses import dataclass
from random import Random

from harness.client import ok
from harness.sampling import SAMPLE
from harness.shop import standing
from harness.trip_room import GATEWAY, Room, reason

CAPACITY = 3
BUYERS = "abcde"
ACTIONS = {"join": 20, "redeem": 20, "leave": 10, "hold": 4, "release": 3, "retry": 4}


@dataclass
class Position:
    buyer: str
    quantity: int
    place: dict
    state: str = "waiting"


class Model:
    def __init__(self, shop, random):
        self.shop, self.random, self.room = shop, random, Room(shop, CAPACITY)
        self.positions, self.holds, self.redeemed, self.serving = [], [], [], 0

    def having(self, *states):
        return [it for it in self.positions if it.state in states]

    def position_of(self, buyer):
        live = self.having("waiting", "admitted", "used")
        return next((it for it in live if it.buyer == buyer), None)

    def spare_places(self):
        promised = sum(it.quantity for it in self.having("admitted", "used"))
        return CAPACITY - len(self.holds) - promised

    def join(self):
        buyer, quantity = self.random.choice(BUYERS), self.random.randint(1, 2)
        place = self.room.join(buyer, quantity=quantity)
        if known := self.position_of(buyer):
            assert place["position_token"] == known.place["position_token"]
        else:
            self.positions.append(Position(buyer, quantity, place))
            assert place["ticket"] == len(self.positions)

    def leave(self):
        buyer = self.random.choice(BUYERS)
        ok(self.room.trip.post("waiting-room/leave", buyer_id=buyer))
        if known := self.position_of(buyer):
            known.state = "expired"

    def redeem(self):
        position = self.random.choice(self.positions + self.having("admitted"))
        client = self.shop.gateway.at(self.shop.other_edge).keyed()
        answer = self.room.token(position.buyer, position.place, client)
        if position.state == "admitted":
            position.state = "used"
            self.redeemed.append((position, client, ok(answer, 201)))
        else:
            assert reason(answer) == position.state

    def retry(self):
        for position, client, token in self.redeemed:
            assert ok(self.room.token(position.buyer, position.place, client), 201) == token

    def hold(self):
        """The inventory API sells past the room."""
        if len(self.holds) < CAPACITY:
            self.holds.append(self.room.trip.hold(zone="Floor", quantity=1))

    def release(self):
        if self.holds:
            ok(self.room.trip.command(self.holds.pop(), "release"))

    def restart(self):
        self.shop.edge.restart()

    def reopen(self):
        while self.holds:
            self.step("release")
        ok(self.room.trip.delete())
        self.shop.trip(trip_id=self.room.trip.id, layout=standing(CAPACITY))
        ok(self.shop.gateway.put(self.room.path))
        self.serving = len(self.positions)
        for position in self.positions:
            position.state = "expired"

    def step(self, action):
        print(action)
        getattr(self, action)()
        for position in self.having("waiting"):
            if self.spare_places() > 0:
                position.state, self.serving = "admitted", position.place["ticket"]
        self.room.await_serving(self.serving)


def test_random_actions(new_shop, backend):
    random = Random(SAMPLE)
    model = Model(new_shop(backend, edges=2 if backend == "postgres" else 1, **GATEWAY), random)
    actions = [name for name, count in ACTIONS.items() for _ in range(count)]
    actions += ["restart", "reopen"]
    random.shuffle(actions)
    for action in ["join", "redeem", *actions, "retry"]:
        model.step(action)

"""The waiting room in front of picker tokens, on edges without a shop."""

from functools import partial

import pytest

from harness.client import invalid, not_found, ok
from harness.sampling import BACKENDS
from harness.seating import picker_path
from harness.shop import standing
from harness.trip_room import GATEWAY, Room, reason
from harness.waiting import concurrently, until


@pytest.fixture(scope="module", params=BACKENDS)
def backend(request):
    return request.param


@pytest.fixture(scope="module")
def shop(run_shop, backend):
    with run_shop(backend, edges=2 if backend == "postgres" else 1, **GATEWAY) as shop:
        yield shop


def test_tokens_follow_the_order_of_arrival_and_the_free_places(shop):
    room = Room(shop, 2)
    first, second, third = room.join("a", quantity=2), room.join("b"), room.join("c")
    room.await_serving(1)
    shop.edge.restart()
    assert [room.join(buyer)["position"] for buyer in "abc"] == [0, 1, 2]
    assert reason(shop.gateway.post("picker-tokens", **room.terms("a"))) == "missing"
    assert reason(room.token("b", first)) == "missing"
    assert reason(room.token("b", second)) == "waiting"
    browser = shop.public.bearer(ok(room.token("a", first), 201)["token"])
    ok(browser.post(picker_path(room.trip, "cart"), version=1, add=[{"zone": "Floor"}]))
    room.await_serving(2)
    ok(room.trip.post("waiting-room/leave", buyer_id="b"))
    assert reason(room.token("b", second)) == "expired"
    room.await_serving(3)
    ok(room.token("c", third), 201)
    assert room.join("b")["ticket"] == 4
    assert reason(room.token("b", second)) == "expired"
    ok(room.trip.post("sale", action="close"))
    room.await_serving(3, "closed")


def test_a_position_gives_one_token(shop):
    room = Room(shop, 5)
    place = room.join("a")
    room.await_serving(1)
    clients = [shop.gateway.at(edge).keyed() for edge in [shop.edge, shop.other_edge] * 3]
    answers = concurrently(*[partial(room.token, "a", place, client) for client in clients])
    [winner] = [at for at, answer in enumerate(answers) if answer.is_success]
    token = ok(answers.pop(winner), 201)
    assert {reason(answer) for answer in answers} == {"used"}
    assert ok(room.token("a", place, clients[winner]), 201) == token
    assert room.join("a")["picker_token_id"] == token["id"]
    ok(shop.gateway.post(f"picker-tokens/{token['id']}/renew", terms=room.terms("a")))


def test_a_renewal_that_adds_the_trip_needs_a_position(shop):
    room = Room(shop, 5)
    other = room.terms("a") | {"trips": [{"trip_id": shop.trip().id}]}
    path = f"picker-tokens/{ok(shop.gateway.post('picker-tokens', **other), 201)['id']}"
    for action in ("renew", "reopen"):
        assert reason(shop.gateway.post(f"{path}/{action}", terms=room.terms("a"))) == "missing"
    place = room.join("a")
    room.await_serving(1)
    queued = shop.gateway.header("Queue-Token", place["position_token"])
    ok(queued.post(f"{path}/renew", terms=room.terms("a")))
    assert reason(room.token("a", place)) == "used"
    ok(shop.gateway.post("picker-tokens?skip_queue=true", **room.terms("guest")), 201)


def test_positions_end_with_their_trip_or_room(shop):
    room = Room(shop, 1)
    place = room.join("a")
    room.join("b")
    room.await_serving(1)
    ok(room.trip.delete())
    room.await_serving(1, "closed")
    shop.trip(trip_id=room.trip.id, layout=standing(1))
    assert reason(room.token("a", place)) == "expired"
    assert ok(shop.gateway.put(room.path))["waiting"] == 0
    place = room.join("b")
    room.await_serving(3)
    ok(shop.gateway.delete(room.path))
    not_found(shop.public.get(room.serving_url))
    not_found(room.trip.post("waiting-room/join", buyer_id="c"))
    ok(shop.gateway.post("picker-tokens", **room.terms("c")), 201)
    ok(shop.gateway.put(room.path))
    assert reason(room.token("b", place)) == "missing"


def test_an_unused_turn_expires(new_shop):
    shop = new_shop(**GATEWAY, waiting_room={"pass_ttl_s": 1})
    room = Room(shop, 5)
    invalid(shop.gateway.put(room.path, admit_per_minute=0))
    place = room.join("a")
    until(lambda: room.join("a")["ticket"] == 2)
    assert reason(room.token("a", place)) == "expired"
    headers = shop.public.get(room.serving_url).headers
    assert headers["Cache-Control"] == "public, max-age=0, s-maxage=1"
    assert headers["Access-Control-Allow-Origin"] == "*"

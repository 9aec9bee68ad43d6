"""One lost-reply scenario for each mutating RPC of the .proto files."""

import pytest

from harness import rpcs
from harness.lost_reply_cases import CASES
from harness.observer import ProblemError, id_bytes, new_id
from harness.waiting import until, until_committed

TRANSIENT = ("unknown", "unavailable", "overloaded", "deadline_exceeded")


def test_every_rpc_has_a_case_or_a_reason():
    requests = rpcs.requests()
    assert sorted(CASES) == rpcs.mutating(), "add a case, or a reason in harness/rpcs.py"
    assert rpcs.exempt() <= requests.keys()
    assert [rpc for rpc in rpcs.exempt() if rpcs.id_field(rpc) == "command_id"] == []
    envelope = requests["Inventory/Pipeline"].fields_by_name["commands"].message_type
    pipelined = {it.message_type for it in envelope.oneofs_by_name["command"].fields}
    assert pipelined - {requests[rpc] for rpc in CASES} == {requests["Inventory/GetHold"]}


@pytest.mark.parametrize("resender", ["sdk", "application"])
@pytest.mark.parametrize("rpc", rpcs.mutating())
def test_a_command_whose_reply_is_lost_executes_once(connect, observer, proxies, rpc, resender):
    case = CASES[rpc]

    def is_conclusive(deadline_ms):
        client = connect() if resender == "sdk" else connect(deadline_ms=deadline_ms)
        trip = f"trip-{new_id()}"
        request = {"trip": trip} | case.prepare(observer, trip) | case.fields
        if resender == "application" and (key := rpcs.id_field(rpc)):
            request.setdefault(key, new_id())
        effect = case.observe(observer, trip, client.shard_of(trip=trip).shard)
        client.warm_up(trip)

        proxies.pause("replies")
        call = client.start(case.op, **request)
        until_committed(lambda: effect() or call.future.done())
        has_executed = bool(effect())
        if resender == "application":
            assert call.error().kind == "unknown" or not has_executed
        proxies.cut()
        if not has_executed:
            return False
        if resender == "application":
            client.warm_up(trip)
            call = client.start(case.op, **request)
        outcome = call.outcome()
        if resender == "application" and outcome.failed and outcome.kind in TRANSIENT:
            return False
        assert not outcome.failed, outcome
        assert {name: getattr(outcome, name) for name in case.result} == case.result
        assert effect() == case.effect
        return True

    # A busy node can shed the command, or not reach it before the deadline.
    assert any(map(is_conclusive, (300, 2_000, 10_000))), "the command or its retry timed out"


@pytest.mark.parametrize("resender", ["sdk", "application"])
def test_a_refused_unary_retry_also_refuses_the_delayed_original(
    warm, observer, proxies, trip, resender
):
    def set_sale(action):
        key = id_bytes(new_id())
        observer.call("Inventory/SetSale", trip_id=trip, command_id=key, action=action)

    client = warm() if resender == "sdk" else warm(deadline_ms=800)
    request = {"trip": trip, "quantity": 1, "hold_id": new_id()}
    key = id_bytes(request["hold_id"])
    set_sale("SALE_ACTION_FREEZE")
    proxies.pause("requests")
    call = client.start("join_waitlist", **request)
    until(lambda: proxies.nodes_that_received(key))
    if resender == "application":
        assert call.error().kind == "unknown"
    proxies.cut()
    refusal = call.error() if resender == "sdk" else client.settled("join_waitlist", **request)
    assert refusal.code == "TRIP_FROZEN"

    set_sale("SALE_ACTION_THAW")
    with pytest.raises(ProblemError, match="TRIP_FROZEN"):
        observer.call("Waitlist/JoinWaitlist", trip_id=trip, hold_id=key, quantity=1)


def test_a_batch_that_is_built_again_with_its_id_is_replayed(
    client, connect_with, drivers, observer, trip
):
    request = {"trip": trip, "holds": [["1A"], ["2A"]], "command_id": new_id()}
    fences = client.batch(**request).fences
    for other in drivers.values():
        assert connect_with(other).batch(**request).fences == fences
    assert observer.taken(trip) == {"1A": "HELD", "2A": "HELD"}
    assert client.error("batch", **request | {"holds": [["3A"]]}).code == "ID_REUSED"

"""A command executes, and its reply is lost."""

import pytest

from harness import rpcs
from harness.concurrency import check_each
from harness.interception import LostReplies
from harness.observer import ProblemError, id_bytes, new_id
from harness.rpc_cases import CASES
from harness.trial import Trial
from harness.waiting import until


def test_every_changing_rpc_has_a_case():
    requests = rpcs.requests()
    assert sorted(CASES) == rpcs.changing(), "add a case to harness/rpc_cases.py"
    with_ids = {rpc for rpc in requests if rpcs.id_field(rpc) == "command_id"}
    assert with_ids <= CASES.keys()
    envelope = requests[rpcs.PIPELINE].fields_by_name["commands"].message_type
    pipelined = {it.message_type for it in envelope.oneofs_by_name["command"].fields}
    reads = {requests["Inventory/GetHold"], requests["Inventory/Enquire"]}
    assert pipelined - {requests[rpc] for rpc in CASES} == reads


def test_every_rpc_executes_once_when_its_connection_breaks(connect, observer, proxies):
    def check(rpc):
        with Trial(CASES[rpc], connect(), observer) as trial:
            trial.run_steps(trial.case.accepted)
            effect = trial.observe()
            with LostReplies(proxies, trial.trip) as fault:
                call = trial.start()
                until(fault.is_answered)
                fault.cut()
            outcome = call.outcome()
            if rpcs.is_sent_once(rpc):
                assert (outcome.failed and outcome.kind, len(fault.attempts)) == ("unknown", 1)
                # The lost reply can have been a redirect. The application finds that out itself.
                if effect():
                    assert effect() == trial.case.effect
                    return
                outcome = trial.start().outcome()
            trial.assert_succeeded(outcome)
            assert effect() == trial.case.effect

    check_each(check, rpcs.changing())


def test_every_rpc_executes_once_when_the_application_repeats_it(
    connect, client, observer, proxies
):
    def check(rpc):
        with Trial(CASES[rpc], connect(deadline_ms=500), observer) as trial:
            if key := rpcs.id_field(rpc):
                trial.request.setdefault(key, new_id())
            trial.run_steps(trial.case.accepted)
            effect = trial.observe()
            with LostReplies(proxies, trial.trip) as fault:
                error = trial.start().error()
                # On a slow machine, the deadline can pass before the client has sent anything.
                assert error.kind == "unknown" or not effect(), error
                fault.cut()
            trial.assert_succeeded(client.start(trial.case.op, **trial.request).outcome())
            assert effect() == trial.case.effect

    check_each(check, [rpc for rpc in rpcs.changing() if not rpcs.is_sent_once(rpc)])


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

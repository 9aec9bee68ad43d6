"""The first attempt of a call reaches the node after the call has ended and the state has changed.

Whatever the call has reported, a refused command never runs, and no command runs twice.
"""

import pytest

from harness import rpcs, steps
from harness.concurrency import check_each
from harness.interception import DelayedAttempt, LostReplies
from harness.rpc_cases import CASES
from harness.trial import Trial
from harness.waiting import until

#: An attempt that stays open can keep its call waiting until the deadline. On a slow machine, more
#: calls end with an unknown outcome, which the checks accept.
SETTINGS = {"lost": {}, "open": {"deadline_ms": 1_500, "attempt_timeout_ms": 200}}


def rpcs_for(attempt):
    """An open attempt would keep a call that ignores the short deadline waiting for a minute."""
    return [rpc for rpc in rpcs.changing() if attempt == "lost" or not CASES[rpc].outlasts_deadline]


def call_with_delay(trial, delayed, attempt):
    call = trial.start()
    if attempt == "lost":
        delayed.disconnect_client()
    return call.outcome()


@pytest.mark.parametrize("attempt", SETTINGS)
def test_every_rpc_that_was_refused_never_runs(connect, observer, proxies, attempt):
    def check(rpc):
        with Trial(CASES[rpc], connect(**SETTINGS[attempt]), observer) as trial:
            *refusing, accepting = trial.case.refusing_steps
            trial.run_steps(refusing)
            with DelayedAttempt(proxies, trial.trip, rpcs.is_upload(rpc)) as delayed:
                outcome = call_with_delay(trial, delayed, attempt)
                assert outcome.failed, outcome
                trial.run_steps([accepting])
                effect = trial.observe()
                delayed.deliver()
            trial.assert_agrees(outcome, effect())
            if attempt == "lost":
                assert outcome.kind == "unknown" or outcome.is_final, outcome

    check_each(check, [rpc for rpc in rpcs_for(attempt) if CASES[rpc].refusing_steps])


@pytest.mark.parametrize("attempt", SETTINGS)
def test_every_rpc_that_was_accepted_runs_once(connect, observer, proxies, attempt):
    def check(rpc):
        with Trial(CASES[rpc], connect(**SETTINGS[attempt]), observer) as trial:
            trial.run_steps(trial.case.accepted)
            effect = trial.observe()
            with DelayedAttempt(proxies, trial.trip, rpcs.is_upload(rpc)) as delayed:
                outcome = call_with_delay(trial, delayed, attempt)
                if outcome.failed:
                    delayed.deliver()
                    trial.assert_agrees(outcome, effect())
                else:
                    trial.assert_succeeded(outcome)
                    assert effect() == trial.case.effect
                    trial.run_steps([trial.case.undo] if trial.case.undo else [])
                    later = trial.observe()
                    delayed.deliver()
                    assert later() == [], "it ran twice"
            if rpcs.is_sent_once(rpc):
                assert len(delayed.attempts) <= 1, "it was sent twice"
            elif attempt == "lost":
                assert not outcome.failed, outcome

    check_each(check, rpcs_for(attempt))


@pytest.mark.parametrize("op", ["cancel", "confirm", "release"])
def test_a_refusal_that_is_not_stored_leaves_the_outcome_unknown(
    client, observer, proxies, trip, op
):
    """The cancel is of a hold that is not confirmed yet. The other holds do not exist yet."""
    hold = {"trip": trip, "hold_id": steps.id_of(trip)}
    if op == "cancel":
        steps.hold(observer, trip)
    # Without another attempt, the same refusal completes its call.
    alone = client.error(op, **hold)
    assert (alone.kind, alone.is_final) == ("refused", False)

    with DelayedAttempt(proxies, trip) as delayed:
        call = client.start(op, **hold)
        delayed.disconnect_client()
        error = call.error()
        assert error.kind == "unknown"
        assert alone.message.rpartition(": ")[2] in error.message
        (steps.confirm if op == "cancel" else steps.hold)(observer, trip)
        delayed.deliver()

    # No refusal was stored, so the command can still be sent. It may be a replay by now.
    client.start(op, **hold).result()
    states = {"cancel": "CANCELLED", "confirm": "CONFIRMED", "release": "RELEASED"}
    assert observer.state(trip, hold["hold_id"]) == states[op]


def test_a_refusal_waits_for_the_open_attempt(connect, observer, proxies, trip):
    client = connect(attempt_timeout_ms=200)
    steps.hold(observer, trip)
    with DelayedAttempt(proxies, trip) as delayed:
        call = client.start("cancel", trip=trip, hold_id=steps.id_of(trip))
        # The third attempt follows the refusal of the second.
        until(lambda: len(delayed.attempts) >= 3 or call.future.done())
        steps.confirm(observer, trip)
        delayed.deliver()
    outcome = call.outcome()
    if not outcome.failed:
        assert observer.state(trip, steps.id_of(trip)) == "CANCELLED"
    elif outcome.kind != "unknown":
        assert observer.state(trip, steps.id_of(trip)) == "CONFIRMED", outcome


def test_deleting_a_group_is_not_sent_again(client, observer, proxies, trip):
    steps.reset_group_to_end(observer, trip)
    with DelayedAttempt(proxies, trip) as delayed:
        call = client.start("delete_group", group=trip)
        delayed.disconnect_client()
        assert call.error().kind == "unknown"
        delayed.deliver()


def test_a_call_that_is_sent_once_replaces_its_silent_connection(connect, observer, proxies, trip):
    """The application's later calls get through, although the first connection stays silent."""
    client = connect(deadline_ms=1_000, attempt_timeout_ms=200)
    reset = {"trip": trip, "group": trip, "shard": observer.shard(trip), "start": "oldest"}
    # This opens the connection. A hold could leave a second attempt behind, whose late reply would
    # show that the connection is not silent.
    client.settled("reset_group", **reset)
    # A node that gets only the headers of a request answers at its deadline. So the replies are
    # kept back, not the request.
    with LostReplies(proxies, trip) as silent:
        assert client.error("reset_group", **reset).kind == "unknown"
        assert len(silent.attempts) == 1
        client.start("reset_group", **reset).outcome()
        first, second, *_ = until(lambda: silent.attempts, lambda it: len(it) > 1)
        assert second.link is not first.link

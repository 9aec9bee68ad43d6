"""A caller asks for a refusal that is final for its id."""

import pytest

from harness import rpcs
from harness.concurrency import check_each
from harness.observer import ProblemError, new_id
from harness.rpc_cases import CASES
from harness.trial import Trial

#: The RPCs that create a hold or a bundle with an id of the caller's choice.
CREATING = [
    "Bundles/HoldBundle",
    "Bundles/HoldExchange",
    "Inventory/Hold",
    "Inventory/HoldBest",
    "Inventory/HoldQuantity",
    "Seasons/HoldSeason",
    "Waitlist/JoinWaitlist",
]


def test_a_final_refusal_also_refuses_the_request_of_another_process(connect, client, observer):
    def check(rpc):
        # The ticket does not name its trips, so a change of the season could still let it succeed.
        is_final = rpc != "Seasons/HoldSeason"
        with Trial(CASES[rpc], connect(), observer) as trial:
            trial.request.setdefault(rpcs.id_field(rpc), new_id())
            *refusing, accepting = trial.case.refusing_steps
            trial.run_steps(refusing)
            refusal = trial.start(final_refusal=True).error()
            assert (refusal.kind, refusal.is_final) == ("refused", is_final), refusal

            trial.run_steps([accepting])
            effect = trial.observe()
            late = client.error(trial.case.op, **trial.request)
            assert (late.kind, late.is_final) == ("refused", is_final), late
            assert effect() == []

    check_each(check, CREATING)


def test_a_default_refusal_says_whether_its_id_can_succeed_later(client, observer, trip):
    blocker, hold_id = observer.hold(trip, "1A"), new_id()
    refusal = client.error("hold", trip=trip, seats=["1A"], hold_id=hold_id)
    assert refusal.code == "SEAT_TAKEN"
    observer.release(trip, blocker)
    # A leader without a lease refuses through the log, and so does a second attempt.
    if refusal.is_final:
        with pytest.raises(ProblemError, match="SEAT_TAKEN"):
            observer.hold(trip, "1A", hold_id=hold_id)
    else:
        observer.hold(trip, "1A", hold_id=hold_id)


def test_a_refusal_that_cannot_be_stored_is_returned_as_not_final(client, unique):
    error = client.error("hold", trip=unique, seats=["1A"], hold_id=new_id(), final_refusal=True)
    assert (error.kind, error.code, error.is_final) == ("refused", "TRIP_NOT_FOUND", False)


def test_a_refusal_with_a_permanent_cause_is_final(client, observer, trip):
    hold_id = observer.hold(trip, "1A")
    observer.release(trip, hold_id)
    error = client.error("confirm", trip=trip, hold_id=hold_id)
    assert (error.code, error.is_final) == ("HOLD_RELEASED", True)

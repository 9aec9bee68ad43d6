"""Compares the SDK with the definitions that it must agree with."""

import re
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest

import seatgrid
from seatgrid import Attribute, Code, GroupState, ShardFeed, commands
from seatgrid._balance import join_group, plan
from seatgrid._failure import AttemptError, failed, to_error
from seatgrid._retry import RetryBudget, Unanswered
from seatgrid._topology import shard_of
from seatgrid._transport import Method
from seatgrid.v1 import bundles_pb2, inventory_pb2, types_pb2

ENUMS = {
    name: enum
    for module in (bundles_pb2, inventory_pb2, types_pb2)
    for name, enum in module.DESCRIPTOR.enum_types_by_name.items()
}
CODE_TABLE = Path(__file__).resolve().parents[3] / "proto" / "src" / "code.rs"


def wire_values(name):
    values = ENUMS[name].values
    prefix = values[0].name.removesuffix("UNSPECIFIED")
    return {it.name.removeprefix(prefix): it.number for it in values}


@pytest.mark.parametrize("name", sorted(ENUMS.keys() - {"ReadMode", "SeatAttribute"}))
def test_enums_match_the_proto_files(name):
    enum = getattr(seatgrid, name)
    assert {member.name: member.value for member in enum} == wire_values(name)
    assert enum(999) is enum.UNSPECIFIED


def test_attributes_match_the_proto_files():
    bits = {
        name: 1 << number - 1 for name, number in wire_values("SeatAttribute").items() if number
    }
    assert {member.name: member.value for member in Attribute} == bits


def test_each_code_has_the_exception_that_its_table_row_implies():
    rows = re.findall(r'"([A-Z_]+)" +(\w+) +\d{3} +(\w+) +(\w+);', CODE_TABLE.read_text())
    assert len(rows) == len(Code) - 1
    for name, status, retry, actor in rows:
        error = to_error(failed(Code[name], "why"))
        is_invalid = status in ("InvalidArgument", "PermissionDenied", "Unauthenticated")
        assert error.retryable == (retry == "SameId"), name
        assert isinstance(error, seatgrid.InternalError) == (actor == "Us"), name
        assert isinstance(error, seatgrid.InvalidRequestError) == (is_invalid and actor == "Caller")


def test_the_calls_without_an_id_or_a_precondition_are_sent_once():
    modules = [it for name, it in sys.modules.items() if name.startswith("seatgrid.")]
    methods = [it for module in modules for it in vars(module).values() if isinstance(it, Method)]
    once = {it.name for it in methods if it.is_once}
    assert once == {
        "Bundles/Rebook",
        "Seasons/SetSeason",
        "Seasons/AddSeasonTrip",
        "Seasons/DeleteSeason",
        "Feed/UpdateGroup",
    }


def test_a_future_code_is_a_refusal_only_in_the_reserved_ranges():
    for number in (0, 59, 99, 499, 500):
        error = to_error(AttemptError(types_pb2.Problem(code=number, message="why")))
        kind = seatgrid.RefusedError if number in (59, 499) else seatgrid.InternalError
        assert (type(error), error.code) == (kind, Code.UNSPECIFIED)


def test_trips_hash_to_the_shards_of_the_nodes():
    assert [shard_of(f"trip-{n}", 8) for n in range(12)] == [2, 0, 5, 4, 1, 5, 0, 7, 5, 6, 5, 6]


def test_a_retry_with_another_ttl_is_still_marked_as_resent():
    first, unanswered = commands.hold("trip", "1A", ttl=60), Unanswered()
    unanswered.add(first)
    assert commands.hold("trip", "1A", ttl=55, hold_id=first.id) in unanswered
    assert commands.hold("trip", "1A", ttl=60) not in unanswered


def test_the_retry_budget_refills_with_calls_and_time():
    budget = RetryBudget()
    assert sum(budget.withdraw(0) for _ in range(3000)) == 2048
    for _ in range(25):
        budget.deposit()
    assert sum(budget.withdraw(0) for _ in range(10)) == 2
    assert sum(budget.withdraw(1) for _ in range(200)) == 100


@pytest.mark.parametrize(
    ("owners", "joining", "me", "expected"),
    [
        ("aaaaa", "", "b", ([], [], True, False)),
        ("aaaaa", "b", "a", ([], [3, 4], False, False)),
        ("aaa--", "b", "a", ([], [], False, False)),
        ("aaa--", "b", "b", ([3, 4], [], False, False)),
        ("aaabb", "b", "b", ([], [], False, True)),
        ("bc", "", "a", ([], [], False, False)),
        ("a-", "-", "a", ([1], [], False, True)),
    ],
)
def test_members_share_shards_evenly(owners, joining, me, expected):
    """`owners` has one letter per shard, or `-` for an expired lease."""
    now, later = datetime(2030, 1, 1, tzinfo=UTC), datetime(2030, 1, 2, tzinfo=UTC)

    def lease(owner):
        return GroupState(0, owner, now if owner == "-" else later)

    feeds = [ShardFeed(shard, 0, 0, {"g": lease(owner)}) for shard, owner in enumerate(owners)]
    if joining:
        feeds[0].groups[join_group("g")] = lease(joining)
    steps = plan(feeds, "g", me, [at for at, owner in enumerate(owners) if owner == me], now)
    assert (steps.claim, steps.release, steps.join, steps.end_join) == expected

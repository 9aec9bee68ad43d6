"""Which refusals end a call. These tests run on virtual time."""

import asyncio

import pytest
from mock_cluster import Seen, failure, story
from virtual_time import idle, now

import seatgrid as sg
from seatgrid import commands

BOOKING = sg.HoldRef("trip", sg.new_id())
each_code = pytest.mark.parametrize(
    "code",
    [
        *("HOLD_NOT_CONFIRMED", "UNKNOWN_HOLD", "NAMES_CHANGED", "SEAT_TAKEN", "TRIP_NOT_FOUND"),
        *("QUOTA_EXCEEDED", "UNAUTHENTICATED", "PERMISSION_DENIED", "HISTORY_CHANGED"),
    ],
)


async def overlapping(world):
    """Returns a call whose direct attempt and forwarded, marked attempt are both open."""
    cluster, client = world.cluster(), await world.connect()
    call = asyncio.create_task(client.cancel(BOOKING))
    first, marked = await cluster.attempts(2)
    assert (first.is_resent, marked.is_resent) == (False, True)
    return cluster, call, first, marked


@story
async def test_every_request_declares_finality_and_names_its_cluster(world):
    cluster, client = world.cluster("städte"), await world.connect()
    cluster.answer = Seen.grant
    await client.hold("trip", "1A")
    await client.get_trip("trip")
    sent = [
        (it.metadata["seatgrid-finality"], it.metadata["seatgrid-cluster-bin"].decode())
        for it in cluster.seen
    ]
    assert sent == [("1", "u1/städte")] * 2
    assert [it.metadata["seatgrid-exact-codes"] for it in cluster.seen] == ["1"] * 2


@pytest.mark.parametrize("is_final", [False, True])
@story
async def test_the_refusal_of_a_single_attempt_ends_the_call(world, is_final):
    cluster, client = world.cluster(), await world.connect()
    cluster.answer = lambda it: it.refuse("SEAT_TAKEN", is_final=is_final)
    error = await failure(client.hold("trip", "1A"), sg.RefusedError)
    assert (error.is_final, [it.is_resent for it in cluster.seen]) == (is_final, [False])


@pytest.mark.parametrize("flag", ["is_final", "replayed"])
@pytest.mark.parametrize("refused", [0, 1])
@story
async def test_a_final_refusal_ends_the_call_while_another_attempt_is_open(world, flag, refused):
    cluster, call, *attempts = await overlapping(world)
    attempts[refused].refuse("HOLD_RELEASED", **{flag: True})
    assert (await failure(call, sg.RefusedError)).is_final
    assert len(cluster.seen) == 2


@each_code
@story
async def test_after_two_marked_refusals_the_call_waits_for_its_open_attempt(world, code):
    cluster, call, first, marked = await overlapping(world)
    cluster.answer, refused_at = lambda it: it.refuse(code), now()
    marked.refuse(code)
    await asyncio.sleep(4)
    follow_ups = [(it.at, it.node, it.is_resent) for it in cluster.seen[2:]]
    assert follow_ups == [(refused_at, marked.node, True)]
    assert not call.done()
    first.grant(left=7)
    assert (await call).left == 7


@story
async def test_the_refusal_of_the_unmarked_attempt_waits_for_the_marked_one(world):
    _, call, first, marked = await overlapping(world)
    first.refuse("HOLD_NOT_CONFIRMED")
    await idle()
    marked.grant(left=7)
    assert (await call).left == 7


@pytest.mark.parametrize(
    ("ending", "kind"),
    [
        ("HOLD_NOT_CONFIRMED", sg.RefusedError),
        ("NOT_LEADER", sg.RefusedError),
        ("UNKNOWN_OUTCOME", sg.UnknownOutcomeError),
        ("disconnect", sg.UnknownOutcomeError),
        ("silence", sg.UnknownOutcomeError),
    ],
)
@story
async def test_the_last_open_attempt_decides_how_a_refused_call_ends(world, ending, kind):
    def refuse(seen):
        seen.refuse("HOLD_NOT_CONFIRMED", message="hold is not confirmed")

    cluster, call, first, marked = await overlapping(world)
    cluster.answer = refuse
    refuse(marked)
    await asyncio.sleep(1 - now())
    if ending == "disconnect":
        cluster.nodes[0].disconnect()
    elif ending != "silence":
        first.refuse(ending, message="hold is not confirmed")
    error = await failure(call, kind)
    assert (now(), len(cluster.seen)) == (5 if ending == "silence" else 1, 3)
    if kind is sg.RefusedError:
        assert (error.code, error.is_final) == (sg.Code.HOLD_NOT_CONFIRMED, False)
    else:
        assert "hold is not confirmed; an earlier attempt got no reply" in str(error)


@story
async def test_a_replayed_refusal_of_the_second_marked_attempt_is_final(world):
    cluster, call, _, marked = await overlapping(world)
    cluster.answer = lambda it: it.refuse("SEAT_TAKEN", replayed=True)
    marked.refuse("SEAT_TAKEN")
    assert (await failure(call, sg.RefusedError)).is_final
    assert len(cluster.seen) == 3


@story
async def test_the_attempts_of_an_earlier_call_count_as_lost_for_ten_minutes(world):
    cluster, client = world.cluster(), await world.connect()
    command = (await failure(client.cancel(BOOKING), sg.UnknownOutcomeError)).command
    cluster.answer = lambda it: it.refuse("HOLD_NOT_CONFIRMED")
    for _ in range(2):
        cluster.seen.clear()
        await failure(client.send(command), sg.UnknownOutcomeError)
        assert [it.is_resent for it in cluster.seen] == [True, True]
        await asyncio.sleep(301)
    await failure(client.send(command), sg.RefusedError)


@story
async def test_any_refusal_ends_a_read(world):
    cluster, client = world.cluster(), await world.connect()
    call = asyncio.create_task(client.get_trip("trip"))
    _, second = await cluster.attempts(2)
    second.refuse("TRIP_NOT_FOUND")
    await failure(call, sg.RefusedError)
    assert [it.is_resent for it in cluster.seen] == [False, False]


@pytest.mark.parametrize(
    "build",
    [
        lambda **it: commands.hold("trip", "1A", **it),
        lambda **it: commands.hold_best("trip", 1, **it),
        lambda **it: commands.hold_quantity("trip", "Floor", 1, **it),
        lambda **it: commands.join_waitlist("trip", 1, **it),
        lambda **it: commands.hold_bundle([commands.hold("trip", "1A")], **it),
        lambda **it: commands.hold_bundle([commands.hold("trip", "1A", **it)]),
        lambda **it: commands.hold_season(commands.hold("opera", "1A"), **it),
        lambda **it: commands.hold_season(commands.hold("opera", "1A", **it)),
        lambda **it: commands.batch([commands.hold("trip", "1A", **it)]),
    ],
)
@story
async def test_final_refusal_marks_the_first_attempt_but_loses_none(world, build):
    cluster, client = world.cluster(), await world.connect()
    cluster.answer = lambda it: it.refuse("TRIP_NOT_FOUND")
    for command in (build(), build(final_refusal=True)):
        assert not (await failure(client.send(command), sg.RefusedError)).is_final
    assert [it.is_resent for it in cluster.seen] == [False, True]


@story
async def test_final_refusal_does_not_make_a_replayed_hold_the_callers_own(world):
    cluster, client = world.cluster(), await world.connect()
    cluster.answer = lambda it: it.grant(replayed=True)
    async with client.guard(commands.hold("trip", "1A", hold_id=sg.new_id(), final_refusal=True)):
        pass
    assert [it.method for it in cluster.seen] == ["Hold"]


@story
async def test_a_closed_client_does_not_deny_a_command_that_may_have_run(world):
    world.cluster()
    client = await world.connect()
    command = (await failure(client.hold("trip", "1A"), sg.UnknownOutcomeError)).command
    await failure(client.add_season_trip("season", "trip"), sg.UnknownOutcomeError)
    await client.close()
    for call in (
        client.send(command),
        client.guard(command).__aenter__(),
        client.add_season_trip("season", "trip"),
    ):
        assert not (await failure(call, sg.UnknownOutcomeError)).retryable
    await failure(client.hold("trip", "2A"), sg.InvalidRequestError)

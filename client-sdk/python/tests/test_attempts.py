"""When a call sends its attempts, and where. These tests run on virtual time."""

import asyncio
from datetime import timedelta

import pytest
from mock_cluster import Seen, failure, story
from virtual_time import idle, now

import seatgrid as sg
from seatgrid import commands
from seatgrid._dispatch import UNARY_FORMS
from seatgrid._retry import RetryBudget
from seatgrid.v1 import inventory_pb2 as pb

#: The calls that a node cannot tell from a late copy.
ONCE = {
    "set_season": lambda client: client.set_season("opera", ["trip"]),
    "add_season_trip": lambda client: client.add_season_trip("opera", "trip"),
    "delete_season": lambda client: client.delete_season("opera"),
    "reset_group": lambda client: client.reset_group("tickets", 0, "end"),
    "delete_group": lambda client: client.delete_group("tickets"),
}
each_once_call = pytest.mark.parametrize("call", ONCE.values(), ids=ONCE)


def test_each_pipeline_command_has_a_unary_form():
    kinds = pb.PipelineCommand.DESCRIPTOR.oneofs_by_name["command"].fields
    assert UNARY_FORMS.keys() == {it.name for it in kinds}
    for kind, (method, name) in UNARY_FORMS.items():
        rpc = pb.DESCRIPTOR.services_by_name["Inventory"].methods_by_name[method.name.split("/")[1]]
        assert rpc.input_type is pb.PipelineCommand.DESCRIPTOR.fields_by_name[kind].message_type
        assert rpc.output_type is method.response.DESCRIPTOR
        wrapped = pb.PipelineReply.DESCRIPTOR.fields_by_name[name].message_type
        assert wrapped in (rpc.output_type, *(it.message_type for it in rpc.output_type.fields))


@story
async def test_the_hedge_delay_doubles_up_to_the_attempt_timeout(world):
    cluster, client = world.cluster(), await world.connect()
    await failure(client.hold("trip", "1A"), sg.UnknownOutcomeError)
    assert now() == 5
    assert [it.at for it in cluster.seen] == [0, 0.1, 0.3, 0.7, 1.5, 2.5, 3.5, 4.5]
    assert [it.is_resent for it in cluster.seen] == [False] + [True] * 7
    assert [(it.node, it.is_forwarded) for it in cluster.seen] == [(1, False), (2, True)] * 4
    assert len({it.request.hold_id for it in cluster.seen}) == 1


@story
async def test_a_busy_node_gets_the_whole_attempt_timeout(world):
    cluster, client = world.cluster(), await world.connect()
    slow = asyncio.create_task(client.hold("trip", "1A"))
    await asyncio.sleep(0.05)
    cluster.answer = Seen.grant
    await client.hold("trip", "2A")
    await slow
    assert [it.at for it in cluster.seen if it.request.seats == ["1A"]] == [0, 1]


@story
async def test_an_empty_budget_allows_only_an_attempt_at_a_new_leader(world, monkeypatch):
    monkeypatch.setattr(RetryBudget, "withdraw", lambda *_: False)
    cluster, client = world.cluster(), await world.connect()
    call = asyncio.create_task(client.hold("trip", "1A"))
    await asyncio.sleep(2)
    assert len(cluster.seen) == 1
    cluster.elect(2)
    _, second = await cluster.attempts(2)
    assert (second.node, second.is_forwarded) == (2, False)
    assert second.at <= 2.051
    second.grant()
    await call


@pytest.mark.parametrize(("window", "in_flight"), [(2048, 100), (4, 4)])
@story
async def test_commands_share_one_stream_up_to_the_window(world, window, in_flight):
    cluster, client = world.cluster(), await world.connect(window=window)
    calls = asyncio.gather(*(client.hold("trip", f"{row}A") for row in range(100)))
    await asyncio.sleep(0.099)
    assert len(cluster.seen) == in_flight
    cluster.answer = Seen.grant
    for seen in list(cluster.seen):
        seen.grant()
    await calls
    assert len(cluster.seen) == 100
    assert len({it.connection for it in cluster.seen}) == 1


@each_once_call
@story
async def test_a_call_without_an_id_is_not_repeated_while_its_attempt_is_open(world, call):
    cluster, client = world.cluster(), await world.connect()
    asyncio.get_running_loop().call_later(1, cluster.elect, 2)
    asyncio.get_running_loop().call_later(3, cluster.elect, 1)
    polling = asyncio.create_task(keep_refreshing(client))
    await failure(call(client), sg.UnknownOutcomeError)
    polling.cancel()
    assert (now(), len(cluster.seen)) == (5, 1)

    cluster.answer = Seen.grant
    await call(client)
    first, second = cluster.seen
    assert second.connection is not first.connection


@pytest.mark.parametrize(
    ("of_client", "of_call", "seconds"), [(5, None, 60), (90, None, 90), (5, 2, 2)]
)
@story
async def test_a_rebooking_is_sent_once_and_has_a_minute(world, of_client, of_call, seconds):
    cluster, client = world.cluster(), await world.connect(deadline=of_client)
    with sg.call_deadline(of_call):
        await failure(client.rebook("trip", "later"), sg.UnknownOutcomeError)
    assert (round(now(), 2), len(cluster.seen)) == (seconds, 1)


async def keep_refreshing(client):
    while True:
        await client.history()
        await asyncio.sleep(0.5)


@each_once_call
@pytest.mark.parametrize("loss", ["disconnect", "UNKNOWN_OUTCOME", "DEADLINE_EXCEEDED"])
@story
async def test_a_call_without_an_id_ends_when_its_attempt_is_lost(world, call, loss):
    cluster, client = world.cluster(), await world.connect()
    cluster.answer = lambda it: cluster.disconnect() if loss == "disconnect" else it.refuse(loss)
    await failure(call(client), sg.UnknownOutcomeError)
    assert (now(), len(cluster.seen)) == (0, 1)


@each_once_call
@story
async def test_a_call_without_an_id_is_repeated_after_attempts_that_did_not_execute(world, call):
    cluster, client = world.cluster(), await world.connect()
    codes = ["NOT_LEADER", "OVERLOADED", "UNAVAILABLE", "SHUTTING_DOWN"]
    cluster.answer = lambda it: it.refuse(codes.pop()) if codes else it.grant()
    await call(client)
    assert len(cluster.seen) == 5


@each_once_call
@story
async def test_a_call_without_an_id_is_forwarded_if_it_cannot_connect(world, call):
    cluster = world.cluster()
    cluster.answer = Seen.grant
    cluster.nodes[0].drops_connects = True
    await call(await world.connect())
    assert [(it.node, it.is_forwarded) for it in cluster.seen] == [(2, True)]


@pytest.mark.parametrize("deadline", [0.25, timedelta(seconds=20)])
@story
async def test_a_call_can_have_its_own_deadline(world, deadline):
    _, client = world.cluster(), await world.connect()
    seconds = 20 if isinstance(deadline, timedelta) else deadline
    with sg.call_deadline(deadline):
        await failure(client.hold("trip", "1A"), sg.UnknownOutcomeError)
        assert now() == seconds
        await failure(client.get_trip("trip"), sg.UnavailableError)
        assert now() == 2 * seconds
    await failure(client.get_trip("trip"), sg.UnavailableError)
    assert now() == 2 * seconds + 5


@story
async def test_calls_that_wait_for_the_connection_keep_their_own_deadlines(world):
    async def fails_at(deadline):
        with sg.call_deadline(deadline):
            error = await failure(client.send(commands.hold("trip", "1A")), sg.UnavailableError)
        assert "nothing listens" in str(error)
        return now()

    client = world.client()
    assert await asyncio.gather(fails_at(3), fails_at(1), fails_at(8)) == [3, 1, 8]


@story
async def test_a_watch_that_moves_while_its_buffer_is_full_loses_nothing(world):
    cluster, client = world.cluster(), await world.connect()
    cluster.version = 100
    async with client.watch("trip", from_version=1) as watch:
        await idle()
        cluster.elect(2)
        await client.history()
        await asyncio.sleep(1)
        assert cluster.watches == [(1, 1), (2, 65)]
        assert [(await anext(watch)).version for _ in range(99)] == list(range(2, 101))

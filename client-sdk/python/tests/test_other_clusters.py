"""Addresses that lead to another cluster. These tests run on virtual time."""

import asyncio

import pytest
from mock_cluster import Seen, failure, story
from virtual_time import now

import seatgrid as sg

#: The name and uid of a cluster that is not the client's.
each_other = pytest.mark.parametrize("other", [("production", "u2"), ("staging", "u2")], ids=str)


def misrouted(world, other):
    """Only the client's endpoint, port 9, leads to its cluster. The advertised ports do not."""
    ours = world.cluster()
    ours.nodes[1].listen(9)
    theirs = world.cluster(*other)
    ours.answer = theirs.answer = Seen.grant
    return ours, theirs


@each_other
@story
async def test_calls_and_watches_go_through_the_configured_endpoint(world, other):
    ours, theirs = misrouted(world, other)
    ours.version = theirs.version = 1
    client = await world.connect(9)
    await client.hold("trip", "1A")
    await client.get_trip("trip")
    await client.set_season("opera", ["trip"])
    await client.describe_feed()
    await anext(client.watch("trip"))
    assert now() == 0
    assert all(it.is_forwarded for it in ours.seen[:3])
    assert (theirs.seen, theirs.watches, theirs.rejections) == ([], [], 0)


@pytest.mark.parametrize(
    "call", [lambda it: it.hold("trip", "1A"), lambda it: it.set_season("opera", ["trip"])]
)
@story
async def test_a_call_that_another_cluster_rejects_is_forwarded_at_once(world, call):
    ours, client = world.cluster(), await world.connect()
    ours.answer = Seen.grant
    theirs = world.cluster("production", "u2", ports=(1, 7))
    ours.nodes[0].disconnect()
    await asyncio.sleep(1)
    for _ in range(3):
        await call(client)
    assert now() == 1
    assert (theirs.seen, theirs.rejections) == ([], 1)
    assert [(it.node, it.is_resent) for it in ours.seen] == [(2, False)] * 3

    ours.nodes[0].listen(1)
    await client.history()
    await call(client)
    assert (ours.seen[-1].node, ours.seen[-1].is_forwarded) == (1, False)


@each_other
@story
async def test_a_call_that_nothing_serves_names_both_clusters(world, other):
    ours, theirs = misrouted(world, other)
    client = await world.connect(9)
    del asyncio.get_running_loop().listeners[9]
    ours.disconnect()
    await asyncio.sleep(1)
    message = str(await failure(client.hold("trip", "1A"), sg.UnavailableError))
    assert "127.0.0.1:1 is not a node of cluster `staging` (shard count 1, uid u1)" in message
    assert f"it belongs to cluster `{other[0]}`" in message
    assert theirs.seen == []


@each_other
@story
async def test_an_endpoint_of_another_cluster_is_not_used_while_ours_answers(world, other):
    ours, client = world.cluster(), await world.connect(2, 7)
    theirs = world.cluster(*other, ports=(7, 8))
    await failure(client.hold("trip", "1A"), sg.UnknownOutcomeError)
    assert {it.metadata["seatgrid-cluster-bin"] for it in ours.seen} == {b"u1/staging"}
    assert (theirs.seen, theirs.rejections) == ([], 0)


@pytest.mark.parametrize(
    ("origin", "history", "is_drill", "starts_on_drill", "is_followed"),
    [
        pytest.param("u1", 6, False, False, True, id="a restore of its backup"),
        pytest.param("u0", 6, False, False, True, id="another restore of its origin"),
        pytest.param("u0", 4, False, False, False, id="an earlier restore"),
        pytest.param("", 0, False, False, False, id="a new cluster"),
        pytest.param("", 6, False, False, False, id="a backup without an identity"),
        pytest.param("u9", 6, False, False, False, id="a restore of another cluster"),
        pytest.param("u0", 6, True, False, False, id="a drill"),
        pytest.param("u0", 6, False, True, False, id="the live cluster after a drill"),
    ],
)
@story
async def test_a_client_follows_only_a_later_restore_of_its_cluster(
    world, origin, history, is_drill, starts_on_drill, is_followed
):
    ours = world.cluster()
    ours.origin_uid, ours.history, ours.is_drill = "u0", 5, starts_on_drill
    client = await world.connect(2, 7)
    theirs = world.cluster(uid="u2", ports=(7, 8))
    theirs.origin_uid, theirs.history, theirs.is_drill = origin, history, is_drill
    ours.answer = theirs.answer = Seen.grant

    for port in ours.ports:
        del asyncio.get_running_loop().listeners[port]
    ours.disconnect()
    await asyncio.sleep(1)
    if is_followed:
        await client.hold("trip", "1A")
        assert len(theirs.seen) == 1
    else:
        error = await failure(client.hold("trip", "1A"), sg.UnavailableError)
        assert "create a new client" in str(error)
        ours.nodes[0].listen(1)
        await client.hold("trip", "1A")
        assert (len(ours.seen), theirs.seen) == (1, [])


@story
async def test_a_restore_is_followed_although_it_reported_its_history_before_its_uid(world):
    old, client = world.cluster(), await world.connect()
    new = world.cluster(uid="")
    new.answer, new.origin_uid, new.history = Seen.grant, "u1", 6
    old.disconnect()
    await asyncio.sleep(1)
    assert await client.history() == 6
    new.uid = "u2"
    await client.hold("trip", "1A")
    assert [it.metadata["seatgrid-cluster-bin"] for it in new.seen] == [b"u2/staging"]


@story
async def test_the_history_of_a_starting_drill_is_not_taken_over(world):
    ours, client = world.cluster(), await world.connect(2, 7)
    drill = world.cluster(uid="", ports=(7, 8))
    drill.origin_uid, drill.history, drill.is_drill = "u1", 6, True
    # The periodic refresh finds both.
    await asyncio.sleep(11)
    assert await client.history() == ours.history


@story
async def test_the_uid_is_learned_only_from_a_configured_endpoint(world):
    ours, _ = misrouted(world, ("staging", "u2"))
    ours.uid = ""
    client = await world.connect(9)
    ours.uid = "u1"
    await client.history()
    await client.history()
    await client.hold("trip", "1A")
    assert [it.metadata["seatgrid-cluster-bin"] for it in ours.seen] == [b"u1/staging"]


@story
async def test_a_restored_cluster_keeps_working(world):
    old = world.cluster()
    old.answer, old.term, old.history, old.version = Seen.grant, 9, 5, 3
    client = await world.connect()
    await client.hold("trip", "1A")
    watch = client.watch("trip")
    assert [(await anext(watch)).version for _ in range(3)] == [1, 2, 3]

    new = world.cluster(uid="u2")
    new.answer, new.leader, new.origin_uid, new.history = Seen.grant, 2, "u1", 6
    old.disconnect()
    await client.hold("trip", "1A")
    assert await client.history() == 6
    await client.hold("trip", "2A")
    assert (new.seen[-1].node, new.seen[-1].is_forwarded) == (2, False)
    assert {it.metadata["seatgrid-cluster-bin"] for it in new.seen} == {b"u2/staging"}
    await asyncio.sleep(1)
    assert new.watches[-1] == (2, 0)


@pytest.mark.parametrize(("name", "shard_count"), [("production", 1), ("staging", 2)])
@story
async def test_a_cluster_with_another_id_or_shard_count_is_no_replacement(world, name, shard_count):
    old, client = world.cluster(), await world.connect()
    new = world.cluster(name, "u2")
    new.answer, new.shard_count = Seen.grant, shard_count
    new.origin_uid, new.history = "u1", 6
    old.disconnect()
    await asyncio.sleep(1)
    await failure(client.hold("trip", "1A"), sg.UnavailableError)
    assert new.seen == []

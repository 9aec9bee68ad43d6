"""Nodes of a release that the SDK does not support. These tests run on virtual time."""

from mock_cluster import Seen, failure, story

import seatgrid as sg


@story
async def test_a_node_that_is_too_old_is_refused_with_the_oldest_release_that_works(world):
    cluster = world.cluster()
    cluster.nodes[1].is_too_old = True
    error = await failure(world.client().hold("trip", "1A"), sg.InvalidRequestError)
    assert str(error).endswith("127.0.0.1:2 is too old; the oldest release that works is 0.5.0")
    assert (error.field, cluster.seen) == ("endpoints", [])


@story
async def test_a_node_that_starts_is_not_taken_for_an_old_one(world):
    cluster = world.cluster(uid="")
    cluster.answer = Seen.grant
    await world.client().hold("trip", "1A")


@story
async def test_a_leader_that_is_too_old_gets_no_call_until_it_is_upgraded(world):
    cluster = world.cluster()
    cluster.answer = Seen.grant
    cluster.nodes[0].is_too_old = True
    client = await world.connect()
    await client.hold("trip", "1A")
    cluster.nodes[0].is_too_old = False
    await client.history()
    await client.hold("trip", "2A")
    assert [it.node for it in cluster.seen] == [2, 1]

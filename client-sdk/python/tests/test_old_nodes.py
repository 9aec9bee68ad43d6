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


@story
async def test_an_update_is_marked_if_a_node_of_0_5_0_would_ignore_a_part(world):
    cluster = world.cluster()
    cluster.answer = Seen.grant
    client = await world.connect()
    newer = [
        sg.TripUpdate(stop_patches=[sg.StopPatch("Ash", platform="2")]),
        sg.TripUpdate(block=sg.NewBlock("1A")),
        sg.TripUpdate(unblock=[sg.new_id()]),
        sg.TripUpdate(other_zones={"": "Deck"}),
    ]
    for update in [*newer, sg.TripUpdate(title="Night coach")]:
        await client.update_trip("trip", update, displace=True, force=True)
    requests = [it.request for it in cluster.seen]
    assert [it.update.rules.entitlements for it in requests] == [1 << 31] * 4 + [0]
    assert {(it.displace, it.force) for it in requests} == {(True, False)}


@story
async def test_the_client_applies_the_displaced_filter_too(world):
    cluster, displaced = world.cluster(), sg.new_id()
    holds = [
        {"hold_id": sg.new_id().bytes},
        {"hold_id": displaced.bytes, "ride": {"displaced": True}},
    ]
    cluster.answer = lambda seen: seen.grant(holds=holds)
    client = await world.connect()
    assert [it.id async for it in client.list_holds("trip", displaced=True)] == [displaced]

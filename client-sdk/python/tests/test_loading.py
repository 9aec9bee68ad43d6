"""Loading bookings, and a closed cluster. These tests run on virtual time."""

import pytest
from mock_cluster import failure, story

import seatgrid as sg

BOOKINGS = [sg.BookingToLoad(sg.new_id(), str(seat)) for seat in range(1001)]


async def loading(world, answer_last):
    def answer(seen):
        if len(seen.request.bookings) == 1000:
            seen.grant(results=[{"fence": 7}] * 1000)
        else:
            answer_last(seen)

    world.cluster().answer = answer
    return await world.connect()


@story
async def test_a_load_is_sent_in_parts_and_has_a_result_for_each_booking(world):
    taken = {"problem": {"code": "CODE_SEAT_TAKEN"}}
    client = await loading(world, lambda it: it.grant(results=[taken]))
    *loaded, refused = await client.load_bookings("trip", iter(BOOKINGS))
    assert [(it.id, it.fence) for it in loaded] == [(it.id, 7) for it in BOOKINGS[:1000]]
    assert refused.code is sg.Code.SEAT_TAKEN


@story
async def test_a_load_that_stops_halfway_does_not_report_that_nothing_ran(world):
    client = await loading(world, lambda it: it.refuse("PERMISSION_DENIED"))
    await failure(client.load_bookings("trip", BOOKINGS), sg.UnknownOutcomeError)


@pytest.mark.parametrize("while_closed", [False, True])
@story
async def test_a_closed_cluster_is_a_refusal_and_the_option_marks_calls(world, while_closed):
    cluster = world.cluster()
    cluster.answer = lambda it: it.refuse("CLUSTER_CLOSED")
    client = await world.connect(while_closed=while_closed)
    for call in (client.hold("trip", "1A"), client.cancel_trip("trip")):
        assert (await failure(call, sg.RefusedError)).code is sg.Code.CLUSTER_CLOSED
    assert {"seatgrid-while-closed" in it.metadata for it in cluster.seen} == {while_closed}

"""The background work of guards, and closing while one is open. These tests run on virtual time."""

import asyncio
import contextlib

import pytest
from mock_cluster import failure, story
from virtual_time import idle, now

import seatgrid as sg
from seatgrid import commands


def serve(state="HELD"):
    def answer(seen):
        fields = {"Hold": {}, "GetHold": {"hold_id": seen.request.hold_id}}
        if seen.method in fields:
            seen.grant(state=f"HOLD_STATE_{state}", **fields[seen.method])
        else:
            seen.grant()

    return answer


def methods(cluster):
    return [it.method for it in cluster.seen]


async def serving(world, **options):
    cluster = world.cluster()
    cluster.answer = serve()
    return cluster, await world.connect(**options)


async def open_guard(client, **settings):
    """The caller is not inside its block."""
    guard = client.guard(commands.hold("trip", "1A"), **settings)
    return await asyncio.create_task(guard.__aenter__())


async def unknown_hold(world):
    cluster, client = world.cluster(), await world.connect()
    error = await failure(open_guard(client), sg.UnknownOutcomeError)
    return cluster, client, error.command


@pytest.mark.parametrize("state", ["HELD", "PAYING", "CONFIRMED"])
@story
async def test_an_unknown_hold_is_released_only_if_no_payment_has_begun(world, state):
    cluster, client, _ = await unknown_hold(world)
    cluster.answer = serve(state)
    await client.close()
    assert cluster.seen[-1].reply.done()
    assert methods(cluster).count("Release") == (state == "HELD")


@story
async def test_a_release_that_failed_is_not_repeated_once_the_payment_has_begun(world):
    def answer(seen):
        if seen.method == "Release":
            seen.refuse("OVERLOADED")
        else:
            serve("PAYING" if "Release" in methods(cluster) else "HELD")(seen)

    cluster, _, _ = await unknown_hold(world)
    cluster.answer = answer
    await asyncio.sleep(60)
    assert methods(cluster)[-2:] == ["Release", "Hold"]


@story
async def test_an_unknown_hold_is_left_to_the_application_that_resends_it(world):
    cluster, client, command = await unknown_hold(world)
    cluster.answer = serve()
    await client.send(command)
    await client.close()
    assert set(methods(cluster)) == {"Hold"}


@story
async def test_close_waits_for_an_open_guard_and_serves_only_its_hold(world):
    cluster, client = await serving(world)
    guard = await open_guard(client)
    closing = asyncio.create_task(client.close())
    await asyncio.sleep(29)
    await failure(client.hold("trip", "2A"), sg.InvalidRequestError)
    await failure(open_guard(client), sg.InvalidRequestError)
    await failure(client.confirm(sg.HoldRef("trip", sg.new_id())), sg.InvalidRequestError)
    await guard.extend(60)
    await guard.begin_payment()
    await guard.confirm()
    assert not closing.done()
    await guard.__aexit__()
    await closing
    assert (now(), methods(cluster)) == (29, ["Hold", "Extend", "BeginPayment", "Confirm"])


@story
async def test_close_waits_for_a_guard_whose_hold_is_under_way_and_for_its_release(world):
    async def book():
        async with client.guard(commands.hold("trip", "1A"), auto_extend=12):
            await asyncio.sleep(10)

    cluster, client = world.cluster(), await world.connect()
    booking = asyncio.create_task(book())
    (hold,) = await cluster.attempts(1)
    closing = asyncio.create_task(client.close())
    await idle()
    cluster.answer = serve()
    hold.grant()
    await closing
    assert (now(), methods(cluster)) == (10, ["Hold", *["Extend"] * 3, "GetHold", "Release"])
    await booking


@pytest.mark.parametrize(("options", "limit"), [({}, 30), ({"close_timeout": 2}, 2)])
@story
async def test_close_waits_for_guards_only_up_to_its_limit(world, options, limit):
    _, client = await serving(world, **options)
    guard = await open_guard(client)
    await client.close()
    assert now() == limit
    await failure(guard.confirm(), sg.InvalidRequestError)
    await guard.__aexit__()


@story
async def test_close_inside_a_guard_waits_only_for_the_other_guards(world):
    async def leave_later(guard):
        await asyncio.sleep(3)
        await guard.__aexit__()

    _, client = await serving(world)
    leaving = asyncio.create_task(leave_later(await open_guard(client)))
    async with client.guard(commands.hold("trip", "2A")):
        # `gather` runs it in another task of the same context.
        await asyncio.gather(client.close())
    assert now() == 3
    await leaving


@story
async def test_the_release_does_not_inherit_the_deadline_of_the_block(world):
    cluster, client = await serving(world, attempt_timeout=5)
    with sg.call_deadline(0.01):
        async with client.guard(commands.hold("trip", "1A")):
            cluster.answer = lambda it: asyncio.get_running_loop().call_later(0.05, serve(), it)
    assert (now(), methods(cluster)) == (0.1, ["Hold", "GetHold", "Release"])


@pytest.mark.parametrize("sender", ["guard", "client", "batch"])
@pytest.mark.parametrize("reply", ["lost", "refused"])
@story
async def test_a_guard_keeps_a_hold_whose_payment_may_have_begun(world, sender, reply):
    cluster, client = await serving(world)
    async with client.guard(commands.hold("trip", "1A")) as guard:
        cluster.answer = lambda it: reply == "refused" and it.refuse("HOLD_CAP_REACHED")
        payment = commands.begin_payment(guard.held)
        sent = commands.batch([payment]) if sender == "batch" else payment
        with pytest.raises(sg.SeatgridError):
            await (guard.begin_payment() if sender == "guard" else client.send(sent))
        cluster.answer = serve()
    assert ("Release" in methods(cluster)) == (reply == "refused")


@story
async def test_a_charge_that_fails_does_not_release_the_hold(world):
    cluster, client = await serving(world)
    with contextlib.suppress(TimeoutError):
        async with client.guard(commands.hold("trip", "1A")) as guard:
            await guard.begin_payment()
            raise TimeoutError
    assert methods(cluster) == ["Hold", "BeginPayment"]

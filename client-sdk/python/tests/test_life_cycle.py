"""Closing a client, and forgetting to."""

import asyncio
import gc
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from dataclasses import replace
from pathlib import Path

import pytest

import seatgrid as sg
from seatgrid import AsyncClient, Client, commands
from testkit.waiting import until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="counts descriptors in /proc")

SEATS = [f"{row}A" for row in range(1, 11)]


def descriptors():
    return len(list(Path("/proc/self/fd").iterdir()))


def test_submitted_commands_finish_when_the_block_ends(endpoint, patient, client, trip):
    holds = [client.hold(trip, seat) for seat in SEATS]
    with Client(endpoint, options=patient) as other:
        futures = [other.submit(commands.confirm(held)) for held in holds]
    assert [future.result(0).id for future in futures] == [held.id for held in holds]


def test_close_finishes_each_step_of_a_begun_call_and_refuses_new_ones(endpoint, patient, trip):
    async def main():
        client = AsyncClient(endpoint, options=patient)
        begun = asyncio.gather(client.manifest(trip), client.hold(trip, "1A"))
        closing = asyncio.create_task(client.close())
        for _ in range(2):
            await asyncio.sleep(0)
        for call in (client.hold(trip, "2A"), client.get_trip(trip), anext(client.watch(trip))):
            with pytest.raises(sg.InvalidRequestError, match="the client is closed"):
                await call
        assert not closing.done()
        await closing
        return await begun

    _, held = asyncio.run(main())
    assert held.seats == ("1A",)


def is_closing(client):
    try:
        client.shard_count()
    except sg.InvalidRequestError:
        return True
    return False


def test_a_buyer_who_has_paid_gets_the_booking_although_another_thread_closes(
    endpoint, patient, client, trip
):
    other = Client(endpoint, options=replace(patient, close_timeout=3600))
    with ThreadPoolExecutor() as threads:
        with other.guard(commands.hold(trip, "1A")) as guard:
            guard.begin_payment()
            closing = threads.submit(other.close)
            until(lambda: is_closing(other))
            guard.confirm()
            assert not closing.done()
        closing.result()
    assert client.get_hold(trip, guard.held.id).state is sg.HoldState.CONFIRMED


def test_close_does_not_wait_for_the_guard_of_its_own_thread(endpoint, patient, trip):
    other = Client(endpoint, options=replace(patient, close_timeout=3600))
    with other.guard(commands.hold(trip, "1A")):
        other.close()
        assert is_closing(other)


def test_a_forgotten_client_finishes_its_calls_and_is_closed(endpoint, patient, trip):
    def handle_request(seat):
        # Web frameworks keep the objects of a request in a context variable.
        token = request.set(Client(endpoint, options=patient))
        request.get().hold(trip, seat)
        request.reset(token)

    def forget_clients():
        for seat in SEATS[:3]:
            handle_request(seat)
        assert Client(endpoint, options=patient).submit(commands.hold(trip, "9A")).result()
        until(lambda: gc.collect() >= 0 and threading.active_count() <= threads)

    request, threads, before = ContextVar("request"), threading.active_count(), descriptors()
    with pytest.warns(ResourceWarning, match=r"unclosed seatgrid\.Client") as caught:
        forget_clients()
    assert len(caught) == 4
    assert descriptors() <= before


def test_a_watch_keeps_its_client_open(endpoint, patient, client, trip):
    watches = [Client(endpoint, options=patient).watch(trip)]
    next(watches[0])
    gc.collect()
    client.hold(trip, "1A")
    assert next(watches[0]).kind is sg.ChangeKind.HELD
    with pytest.warns(ResourceWarning, match=r"unclosed seatgrid\.Client"):
        watches.clear()


def test_a_forgotten_asyncio_client_is_closed(endpoint, patient, trip):
    async def main():
        before = descriptors()
        await AsyncClient(endpoint, options=patient).hold(trip, "1A")
        async with asyncio.timeout(30):
            while descriptors() > before:
                gc.collect()
                await asyncio.sleep(0.01)

    with pytest.warns(ResourceWarning, match=r"unclosed seatgrid\.AsyncClient"):
        asyncio.run(main())


def test_a_closed_blocking_client_does_not_deny_a_command_that_may_have_run(endpoint, trip):
    command = commands.hold(trip, "1A")
    with sg.Client(endpoint) as other:
        # As after a call whose reply was lost.
        other._current()[1]._session._unanswered.add(command)
    for send in (other.send, other.submit, lambda it: other.hold(trip, "1A", hold_id=it.id)):
        with pytest.raises(sg.UnknownOutcomeError):
            send(command)
    with pytest.raises(sg.InvalidRequestError, match="closed"):
        other.hold(trip, "2A")

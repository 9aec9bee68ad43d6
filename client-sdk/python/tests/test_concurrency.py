"""Threads, tasks, cancellation, forks and closing."""

import asyncio
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace

import pytest

import seatgrid as sg
from seatgrid import AsyncClient, Client, HoldState, commands
from seatgrid._retry import RetryBudget


def test_one_thread_keeps_many_commands_in_flight(endpoint, patient, name):
    # The queue is too short for all commands, so some back off first.
    with Client(endpoint, options=replace(patient, window=128, max_waiting=512)) as client:
        client.open_trip(name, sg.Layout(zones=[sg.Zone("Floor", 1100)]))
        futures = [client.submit(commands.hold_quantity(name, "Floor", 1)) for _ in range(1100)]
        ids = sorted(future.result().id for future in futures)
        assert [hold.id for hold in client.list_holds(name)] == ids


def test_attempts_that_reach_no_node_need_no_retry_token(endpoint, patient, name, monkeypatch):
    async def main():
        async with AsyncClient(endpoint, options=options) as client:
            await client.open_trip(name, sg.Layout(zones=[sg.Zone("Floor", 40)]))
            monkeypatch.setattr(RetryBudget, "withdraw", lambda *_: False)
            await asyncio.gather(*(client.hold_quantity(name, "Floor", 1) for _ in range(40)))
            return (await client.get_trip(name)).totals.held

    options = replace(patient, window=8, max_waiting=8)
    assert asyncio.run(main()) == 40


def test_a_guard_releases_after_an_exception_but_not_after_detach(client, trip):
    with pytest.raises(ZeroDivisionError), client.guard(commands.hold(trip, "1A")) as guard:
        raise ZeroDivisionError
    assert client.get_hold(trip, guard.held.id).state is HoldState.RELEASED
    with client.guard(client.hold(trip, "1A", ttl=60)) as guard:
        assert guard.extend(120).expires_at == guard.held.expires_at
        guard.begin_payment()
        held = guard.detach()
    assert client.get_hold(trip, held.id).state is HoldState.PAYING


@pytest.mark.parametrize("is_held", [False, True])
def test_a_cancelled_guard_releases_its_hold(endpoint, patient, client, trip, is_held):
    command = commands.hold(trip, "1A")

    async def main():
        reached = asyncio.Event()

        async def book():
            if not is_held:
                reached.set()
            async with other.guard(command):
                reached.set()
                await asyncio.Future()

        async with AsyncClient(endpoint, options=patient) as other:
            task = asyncio.create_task(book())
            await reached.wait()
            task.cancel()
            await asyncio.wait([task])
            assert task.cancelled()

    asyncio.run(main())
    assert client.get_hold(trip, command.id).state is HoldState.RELEASED


def test_closing_ends_iterations_and_calls(client, trip):
    watch = client.watch(trip)
    assert isinstance(next(watch), sg.Trip)
    with ThreadPoolExecutor() as threads:
        rest = threads.submit(list, watch)
        client.close()
        assert rest.result() == []
    with pytest.raises(sg.InvalidRequestError, match="the client is closed") as raised:
        client.hold(trip, "1A")
    assert not raised.value.retryable


def test_closing_leaves_no_tasks(endpoint, patient, trip):
    async def main():
        async with AsyncClient(endpoint, options=patient) as client:
            await client.hold(trip, "1A")
            for source in (client.watch(trip), client.tail_feed("oldest"), client.consumer(trip)):
                await anext(source)
        if tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            assert not (await asyncio.wait(tasks, timeout=30))[1]
        return client

    client = asyncio.run(main())
    with pytest.raises(RuntimeError, match="another event loop"):
        asyncio.run(client.get_trip(trip))


def test_a_forked_process_gets_its_own_connections(endpoint, client, trip):
    program = f"""
import os, sys, seatgrid
client = seatgrid.Client({endpoint!r}, options=seatgrid.Options(deadline=60))
client.hold({trip!r}, "1A")
if os.fork() == 0:
    client.hold({trip!r}, "2A")
    sys.exit()
assert os.wait()[1] == 0
client.hold({trip!r}, "3A")
"""
    command = [sys.executable, "-Wignore::DeprecationWarning", "-c", program]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert (done.returncode, done.stderr) == (0, "")
    assert client.get_trip(trip).totals.held == 3


def test_calls_that_fail_to_connect_each_report_their_own_command():
    with socket.socket() as unreachable:
        unreachable.bind(("127.0.0.1", 0))
        endpoint = f"127.0.0.1:{unreachable.getsockname()[1]}"
        with closing(Client(endpoint, options=sg.Options(deadline=0.2))) as client:
            sent = [commands.hold("trip", seat) for seat in ("1A", "2A")]
            errors = [future.exception() for future in list(map(client.submit, sent))]
    assert [(type(it), it.command) for it in errors] == [(sg.UnavailableError, it) for it in sent]

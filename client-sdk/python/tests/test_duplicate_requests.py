"""Guards and batches of a request that the application receives twice."""

from contextlib import ExitStack

import pytest

from seatgrid import Client, HoldRef, HoldState, SaleAction, commands, new_id


@pytest.fixture(params=["same client", "other client"])
def other(request, client, endpoint, patient):
    with Client(endpoint, options=patient) as separate:
        yield client if request.param == "same client" else separate


@pytest.mark.parametrize("is_paying", [False, True])
def test_a_duplicate_guard_leaves_the_hold_to_the_first(client, other, trip, is_paying):
    key = new_id()
    with client.guard(commands.hold(trip, "1A", hold_id=key)) as first:
        with other.guard(commands.hold(trip, "1A", hold_id=key)):
            if is_paying:
                first.begin_payment()
        assert client.get_trip(trip).live_holds == 1
    state = HoldState.PAYING if is_paying else HoldState.RELEASED
    assert client.get_hold(trip, key).state is state


def test_the_first_guard_leaves_a_hold_that_the_duplicate_pays_for(client, other, trip):
    key = new_id()
    with ExitStack() as first:
        first.enter_context(client.guard(commands.hold(trip, "1A", hold_id=key)))
        with other.guard(commands.hold(trip, "1A", hold_id=key)) as duplicate:
            duplicate.begin_payment()
            first.close()
            duplicate.confirm()
    assert client.get_hold(trip, key).state is HoldState.CONFIRMED


def test_only_an_explicit_release_ends_a_payment_that_the_client_began(client, trip):
    with client.guard(commands.hold(trip, "1A")) as guard:
        client.begin_payment(guard.held)
    assert client.get_hold(trip, guard.held.id).state is HoldState.PAYING
    guard.release()
    assert client.get_hold(trip, guard.held.id).state is HoldState.RELEASED


def test_a_batch_that_is_built_twice_with_one_id_is_replayed(client, trip):
    held, swapped = client.hold(trip, "9A"), client.hold(trip, "9B")
    booking = client.confirm(client.hold(trip, ["10A", "10B"]))
    key, block = new_id(), client.block(trip, "11A").block_id

    def send():
        parts = [
            commands.hold(trip, "1A"),
            commands.block(trip, "2A"),
            commands.unblock(trip, block),
            commands.extend(held),
            commands.begin_payment(held),
            commands.swap(swapped, "9B", "9C"),
            commands.cancel(booking, seats="10A"),
            commands.hold_best(trip, 1),
            commands.set_sale(trip, SaleAction.FREEZE),
        ]
        batch = client.batch(parts, command_id=key)
        assert (parts[0].id, parts[1].id) == (batch.results[0].id, batch.results[1].block_id)
        return batch

    first, second = send(), send()
    assert (first.replayed, second.replayed) == (False, True)
    assert client.get_hold(trip, second.results[0].id).seats == ("1A",)


def test_a_batch_keeps_an_id_that_the_application_has_read(client, trip):
    hold = commands.hold(trip, "1A")
    stored = HoldRef(trip, str(hold.id))
    client.batch([hold], command_id=new_id())
    assert client.confirm(stored).id == hold.id

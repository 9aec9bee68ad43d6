"""A view that sees only a watch, or only the feed, equals the cluster's seat map."""

import random
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise

import pytest

import seatgrid as sg
from seatgrid import (
    ChangeKind,
    Layout,
    NewBlock,
    SeatMapView,
    SeatState,
    TripUpdate,
    Zone,
    commands,
)


class Sales:
    """Random commands on one trip."""

    def __init__(self, client, trip, seed):
        self.client, self.trip, self.rng = client, trip, random.Random(seed)
        client.open_trip(trip, self.layout(), stops=self.stops())

    def layout(self):
        pick = self.rng.choice
        zones = [Zone(pick(("Standard", "standard"))), Zone(pick(("Deck", "deck")), pick((4, 9)))]
        return replace(Layout.grid(pick((2, 3, 4)), pick(("AB_C", "CB_D", "XY"))), zones=zones)

    def stops(self):
        return sorted(self.rng.sample("abcde", self.rng.choice((4, 5))))

    def update(self, if_names=0, **fields):
        consent = {self.rng.choice(("force", "displace")): True}
        self.client.update_trip(self.trip, TripUpdate(**fields), if_names=if_names, **consent)

    def step(self):
        client, trip, pick = self.client, self.trip, self.rng.choice
        state = client.get_trip(trip, seats=True)
        legs = sorted(self.rng.sample(range(len(state.stops)), 2))
        # Without the names id, legs are refused once an update has changed what they mean.
        ride = {"legs": legs, "if_names": state.names_id}
        seat, (deck,) = pick(state.seats).name, state.general_admission
        steps = [
            lambda: client.hold_best(trip, pick((1, 2)), buyer="ada", **ride),
            lambda: client.confirm(client.hold_best(trip, 2, **ride)),
            lambda: client.confirm(client.hold_quantity(trip, deck, 2, **ride)),
            lambda: client.join_waitlist(trip, 3, **ride),
            lambda: client.block(trip, {seat, pick(state.seats).name}, reason="wet", **ride),
            lambda: client.block(trip, zone=deck, quantity=2, **ride),
            lambda: self.update(layout=self.layout()),
            lambda: self.update(stops=self.stops()),
            lambda: self.update(capacities={deck: 6}),
            lambda: self.update(block=NewBlock(seat, legs=legs), if_names=state.names_id),
            lambda: self.update(other_zones={"": deck}),
        ]
        if holds := sorted(client.list_holds(trip), key=lambda it: (it.fence, it.seats)):
            hold = pick(holds)
            changes = client.extend, client.begin_payment, client.confirm, client.release
            steps += 2 * [
                lambda: pick(changes)(hold),
                lambda: client.cancel(hold, **one_place(hold)),
                lambda: client.swap(hold, hold.seats[:1], seat) if hold.seats else None,
                lambda: client.transfer(hold, pick(("bob", "cy"))),
            ]
        if blocks := sorted(client.list_blocks(trip), key=lambda it: it.created_at):
            steps.append(lambda: client.unblock(trip, blocks[0].block_id, **one_place(blocks[0])))
        if pick(range(20)) == 0 or state.frozen:
            action = sg.SaleAction.THAW if state.frozen else sg.SaleAction.FREEZE
            steps = [lambda: client.set_sale(trip, action)]
        with suppress(sg.RefusedError, sg.InvalidRequestError):
            pick(steps)()


def one_place(owner):
    return {"seats": owner.seats[0]} if owner.seats else {"quantity": 1}


def changes_of(tail, trip):
    return (change for batch in tail for change in batch.changes if change.trip == trip)


def assert_equal(client, trip, views):
    def owners(listed):
        return {it.id: replace(it, seats=sorted(it.seats), expires_at=None) for it in listed}

    with client.watch(trip, owners=True) as watch:
        snapshot = next(watch)
    for view, events in views.items():
        while view.version < snapshot.version:
            view.apply(next(events))
        assert owners(view.owners.values()) == owners(snapshot.owners)
        for field in ("stops", "incarnation", "frozen", "closed", "cancelled"):
            assert getattr(view, field) == getattr(snapshot, field)
    for legs in (None, *pairwise(range(len(snapshot.stops)))):
        expected = client.get_trip(trip, seats=True, legs=legs)
        for view in views:
            assert (view.seats(legs), view.zones(legs)) == (expected.seats, expected.zones)


@pytest.mark.parametrize("seed", range(2))
def test_both_views_are_exact_after_every_random_command(client, name, seed):
    with client.tail_feed() as tail:
        sales = Sales(client, name, seed)
        watch = client.watch(name, owners=True)
        views = {SeatMapView(): changes_of(tail, name), SeatMapView(): watch}
        for _ in range(100):
            sales.step()
            assert_equal(client, name, views)
        client.cancel_trip(name, displace=seed == 0)
        assert_equal(client, name, views)


def test_both_views_are_exact_through_exchanges_that_share_places(client, name):
    with client.tail_feed() as tail:
        layout = replace(Layout.grid(1), zones=[Zone("Standard"), Zone("Deck", 3)])
        client.open_trip(name, layout, stops=list("abcd"))
        watch = client.watch(name, owners=True)
        views = {SeatMapView(): changes_of(tail, name), SeatMapView(): watch}

        def checked(result):
            assert_equal(client, name, views)
            return result

        for build, old, new in [
            (commands.hold, [["1A", "1B"]], [["1B", "1C"]]),
            (commands.hold_quantity, ["Deck", 2], ["Deck", 3]),
        ]:
            booking = checked(client.confirm(client.send(build(name, *old, legs=(1, 2)))))
            longer = [build(name, *new, legs=(0, 3))]
            checked(client.release_bundle(checked(client.hold_exchange(longer, booking))))
            held = checked(client.hold_exchange(longer, booking))
            checked(client.confirm_bundle(checked(client.begin_bundle_payment(held))))

        pair = next(it for it in client.list_holds(name) if it.seats)
        single = client.confirm(client.hold(name, "1A"))
        pair = checked(client.swap(pair, ["1B", "1C"], ["1C", "1D"]))
        checked(client.batch([commands.swap(pair, "1C", "1A"), commands.swap(single, "1A", "1C")]))
        assert all(view.owners[single.id].seats == ("1C",) for view in views)


def test_redelivered_changes_of_a_reopened_trip_are_ignored(client, name):
    shard, view = client.shard_of(name), SeatMapView()
    start = client.read_feed(shard, "end").next_offset
    client.open_trip(name, Layout.grid(1))
    held = client.hold(name, "1A", buyer="ada")
    client.transfer(client.confirm(held), "bob")
    client.delete_trip(name, archive=True, force=True)
    client.open_trip(name, Layout.grid(2))
    client.hold(name, "2A")
    changes = [it for it in client.read_feed(shard, start).changes if it.trip == name]
    assert (changes[1].change.expires_at, changes[1].change.fence) == (held.expires_at, held.fence)
    assert changes[3].change.previous_buyer == "ada"
    for change in changes[:-2]:
        view.apply(change)
    assert view.removed
    for change in 2 * changes:
        view.apply(change)
    assert (view.state("1A"), view.state("2A")) == (SeatState.FREE, SeatState.HELD)
    assert not view.removed


def test_a_large_layout_needs_large_layouts(client, name):
    view = SeatMapView()
    with (
        client.tail_feed() as plain,
        client.tail_feed(large_layouts=True) as tail,
        client.consumer(name, start="end", large_layouts=True) as consumer,
    ):
        client.open_trip(name, Layout.grid(2501))
        with pytest.raises(sg.InvalidRequestError, match="large_layouts=True"):
            view.apply(next(changes_of(plain, name)))
        view.apply(opened := next(changes_of(tail, name)))
        assert next(changes_of(consumer, name)) == opened
    assert view.zones()["Standard"].free == 10_004


def test_a_view_refuses_events_that_would_make_it_inexact(client, trip):
    view, watch = SeatMapView(), client.watch(trip, owners=True)
    view.apply(next(watch))
    client.confirm(client.hold(trip, "1A"))
    held, confirmed = next(watch), next(watch)
    for event, cause in [
        (confirmed, "does not follow"),
        (next(client.watch(trip)), "owners=True"),
        (replace(held, state=SeatState.UNSPECIFIED), "before cluster version 4"),
        (replace(held, kind=ChangeKind.UPDATED), "definition"),
        (sg.FeedChange(0, 0, "other", held, (), "", ""), "belongs to 'other'"),
    ]:
        with pytest.raises(sg.InvalidRequestError, match=cause):
            view.apply(event)
    assert (view.version, view.state("1A")) == (held.version - 1, SeatState.FREE)

//! Vehicle swaps under cluster version 4.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

fn trip(layout: &[&str]) -> Trip {
    Trip::new(rows(layout)).v4()
}

pub(crate) fn mapped(swap: &CommandBody, from: &str, to: &str) -> CommandBody {
    edited(swap, |update| drop(update.zone_mapping.insert(from.into(), to.into())))
}

fn allocations(trip: &mut Trip, swap: &CommandBody) -> Vec<(u32, u32)> {
    trip.preview(swap).allocations.iter().map(|one| (one.places, one.new_places)).collect()
}

#[test]
fn a_confirm_reports_the_present_places() {
    let mut trip = trip(&["A B C"]);
    let [moved, kept] = ["A", "B"].map(|seat| trip.ok(hold(seat)));
    trip.book(hold("C"));
    assert_eq!(trip.status.places, None);
    trip.ok(vehicle(rows(["X B C"])));
    for (hold, expected) in [(moved, ("X", true)), (kept, ("B", false))] {
        trip.ok(confirm(hold));
        let now = trip.status.places.take().unwrap();
        assert_eq!((&*now.layout.seat(now.places.seats()[0]).unwrap().name, now.moved), expected);
    }
}

#[test]
fn a_companion_stays_with_the_wheelchair_place_of_its_buyer() {
    for (layout, expected) in [
        (["W/a N/c", "A B", "C D", "Y/a X/c"], ["W", "N"]),
        (["W/a A", "B C", "D E", "Y/a X/c"], ["Y", "X"]),
        (["P/c _ _ _ Q", "B C", "D E", "Y/a Z/c"], ["Y", "Z"]),
        (["W/a A", "B C", "D E", "F X/c"], ["W", "A"]),
        (["A B", "C D", "Y/a Z/c", "W/a X/c"], ["W", "X"]),
    ] {
        let mut trip = trip(&["W/a X/c"]);
        let [companion, wheelchair] = ["X", "W"].map(|seat| trip.book(hold(seat)));
        trip.ok(vehicle(rows(layout)));
        assert_eq!([wheelchair, companion].map(|id| trip.places(id)), expected, "{layout:?}");
    }
}

#[test]
fn bookings_come_before_payments_and_payments_before_holds() {
    use HoldState::*;
    for (version, layout, expected) in [
        (ClusterVersion::V4, "A X", [Released, Paying, Sold]),
        (ClusterVersion::V4, "B", [Released, Released, Sold]),
        (ClusterVersion::V3, "A X", [Held, Released, Sold]),
    ] {
        let mut trip = trip(&["A B C"]);
        trip.settings.version = version;
        let holds = ["A", "B", "C"].map(|seat| trip.ok(hold(seat)));
        trip.ok(pay(holds[1], 0));
        trip.ok(confirm(holds[2]));
        trip.ok(forced(&vehicle(rows([layout]))));
        assert_eq!(holds.map(|id| trip.get(id).state), expected);
    }
}

#[test]
fn a_renamed_zone_is_matched_where_that_is_unambiguous() {
    for (old, new) in [
        (&["Standard: A B"][..], &["Economy: A X Y"][..]),
        (&["Standard: A B", "First: C"], &["standard: A X", "Business: Y"]),
        (&["Standard: A B", "First: C"], &["Business: C", "Economy: B A"]),
    ] {
        let mut trip = trip(old);
        trip.book(hold("A"));
        assert_eq!(trip.manage(vehicle(rows(new))), (0, 0), "{new:?}");
    }
}

#[test]
fn other_zones_need_a_mapping() {
    let mut trip = trip(&["Standard: A B", "First: C"]);
    let booking = trip.book(hold("C"));
    let swap = vehicle(rows(["Standard: A B", "Crew: X"]));
    trip.refuses(swap.clone(), "BOOKINGS_AFFECTED");
    for (from, to) in [("Last", "Crew"), ("First", "Last"), ("First", "floor")] {
        trip.refuses(mapped(&swap, from, to), "INVALID_ARGUMENT");
    }
    trip.ok(mapped(&swap, "First", "Standard"));
    assert_eq!(trip.places(booking), "A");
}

#[test]
fn quotas_waiting_parties_and_expired_holds_follow_renamed_zones() {
    let mut trip = trip(&["one: A B C"]);
    let expired = trip.ok(hold_for("ann", "A", Span::Whole, 1_000));
    trip.ok(channel("one=1"));
    trip.ok(join(1, |join| {
        join.request.zone = Some(ZoneRef::Name("one".into()));
        join.request.quantity = 3;
    }));
    trip.now_ms = 2_000;
    for layout in ["two: A B C", "three: C B A"] {
        trip.ok(vehicle(rows([layout])));
    }
    trip.ok(reacquire(expired));
    assert_eq!((&*trip.places(expired), trip.map.waitlist().len()), ("A", 1));
    assert_eq!(trip.map.channels().next().unwrap().0.zone, "three");
}

#[test]
fn a_missing_accessible_seat_is_flagged_unless_it_needs_an_entitlement() {
    let mut trip = trip(&["W/a A"]);
    let party = trip.book(hold("W A"));
    let swap = vehicle(rows(["P _ Q R"]));
    assert_eq!(trip.preview(&swap).moves[0].lost_attributes, Attributes::ACCESSIBLE);
    trip.ok(rules(|_, policy| policy.entitlements = Attributes::ACCESSIBLE.bits()));
    trip.refuses(swap.clone(), "BOOKINGS_AFFECTED");
    trip.ok(rules(|_, _| ()));
    trip.ok(swap);
    assert_eq!(trip.places(party), "Q R");
}

#[test]
fn a_booking_takes_a_spare_accessible_seat_rather_than_end() {
    let mut trip = trip(&["A B"]);
    trip.book(hold("A B"));
    trip.refuses(vehicle(rows(["A B/w"])), "BOOKINGS_AFFECTED");
    assert_eq!(trip.manage(vehicle(rows(["A B/a"]))), (1, 0));
}

#[test]
fn the_seats_of_a_channel_are_carried_over() {
    let mut trip = trip(&["A B C D"]);
    trip.ok(channel("A B"));
    trip.book(hold("C"));
    trip.book(by_agent(hold("A")));
    let swap = vehicle(rows(["P Q R S"]));
    assert_eq!(allocations(&mut trip, &swap), [(2, 2)]);
    trip.ok(swap);
    for one in [best(1, Attributes::NONE), by_agent(best(1, Attributes::NONE))] {
        trip.ok(one.clone());
        trip.refuses(one, "INSUFFICIENT_STOCK");
    }
}

#[test]
fn shrinking_an_allocation_needs_force() {
    for (allocation, change, expected, channels) in [
        (channel("A B"), vehicle(rows(["P Q"])), (2, 1), 1),
        (channel("A"), vehicle(rows(["A"])), (1, 0), 0),
        (channel("main=2"), vehicle(rows(["P Q"])), (2, 1), 1),
        (channel("floor=6"), capacity(4), (6, 4), 1),
        (block("A B"), vehicle(rows(["A C"])), (2, 1), 0),
    ] {
        let mut trip = trip(&["A B C"]);
        trip.ok(allocation);
        trip.book(hold("C"));
        assert_eq!(allocations(&mut trip, &change), [expected]);
        trip.refuses(change.clone(), "BOOKINGS_AFFECTED");
        assert_eq!(trip.manage(forced(&change)).1, 0);
        assert_eq!(trip.map.channels().count(), channels);
    }
}

#[test]
fn a_released_channel_is_no_loss() {
    let mut trip = trip(&["A B"]);
    trip.ok(channel("A B"));
    trip.now_ms = HOUR_MS;
    trip.ok(vehicle(rows(["P"])));
}

#[test]
fn a_seat_that_only_loses_its_restriction_is_kept() {
    let mut trip = trip(&["A B", "W/a X"]);
    let booking = trip.book(hold("W"));
    trip.ok(vehicle(rows(["A B", "W X"])));
    assert_eq!(trip.places(booking), "W");
}

#[test]
fn a_channel_loses_a_missing_seat_that_needs_an_entitlement() {
    let mut trip = trip(&["W/a"]);
    trip.ok(rules(|_, policy| policy.entitlements = Attributes::ACCESSIBLE.bits()));
    trip.ok(channel("W"));
    assert_eq!(allocations(&mut trip, &vehicle(rows(["A B"]))), [(1, 0)]);
}

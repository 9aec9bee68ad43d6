//! A berth's level and a women-only compartment survive a vehicle swap, or the plan says so.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::inventory::Dice;
use crate::layouts::rows;
use crate::venue::commands::*;

/// Swaps the vehicle under one booking. Returns its new seats, and what the plan lists as lost.
fn swapped(old: &[&str], sold: &str, new: &[&str], others: &str) -> (String, Option<Attributes>) {
    let mut trip = Trip::new(rows(old)).v8();
    let booking = trip.book(hold(sold));
    for seat in others.split_whitespace() {
        trip.book(hold(seat));
    }
    let swap = vehicle(rows(new));
    let plan = trip.preview(&swap);
    let listed = plan.moves.iter().find(|one| one.from.hold.id == booking);
    let lost = listed.map(|one| one.lost_attributes);
    trip.ok(swap);
    (trip.places(booking), lost)
}

#[test]
fn a_lower_berth_stays_one_in_a_coach_that_numbers_them_the_other_way() {
    let moved = swapped(&["b1/l b2/m b3/u"], "b1", &["b1/u b2/m b3/l"], "");
    assert_eq!(moved, ("b3".into(), Some(Attributes::NONE)));
    assert_eq!(swapped(&["b1/l b2/m b3/u"], "b2", &["b1/u b2/m b3/l"], ""), ("b2".into(), None));
}

#[test]
fn a_party_keeps_its_levels_in_one_compartment() {
    let new = ["A/m B/u X/l", "C/m D/u Y/l", "E/l F/u G/m"];
    let moved = swapped(&["b1/l b2/m b3/u", "A/m Y/l"], "b1 b2", &new, "A Y");
    assert_eq!(moved, ("E G".into(), Some(Attributes::NONE)));
}

#[test]
fn a_party_stays_in_one_compartment_rather_than_keep_its_levels() {
    let moved = swapped(&["b1/l _ b2/l"], "b1 b2", &["A/l B/u", "C/l D/u"], "");
    assert_eq!(moved, ("A B".into(), Some(Attributes::BERTH_LOWER)));
}

#[test]
fn the_plan_lists_a_level_that_the_new_coach_lacks() {
    let middle = Some(Attributes::BERTH_MIDDLE);
    assert_eq!(swapped(&["b1/l b2/m b3/u"], "b2", &["b1/l b2/u"], ""), ("b2".into(), middle));
    assert_eq!(swapped(&["b1/l b2/m b3/u"], "b2", &["b1 b2 b3"], ""), ("b2".into(), middle));
}

#[test]
fn a_woman_keeps_her_compartment_and_her_level_or_is_listed() {
    let old = ["b1/wl b2/wu", "b3/l b4/u"];
    let kept = swapped(&old, "b1", &["b1/l b2/u", "b3/wu b4/wl"], "");
    assert_eq!(kept, ("b4".into(), Some(Attributes::NONE)));
    // The compartment matters more than the level.
    let higher = swapped(&old, "b1", &["b1/l b2/u", "b3/wu"], "");
    assert_eq!(higher, ("b3".into(), Some(Attributes::BERTH_LOWER)));
    let mixed = swapped(&old, "b1", &["b1/l b2/u"], "");
    assert_eq!(mixed, ("b1".into(), Some(Attributes::WOMEN_ONLY)));
}

#[test]
fn version_7_keeps_a_berth_by_its_name() {
    let mut trip = Trip::new(rows(["b1/l b2/u"]));
    trip.settings.version = ClusterVersion::V7;
    let booking = trip.book(hold("b1"));
    trip.ok(vehicle(rows(["b1/u b2/l"])));
    assert_eq!(trip.places(booking), "b1");
}

fn random_coach(dice: &mut Dice) -> LayoutSpec {
    let compartment = |row: u32| {
        let kind = if dice.one_in(3) { "w" } else { "" };
        let levels = dice.pick(&["lmu", "uml", "lu", "ul", "lmuuml"]).unwrap().chars();
        String::from_iter(levels.zip(1..).map(|(level, at)| format!("{row}-{at}/{kind}{level} ")))
    };
    rows(Vec::from_iter((1..=4).map(compartment)))
}

#[test]
fn no_swap_takes_a_level_or_a_compartment_without_listing_it() {
    let kinds = [
        Attributes::WOMEN_ONLY,
        Attributes::BERTH_LOWER,
        Attributes::BERTH_MIDDLE,
        Attributes::BERTH_UPPER,
    ];
    let counts = |trip: &Trip, booking| {
        let HoldDetails { hold, layout, .. } = trip.map.hold_details(booking).unwrap();
        let seats = hold.places.seats().iter().map(|&seat| layout.seat(seat).unwrap().attributes);
        kinds.map(|kind| seats.clone().filter(|it| it.contains(kind)).count())
    };
    let (mut kept, mut listed) = (0, 0);
    for seed in 0..200 {
        let dice = &mut Dice::new(seed);
        let coach = random_coach(dice);
        let names = Vec::from_iter(coach.seats.iter().map(|seat| seat.name.to_string()));
        let mut trip = Trip::new(coach).v8();
        let parties = names.chunks(1 + dice.below(3) as usize).filter(|_| dice.one_in(2));
        let bookings = Vec::from_iter(parties.map(|seats| trip.book(hold(&seats.join(" ")))));
        let before = Vec::from_iter(bookings.iter().map(|&booking| counts(&trip, booking)));
        let swap = displacing(&vehicle(random_coach(dice)));
        let plan = trip.preview(&swap);
        let moves =
            plan.moves.iter().map(|it| (it.from.hold.id, it.to.is_ok(), it.lost_attributes));
        let moves = Vec::from_iter(moves);
        trip.ok(swap);
        for (booking, before) in bookings.into_iter().zip(before) {
            let entry = moves.iter().find(|(id, ..)| *id == booking);
            if let Some((_, false, _)) = entry {
                continue;
            }
            let lost = entry.map_or(Attributes::NONE, |entry| entry.2);
            for ((kind, before), after) in kinds.into_iter().zip(before).zip(counts(&trip, booking))
            {
                assert_eq!(after < before, lost.contains(kind), "seed {seed}: {kind:?}");
            }
            kept += usize::from(entry.is_some() && lost.is_empty());
            listed += usize::from(!lost.is_empty());
        }
    }
    assert!(kept > 50 && listed > 50, "{kept} moved without a loss, and {listed} with one");
}

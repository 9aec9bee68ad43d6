//! An enquiry and a best-available hold use one rule, also for restricted seats and compartments.

use std::collections::BTreeSet;

use proto::ids::{Timestamp, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::inventory::Dice;
use crate::layouts::rows;
use crate::venue::commands::*;

const WHEELCHAIR: Attributes =
    Attributes::from_bits(Attributes::ACCESSIBLE.bits() | Attributes::COMPANION.bits());

fn entitled_to(kinds: Attributes) -> HoldOptions {
    let mut options = HoldOptions::default();
    options.entitlements = kinds.bits();
    options
}

/// The first zone's answer, which a passive trip must give too.
fn enquire(trip: &mut Trip, seller: &HoldOptions, party_size: u32) -> ZonePlaces {
    trip.map.configure(trip.settings);
    let seller = Some(seller.clone().into());
    let enquiry = Enquiry { seller, party_size, ..Enquiry::default() };
    let answer = trip.map.enquire(Timestamp::default(), &enquiry).unwrap();
    let summary = Summary::of(&trip.map);
    assert_eq!(summary.enquire(Timestamp::default(), &enquiry).as_ref(), Ok(&answer));
    answer.zones[0]
}

fn party(seller: &HoldOptions, quantity: u32, adjacent: Adjacent) -> CommandBody {
    let CommandBody::HoldBest(any) = best(quantity, Attributes::NONE) else { unreachable!() };
    let zone = Some(ZoneRef::Number(ZoneNo::new(0)));
    let body = CommandBody::HoldBest(HoldBest { buyer: buyer("new"), zone, adjacent, ..any });
    if *seller == HoldOptions::default() { body } else { with(body, |it| it.clone_from(seller)) }
}

#[test]
fn restricted_seats_count_only_for_a_party_that_is_entitled_to_them() {
    let mut trip = Trip::new(rows(["A B W/a X/c"])).v8();
    trip.ok(hold("A B"));
    let anybody = HoldOptions::default();
    let places = enquire(&mut trip, &anybody, 1);
    assert_eq!((places.available, places.free, places.together), (0, 2, Some(false)));
    trip.refuses(party(&anybody, 1, Adjacent::Preferred), "INSUFFICIENT_STOCK");

    let entitled = entitled_to(WHEELCHAIR);
    let places = enquire(&mut trip, &entitled, 2);
    assert_eq!((places.available, places.together), (2, Some(true)));
    assert_eq!(trip.granted(party(&entitled, 2, Adjacent::Required)), "W X");
}

#[test]
fn an_entitled_party_takes_restricted_seats_last() {
    let mut trip = Trip::new(rows(["W/w X/w", "A B"])).v8();
    let women = entitled_to(Attributes::WOMEN_ONLY);
    assert_eq!(trip.granted(party(&women, 2, Adjacent::Preferred)), "A B");
    assert_eq!(trip.granted(party(&women, 2, Adjacent::Preferred)), "W X");
}

#[test]
fn a_party_in_one_compartment_is_together() {
    let mut trip = Trip::new(rows([
        "1L/l 1M/m 1U/u _ 2U/u 2M/m 2L/l",
        "3L/l 3M/m 3U/u _ 4U/u 4M/m 4L/l",
        "A B C _ D E F",
    ]))
    .v8();
    let anybody = HoldOptions::default();
    trip.ok(hold("3M"));
    assert_eq!(enquire(&mut trip, &anybody, 4).together, Some(true));
    assert_eq!(enquire(&mut trip, &anybody, 7).together, Some(false));
    // The fuller compartment fits, which leaves the empty one to a party of six.
    assert_eq!(trip.granted(party(&anybody, 4, Adjacent::Required)), "3L 3U 4U 4M");
    assert_eq!(trip.granted(party(&anybody, 6, Adjacent::Required)), "1L 1M 1U 2U 2M 2L");
    // An aisle still divides a row of seats.
    assert_eq!(enquire(&mut trip, &anybody, 4).together, Some(false));
    trip.refuses(party(&anybody, 4, Adjacent::Required), "NOT_ADJACENT");
}

#[test]
fn a_waiting_party_is_offered_a_compartment_and_the_seats_of_its_entitlement() {
    let mut trip = Trip::new(rows(["1L/wl 1U/wu _ 2U/wu 2L/wl"])).v8();
    let first = trip.ok(hold("1L 1U"));
    trip.ok(join(1, |join| {
        join.request.quantity = 3;
        join.request.adjacent = Adjacent::Required;
        join.options.entitlements = Attributes::WOMEN_ONLY.bits();
    }));
    assert_eq!(trip.map.waitlist().len(), 1);
    trip.ok(release(first));
    assert_eq!(trip.places(entry_id(1)), "1L 1U 2U");
}

#[test]
fn version_7_still_keeps_restricted_seats_and_compartments_from_a_party() {
    let mut trip = Trip::new(rows(["1L/l 1U/u _ 2U/u 2L/l", "W/a"]));
    trip.settings.version = ClusterVersion::V7;
    let entitled = entitled_to(WHEELCHAIR);
    let places = enquire(&mut trip, &entitled, 3);
    assert_eq!((places.available, places.together), (4, Some(false)));
    trip.refuses(party(&entitled, 3, Adjacent::Required), "NOT_ADJACENT");
    trip.refuses(party(&entitled, 5, Adjacent::Preferred), "INSUFFICIENT_STOCK");
}

/// Up to four rows with restricted seats, berths, aisles and units, under random rules.
fn random_trip(dice: &mut Dice) -> (Trip, Vec<String>) {
    let (mut lines, mut units, mut names) = (Vec::new(), Vec::new(), Vec::new());
    for row in 1..=1 + dice.below(4) {
        let level = dice.pick(&["", "", "l"]).unwrap();
        let unit = if dice.one_in(2) { row } else { 0 };
        let is_plain = dice.one_in(3);
        let mut line = String::new();
        for place in 0..2 + dice.below(5) {
            let kind = dice.pick(&["", "", "", "a", "c", "c", "w", "ac", "aw"]).unwrap();
            let kind = if is_plain { "" } else { kind };
            let aisle = if dice.one_in(4) { " _" } else { "" };
            line += &format!("{row}-{place}/{kind}{level}{aisle} ");
            names.push(format!("{row}-{place}"));
            units.push(unit);
        }
        lines.push(line);
    }
    let mut trip = Trip::new(rows(&lines)).v8();
    trip.ok(vehicle_with_units(rows(&lines), units));
    for name in &names {
        trip.ok(match dice.below(9) {
            0 => hold(name),
            1 => hold_on(name, 1, 2),
            2 => block(name),
            _ => continue,
        });
    }
    if dice.one_in(3) {
        // The limit need not be a sum of units.
        trip.ok(class("saver", 1 + dice.below(12), |_| {}));
    }
    if dice.one_in(4) {
        let seats = Vec::from_iter(names.iter().filter(|_| dice.one_in(2)).map(String::as_str));
        // It is refused if a block has one of them.
        let _ = trip.run(channel(&seats.join(" ")));
    }
    let demanded = random_kinds(dice);
    let [whole_units, no_single_gaps, companion_rule] = [2, 3, 2].map(|odds| dice.one_in(odds));
    trip.ok(rules(|_, policy| {
        policy.entitlements = demanded.bits();
        policy.whole_units = whole_units;
        policy.no_single_gaps = no_single_gaps;
        policy.companion_needs_accessible = companion_rule;
    }));
    (trip, lines)
}

fn random_kinds(dice: &mut Dice) -> Attributes {
    let kinds = [Attributes::ACCESSIBLE, Attributes::COMPANION, Attributes::WOMEN_ONLY];
    kinds.into_iter().filter(|_| dice.below(3) > 0).fold(Attributes::NONE, |all, it| all | it)
}

fn is_granted(trip: &Trip, body: CommandBody) -> bool {
    trip.map.dry_run(&Command { id: id(u64::MAX).into(), body }).is_ok()
}

#[test]
fn a_count_is_the_largest_hold_that_the_same_party_gets() {
    let mut reached = BTreeSet::new();
    for seed in 0..1_500 {
        let dice = &mut Dice::new(seed);
        let (mut trip, layout) = random_trip(dice);
        let mut seller = entitled_to(random_kinds(dice));
        seller.cheapest_class = !trip.map.fare_classes(trip.map.clock(), legs(0, 2)).is_empty();
        if trip.map.channels().next().is_some() && dice.one_in(2) {
            seller.channel = "agent".into();
        }
        let ZonePlaces { available, free, .. } = enquire(&mut trip, &seller, 0);
        let policy = trip.map.policy();
        let case = format!("seed {seed}: {available} of {layout:?} for {seller:?}, {policy:?}");
        for quantity in 1..=free + 1 {
            let granted = is_granted(&trip, party(&seller, quantity, Adjacent::Preferred));
            // Whole units need not add up to a smaller party.
            if quantity >= available || !policy.whole_units {
                assert_eq!(granted, quantity <= available, "a hold of {quantity} in {case}");
            }
            let together = enquire(&mut trip, &seller, quantity).together.unwrap();
            let granted = is_granted(&trip, party(&seller, quantity, Adjacent::Required));
            assert_eq!(together, granted, "{quantity} together in {case}");
        }
        let without = enquire(&mut trip, &HoldOptions::default(), 0).available;
        let situations = [
            ("an entitlement adds places", available > without),
            ("with the companion rule", available > without && policy.companion_needs_accessible),
            ("with whole units", available > without && policy.whole_units),
            ("free places do not count", available < free && !seller.cheapest_class),
            ("a class limits units", available > 0 && seller.cheapest_class && policy.whole_units),
            ("in a channel", available > 0 && !seller.channel.is_empty()),
        ];
        reached.extend(situations.into_iter().filter(|it| it.1).map(|it| it.0));
    }
    assert_eq!(reached.len(), 6, "{reached:?}");
}

//! The selection rules in swaps, and in updates from clients that do not know them.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

fn row(seats: &str, version: ClusterVersion) -> Trip {
    let mut trip = Trip::new(rows([seats]));
    trip.settings.version = version;
    trip.ok(selection_rules());
    trip
}

/// The message and the alternatives of a refusal.
fn hint(trip: &mut Trip, swap: CommandBody) -> (String, String) {
    let Err(Refusal::Rejected(rejection)) = trip.run(swap) else { panic!("not refused") };
    (rejection.message.clone(), rejection.alternatives.join(" "))
}

#[test]
fn a_swap_is_judged_by_the_seats_of_the_whole_party() {
    let mut trip = row("A B C D E F", ClusterVersion::V5);
    let party = trip.ok(hold("A B C"));
    let message = "the choice would leave seat A on its own; the party can move to D through F";
    assert_eq!(hint(&mut trip, swap(party, "A", "D")), (message.into(), String::new()));
    trip.ok(swap(party, "A B C", "D E F"));

    let mut before = row("A B C D E F", ClusterVersion::V4);
    let party = before.ok(hold("A B C"));
    before.ok(swap(party, "A", "D"));
}

#[test]
fn the_hint_of_a_swap_keeps_the_party_together() {
    let mut trip = row("A B C D E F", ClusterVersion::V5);
    let pair = trip.ok(hold("C D"));
    let (message, alternatives) = hint(&mut trip, swap(pair, "D", "B"));
    assert!(message.ends_with("A through B") && alternatives.is_empty(), "{message}");
    let by_staff = with(swap(pair, "D", "B"), |options| options.override_rules = true);
    trip.ok(by_staff);
    assert_eq!(trip.places(pair), "B C");

    let mut trip = row("A B C D E F G H", ClusterVersion::V5);
    let pair = trip.ok(hold("C D"));
    assert_eq!(hint(&mut trip, swap(pair, "C", "G")).1, "E");
}

#[test]
fn rules_that_a_client_may_not_know_keep_their_value() {
    let limit = |max| rules(|rules, _| rules.max_seats_per_hold = max);
    let of_older_client = |max| edited(&limit(max), |it| it.may_omit_selection_rules = true);
    let state = |trip: &Trip| {
        let TripPolicy { whole_units, no_single_gaps, .. } = trip.map.policy();
        (trip.map.trip().rules.max_seats_per_hold, whole_units, no_single_gaps)
    };
    let mut trip = row("A B", ClusterVersion::V5);
    let first = trip.command(of_older_client(4));
    let outcome = trip.send(&first);
    // The retry comes from an upgraded client.
    assert_eq!(trip.send(&Command { id: first.id, body: limit(4) }), outcome);
    assert_eq!(state(&trip), (4, true, true));
    trip.ok(of_older_client(4));
    assert_eq!(state(&trip), (4, true, true), "unchanged rules were written back");
    trip.ok(limit(4));
    assert_eq!(state(&trip), (4, false, false));

    trip.ok(selection_rules());
    trip.ok(limit(5));
    assert_eq!(state(&trip), (5, false, false));
}

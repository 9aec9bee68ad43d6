//! The waitlist of a closed cluster. The trip restarts from its snapshot after every command, so
//! these cases also show that the pause is stored.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::load::load;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

/// Ann holds both seats for a second, and three parties wait. Then the cluster is closed.
fn closed() -> (Trip, HoldId) {
    let mut trip = Trip::new(rows(["A B"]));
    trip.settings.version = gate::CLOSED_CLUSTER;
    let held = trip.ok(hold_for("ann", "A B", Span::Whole, 1_000));
    for number in 1..=3 {
        trip.ok(join(number, |_| ()));
    }
    trip.settings.is_closed = true;
    (trip, held)
}

fn waiting(trip: &Trip) -> Vec<HoldId> {
    trip.map.waitlist().iter().map(|entry| entry.join.hold).collect()
}

#[test]
fn a_release_leads_to_no_offer() {
    let (mut trip, held) = closed();
    trip.ok(release(held));
    assert_eq!(trip.changes, [ChangeKind::Released]);
    assert_eq!(waiting(&trip), [1, 2, 3].map(entry_id));
}

#[test]
fn an_expiry_leads_to_no_offer() {
    let (mut trip, _) = closed();
    trip.now_ms = 2_000;
    trip.ok(CommandBody::Expire);
    assert_eq!(trip.changes, [ChangeKind::Expired]);
    assert_eq!(waiting(&trip), [1, 2, 3].map(entry_id));
}

#[test]
fn a_party_that_joins_waits_although_a_seat_is_free() {
    let mut trip = Trip::new(rows(["A"]));
    trip.settings.version = gate::CLOSED_CLUSTER;
    trip.settings.is_closed = true;
    trip.ok(join(1, |_| ()));
    assert_eq!(waiting(&trip), [entry_id(1)]);

    trip.settings.is_closed = false;
    trip.ok(CommandBody::Expire);
    assert_eq!(trip.places(entry_id(1)), "A");
}

#[test]
fn the_first_command_after_reopening_offers_in_order_before_it_runs() {
    let (mut trip, held) = closed();
    trip.ok(release(held));
    trip.settings.is_closed = false;
    trip.refuses(hold("A"), "SEAT_TAKEN");
    assert_eq!([1, 2].map(|number| trip.get(entry_id(number)).state), [HoldState::Held; 2]);
    assert_eq!(waiting(&trip), [entry_id(3)]);
}

#[test]
fn a_loaded_seat_is_not_offered() {
    let (mut trip, held) = closed();
    trip.ok(release(held));
    trip.ok(load("A"));
    trip.settings.is_closed = false;
    trip.ok(CommandBody::Expire);
    assert_eq!(trip.places(entry_id(1)), "B");
    assert_eq!(waiting(&trip), [2, 3].map(entry_id));
}

#[test]
fn a_paused_waitlist_wakes_until_the_cluster_has_been_reopened() {
    let (mut trip, held) = closed();
    trip.ok(release(held));
    for is_closed in [true, true, false] {
        assert_eq!(waiting(&trip).len(), 3);
        let wake_at = trip.map.next_deadline().unwrap();
        assert!(wake_at > Timestamp::from_unix_ms(trip.now_ms));
        trip.now_ms = wake_at.as_unix_ms();
        trip.settings.is_closed = is_closed;
        trip.ok(CommandBody::Expire);
    }
    assert_eq!(waiting(&trip), [entry_id(3)]);
}

//! Rides that are off sale for a stated reason. The trip has the stops A, B and C.

use std::sync::Arc;

use proto::ids::Timestamp;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

fn coach() -> Trip {
    Trip::new(rows(["1A 1B 1C 1D"])).v8()
}

fn suspension(owner: &str, stops: &[u32]) -> Suspension {
    Suspension { owner: owner.into(), reason: format!("{owner} has doubts"), stops: stops.into() }
}

fn suspend(owner: &str, stops: &[u32]) -> CommandBody {
    update(|update| update.suspend = vec![suspension(owner, stops)])
}

fn resume(owner: &str) -> CommandBody {
    update(|update| update.resume = vec![owner.into()])
}

/// What an active and a passive trip both answer.
fn enquire(trip: &mut Trip, from: u16, to: u16) -> (SaleStatus, u32) {
    trip.map.configure(trip.settings);
    let enquiry = Enquiry { legs: Span::Legs(legs(from, to)), ..Enquiry::default() };
    let answer = trip.map.enquire(Timestamp::default(), &enquiry).unwrap();
    assert_eq!(Summary::of(&trip.map).enquire(Timestamp::default(), &enquiry), Ok(answer.clone()));
    (answer.sale, answer.zones[0].available)
}

#[test]
fn a_suspended_trip_refuses_with_the_reason_until_every_owner_has_resumed() {
    let mut trip = coach();
    let earlier = trip.ok(hold("1A"));
    trip.ok(suspend("import", &[]));
    trip.ok(suspend("staff", &[]));
    let refusal = trip.run(hold("1B")).unwrap_err();
    assert_eq!(refusal.code(), "TRIP_FROZEN");
    assert_eq!(refusal.to_string(), "the ride is off sale: import has doubts");
    trip.refuses(best(1, Attributes::NONE), "TRIP_FROZEN");
    trip.refuses(with(hold("1B"), |options| options.after_close = true), "TRIP_FROZEN");
    assert_eq!(enquire(&mut trip, 0, 2), (SaleStatus::Frozen, 0));
    trip.ok(confirm(earlier));

    trip.ok(CommandBody::Thaw);
    trip.ok(resume("import"));
    trip.refuses(hold("1B"), "TRIP_FROZEN");
    trip.ok(resume("staff"));
    assert_eq!(enquire(&mut trip, 0, 2), (SaleStatus::Open, 3));
    trip.ok(hold("1B"));
}

#[test]
fn a_suspended_stop_closes_only_the_rides_from_and_to_it() {
    let mut trip = coach();
    trip.ok(suspend("import", &[1]));
    trip.refuses(hold_on("1A", 0, 1), "TRIP_FROZEN");
    trip.refuses(hold_on("1A", 1, 2), "TRIP_FROZEN");
    assert_eq!(enquire(&mut trip, 0, 1), (SaleStatus::Frozen, 0));
    assert_eq!(enquire(&mut trip, 0, 2), (SaleStatus::Open, 4));
    trip.ok(hold("1A"));
}

#[test]
fn a_suspension_follows_its_stop_and_ends_with_it() {
    let mut trip = coach();
    trip.ok(suspend("import", &[1]));
    trip.ok(suspend("staff", &[]));
    trip.ok(update(|update| update.stops = Some(stops("ZABC"))));
    let both = [suspension("import", &[2]), suspension("staff", &[])];
    assert_eq!(trip.map.trip_details().suspensions, both);
    trip.ok(update(|update| update.stops = Some(stops("ZAC"))));
    assert_eq!(trip.map.trip_details().suspensions, both[1..]);
}

#[test]
fn a_trip_opens_suspended_and_a_late_retry_does_not_suspend_it_again() {
    let mut trip = coach();
    let mut details = TripDetails::default();
    details.suspensions = vec![suspension("import", &[])];
    let open = Manage::open(Arc::clone(trip.map.trip()), TripPolicy::default(), details);
    let open = trip.command(open.into());
    trip.map = SeatMap::open_by(Timestamp::default(), trip.map.position(), &open).unwrap();
    trip.refuses(hold("1A"), "TRIP_FROZEN");
    let again = trip.command(suspend("import", &[]));
    trip.send(&again).unwrap();
    trip.ok(resume("import"));
    trip.send(&open).unwrap();
    trip.send(&again).unwrap();
    trip.ok(hold("1A"));
}

#[test]
fn an_expired_hold_does_not_reacquire_a_suspended_ride() {
    let mut trip = coach();
    let expired = trip.ok(hold_for("ann", "1A", Span::Whole, 1_000));
    trip.now_ms = 2_000;
    trip.ok(suspend("import", &[]));
    trip.refuses(reacquire(expired), "HOLD_LOST");
}

#[test]
fn a_waiting_party_keeps_its_turn_and_gets_its_offer_after_the_suspension() {
    let mut trip = coach();
    let all = trip.ok(hold("1A 1B 1C 1D"));
    trip.ok(join(1, |_| {}));
    trip.ok(suspend("import", &[]));
    trip.ok(release(all));
    assert_eq!(trip.map.waitlist().len(), 1);
    trip.ok(resume("import"));
    assert_eq!(trip.get(entry_id(1)).state, HoldState::Held);
}

#[test]
fn a_suspension_names_stops_of_the_trip_and_has_few_owners() {
    let mut trip = coach();
    trip.refuses(suspend("import", &[3]), "INVALID_ARGUMENT");
    for owner in 0..8 {
        trip.ok(suspend(&owner.to_string(), &[0]));
    }
    trip.refuses(suspend("ninth", &[]), "INVALID_ARGUMENT");
    trip.ok(suspend("7", &[]));
}

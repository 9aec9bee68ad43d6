//! Commands that act only on the state that their caller has seen.

use seatgrid_actors::seat_map::*;

use super::stops::route;
use super::trip::{Trip, WINDOW_MS};
use crate::venue::commands::*;

pub(crate) fn as_planned(trip: &mut Trip, change: &CommandBody) -> CommandBody {
    let id = trip.preview(change).plan_id.unwrap();
    edited(change, |update| {
        update.if_plan = Some(id);
        update.force = true;
    })
}

pub(crate) fn fenced(cancel: CommandBody, hold: &HoldView) -> CommandBody {
    let mut conditions = Conditions::default();
    conditions.fence = Some(hold.fence.get());
    cancel.with_conditions(conditions).unwrap()
}

pub(crate) fn cancel_as_seen(trip: &Trip) -> CommandBody {
    let mut guard = TripGuard::default();
    guard.version = Some(trip.map.version());
    guard.incarnation = Some(trip.map.opened_at().packed());
    Manage::CancelTripIf(guard).into()
}

#[test]
fn a_plan_ends_and_retimes_only_what_it_listed() {
    for (change, ended) in [(route("A@1 B@2"), 2), (route("A@1 B@2 C@4"), 0)] {
        let mut trip = Trip::coach().v4();
        trip.book(hold("1A"));
        let outdated = as_planned(&mut trip, &change);
        trip.book(hold("1B"));
        trip.refuses(outdated, "VERSION_MISMATCH");
        let plan = as_planned(&mut trip, &change);
        trip.refuses(edited(&plan, |other| other.title = Some("U".into())), "VERSION_MISMATCH");
        trip.book(hold_on("1C", 0, 1));
        assert_eq!(trip.manage(plan), (0, ended));
    }
}

#[test]
fn a_plan_that_ends_a_hold_does_not_end_its_payment_or_booking() {
    let mut trip = Trip::coach().v4();
    let held = trip.ok(hold("1A"));
    for step in [pay(held, 0), confirm(held)] {
        let plan = as_planned(&mut trip, &route("A@1 B@2"));
        trip.ok(step);
        trip.refuses(plan, "VERSION_MISMATCH");
    }
}

#[test]
fn a_guarded_cancellation_spares_a_changed_or_reopened_trip() {
    let mut trip = Trip::coach().v4();
    let cancel = cancel_as_seen(&trip);
    trip.book(hold("1A"));
    trip.refuses(cancel.clone(), "VERSION_MISMATCH");
    assert_eq!(trip.manage(cancel_as_seen(&trip)), (0, 1));
    trip.reopen(false);
    trip.refuses(cancel, "VERSION_MISMATCH");
}

#[test]
fn a_former_owner_cannot_cancel_with_its_fence() {
    let mut trip = Trip::coach().v4();
    let booking = trip.book(hold("1A 1B"));
    let stale = without_id(fenced(cancel(booking, "1A"), &trip.get(booking)));
    trip.ok(transfer(booking, "bob"));
    assert_eq!(trip.send(&stale).unwrap_err().code(), "HOLD_FENCED");
    let current = without_id(fenced(cancel(booking, "1A"), &trip.get(booking)));
    for replayed in [false, true] {
        assert_eq!(trip.send(&current), Ok(Reply::Cancelled { hold: booking, left: 1 }));
        assert_eq!(trip.status.replayed, replayed);
    }
}

#[test]
fn a_reopened_trip_refuses_retries_for_the_deleted_one() {
    for (archive, last) in [(false, Manage::CancelTrip.into()), (true, CommandBody::CloseSales)] {
        let mut trip = Trip::coach().v4();
        let commands = [hold("1A"), block("1B"), capacity(1), last].map(|body| trip.command(body));
        let booking = commands[0].id.into();
        trip.send(&commands[0]).unwrap();
        trip.ok(confirm(booking));
        commands[1..].iter().for_each(|command| drop(trip.send(command).unwrap()));
        for _ in 0..2 {
            trip.reopen(archive);
            let new = trip.book(hold("1C"));
            for command in &commands {
                assert_eq!(trip.send(command), Err(Refusal::IdReused));
            }
            trip.refuses(reacquire(booking), "UNKNOWN_HOLD");
            assert_eq!(trip.get(new).state, HoldState::Sold);
        }
        trip.now_ms = WINDOW_MS;
        trip.send(&commands[0]).unwrap();
    }
}

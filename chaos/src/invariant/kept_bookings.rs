//! A booking outlives its seat. It ends or shrinks only by its own cancel, or by a command whose
//! consent names that: a forced update, the cancellation or removal of its trip, or a restore.
//! The confirm of an exchange takes exactly the places that its request has named.
//! A payment in progress survives every other update too.
//!
//! A forced update spares the displaced bookings that had no place to lose, unless it changes
//! the stops or the progress of the trip, and so can take their ride.

use std::collections::BTreeMap;

use actors::ids::{HoldId, Timestamp, TripId};
use actors::seat_map::{BundleAction, CommandBody, HoldState, Manage};

use super::bookings::{Booking, live_bookings};
use super::{Event, Invariant, Observation, Replaced, Subject};
use crate::trips::{is_managed, is_priced};

#[derive(Default)]
pub(super) struct KeptBookings {
    /// The holds and bookings of each trip after its last command.
    trips: BTreeMap<TripId, BTreeMap<HoldId, Booking>>,
    /// The old side of each exchange.
    exchanges: BTreeMap<HoldId, Vec<Replaced>>,
}

impl Invariant for KeptBookings {
    fn name(&self) -> &'static str {
        "kept_bookings"
    }

    fn demands(&self) -> &'static str {
        "no booking ends or shrinks without a cancel or force"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        if let Observation::ExchangeRequested { bundle, replaces, .. } = *observation {
            self.exchanges.insert(bundle, replaces.to_vec());
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = *event else {
            return Ok(());
        };
        // Other trips are never updated, and `acked_confirms` covers them at less cost.
        if !is_managed(trip) && !is_priced(trip) {
            return Ok(());
        }
        let before = self.trips.insert(trip.clone(), live_bookings(map)).unwrap_or_default();
        let after = &self.trips[trip];
        let has_run = outcome.is_ok() && !map.was_replayed();
        let replaced = match command.body.manage() {
            Some(Manage::Bundle(step)) if step.action == BundleAction::Confirm => {
                self.exchanges.get(&step.bundle).map_or(&[][..], Vec::as_slice)
            }
            _ => &[],
        };
        for (id, was) in before.iter().filter(|(_, was)| is_protected(was, map.clock())) {
            let left = after.get(id).map_or(0, Booking::quantity);
            let is_exchanged = replaced.iter().any(|old| {
                let ended = old.places.unwrap_or(was.quantity());
                old.trip == *trip && old.hold == *id && left + ended == was.quantity()
            });
            let is_allowed = has_run && (is_exchanged || may_reduce(&command.body, *id, was, left));
            if left != was.quantity() && !is_allowed {
                return Err(format!(
                    "trip {trip} at {position}: booking {id} of {} has {left} left after {:?}",
                    was.quantity(),
                    command.body
                ));
            }
        }
        Ok(())
    }
}

/// Whether the command may leave the booking with a party of `left`.
fn may_reduce(body: &CommandBody, id: HoldId, was: &Booking, left: u32) -> bool {
    match (body.base(), body.manage()) {
        _ if left > was.quantity() => false,
        (CommandBody::Cancel(cancel), _) => cancel.hold == id,
        _ if left > 0 => false,
        (CommandBody::Release(release), _) => release.hold == id,
        (_, Some(Manage::Bundle(step))) => step.bundle == id,
        (_, Some(Manage::LeaveWaitlist(offer))) => *offer == id,
        (_, Some(Manage::Update(update))) => {
            let is_waiting =
                was.seated.is_empty() && was.ride.as_ref().is_some_and(|it| it.is_displaced);
            let keeps_rides = update.stops.is_none()
                && update.stop_patches.is_empty()
                && update.departed_stops.is_none();
            let is_spared = is_waiting && keeps_rides;
            update.force && !update.displace && !is_spared
        }
        (_, Some(Manage::CancelTripWith(cancellation))) => !cancellation.displace,
        (_, Some(manage)) => matches!(
            manage,
            Manage::CancelTrip
                | Manage::CancelTripIf(_)
                | Manage::CancelNotDeparted(_)
                | Manage::Delete { .. }
                | Manage::ArchiveIfDue
                | Manage::Restore(_)
        ),
        _ => false,
    }
}

/// Whether it is a booking, or a payment whose time cannot have run out.
fn is_protected(booking: &Booking, now: Timestamp) -> bool {
    match booking.state() {
        HoldState::Sold => true,
        HoldState::Paying => now < booking.records[0].expires_at,
        _ => false,
    }
}

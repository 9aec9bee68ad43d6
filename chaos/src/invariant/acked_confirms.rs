//! Durability: at the end, every replica has every acknowledged booking that was not cancelled.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, TripId};
use actors::request::Answer;
use actors::seat_map::{HoldState, Reply};

use super::bookings::booking_of;
use super::{Event, Invariant, Observation, Subject, replaced_by};

#[derive(Default)]
pub(super) struct AckedConfirms {
    acked: BTreeMap<TripId, BTreeSet<HoldId>>,
    cancelled: BTreeSet<HoldId>,
    /// Bookings in the log, acknowledged or not.
    booked: BTreeMap<TripId, BTreeSet<HoldId>>,
}

impl Invariant for AckedConfirms {
    fn name(&self) -> &'static str {
        "acked_confirms"
    }

    fn demands(&self) -> &'static str {
        "every replica has every acknowledged booking at the end, unless it was cancelled"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        // `exchange_sides` checks that the exchange was asked for, and has booked its new places.
        if let Observation::Emitted { change, .. } = observation
            && replaced_by(change).is_some()
        {
            self.cancelled.extend(booking_of(change));
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Answered(answered) => {
                if let Answer::Decided { outcome: Ok(Reply::Confirmed { hold, .. }), .. } =
                    answered.answer
                {
                    self.acked.entry(answered.trip.clone()).or_default().insert(*hold);
                }
            }
            Event::Decided { outcome: Ok(Reply::Cancelled { hold, .. }), .. } => {
                self.cancelled.insert(*hold);
            }
            Event::Decided { trip, outcome: Ok(Reply::Confirmed { hold, .. }), .. } => {
                self.booked.entry((*trip).clone()).or_default().insert(*hold);
            }
            Event::Decided { trip, outcome: Ok(Reply::Managed(receipt)), map, .. }
                if receipt.ended > 0 =>
            {
                let state = |hold| map.view().hold(hold).map(|view| view.state);
                let booked = self.booked.get(*trip).into_iter().flatten();
                self.cancelled
                    .extend(booked.filter(|&&hold| state(hold) == Some(HoldState::Cancelled)));
            }
            Event::AtRest { node, trip, map, .. } => {
                for hold in self.acked.get(*trip).into_iter().flatten() {
                    let state = map.view().hold(*hold).map(|view| view.state);
                    if state != Some(HoldState::Sold) && !self.cancelled.contains(hold) {
                        let trip = trip.as_str();
                        return Err(format!(
                            "node {node}, trip {trip}: booking {hold} is {state:?}"
                        ));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}

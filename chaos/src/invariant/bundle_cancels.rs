//! Once a coordinator has cancelled one part of a bundle, no other part stays booked.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, TripId};
use actors::seat_map::{ChangeKind, Reply};

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct BundleCancels {
    booked_on: BTreeMap<HoldId, BTreeSet<TripId>>,
    cancelled: BTreeSet<HoldId>,
}

impl Invariant for BundleCancels {
    fn name(&self) -> &'static str {
        "bundle_cancels"
    }

    fn demands(&self) -> &'static str {
        "no bundle ends partly cancelled"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn unit(&self) -> &'static str {
        Observation::BUNDLES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::Emitted { trip, change } if change.options.bundle.is_some() => {
                let Some(id) = change.change.hold else { return Ok(()) };
                let trips = self.booked_on.entry(id).or_default();
                match change.change.kind {
                    ChangeKind::Confirmed | ChangeKind::Reacquired => {
                        _ = trips.insert(trip.clone())
                    }
                    ChangeKind::Cancelled | ChangeKind::Archived => _ = trips.remove(trip),
                    _ => {}
                }
            }
            Observation::Settled => {
                for id in &self.cancelled {
                    if let Some(trip) = self.booked_on.get(id).and_then(BTreeSet::first) {
                        return Err(format!("trip {trip}: cancelled bundle {id} is still booked"));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        // The workload gives single dates back without a fence.
        if let Event::Decided { command, outcome: Ok(Reply::Cancelled { hold, .. }), .. } = event
            && command.body.conditions().fence.is_some()
        {
            self.cancelled.insert(*hold);
        }
        Ok(())
    }
}

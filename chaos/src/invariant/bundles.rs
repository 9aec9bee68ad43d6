//! The trips that each bundle was requested on, and those whose changes show it as confirmed.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, TripId};
use actors::seat_map::ChangeKind;

use super::Observation;

#[derive(Default)]
pub(super) struct Bundles(pub(super) BTreeMap<HoldId, Bundle>);

#[derive(Debug, Default)]
pub(super) struct Bundle {
    pub(super) trips: BTreeSet<TripId>,
    /// Includes the parts that were cancelled later, but not the dates that were added.
    pub(super) confirmed_on: BTreeSet<TripId>,
}

impl Bundles {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::BundleRequested { bundle, trips } => {
                self.0.entry(bundle).or_default().trips.extend(trips.iter().cloned());
            }
            Observation::Emitted { trip, change } => {
                if matches!(change.change.kind, ChangeKind::Confirmed | ChangeKind::Reacquired)
                    && let Some(bundle) = change.change.hold.and_then(|id| self.0.get_mut(&id))
                    && bundle.trips.contains(trip)
                {
                    bundle.confirmed_on.insert(trip.clone());
                }
            }
            _ => {}
        }
    }
}

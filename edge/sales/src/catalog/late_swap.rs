//! A change of layout that the shop learns of only after the trip has left further stops.
//!
//! Passengers have travelled those legs in the new layout, so a downgrade counts for them too.

use base::error::Result;
use base::time::Time;
use client_sdk::TripView;
use client_sdk::ids::Timestamp;
use serde::{Deserialize, Serialize};

use super::shows::{Show, Terms};
use crate::app::App;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct LateSwap {
    /// The [`Show::vehicle`] before it.
    pub(crate) former_vehicle: Option<u64>,
    /// The trip had the new layout by this time.
    pub(crate) done_by: Time,
}

/// Compares the trip's layout at its past stops with that of the `new` terms, from the last stop
/// back. `None` unless the trip has left a stop since the swap.
#[base::boxed]
pub(super) async fn find(app: &App, show: &Show, new: &Terms) -> Result<Option<LateSwap>> {
    let id = &show.trip_id;
    let departures = (1..=new.leg_count()).rev().filter_map(|stop| new.left_at(stop));
    let mut found = None;
    for left_at in departures.filter(|time| time.has_passed()) {
        let at = Timestamp::from_unix_ms(Time::to_wire(Some(left_at)));
        let read = app.cluster.call(id, |client| client.trip_as_of(id, TripView::default(), at));
        let trip_then = match read.await {
            Ok(trip) => trip,
            // The feed or the trip does not reach back that far.
            Err(error) if error.status() < 500 => break,
            Err(error) => return Err(error),
        };
        if new.names_id.is_none() || new.has_other_names(trip_then.names_id) {
            break;
        }
        found = Some(LateSwap { former_vehicle: show.vehicle(), done_by: left_at });
    }
    Ok(found)
}

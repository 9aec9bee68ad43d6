//! Tells the user that a trip has not kept the geometry of its layout file.

use std::path::Path;

use client_sdk::ids::TripId;
use client_sdk::{Client, TripView};

use crate::base::output::Output;

/// Call it after giving `trip` a layout with geometry. That command has succeeded, so a failed
/// read is ignored.
pub(crate) async fn warn_if_dropped(output: Output, client: &Client, trip: &TripId, file: &Path) {
    let read = client.trip(trip, TripView::default()).await;
    if read.is_ok_and(|found| found.geometry_id == 0) {
        output.warn(&format!(
            "the positions and labels of the layout were not stored; once `seatgrid cluster \
             shards` shows cluster version 4, add them with `seatgrid trip swap-vehicle {trip} \
             --layout {}`, which moves no booking",
            file.display()
        ));
    }
}

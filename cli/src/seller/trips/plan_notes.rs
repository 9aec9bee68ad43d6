//! What a plan does that the caller may not expect, and the options that would change it.

use client_sdk::ids::TripId;
use client_sdk::{Client, pb};

use crate::base::value::{id_text, places_text};
use crate::seller::options::stops;

/// What an update does to the times and to the stops that were left.
pub(super) fn warnings(update: &pb::TripUpdate, plan: &pb::PreviewUpdateResponse) -> Vec<String> {
    let name = |index: u32| plan.stops.get(index as usize).map_or("", |stop| &stop.name);
    let mut warnings = Vec::new();
    if !update.stops.is_empty() || !update.stop_patches.is_empty() {
        warnings.extend(stops::backward_times(&plan.stops));
    }
    if let Some(last) = plan.kept_departures.checked_sub(1) {
        warnings.push(format!(
            "the trip has left {}, so the times up to there stay; if it has not, add \
             --not-departed or --last-stop-left",
            name(last)
        ));
    }
    // No ride starts at the last stop.
    let reopened = plan.reopened_stops.iter().filter(|&&stop| stop as usize + 1 < plan.stops.len());
    let reopened = Vec::from_iter(reopened.map(|&stop| name(stop))).join(", ");
    if !reopened.is_empty() {
        warnings.push(format!("warning: the trip no longer counts as having left {reopened}"));
    }
    if plan.rides_over > 0 && update.departed_stops.is_none() {
        let last = plan.progress.as_ref().and_then(pb::TripProgress::last_stop_left);
        warnings.push(format!(
            "rides up to {} count as over; if the trip has not left there, add --last-stop-left \
             or --not-departed",
            name(last.unwrap_or(0))
        ));
    }
    warnings
}

/// Names `--keep-seats` if fewer bookings would lose their seats with it.
pub(super) async fn keep_seats(
    client: &Client,
    trip: &TripId,
    update: &pb::TripUpdate,
    plan: &pb::PreviewUpdateResponse,
) -> Option<String> {
    let reseated = |plan: &pb::PreviewUpdateResponse| {
        let moves = plan.moves.iter().filter(|it| !it.same_seats);
        moves.filter(|it| it.hold.iter().any(|old| old.seats != it.new_seats)).count()
    };
    if update.layout.is_none() || update.keep_seats.is_some() || reseated(plan) == 0 {
        return None;
    }
    let keeping = pb::TripUpdate { keep_seats: Some(true), ..update.clone() };
    let other = client.preview_update(trip, &keeping).await.ok()?;
    let hint = "some of these seats still exist; --keep-seats keeps them";
    (reseated(&other) < reseated(plan)).then(|| hint.to_owned())
}

/// Asks about each block that a swap would carry over to the new vehicle.
pub(super) async fn staying_blocks(
    client: &Client,
    trip: &TripId,
    update: &pb::TripUpdate,
    plan: &pb::PreviewUpdateResponse,
) -> Vec<String> {
    let unfit = plan.moves.iter().filter(|it| !it.unfit_reason.is_empty());
    let ended = Vec::from_iter(unfit.flat_map(|it| &it.hold).map(|hold| &hold.hold_id));
    let mut blocks = blocks_of_swap(client, trip, update).await;
    blocks.retain(|it| !ended.contains(&&it.block_id) && !update.unblock.contains(&it.block_id));
    blocks.iter().map(|it| block_note(it, |id| format!("add --unblock {id}"))).collect()
}

/// Asks about each block that a swap has carried over to the new vehicle.
pub(super) async fn stayed_blocks(
    client: &Client,
    trip: &TripId,
    update: &pb::TripUpdate,
) -> Vec<String> {
    let blocks = blocks_of_swap(client, trip, update).await;
    let advice = |id| format!("run `seatgrid unblock {trip} {id}`");
    blocks.iter().map(|it| block_note(it, advice)).collect()
}

/// The trip's blocks, if the update changes its layout. A failed read costs only the notes.
async fn blocks_of_swap(
    client: &Client,
    trip: &TripId,
    update: &pb::TripUpdate,
) -> Vec<pb::BlockInfo> {
    if update.layout.is_none() {
        return Vec::new();
    }
    client.list_blocks(trip).await.unwrap_or_default()
}

fn block_note(block: &pb::BlockInfo, advice: impl Fn(String) -> String) -> String {
    let mut name = places_text(&block.seats, &block.zone, block.quantity);
    if !block.reason.is_empty() {
        name = format!("{name} ({})", block.reason);
    }
    let advice = advice(id_text(&block.block_id));
    format!("the block of {name} stays; if it belongs to the old vehicle, {advice}")
}

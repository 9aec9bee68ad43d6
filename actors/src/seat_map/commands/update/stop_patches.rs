//! Applies the patches of single stops. `delays.rs` then carries their expected times on.
//!
//! 1. A patch selects one stop, as a hold does: by id, else by station, else by name. Its index
//!    selects one of several visits, or stands alone.
//! 2. What it leaves out keeps its value, and every stop keeps its index.
//! 3. A new planned time clears the expected one, unless the patch sets that too.
//!
//! # Example
//! Birch is expected 20 minutes late. A patch of its platform leaves that delay alone. A patch of
//! its planned departure removes the expected departure, which would hide the change.

use proto::ids::Timestamp;

use crate::seat_map::commands::resolve::ride;
use crate::seat_map::model::{PatchFaultKind, Refusal, Route, Stop, StopDetails, StopPatch};
use crate::seat_map::prepare::bounds::invalid_patch;

/// The index of the stop of each patch.
pub(super) fn find_stops(route: Route<'_>, patches: &[StopPatch]) -> Result<Vec<usize>, Refusal> {
    let mut found = Vec::new();
    for (place, patch) in patches.iter().enumerate() {
        let stop = find_stop(route, patch).map_err(|kind| invalid_patch(place, kind))?;
        if found.contains(&stop) {
            return Err(invalid_patch(place, PatchFaultKind::Repeated));
        }
        found.push(stop);
    }
    Ok(found)
}

fn find_stop(route: Route<'_>, patch: &StopPatch) -> Result<usize, PatchFaultKind> {
    let index = patch.index.map(|index| index as usize);
    if patch.stop.is_empty() {
        return index.filter(|&it| it < route.stops.len()).ok_or(PatchFaultKind::UnknownStop);
    }
    let visits = ride::visits(route, &patch.stop).into_iter().map(usize::from);
    let mut selected = visits.filter(|&visit| index.is_none_or(|index| index == visit));
    match (selected.next(), selected.next()) {
        (Some(stop), None) => Ok(stop),
        (Some(_), Some(_)) => Err(PatchFaultKind::AmbiguousStop),
        (None, _) => Err(PatchFaultKind::UnknownStop),
    }
}

/// The stops with the planned times, boarding and alighting of their patches.
pub(super) fn patch_stops(old: &[Stop], patches: &[StopPatch], indexes: &[usize]) -> Box<[Stop]> {
    let time = |ms: u64| (ms > 0).then(|| Timestamp::from_unix_ms(ms));
    let mut stops: Box<[Stop]> = old.into();
    for (patch, &index) in patches.iter().zip(indexes) {
        let stop = &mut stops[index];
        stop.arrives_at = patch.arrival_ms.map_or(stop.arrives_at, time);
        stop.departs_at = patch.departure_ms.map_or(stop.departs_at, time);
        stop.boarding = patch.boarding.unwrap_or(stop.boarding);
        stop.alighting = patch.alighting.unwrap_or(stop.alighting);
    }
    stops
}

/// The details with the platforms and expected times of their patches. `new` are the patched stops.
pub(super) fn patch_details(
    old: Route<'_>,
    new: &[Stop],
    patches: &[StopPatch],
    indexes: &[usize],
) -> Vec<StopDetails> {
    let mut all = old.details.stops.clone();
    all.resize(new.len(), StopDetails::default());
    for (patch, &index) in patches.iter().zip(indexes) {
        let details = &mut all[index];
        if old.stops[index].arrives_at != new[index].arrives_at {
            details.expected_arrival_ms = 0;
        }
        if old.stops[index].departs_at != new[index].departs_at {
            details.expected_departure_ms = 0;
        }
        if let Some(time) = patch.expected_arrival_ms {
            details.expected_arrival_ms = time;
        }
        if let Some(time) = patch.expected_departure_ms {
            details.expected_departure_ms = time;
        }
        if let Some(platform) = &patch.platform {
            details.platform.clone_from(platform);
        }
    }
    all
}

//! Finds the hold that a command refers to.

use proto::ids::{HoldId, Timestamp};

use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::selection::conflicts;
use crate::seat_map::model::{BodyRef, Cause, HoldState, Record, Refusal, Winners, hold_of};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::registry::Found;

/// The slot of a hold that is not finished, confirmed or pinned.
pub(super) fn live(map: &SeatMap, at: Timestamp, hold: HoldId) -> Result<u32, Refusal> {
    let (Found { slot, record }, state) = find(map, at, hold)?;
    match state {
        HoldState::Sold => Err(Refusal::HoldConfirmed { fence: record.fence }),
        HoldState::Expired => Err(expired(map, at, &record)),
        _ => pins::check_unpinned(&record).map(|()| slot),
    }
}

/// A hold or booking that was neither released nor cancelled, and its state.
pub(crate) fn find(
    map: &SeatMap,
    at: Timestamp,
    hold: HoldId,
) -> Result<(Found<'_>, HoldState), Refusal> {
    let found = map.registry.find_hold(hold, at).ok_or(Refusal::UnknownHold)?;
    let state = found.record.state_at(at);
    match state {
        HoldState::Blocked | HoldState::Unblocked => Err(Refusal::UnknownHold),
        HoldState::Released => Err(Refusal::HoldReleased),
        HoldState::Cancelled => Err(Refusal::HoldCancelled),
        HoldState::Held | HoldState::Paying | HoldState::Sold | HoldState::Expired => {
            Ok((found, state))
        }
    }
}

/// Refuses a command whose hold or booking has changed since its caller has read it. One that has
/// ended gets the refusal that says so.
#[inline]
pub(crate) fn check_revision(
    map: &SeatMap,
    at: Timestamp,
    body: &BodyRef<'_>,
) -> Result<(), Refusal> {
    let required = body.conditions().if_revision;
    if required == 0 {
        return Ok(());
    }
    let Some((found, _)) = hold_of(body).and_then(|hold| find(map, at, hold).ok()) else {
        return Ok(());
    };
    let revision = map.booking_revision(&found.record);
    if revision == required { Ok(()) } else { Err(Cause::RevisionDiffers(revision).into()) }
}

/// Builds `HoldExpired` with the fences of the seats' current owners.
pub(super) fn expired(map: &SeatMap, at: Timestamp, record: &Record) -> Refusal {
    // The owner of the seats that it has shared is no winner.
    if record.is_detached() {
        return Refusal::HoldExpired { expired_at: record.deadline, winners: Winners::new() };
    }
    let winners = map
        .renumber(record)
        .map(|record| conflicts::winners(map, at, record.places.seats(), record.legs))
        .unwrap_or_default();
    Refusal::HoldExpired { expired_at: record.deadline, winners }
}

//! The steps that confirm or abort a part of a bundle, and the protection of pinned parts.
//!
//! A pinned part can end only by such a step. The lead part is confirmed last, so its decision is
//! there for as long as another part depends on it.

use mutants::InventoryMutant;
use proto::ids::Timestamp;

use super::confirm;
use crate::seat_map::model::limits::PIN_CHECK_MS;
use crate::seat_map::model::{
    BundleAction, BundleMark, BundleStage, BundleStep, ChangeKind, HoldState, LatePolicy, Lateness,
    Receipt, Record, RecordExt, Refusal, RejectionCode,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    step: &BundleStep,
) -> Result<Receipt, Refusal> {
    let is_part = |found: &Found<'_>| {
        found.record.bundle().is_some_and(|mark| mark.lead_trip == step.lead_trip.as_str())
    };
    let found = map.registry.find_hold(step.bundle, ctx.at).filter(is_part);
    let Found { slot, record } = found.ok_or(Refusal::UnknownHold)?;
    let is_committed = record.bundle().is_some_and(|mark| mark.stage() == BundleStage::Committed)
        && !InventoryMutant::AbortsAfterCommit.is_planted();
    let is_confirmed = matches!(record.state, HoldState::Sold | HoldState::Cancelled);
    match (&step.action, record.state) {
        (BundleAction::Abort { .. }, _) if is_confirmed || is_committed && record.is_pinned() => {
            return Err(Refusal::HoldConfirmed { fence: record.fence });
        }
        (_, HoldState::Sold | HoldState::Cancelled)
        | (BundleAction::Abort { .. }, HoldState::Released) => {}
        (_, HoldState::Released) => return Err(Refusal::HoldReleased),
        (BundleAction::Abort { failure, failed_to_confirm }, state) => {
            let slot = match state {
                HoldState::Expired => {
                    let record = record.into_owned();
                    map.registry.revive(record)
                }
                _ => slot,
            };
            let mark = mark_mut(map, slot);
            (mark.failure, mark.failed_to_confirm) = (failure.clone(), *failed_to_confirm);
            release(map, ctx, slot);
        }
        (BundleAction::Pin(_), _) if record.is_pinned() => {}
        (BundleAction::Pin(late), _) => pin(map, ctx, step, *late)?,
        (BundleAction::Commit, _) if record.is_pinned() => {
            mark_mut(map, slot).set_stage(BundleStage::Committed);
        }
        (BundleAction::Commit, _) => return Err(Refusal::HoldNotConfirmed),
        // Only a restore from a backup leaves a part of a committed bundle unpinned.
        (BundleAction::Confirm, _) => {
            let (slot, late) =
                confirm::check_part(map, ctx.at, step.bundle, LatePolicy::Reacquire)?;
            confirm::book(map, ctx, step.bundle, (slot, late));
        }
    }
    Ok(Receipt::default())
}

fn pin(
    map: &mut SeatMap,
    ctx: ApplyContext,
    step: &BundleStep,
    late: Option<LatePolicy>,
) -> Result<(), Refusal> {
    let deadline = ctx.at.plus_ms(PIN_CHECK_MS);
    let slot = match confirm::check_part(map, ctx.at, step.bundle, late.unwrap_or(map.terms.late))?
    {
        (slot, Lateness::InTime) => {
            map.set_deadline(slot, deadline);
            slot
        }
        (_, Lateness::Reacquired) => {
            let slot = confirm::reacquire(map, ctx, step.bundle, HoldState::Held);
            map.registry.record_mut(slot).deadline = deadline;
            map.deadlines.insert(slot, deadline);
            let places = map.registry.record(slot).places.clone();
            map.record_change(ctx.at, ctx.pos, ChangeKind::Held, slot, places);
            slot
        }
    };
    let mark = mark_mut(map, slot);
    mark.set_stage(BundleStage::Pinned);
    mark.reacquires = late.map(|late| late == LatePolicy::Reacquire);
    let places = map.registry.record(slot).places.clone();
    map.record_change(ctx.at, ctx.pos, ChangeKind::Paying, slot, places);
    map.reclass(slot, HoldState::Paying);
    Ok(())
}

/// An expired part has no places, but is marked so that no delayed step can reacquire them.
fn release(map: &mut SeatMap, ctx: ApplyContext, slot: u32) {
    let record = map.registry.record_mut(slot);
    if record.state == HoldState::Expired {
        record.state = HoldState::Released;
        record.ext = RecordExt { revision: record.ext.revision, ..RecordExt::default() };
        map.registry.finish(slot, ctx.at);
    } else {
        map.finish((ctx.at, ctx.pos), slot, HoldState::Released, ChangeKind::Released);
    }
}

fn mark_mut(map: &mut SeatMap, slot: u32) -> &mut BundleMark {
    let extra = map.registry.record_mut(slot).extra.as_mut();
    extra.and_then(|extra| extra.options.bundle.as_deref_mut()).expect("the record is a part")
}

/// Refuses to change or end a pinned part.
#[inline]
pub(super) fn check_unpinned(record: &Record) -> Result<(), Refusal> {
    if !record.is_pinned() {
        return Ok(());
    }
    let cause = format!("bundle {} is being confirmed; retry with the same id", record.id);
    Err(RejectionCode::Pinned.because(cause))
}

/// Refuses to end these records if one is pinned. The refusal names the same one on every replica.
pub(super) fn check_all_unpinned<'a>(
    records: impl Iterator<Item = &'a Record>,
) -> Result<(), Refusal> {
    let first = records.filter(|record| record.is_pinned()).min_by_key(|record| record.id);
    first.map_or(Ok(()), check_unpinned)
}

/// Gives a pinned part that is due a new deadline, and reports it. False for any other record.
pub(super) fn postpone_if_pinned(map: &mut SeatMap, at: Timestamp, slot: u32) -> bool {
    let record = map.registry.record_mut(slot);
    if !record.is_pinned() || InventoryMutant::ExpiresPinnedParts.is_planted() {
        return false;
    }
    record.deadline = at.plus_ms(PIN_CHECK_MS);
    let (id, deadline) = (record.id, record.deadline);
    map.deadlines.insert(slot, deadline);
    if !std::mem::replace(&mut map.has_stalled, true) {
        map.report.stalled_mut().clear();
    }
    map.report.stalled_mut().push(id);
    true
}

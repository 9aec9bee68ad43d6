//! Applies the steps of a restore, and keeps other commands from taking places meanwhile.
//!
//! While a restore runs, places are only freed. Its plan therefore stays valid, and a step is
//! refused only if a record that it moves or ends has changed.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{HoldId, Timestamp};

use super::rearrange;
use super::room::{is_free, outdated};
use crate::seat_map::commands::sale::{grant, sales};
use crate::seat_map::commands::waitlist;
use crate::seat_map::encoding::history;
use crate::seat_map::model::{
    BodyRef, BundleAction, ChangeKind, Claim, Manage, OpRef, Receipt, Refusal, RestoreAction,
    RestoreStatus, RestoreStep, WaitlistEntry,
};
use crate::seat_map::state::invariants::is_in_step_with_segments;
use crate::seat_map::state::{ApplyContext, SeatMap};

impl SeatMap {
    /// Its latest restore, if it has had one.
    pub fn restore_status(&self) -> Option<RestoreStatus> {
        self.restore.as_deref().copied()
    }
}

/// Refuses a command that could take places, or that is for a booking which may still return.
#[inline]
pub(crate) fn check_allowed(
    map: &SeatMap,
    at: Timestamp,
    body: &BodyRef<'_>,
) -> Result<(), Refusal> {
    if map.is_restoring() && !is_allowed(map, at, body) { Err(Refusal::TripFrozen) } else { Ok(()) }
}

#[cold]
fn is_allowed(map: &SeatMap, at: Timestamp, body: &BodyRef<'_>) -> bool {
    let is_live = |id: HoldId| {
        map.registry.live_slot(id).is_some_and(|slot| !map.registry.record(slot).is_due(at))
    };
    match (&body.op, body.manage()) {
        (OpRef::Confirm(confirm), _) => is_live(confirm.hold),
        (OpRef::Cancel(cancel), _) => is_live(cancel.hold),
        (OpRef::BeginPayment(_) | OpRef::Release(_), _) => true,
        (OpRef::Expire | OpRef::ExpireNow(_) | OpRef::Forget { .. }, _) => true,
        (_, Some(Manage::Restore(_) | Manage::Delete { .. } | Manage::ArchiveIfDue)) => true,
        (_, Some(&Manage::LeaveWaitlist(id))) => is_live(id) || map.waitlist_entry(id).is_some(),
        (_, Some(Manage::Bundle(step))) => {
            use BundleAction::{Confirm, Join, Pin};
            is_live(step.bundle) || !matches!(step.action, Pin(_) | Confirm | Join(_))
        }
        _ => false,
    }
}

/// Takes the trip that `step` has just opened off sale.
pub(crate) fn opened(map: &mut SeatMap, step: &RestoreStep) {
    let RestoreAction::Open { source, frozen, closed } = &step.action else { return };
    let ctx = ApplyContext { at: map.clock, pos: map.position, fingerprint: 0 };
    let status = RestoreStatus {
        source_incarnation: source.incarnation,
        plan_id: source.plan_id,
        was_frozen: *frozen,
        ..RestoreStatus::default()
    };
    start(map, ctx, step.run, status);
    if *closed {
        let _ = sales::close(map, ctx);
    }
}

pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    step: &RestoreStep,
) -> Result<Receipt, Refusal> {
    step.check()?;
    let mut status = map.restore_status().unwrap_or_default();
    let is_own = map.restore.is_some() && status.run == step.run;
    if is_own && step.number <= status.last_step {
        return Ok(Receipt::default());
    }
    let is_next = is_own && status.running && step.number - 1 == status.last_step;
    let mut receipt = Receipt::default();
    match &step.action {
        &RestoreAction::Begin { incarnation, previous_run }
            if (incarnation, previous_run) == (map.opened_at.packed(), status.run) =>
        {
            if !status.running {
                (status.was_frozen, status.plan_id) = (map.frozen, 0);
            }
            start(map, ctx, step.run, status);
            return Ok(receipt);
        }
        RestoreAction::Rearrange(rearrangement) if is_next => {
            receipt = rearrange::apply(map, ctx, rearrangement)?;
            status = map.restore_status().unwrap_or_default();
        }
        RestoreAction::Return(claims) if is_next => return_all(map, ctx, claims)?,
        RestoreAction::Rejoin(entries) if is_next => rejoin(map, ctx, entries),
        RestoreAction::Finish { thaw } if is_next => {
            (status.running, status.plan_id) = (false, 0);
            // It makes watchers and feed readers read the trip, and so its status, again.
            map.record_update(ctx, None, Vec::new());
            if *thaw && !status.was_frozen {
                sales::thaw(map, ctx)?;
            }
        }
        _ => return Err(outdated()),
    }
    map.restore = Some(Box::new(RestoreStatus { last_step: step.number, ..status }));
    Ok(receipt)
}

fn start(map: &mut SeatMap, ctx: ApplyContext, run: u64, status: RestoreStatus) {
    let started_at = ctx.pos.packed();
    let status = RestoreStatus { run, last_step: 0, running: true, started_at, ..status };
    map.restore = Some(Box::new(status));
    let _ = sales::freeze(map, ctx);
}

/// Makes all the claims live, or none.
fn return_all(map: &mut SeatMap, ctx: ApplyContext, claims: &[Claim]) -> Result<(), Refusal> {
    let had_splits = map.has_splits;
    map.has_splits |= claims.iter().any(|claim| claim.options.split.is_some());
    let savepoint = map.savepoint(claims.iter().map(|claim| claim.id).collect());
    let slots: Result<Vec<_>, _> = claims.iter().map(|claim| return_one(map, ctx, claim)).collect();
    let is_whole = |slot: &u32| is_in_step_with_segments(map, map.registry.record(*slot));
    match slots {
        Ok(slots) if slots.iter().all(is_whole) => {
            map.commit(savepoint);
            Ok(())
        }
        refused => {
            map.roll_back(savepoint);
            map.has_splits = had_splits;
            Err(refused.err().unwrap_or_else(outdated))
        }
    }
}

/// The sale rules do not apply, because the places were sold under them before.
fn return_one(map: &mut SeatMap, ctx: ApplyContext, claim: &Claim) -> Result<u32, Refusal> {
    grant::check_records(map)?;
    let is_in_use = map.registry.live_slot(claim.id).is_some()
        || map.waitlist_entry(claim.id).is_some()
        || map.opened_by == claim.id.into();
    if is_in_use || !is_free(map, &claim.seating) {
        return Err(outdated());
    }
    let mut record = claim.to_record(ctx.at, ctx.pos);
    record.revision = map.revision();
    record.extra_mut().history = history::of_summary(&claim.history, ctx.pos);
    match map.registry.find_hold(claim.id, ctx.at) {
        // A retry of the command that made it still gets its first answer.
        Some(ended) if ended.record.state.is_block() == claim.is_block => {
            record.fingerprint = ended.record.fingerprint;
            record.extra_mut().first = Some(Box::new(ended.record.first_grant()));
        }
        // The history of a block begins with its grant.
        _ if claim.is_block => record.version = map.version + 1,
        _ => {}
    }
    let slot = map.registry.revive(record);
    map.take_places(slot, &claim.seating.places);
    let kind = if claim.is_block { ChangeKind::Blocked } else { ChangeKind::Reacquired };
    map.record_change(ctx.at, ctx.pos, kind, slot, claim.seating.places.clone());
    Ok(slot)
}

/// Skips the entries that cannot wait any more. The plan has tried this step, and lists them.
fn rejoin(map: &mut SeatMap, ctx: ApplyContext, entries: &[WaitlistEntry]) {
    let mut all = BTreeMap::from_iter(map.waitlist().iter().map(|it| (it.position, it.clone())));
    let mut ids = BTreeSet::from_iter(all.values().map(|entry| entry.join.hold));
    for mut entry in entries.iter().cloned() {
        let (id, request) = (entry.join.hold, &mut entry.join.request);
        let can_wait = map.opened_by != id.into()
            && map.registry.find(id.into(), Timestamp::default()).is_none()
            && entry.position <= ctx.pos
            && !all.contains_key(&entry.position)
            && request.quantity > 0
            && map.canonical_best(request).is_ok()
            && grant::check_legs(map, request.legs.legs()).is_ok()
            && waitlist::check_room(map, request).is_ok();
        if can_wait && ids.insert(id) {
            map.record_waitlist_change(ctx, ChangeKind::WaitlistJoined, &entry.join);
            // Out of order until the list is rebuilt, so that the limits count it.
            map.waitlist.get_or_insert_default().push(entry.clone());
            all.insert(entry.position, entry);
        }
    }
    map.waitlist = None;
    for entry in all.into_values() {
        map.waitlist.get_or_insert_default().push(entry);
    }
    map.schedule_waitlist_scan();
}

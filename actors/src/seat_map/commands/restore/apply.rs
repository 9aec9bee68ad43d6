//! Decides whether a step of a restore is applied, and which other commands may run meanwhile.
//!
//! 1. A step that its run has applied before succeeds again, and changes nothing.
//! 2. `Begin` takes the trip off sale, unless it was reopened or another run has begun since the
//!    caller read it, or an exchange is being confirmed. It releases the unconfirmed exchanges.
//! 3. Any other step must be the next one of the running restore.
//!
//! While a restore runs, places are only freed. Its plan therefore stays valid, and a step is
//! refused only if a record that it moves or ends has changed.
//!
//! # Example
//! Ann's booking of 1A is about to return. Bob's hold of 1A gets `TripFrozen`. So does Ann's
//! cancel, which could not stop the return. Carl can still cancel his live booking of 2A.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{HoldId, Timestamp};

use super::itinerary::Itinerary;
use super::room::{has_zone_and_legs, is_free, outdated};
use super::{rearrange, ride_step};
use crate::seat_map::commands::sale::{grant, sales};
use crate::seat_map::commands::{exchange, waitlist};
use crate::seat_map::encoding::history;
use crate::seat_map::model::{
    BodyRef, BundleAction, Cause, ChangeKind, Claim, HoldBest, HoldState, Manage, OpRef, Receipt,
    Refusal, RestoreAction, RestoreStatus, RestoreStep, Ride, WaitlistEntry, gate,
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
    if map.is_restoring() && !is_allowed(map, at, body) {
        return Err(Refusal::TripFrozen);
    }
    Ok(())
}

#[cold]
fn is_allowed(map: &SeatMap, at: Timestamp, body: &BodyRef<'_>) -> bool {
    let is_live = |id: HoldId| {
        map.registry.live_slot(id).is_some_and(|slot| !map.registry.record(slot).is_due(at))
    };
    match (&body.op, body.manage()) {
        // A late confirm would take places.
        (OpRef::Confirm(confirm), _) => is_live(confirm.hold),
        // A booking that has ended may return, so "already cancelled" would be a wrong answer.
        (OpRef::Cancel(cancel), _) => is_live(cancel.hold),
        // Likewise for a party that may rejoin the waitlist.
        (_, Some(&Manage::LeaveWaitlist(id))) => is_live(id) || map.waitlist_entry(id).is_some(),
        (_, Some(Manage::Bundle(step))) => {
            use BundleAction::{Confirm, Join, Pin};
            let can_take_places = matches!(step.action, Pin(_) | Confirm | Join(_));
            is_live(step.bundle) || !can_take_places
        }
        // These take no places.
        (OpRef::BeginPayment(_) | OpRef::Release(_), _) => true,
        (OpRef::Expire | OpRef::ExpireNow(_) | OpRef::Forget { .. }, _) => true,
        (_, Some(Manage::Restore(_) | Manage::Delete { .. } | Manage::ArchiveIfDue)) => true,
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
    let is_too_new = (step.has_rides() && !map.has(gate::DISPLACEMENT))
        || (step.has_exchanges() && !map.has(gate::EXCHANGES));
    if is_too_new {
        return Err(Cause::RestoreMalformed(()).into());
    }
    let mut status = map.restore_status().unwrap_or_default();
    let is_own_run = map.restore.is_some() && status.run == step.run;
    let is_repeated = is_own_run && step.number <= status.last_step;
    if is_repeated {
        return Ok(Receipt::default());
    }

    if let RestoreAction::Begin { incarnation, previous_run } = step.action {
        // A delayed `Begin` must not freeze a reopened trip, or interrupt a later run.
        let is_as_read = incarnation == map.opened_at.packed() && previous_run == status.run;
        if !is_as_read {
            return Err(outdated());
        }
        exchange::check_none_pinned(map)?;
        // An interrupted run has frozen the trip itself. Its record of the sale and its plan stay.
        if !status.running {
            status.was_frozen = map.frozen;
            status.plan_id = 0;
        }
        start(map, ctx, step.run, status);
        exchange::release_all(map, ctx);
        return Ok(Receipt::default());
    }

    let is_next = is_own_run && status.running && step.number - 1 == status.last_step;
    if !is_next {
        return Err(outdated());
    }
    let mut receipt = Receipt::default();
    match &step.action {
        RestoreAction::Rearrange(rearrangement) => {
            receipt = rearrange::apply(map, ctx, rearrangement)?;
            // It has added its source to the status.
            status = map.restore_status().unwrap_or_default();
        }
        RestoreAction::Return(claims) => return_all(map, ctx, claims)?,
        RestoreAction::Rejoin(entries) => rejoin(map, ctx, entries),
        RestoreAction::Finish { thaw } => {
            status.running = false;
            status.plan_id = 0;
            // It makes watchers and feed readers read the trip, and so its status, again. It also
            // gives the displaced bookings the places that are left.
            map.record_update(ctx, None, Vec::new());
            if *thaw && !status.was_frozen {
                sales::thaw(map, ctx)?;
            }
        }
        RestoreAction::Open { .. } | RestoreAction::Begin { .. } => return Err(outdated()),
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
    let result = return_each(map, ctx, claims);
    if result.is_ok() {
        map.commit(savepoint);
    } else {
        map.roll_back(savepoint);
        map.has_splits = had_splits;
    }
    result
}

fn return_each(map: &mut SeatMap, ctx: ApplyContext, claims: &[Claim]) -> Result<(), Refusal> {
    let mut slots = Vec::new();
    let continues_ride = |one: &Claim, next: &Claim| {
        one.options.sold_ride().is_some() && next.options.split_of().is_some()
    };
    for segments in claims.chunk_by(continues_ride) {
        let first = slots.len();
        for claim in segments {
            slots.push(insert(map, ctx, claim)?);
        }
        if let Some(ride) = segments[0].options.sold_ride() {
            settle_ride(map, ctx, ride, &slots[first..]).ok_or_else(outdated)?;
        }
        for (claim, &slot) in segments.iter().zip(&slots[first..]) {
            let kind = if claim.is_block { ChangeKind::Blocked } else { ChangeKind::Reacquired };
            map.record_change(ctx.at, ctx.pos, kind, slot, claim.seating.places.clone());
        }
    }
    // A split booking returns with all its segments in one step.
    let is_whole = |&slot: &u32| is_in_step_with_segments(map, map.registry.record(slot));
    if slots.iter().all(is_whole) { Ok(()) } else { Err(outdated()) }
}

/// The sale rules do not apply, because the places were sold under them before.
fn insert(map: &mut SeatMap, ctx: ApplyContext, claim: &Claim) -> Result<u32, Refusal> {
    grant::check_records(map)?;
    let is_in_use = map.registry.live_slot(claim.id).is_some()
        || map.waitlist_entry(claim.id).is_some()
        || map.opened_by == claim.id.into();
    let fits = if claim.options.is_unseated() {
        has_zone_and_legs(map, &claim.seating)
    } else {
        is_free(map, &claim.seating)
    };
    if is_in_use || !fits {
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
    Ok(slot)
}

/// Stores what the ride of a booking says about the segments with which it has returned. `None` if
/// they are not all its segments, or do not suit the ride.
fn settle_ride(map: &mut SeatMap, ctx: ApplyContext, ride: &Ride, slots: &[u32]) -> Option<()> {
    let is_booking = |&slot: &u32| map.registry.record(slot).state == HoldState::Sold;
    if map.segment_slots(slots[0]) != slots || !slots.iter().all(is_booking) {
        return None;
    }
    let itinerary = Itinerary { ride: ride.clone(), ..Itinerary::of(map, slots[0]) };
    let settled =
        ride_step::settle(map, slots[0], &itinerary, &map.open, map.departed_stops(ctx.at));
    let ride = settled.filter(|it| it.segments == itinerary.segments)?.ride;
    for &slot in slots {
        map.registry.record_mut(slot).edit_ride_note(|note| note.sold.clone_from(&ride));
    }
    map.note_ride(slots[0]);
    Some(())
}

/// Skips the entries that cannot wait any more. The plan has tried this step, and lists them.
fn rejoin(map: &mut SeatMap, ctx: ApplyContext, entries: &[WaitlistEntry]) {
    let mut all = BTreeMap::from_iter(map.waitlist().iter().map(|it| (it.position, it.clone())));
    let mut ids = BTreeSet::from_iter(all.values().map(|entry| entry.join.hold));
    for mut entry in entries.iter().cloned() {
        let id = entry.join.hold;
        // Its offer will be a hold with this id.
        let is_id_in_use = ids.contains(&id)
            || map.opened_by == id.into()
            || map.registry.find(id.into(), Timestamp::default()).is_some();
        // The list is ordered by the positions at which the parties joined.
        let has_own_position = entry.position <= ctx.pos && !all.contains_key(&entry.position);
        if is_id_in_use || !has_own_position {
            continue;
        }
        let Some(request) = admit(map, &entry.join.request) else { continue };
        entry.join.request = request;
        map.record_waitlist_change(ctx, ChangeKind::WaitlistJoined, &entry.join);
        // Out of order until the list is rebuilt, so that the limits count it.
        map.waitlist.get_or_insert_default().push(entry.clone());
        ids.insert(id);
        all.insert(entry.position, entry);
    }
    map.waitlist = None;
    for entry in all.into_values() {
        map.waitlist.get_or_insert_default().push(entry);
    }
    map.schedule_waitlist_scan();
}

/// The request in canonical form, if the trip has its zone and legs and the waitlist has room.
fn admit(map: &SeatMap, request: &HoldBest) -> Option<HoldBest> {
    if request.quantity == 0 {
        return None;
    }
    let mut request = request.clone();
    map.canonical_best(&mut request).ok()?;
    grant::check_legs(map, request.legs.legs()).ok()?;
    waitlist::check_room(map, &request).ok()?;
    Some(request)
}

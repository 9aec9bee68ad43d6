//! Decides whether an update is applied, and executes its plan.
//!
//! An update is refused, in this order, if:
//!
//! 1. the trip does not have the required version;
//! 2. it cannot be planned;
//! 3. its plan is not the one that the caller has seen;
//! 4. it lacks the consent for a loss (`consent.rs`);
//! 5. it would end a pinned part of a bundle, or may move the places of a pinned exchange, even if
//!    it is forced.
//!
//! The feed gets the records that end or leave their places, then the update, and then the new
//! places. Each change therefore uses the names of the definition that is current.
//!
//! # Example
//! A coach loses row 12. Ann can move from 12A to 3C, but Bob on 12B finds no seat, so the update
//! needs `displace`. The feed then has their `SwappedOut` of 12A and 12B, `Updated`, Ann's
//! `SwappedIn` of 3C, and a `SwappedOut` without places that has Bob's ride.

use std::sync::Arc;

use proto::ids::{BuyerRef, CommandId, Legs, Timestamp};

use super::plan::UpdatePlan;
use super::requests::PlannedBlock;
use super::{consent, open_exchanges};
use crate::seat_map::commands::dedup::definition_fingerprint;
use crate::seat_map::commands::displaced::{rewrite, upkeep};
use crate::seat_map::commands::fares::channel;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::reseat::carried::Reseated;
use crate::seat_map::commands::reseat::journey::whole_ride;
use crate::seat_map::commands::reseat::placement::{Placed, Placement};
use crate::seat_map::commands::{exchange, lifecycle, waitlist};
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{
    ChangeKind, Channel, Extra, HoldState, Open, Places, Receipt, Record, Refusal, Replaced, Stop,
    Update, gate, stored_wording,
};
use crate::seat_map::state::mutations::NewRecord;
use crate::seat_map::state::revisions::Revision;
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    update: &Update,
) -> Result<Receipt, Refusal> {
    let mut plan = check(map, ctx.at, update)?;
    if let Some(block) = &mut plan.block {
        block.id = derived_id::of_block(id);
        // The block outlasts the outcome of its update, so this is also a very late retry.
        let is_used = map.registry.lookup(block.id.into(), ctx.at).is_some();
        if is_used || map.waitlist_entry(block.id).is_some() {
            return Err(Refusal::IdReused);
        }
    }
    Ok(execute(map, ctx, plan))
}

fn check(map: &SeatMap, at: Timestamp, update: &Update) -> Result<UpdatePlan, Refusal> {
    if let Some(version) = update.if_version {
        lifecycle::check_version(map, version)?;
    }
    let mut plan = UpdatePlan::new(map, at, update)?;
    if let Some(accepted) = update.if_plan
        && accepted != plan.id(map)
    {
        return Err(stored_wording::plan_differs());
    }
    consent::settle(map, update, &mut plan)?;
    // The other parts of its bundle may be confirmed already.
    let ended = plan.placements.iter().filter(|(_, to)| to.is_err());
    pins::check_all_unpinned(ended.map(|(slot, _)| map.registry.record(*slot)))?;
    if !plan.keeps_all {
        exchange::check_none_pinned(map)?;
    }
    Ok(plan)
}

/// Changes the trip as planned. Nothing can refuse this any more.
pub(crate) fn execute(map: &mut SeatMap, ctx: ApplyContext, plan: UpdatePlan) -> Receipt {
    let shortened_rides = plan.shortened_rides(map) as u32;
    let UpdatePlan {
        open,
        policy,
        mut details,
        replaced,
        is_revision,
        keeps_all,
        placements,
        channels,
        classes,
        shortened,
        bookings,
        block,
        lifted,
        ..
    } = plan;

    // Under the old definition.
    waitlist::redefine(map, ctx, &open, &replaced);
    let (joined, placements): (Vec<_>, Vec<_>) =
        placements.into_iter().partition(|(_, to)| to.as_ref().is_ok_and(Placement::is_joined));
    drop_joined(map, ctx, &joined);
    let revision = map.revision() + u32::from(is_revision);
    lifted.into_iter().for_each(|slot| map.revoke(ctx, slot));
    let (changed, unchanged): (Vec<_>, Vec<_>) = bookings.into_iter().partition(|it| it.is_changed);
    changed.iter().for_each(|booking| rewrite::withdraw(map, ctx, booking.slot, &booking.new));
    let seated = changed.iter().chain(&unchanged).filter(|it| it.is_seated_again).count() as u32;
    unchanged.into_iter().for_each(|booking| renumber_booking(map, booking, revision));
    let remaining = placements.iter().filter(|(_, to)| to.is_ok()).map(|(slot, _)| *slot);
    let remaining = Vec::from_iter(remaining);
    let Renumbered { moved, ended, unseated } = renumber_records(map, ctx, placements, revision);
    if is_revision {
        open_exchanges::renumber(map, revision);
    }

    // A retry of the command that opened the trip must still be recognised.
    map.first_definition.get_or_insert_with(|| {
        definition_fingerprint(&replaced.open, replaced.policy, &replaced.details)
    });
    if is_revision {
        map.add_revision(Revision {
            // Old records and retries do not refer to details.
            definition: Replaced { details: Arc::default(), ..replaced.clone() },
            until_position: ctx.pos,
            until_version: map.version + 1,
        });
    }
    let channels = change_channels(map, channels);
    if map.has(gate::STOP_DETAILS) {
        Arc::make_mut(&mut details).retimed_at_ms = retimed_at_ms(&replaced, &open, ctx.at);
    }
    map.policy = policy;
    map.trip_details = details;
    map.redefine(open);
    if !keeps_all {
        map.rebuild_indexes(classes);
    }

    // Under the new definition.
    for slot in remaining {
        let old_destination = shortened.get(&slot).map(|&it| &replaced.open.stops[usize::from(it)]);
        note_destination(map, slot, old_destination);
    }
    map.record_update(ctx, Some(replaced), channels);
    let mut receipt = Receipt {
        moved: (moved.len() + joined.len() + changed.len()) as u32 + unseated,
        seated,
        ended,
        shortened: shortened_rides,
        rides_over: unseated,
        ..Receipt::default()
    };
    for (slot, places) in moved {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, slot, places);
    }
    changed.into_iter().for_each(|booking| rewrite::assign(map, ctx, booking.slot, booking.new));
    if let Some(block) = block {
        receipt.set_block(block.id);
        make_block(map, ctx, block);
    }
    // The update may have displaced the trip's first booking, while the cluster is closed.
    map.schedule_seating();
    // The receipt counts those who remain displaced after this.
    upkeep::seat_if_due(map, ctx);
    Receipt { displaced: map.displaced_totals(ctx.at).bookings, ..receipt }
}

/// Gives a booking that keeps its places and its ride their new numbers.
fn renumber_booking(map: &mut SeatMap, Reseated { slot, new, .. }: Reseated, revision: u32) {
    let mut segments = new.segments.into_iter();
    for own in map.segment_slots(slot) {
        let record = map.registry.record_mut(own);
        record.edit_ride_note(|note| {
            note.sold.clone_from(&new.ride);
            note.booked_to = None;
        });
        if let Some(to) = segments.next() {
            renumber(record, to.places, to.legs, revision);
        }
    }
    map.note_ride(slot);
}

fn renumber(record: &mut Record, places: Places, legs: Legs, revision: u32) {
    // A retry of the hold gets its first answer, with the numbers of that time.
    let changes_numbers = record.places != places || record.legs != legs;
    if changes_numbers {
        record.keep_first_grant();
    }
    record.places = places;
    record.legs = legs;
    record.revision = revision;
}

fn make_block(map: &mut SeatMap, ctx: ApplyContext, block: PlannedBlock) {
    let PlannedBlock { id, seating, note } = block;
    let new = NewRecord {
        id,
        buyer: BuyerRef::default(),
        places: &seating.places,
        legs: seating.legs,
        state: HoldState::Blocked,
        ttl_ms: 0,
        extra: Some(Box::new(Extra { note, ..Extra::default() })),
    };
    map.admit(ctx, new, ChangeKind::Blocked);
}

/// Keeps the stop that a shortened ride was booked to, until a restore lets it end there again.
fn note_destination(map: &mut SeatMap, slot: u32, shortened_from: Option<&Stop>) {
    if let Some(stop) = shortened_from {
        map.registry.record_mut(slot).edit_ride_note(|note| {
            note.booked_to.get_or_insert_with(|| stop.name.to_string());
        });
        return;
    }
    let record = map.registry.record(slot);
    let Some(booked_to) = record.ride_note().and_then(|note| note.booked_to.as_deref()) else {
        return;
    };
    let ride = whole_ride(map, record).unwrap_or_else(|| map.legs_of(record));
    if *map.open.stops[usize::from(ride.to())].name == *booked_to {
        map.registry.record_mut(slot).edit_ride_note(|note| note.booked_to = None);
    }
}

/// Removes the segments that their bookings no longer need, each booking's last one first.
fn drop_joined(map: &mut SeatMap, ctx: ApplyContext, joined: &[Placed]) {
    let mut slots = Vec::from_iter(joined.iter().map(|(slot, _)| *slot));
    slots.sort_by_key(|&slot| map.registry.record(slot).split().map(|split| split.index));
    for slot in slots.into_iter().rev() {
        map.drop_last_segment(ctx, slot);
    }
}

struct Renumbered {
    /// The slots and new places of the records that have left their old ones.
    moved: Vec<(u32, Places)>,
    ended: u32,
    unseated: u32,
}

/// Ends the records that do not fit, and gives the others their new places and legs. They keep
/// their fences, so that a payment in progress can still be confirmed.
fn renumber_records(
    map: &mut SeatMap,
    ctx: ApplyContext,
    placements: Vec<Placed>,
    revision: u32,
) -> Renumbered {
    let mut result = Renumbered { moved: Vec::new(), ended: 0, unseated: 0 };
    for (slot, placement) in placements {
        let Ok(to) = placement else {
            map.revoke(ctx, slot);
            result.ended += 1;
            continue;
        };
        // It keeps the places, legs and revision that it has.
        if to.is_unseated() {
            if to.is_move() {
                map.record_unseating(ctx, slot);
                result.unseated += 1;
            }
            continue;
        }
        if to.is_move() {
            let record = map.registry.record_mut(slot);
            if record.is_unseated() {
                // The feed has had its `SwappedOut` already.
                record.edit_ride_note(|note| note.is_unseated = false);
            } else {
                let places = record.places.clone();
                map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, places);
            }
            result.moved.push((slot, to.places.clone()));
        }
        renumber(map.registry.record_mut(slot), to.places, to.legs, revision);
    }
    result
}

/// When each new stop last had a known planned time changed. A late confirm needs this, so that it
/// does not book a ride whose new times its buyer has not seen.
fn retimed_at_ms(old: &Replaced, new: &Open, now: Timestamp) -> Vec<u64> {
    let mut times = vec![0; new.stops.len()];
    for (index, (was, new_index)) in old.open.stops.iter().zip(&old.stops).enumerate() {
        let Some(new_index) = new_index.map(usize::from) else { continue };
        let is = &new.stops[new_index];
        let known = [was.arrives_at.zip(is.arrives_at), was.departs_at.zip(is.departs_at)];
        let is_retimed = known.into_iter().flatten().any(|(was, is)| was != is);
        times[new_index] = if is_retimed {
            now.as_unix_ms()
        } else {
            old.details.retimed_at_ms.get(index).copied().unwrap_or(0)
        };
    }
    while times.last() == Some(&0) {
        times.pop();
    }
    times
}

/// Replaces or removes channels ahead of [`SeatMap::redefine`], which resolves them. Returns them
/// as the feed reports them.
fn change_channels(map: &mut SeatMap, changes: Vec<(Channel, Channel)>) -> Vec<Channel> {
    let change = |(_, new): (Channel, Channel)| {
        if new.places() == 0 {
            return channel::remove(map, &new.name);
        }
        let index = map.channels.index_of(&new.name).expect("the plan lists existing channels");
        map.channels.edit(|list| list[index].spec = new.clone());
        new
    };
    changes.into_iter().map(change).collect()
}

//! Update: changes a trip's definition, including its layout, and keeps its bookings.

use std::sync::Arc;

use proto::ids::Timestamp;

use super::plan::UpdatePlan;
use crate::seat_map::commands::dedup::definition_fingerprint;
use crate::seat_map::commands::fares::channel;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::{lifecycle, waitlist};
use crate::seat_map::model::{
    ChangeKind, Channel, Open, Receipt, Refusal, Replaced, Update, gate, stored_wording,
};
use crate::seat_map::state::revisions::Revision;
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    update: &Update,
) -> Result<Receipt, Refusal> {
    let plan = check(map, update)?;
    Ok(execute(map, ctx, plan))
}

/// Moved holds keep their fences, so that a payment in progress can still be confirmed.
pub(crate) fn execute(map: &mut SeatMap, ctx: ApplyContext, plan: UpdatePlan) -> Receipt {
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
        ..
    } = plan;
    waitlist::redefine(map, ctx, &open, &replaced);
    let (mut joined, placements): (Vec<_>, Vec<_>) =
        placements.into_iter().partition(|(_, to)| to.as_ref().is_ok_and(|to| to.is_joined()));
    joined.sort_by_key(|(slot, _)| map.registry.record(*slot).split().map(|split| split.index));
    joined.iter().rev().for_each(|(slot, _)| map.drop_last_segment(ctx, *slot));
    let (mut moved, mut ended) = (Vec::new(), 0);
    let revision = map.revision() + u32::from(is_revision);
    for (slot, placement) in placements {
        let Ok(to) = placement else {
            map.revoke(ctx, slot);
            ended += 1;
            continue;
        };
        if to.moved {
            let places = map.registry.record(slot).places.clone();
            map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, places);
            moved.push((slot, to.places.clone()));
        }
        let record = map.registry.record_mut(slot);
        if (&record.places, record.legs) != (&to.places, to.legs) {
            record.keep_first_grant();
        }
        (record.places, record.legs, record.revision) = (to.places, to.legs, revision);
    }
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
    (map.policy, map.trip_details) = (policy, details);
    map.redefine(open);
    if !keeps_all {
        map.rebuild_indexes(classes);
    }
    map.record_update(ctx, Some(replaced), channels);
    let receipt =
        Receipt { moved: (moved.len() + joined.len()) as u32, ended, ..Receipt::default() };
    for (slot, places) in moved {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, slot, places);
    }
    receipt
}

fn check(map: &SeatMap, update: &Update) -> Result<UpdatePlan, Refusal> {
    update.if_version.map_or(Ok(()), |version| lifecycle::check_version(map, version))?;
    let plan = UpdatePlan::new(map, update)?;
    if update.if_plan.is_some_and(|id| id != plan.id(map)) {
        return Err(stored_wording::plan_differs());
    }
    if !update.force {
        check_lossless(map, &plan)?;
    }
    let ended = plan.placements.iter().filter(|(_, to)| to.is_err());
    pins::check_all_unpinned(ended.map(|(slot, _)| map.registry.record(*slot)))?;
    Ok(plan)
}

/// Refuses a plan that has any loss.
fn check_lossless(map: &SeatMap, plan: &UpdatePlan) -> Result<(), Refusal> {
    let mut unfit = plan.moves().filter_map(|(slot, to)| Some((*slot, *to.as_ref().err()?)));
    Err(if let Some((slot, reason)) = unfit.next() {
        stored_wording::records_do_not_fit(1 + unfit.count(), map.registry.record(slot).id, reason)
    } else if let Some(loss) = plan.allocations(map).iter().find(|change| change.shrinks()) {
        stored_wording::allocation_shrinks(
            loss.block,
            &loss.channel,
            [loss.places, loss.new_places],
        )
    } else if let Some(loss) = plan.class_changes.iter().find(|change| change.needs_force) {
        stored_wording::class_loss(&loss.old, loss.new.is_some())
    } else if let Some(loss) = plan.unit_changes.iter().find(|change| change.needs_force) {
        stored_wording::unit_loss(loss.hold)
    } else if !plan.displaced.is_empty() {
        stored_wording::waitlist_loss(plan.displaced.len())
    } else {
        return Ok(());
    })
}

/// When each new stop last had a known planned time changed.
fn retimed_at_ms(old: &Replaced, new: &Open, now: Timestamp) -> Vec<u64> {
    let mut times = vec![0; new.stops.len()];
    for (index, (was, new_index)) in old.open.stops.iter().zip(&old.stops).enumerate() {
        let Some(new_index) = new_index.map(usize::from) else { continue };
        let is = &new.stops[new_index];
        let known = [was.arrives_at.zip(is.arrives_at), was.departs_at.zip(is.departs_at)];
        times[new_index] = match known.into_iter().flatten().any(|(was, is)| was != is) {
            true => now.as_unix_ms(),
            false => old.details.retimed_at_ms.get(index).copied().unwrap_or(0),
        };
    }
    while times.pop_if(|last| *last == 0).is_some() {}
    times
}

/// Replaces or removes channels ahead of [`SeatMap::redefine`], which resolves them. Returns them as
/// the feed reports them.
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

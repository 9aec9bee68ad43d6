//! The steps that change a part of a bundle.
//!
//! A pinned part can end only by such a step. The lead part is confirmed last, so its decision is
//! there for as long as another part depends on it.

use mutants::InventoryMutant;

use super::join;
use crate::seat_map::commands::exchange;
use crate::seat_map::commands::parts::intents;
use crate::seat_map::commands::parts::pins::{check_unpinned, mark_mut};
use crate::seat_map::commands::sale::confirm;
use crate::seat_map::model::limits::PIN_CHECK_MS;
use crate::seat_map::model::{
    BundleAction, BundleLinks, BundleMark, BundleStage, BundleStep, ChangeKind, Exchange,
    HoldState, LatePolicy, Lateness, PartForm, Receipt, Refusal, stored_wording,
};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    step: &BundleStep,
) -> Result<Receipt, Refusal> {
    let is_part = |found: &Found<'_>| {
        found.record.bundle().is_some_and(|mark| mark.lead_trip == step.lead_trip.as_str())
    };
    let found = map.registry.find_hold(step.bundle, ctx.at).filter(is_part);
    if let (BundleAction::Join(part), None) = (&step.action, &found) {
        return join::apply(map, ctx, step.bundle, part).map(|()| Receipt::default());
    }
    let Found { slot, record } = found.ok_or(Refusal::UnknownHold)?;
    let stage = record.bundle().map_or(BundleStage::Open, BundleMark::stage);
    let is_live = record.state.class().is_some();
    let is_committed =
        stage == BundleStage::Committed && !InventoryMutant::AbortsAfterCommit.is_planted();
    let is_confirmed = matches!(record.state, HoldState::Sold | HoldState::Cancelled);
    match (&step.action, record.state) {
        (BundleAction::Link(links), _) if is_live => link(mark_mut(map, slot), links)?,
        (BundleAction::Begin(intent), _) if is_live => intents::begin(map, ctx.at, slot, intent),
        (BundleAction::End(intent), _) if is_live => intents::end(map, slot, |own| own == intent),
        (BundleAction::Suspend, HoldState::Paying) if stage == BundleStage::Pinned => {
            mark_mut(map, slot).set_stage(BundleStage::Suspended);
        }
        (BundleAction::Link(_) | BundleAction::Begin(_) | BundleAction::End(_), _)
        | (BundleAction::Suspend | BundleAction::Join(_), _) => {}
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
            mark.failure = failure.clone();
            mark.failed_to_confirm = *failed_to_confirm;
            release(map, ctx, slot);
        }
        (BundleAction::Pin(_), _) if record.is_pinned() => {}
        (BundleAction::Pin(late), _) => {
            pin(map, ctx, step, *late)?;
        }
        (BundleAction::Commit, _) if record.is_pinned() => {
            mark_mut(map, slot).set_stage(BundleStage::Committed);
        }
        (BundleAction::Commit, _) => return Err(Refusal::HoldNotConfirmed),
        (BundleAction::Confirm, _) if stage == BundleStage::Suspended => check_unpinned(&record)?,
        // Only a restore from a backup leaves a part of a committed bundle unpinned.
        (BundleAction::Confirm, _)
            if record.exchange().is_some_and(Exchange::is_unconfirmed_part) =>
        {
            let slot = match record.is_pinned() {
                true => slot,
                false => pin(map, ctx, step, Some(LatePolicy::Reacquire))?,
            };
            exchange::confirm(map, ctx, slot);
        }
        (BundleAction::Confirm, _) => {
            let checked = confirm::check_part(map, ctx.at, step.bundle, LatePolicy::Reacquire)?;
            if is_live {
                intents::end(map, checked.slot, |_| true);
            }
            confirm::book(map, ctx, step.bundle, checked);
        }
    }
    Ok(Receipt::default())
}

fn link(mark: &mut BundleMark, links: &BundleLinks) -> Result<(), Refusal> {
    let mut merged = mark.links.as_ref().unwrap_or(links).clone();
    merged.merge(links);
    if !merged.is_valid() {
        return Err(stored_wording::bundle_too_large());
    }
    mark.links = Some(merged);
    Ok(())
}

/// Returns the slot of the part.
fn pin(
    map: &mut SeatMap,
    ctx: ApplyContext,
    step: &BundleStep,
    late: Option<LatePolicy>,
) -> Result<u32, Refusal> {
    let deadline = ctx.at.plus_ms(PIN_CHECK_MS);
    let part = map.registry.find_hold(step.bundle, ctx.at).expect("the part was found").record;
    let is_exchange = part.exchange().is_some_and(Exchange::is_unconfirmed_part);
    if is_exchange {
        exchange::check_pin(map, ctx.at, &part)?;
        if part.form() == PartForm::Ending && part.state == HoldState::Expired {
            let part = part.into_owned();
            exchange::revive_ending(map, part, deadline);
        }
    }
    let checked = confirm::check_part(map, ctx.at, step.bundle, late.unwrap_or(map.terms.late))?;
    let slot = match checked.late {
        Lateness::InTime => {
            intents::end(map, checked.slot, |_| true);
            map.set_deadline(checked.slot, deadline);
            checked.slot
        }
        Lateness::Reacquired => {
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
    if is_exchange {
        exchange::pin(map, ctx, slot);
    }
    Ok(slot)
}

/// An expired part has no places, but is marked so that no delayed step can reacquire them.
fn release(map: &mut SeatMap, ctx: ApplyContext, slot: u32) {
    let record = map.registry.record_mut(slot);
    if record.state == HoldState::Expired {
        record.state = HoldState::Released;
        record.clear_history();
        map.registry.finish(slot, ctx.at);
    } else {
        exchange::unpin(map, slot);
        exchange::release_segments(map, ctx, slot);
        map.finish(ctx.at, ctx.pos, slot, Ending::RELEASED);
    }
}

//! Decides whether an update has the consent that its plan needs.
//!
//! | The plan | `shorten_rides` | `displace` | `force` |
//! |---|---|---|---|
//! | Shortens a ride | yes | yes | yes |
//! | Takes a place from a booking or payment | no | keeps it | ends it if it has none left |
//! | Ends a hold or block; shrinks an allocation, a class, a unit or the waitlist | no | yes | yes |
//! | Would archive the trip before it has run | no | no | yes |
//!
//! Before cluster version 8 there is no `displace`, and all that does not fit ends.

use super::plan::UpdatePlan;
use crate::seat_map::commands::reseat::carried::{Loss, Reseated};
use crate::seat_map::model::stored_wording::ARCHIVED;
use crate::seat_map::model::{Cause, Misfits, Refusal, Update, gate, stored_wording};
use crate::seat_map::state::SeatMap;

/// The loss of a booking, unless `shorten_rides` has consented to it.
pub(super) fn open_loss(booking: &Reseated, update: &Update) -> Option<Loss> {
    booking.loss.filter(|&loss| loss != Loss::Stop || !update.shorten_rides)
}

/// Refuses a plan that lacks consent. With `force` alone, ends the bookings that get no place.
pub(super) fn settle(map: &SeatMap, update: &Update, plan: &mut UpdatePlan) -> Result<(), Refusal> {
    let archives = plan.placements.first().is_some_and(|(_, to)| matches!(to, Err(ARCHIVED)));
    let has_consent = update.force || (update.displace && !archives);
    if !has_consent {
        return check_lossless(map, update, plan, archives);
    }
    if !update.displace {
        for ended in plan.bookings.extract_if(.., |booking| booking.ends_if_forced) {
            let reason = ended.loss.map_or("", Loss::reason);
            let segments = map.segment_slots(ended.slot).into_iter();
            plan.placements.extend(segments.map(|slot| (slot, Err(reason))));
        }
    }
    Ok(())
}

/// Refuses a plan that has any loss. The refusal is stored, so the order is fixed.
fn check_lossless(
    map: &SeatMap,
    update: &Update,
    plan: &UpdatePlan,
    archives: bool,
) -> Result<(), Refusal> {
    let bookings = plan.bookings.iter().filter_map(|it| Some((it.slot, open_loss(it, update)?)));
    let ended =
        plan.moves().filter_map(|(slot, to)| Some((*slot, Loss::Places(to.as_ref().err()?))));
    let unfit = Vec::from_iter(bookings.chain(ended));
    if let Some(&(slot, loss)) = unfit.iter().min_by_key(|(_, loss)| *loss == Loss::Stop) {
        let first = map.registry.record(slot).id;
        if archives || !map.has(gate::DISPLACEMENT) {
            return Err(stored_wording::records_do_not_fit(unfit.len(), first, loss.reason()));
        }
        let misfits = Misfits {
            count: unfit.len() as u32,
            only_shortened: unfit.iter().filter(|(_, loss)| *loss == Loss::Stop).count() as u32,
            first: first.to_string(),
            reason: loss.reason().to_owned(),
        };
        return Err(Cause::DoNotFit(misfits).into());
    }
    if let Some(loss) = plan.allocations(map).iter().find(|change| change.shrinks()) {
        let places = [loss.places, loss.new_places];
        return Err(stored_wording::allocation_shrinks(loss.block, &loss.channel, places));
    }
    if let Some(loss) = plan.class_changes.iter().find(|change| change.needs_force) {
        return Err(stored_wording::class_loss(&loss.old, loss.new.is_some()));
    }
    if let Some(loss) = plan.unit_changes.iter().find(|change| change.needs_force) {
        return Err(stored_wording::unit_loss(loss.hold));
    }
    if !plan.displaced.is_empty() {
        return Err(stored_wording::waitlist_loss(plan.displaced.len()));
    }
    Ok(())
}

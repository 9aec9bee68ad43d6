//! Decides what a restore does with the records that have no places because their ride was over,
//! as cluster version 7 has stored them. `ride_plan.rs` decides for those with a ride.
//!
//! 1. A live one that gets no places stays unseated, if its ride is over in the restored trip too.
//!    Otherwise it ends.
//! 2. An ended one that is unseated in the backup returns so, on the same condition. The backup has
//!    its zone and size, but not its former seats.
//! 3. The segments of a split booking stay, end or return together.
//!
//! # Example
//! Ann changed seats at Birch, and a swap has unseated her first segment. The trip is then backed
//! up and deleted. Her second segment returns to its seat, and the first returns without one.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{HoldId, Timestamp};

use super::entry::Entry;
use super::ledger::Ledger;
use super::plan::RestorePlan;
use super::rearrange::restored_details;
use super::report::{ItemAction, ItemKind, PlanItem};
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_STOP, OTHER_SEGMENT};
use crate::seat_map::model::{Claim, Places, Seating, Source};
use crate::seat_map::progress::Progress;
use crate::seat_map::state::revisions::map_legs;

const RIDE_OVER: &str = "its ride is over, so it takes no place";

/// How far the trip has come once it is restored.
pub(super) fn restored_progress(
    ledger: &Ledger<'_>,
    source: &Source,
    step: &Redefinition,
    now: Timestamp,
) -> Progress {
    // The caller's clock can be behind log time, by which the records were unseated.
    let log_time = ledger.present.unwrap_or(ledger.backup).clock;
    Progress::of(&source.open, &restored_details(source, step), now.max(log_time))
}

/// The claim with which an entry returns unseated, in the numbering of the backup.
pub(super) fn claim_of(ledger: &Ledger<'_>, entry: &Entry, progress: &Progress) -> Option<Claim> {
    let registry = &ledger.backup.registry;
    let record = registry.record(registry.live_slot(entry.claim.id)?);
    if entry.is_new || !record.is_unseated() || !progress.is_over(record.legs) {
        return None;
    }
    let Places::Quantity { zone, mut count } = record.places else { return None };
    // A correction has seated it since, and its buyer may then have given places back.
    if entry.last.count > 0 {
        count = entry.last.count;
    }
    let mut claim = entry.claim.clone();
    claim.seating = Seating { places: Places::Quantity { zone, count }, legs: record.legs };
    claim.options.ride.get_or_insert_default().is_unseated = true;
    Some(claim)
}

/// The unseated segments of a record that is to return.
pub(super) struct Returning {
    pub(super) unseated: Vec<Claim>,
    /// The first of its other segments, which need places.
    pub(super) seated: Option<HoldId>,
}

impl RestorePlan {
    /// Adds the unseated segments to the returning records, after all others have been seated.
    pub(super) fn return_unseated(&mut self, all: Vec<Returning>) {
        let first_ids = self.returning.iter().map(|claims| claims[0].id);
        let indexes = BTreeMap::from_iter(first_ids.zip(0_usize..));
        for Returning { unseated, seated } in all {
            let index = match seated {
                Some(id) => indexes.get(&id).copied(),
                None => {
                    self.returning.push(Vec::new());
                    Some(self.returning.len() - 1)
                }
            };
            let (action, reason) = match index {
                Some(_) => (ItemAction::Returns, RIDE_OVER),
                None => (ItemAction::Lost, OTHER_SEGMENT),
            };
            for claim in &unseated {
                let item = PlanItem::new(claim, ItemKind::of(claim, false), action);
                self.items.push(PlanItem { is_loss: index.is_none(), reason, ..item });
            }
            if let Some(index) = index {
                self.returning[index].extend(unseated);
                self.returning[index].sort_by_key(|claim| claim.seating.legs.from());
            }
        }
    }

    /// Ends the records that would stay unseated, if the backup lacks their stops, their ride is
    /// no longer over, or another segment of their booking ends. All segments then end.
    pub(super) fn end_unseated(
        &mut self,
        ledger: &Ledger<'_>,
        new: &Redefinition,
        progress: &Progress,
    ) {
        let Some(map) = ledger.present else { return };
        let mut ended = BTreeSet::from_iter(self.rearrangement.ends.iter().map(|(id, _)| *id));
        let moved = BTreeSet::from_iter(self.rearrangement.moves.iter().map(|(id, _)| *id));
        for slot in map.live_slots() {
            let record = map.registry.record(slot);
            if !record.is_unseated()
                || moved.contains(&record.id)
                || ledger.is_planned_whole(record)
            {
                continue;
            }
            let ids = record.split().map_or_else(|| vec![record.id], |it| it.ids().collect());
            let reason = match map_legs(&new.replaced.stops, map.legs_of(record)) {
                None => NO_STOP,
                Some(legs) if !progress.is_over(legs) => NO_ROOM,
                Some(_) if ids.iter().any(|id| ended.contains(id)) => OTHER_SEGMENT,
                Some(_) => continue,
            };
            for id in ids {
                let is_new_end = ended.insert(id);
                if !is_new_end {
                    continue;
                }
                self.rearrangement.ends.extend(record.state.class().map(|class| (id, class)));
                let claim = Claim { id, ..Claim::of(record) };
                let kind = ItemKind::of(&claim, record.state.can_expire());
                let item = PlanItem::new(&claim, kind, ItemAction::Ends);
                self.items.retain(|other| other.id != id);
                self.items.push(PlanItem { is_loss: true, reason, ..item });
            }
        }
    }
}

//! The dry run of an update.

use std::sync::Arc;

use proto::ids::{Legs, SeatNo};

use super::apply;
use super::effects::{AllocationChange, ClassChange, Retiming, UnitChange, WaitlistChange};
use super::plan::UpdatePlan;
use crate::seat_map::commands::waitlist;
use crate::seat_map::commands::waitlist::offer;
use crate::seat_map::model::{
    Attributes, Layout, Open, Places, Refusal, Update, ZoneMapping, gate, stored_wording,
};
use crate::seat_map::state::{ApplyContext, HoldDetails, SeatMap};

/// What an update would do.
#[derive(Debug)]
#[non_exhaustive]
pub struct UpdatePreview<'a> {
    /// The new definition.
    pub trip: Arc<Open>,
    /// Holds, bookings and blocks that keep their places.
    pub kept: usize,
    /// The others. Those that do not fit come first.
    pub moves: Vec<Move<'a>>,
    /// Channels that get other or fewer places, and blocks that lose seats.
    pub allocations: Vec<AllocationChange>,
    /// Holds and bookings that depart or arrive at another time.
    pub retimings: Vec<Retiming>,
    /// The zones that get another name.
    pub zone_mapping: ZoneMapping,
    /// The entries of fare classes that change or end.
    pub classes: Vec<ClassChange>,
    /// The parties that lose or divide a table or compartment.
    pub units: Vec<UnitChange>,
    /// The parties that leave the waitlist, in its order.
    pub waitlist: Vec<WaitlistChange<'a>>,
    /// How many of them are dropped.
    pub waitlist_dropped: usize,
    /// The value for [`Update::if_plan`]; `None` before cluster version 4.
    pub plan_id: Option<u64>,
}

impl UpdatePreview<'_> {
    /// The changes that need [`Update::force`], apart from the records that do not fit.
    pub fn shrunk(&self) -> usize {
        self.allocations.iter().filter(|change| change.shrinks()).count()
            + self.classes.iter().filter(|change| change.needs_force).count()
            + self.units.iter().filter(|change| change.needs_force).count()
            + self.waitlist.iter().filter(|change| change.needs_force).count()
    }
}

/// A hold, booking or block that cannot keep its places.
#[derive(Debug)]
#[non_exhaustive]
pub struct Move<'a> {
    /// Its present state.
    pub from: HoldDetails<'a>,
    /// Its places in the new layout, or why it does not fit.
    pub to: Result<Places, &'static str>,
    /// Its legs in the new numbering, if it has places.
    pub legs: Option<Legs>,
    /// Whether it is a segment that its split booking no longer needs. It then gets no places.
    pub joined: bool,
    /// The restricted attributes of which it gets fewer seats.
    pub lost_attributes: Attributes,
    /// Whether it stays on its seats, and only their names, zones or attributes change.
    pub same_seats: bool,
}

impl SeatMap {
    /// Plans an update without applying it.
    pub fn preview(&self, update: &Update) -> Result<UpdatePreview<'_>, Refusal> {
        let update = &mut update.clone();
        // Admission does the same to the update itself.
        update.may_omit_selection_rules &= self.has(gate::KEPT_SELECTION_RULES);
        update.adapt_layout(self.settings.version);
        if update.needs_plans() && !self.has(gate::UPDATE_PLANS) {
            return Err(stored_wording::update_needs_version_4());
        }
        let plan = UpdatePlan::new(self, update)?;
        let moves = plan.moves().map(|(slot, to)| {
            let record = self.registry.record(*slot);
            let joined = to.as_ref().is_ok_and(|to| to.is_joined());
            let same_seats = to.as_ref().is_ok_and(|to| to.same_seats);
            let legs = to.as_ref().ok().filter(|_| !joined).map(|to| to.legs);
            let to = to.as_ref().map(|to| to.places.clone()).map_err(|reason| *reason);
            let lost_attributes = match &to {
                Ok(new) if !record.state.is_block() && !joined => {
                    let old = RestrictedSeats::among(self.layout(), record.places.seats());
                    old.lost_in(&RestrictedSeats::among(&plan.open.layout, new.seats()))
                }
                _ => Attributes::NONE,
            };
            Move { from: self.details(record), to, legs, joined, lost_attributes, same_seats }
        });
        let mut moves: Vec<_> = moves.collect();
        moves.sort_by_key(|one| one.to.is_ok());
        let mut preview = UpdatePreview {
            kept: self.registry.record_count() - moves.len(),
            moves,
            allocations: plan.allocations(self),
            retimings: plan.retimings(self).collect(),
            plan_id: self.has(gate::UPDATE_PLANS).then(|| plan.id(self)),
            classes: plan.class_changes.clone(),
            units: plan.unit_changes.clone(),
            zone_mapping: plan.replaced.zones.clone(),
            trip: Arc::clone(&plan.open),
            waitlist: self.waitlist_changes(plan),
            waitlist_dropped: 0,
        };
        preview.waitlist_dropped =
            preview.waitlist.iter().filter_map(|one| one.drop_reason).count();
        Ok(preview)
    }

    /// Runs the plan on a copy, because offers depend on every sale rule. Only a whole `apply` writes
    /// to the spill store that the copy shares.
    fn waitlist_changes(&self, plan: UpdatePlan) -> Vec<WaitlistChange<'_>> {
        if self.waitlist().is_empty() {
            return Vec::new();
        }
        let reasons = waitlist::drop_reasons(self, &plan.open, &plan.replaced);
        let (mut after, displaced) = (self.clone(), plan.displaced.clone());
        let ctx = ApplyContext { at: self.clock, pos: self.position, fingerprint: 0 };
        apply::execute(&mut after, ctx, plan);
        offer::scan_if_due(&mut after, ctx);
        let entries = self.waitlist().iter().zip(reasons);
        let gone = entries.filter(|(entry, _)| after.waitlist_entry(entry.join.hold).is_none());
        let changes = gone.map(|(entry, reason)| WaitlistChange {
            entry,
            drop_reason: after.registry.live_slot(entry.join.hold).is_none().then_some(reason),
            needs_force: displaced.contains(&entry.join.hold),
        });
        changes.collect()
    }
}

/// How many seats of a party have each of the [`RestrictedSeats::KINDS`].
struct RestrictedSeats([usize; 3]);

impl RestrictedSeats {
    const KINDS: [Attributes; 3] =
        [Attributes::ACCESSIBLE, Attributes::COMPANION, Attributes::WOMEN_ONLY];

    fn among(layout: &Layout, seats: &[SeatNo]) -> Self {
        Self(Self::KINDS.map(|kind| {
            seats.iter().filter(|&&seat| layout.restrictions(seat).contains(kind)).count()
        }))
    }

    /// The kinds of which `new` has fewer seats.
    fn lost_in(&self, new: &Self) -> Attributes {
        let lost = (0..Self::KINDS.len()).filter(|&index| new.0[index] < self.0[index]);
        lost.fold(Attributes::NONE, |all, index| all | Self::KINDS[index])
    }
}

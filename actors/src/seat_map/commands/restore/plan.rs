//! The plan of a restore: its steps, and what it tells the operator.

use proto::ids::{HoldId, TripId};

use super::report::{ItemAction, PlanItem, PlanNote};
use crate::seat_map::model::{Claim, Rearrangement, RestoreAction, WaitlistEntry};

pub(super) const BUNDLE_CANCELLED: &str = "its bundle was cancelled since";
pub(super) const RETIMED: &str = "it was sold for other times than the backup has";
pub(super) const OTHER_ZONE: &str = "its seats are in another zone than it was sold in";

/// What a restore does to a trip as it is now.
#[derive(Debug)]
#[non_exhaustive]
pub struct RestorePlan {
    /// A hash of everything that it changes or loses. It is never 0.
    pub id: u64,
    /// The parts of the definition that change.
    pub definition: Vec<&'static str>,
    /// The commands that it undoes, and its other effects on the whole trip.
    pub notes: Vec<PlanNote>,
    /// Conflicts and losses first, then by action.
    pub items: Vec<PlanItem>,
    /// How many records of the backup are live and in place. They are not listed.
    pub kept: usize,
    /// The zones that have sales or waiting parties, and no counterpart in the backup.
    pub unmapped_zones: Vec<String>,
    /// Whether the trip stays frozen afterwards, because some of its past is unknown.
    pub leaves_frozen: bool,
    /// The first step, if the trip is missing.
    pub(super) opening: Option<RestoreAction>,
    /// The trip's id, if the command that opened it derived its own from that.
    pub(super) opened_as: Option<TripId>,
    pub(super) rearrangement: Rearrangement,
    /// Each with all its segments.
    pub(super) returning: Vec<Vec<Claim>>,
    pub(super) rejoining: Vec<WaitlistEntry>,
}

impl RestorePlan {
    /// Whether the trip is missing, so that the restore opens it.
    pub fn opens_trip(&self) -> bool {
        self.opening.is_some()
    }

    /// Whether the trip already is as the restore would leave it.
    pub fn is_empty(&self) -> bool {
        !self.opens_trip()
            && self.definition.is_empty()
            && !self.items.iter().any(|item| item.action.is_change())
    }

    /// Whether it leaves the live records alone, as what remains of a partly applied plan does.
    pub fn only_returns(&self) -> bool {
        let Rearrangement { moves, rides, ends, .. } = &self.rearrangement;
        moves.is_empty() && rides.is_empty() && ends.len() <= self.cancelled_parts().len()
    }

    /// Whether a part of a bundle returns. Its bundle can be cancelled until it has.
    pub fn returns_parts(&self) -> bool {
        self.returning.iter().flatten().any(|claim| claim.options.bundle.is_some())
    }

    /// The parts that it ends, because they have returned although their bundles were cancelled.
    pub fn cancelled_parts(&self) -> Vec<HoldId> {
        let ending = self.items.iter().filter(|item| item.action == ItemAction::Ends);
        ending.filter(|item| item.reason == BUNDLE_CANCELLED).map(|item| item.id).collect()
    }
}

//! Invariants about the grants and swaps of each decision.

use actors::feed::FeedChange;
use actors::ids::{HoldId, TripId};
use actors::seat_map::{
    BundleAction, ChangeKind, Command, CommandBody, HoldDetails, Manage, Outcome, PartForm, Reply,
    SeatMap,
};

use super::exchanges::form_of;
use super::{Event, Invariant, Observation, Subject};
use crate::trips::OVERRIDE;

/// A rule that every decision must follow.
pub(super) trait GrantRule: Send {
    const NAME: &str;
    const DEMANDS: &str;

    fn check(&mut self, decision: &Decision<'_>) -> Result<(), String>;
}

/// A command that a trip has applied.
pub(super) struct Decision<'a> {
    pub(super) trip: &'a TripId,
    pub(super) command: &'a Command,
    pub(super) outcome: &'a Outcome,
    pub(super) map: &'a SeatMap,
    /// The grants and swaps that were made under the trip's rules as they are now.
    pub(super) grants: Vec<FeedChange>,
    /// The exchange that was held, if it shares places with a booking. No change reports that grant.
    pub(super) sharing: Option<HoldDetails<'a>>,
}

/// Checks a [`GrantRule`].
#[derive(Default)]
pub(super) struct Checked<R> {
    rule: R,
    grants: Grants,
}

impl<R: GrantRule> Invariant for Checked<R> {
    fn name(&self) -> &'static str {
        R::NAME
    }

    fn demands(&self) -> &'static str {
        R::DEMANDS
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.grants.observe(observation);
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = *event else {
            return Ok(());
        };
        let mut grants = self.grants.take();
        // The rules applied when the bookings that a restore brings back were sold.
        let is_restore = matches!(command.body.manage(), Some(Manage::Restore(_)));
        grants.retain(|it| !is_restore || it.change.kind != ChangeKind::Reacquired);
        // The rules do not apply to the seats that displaced bookings get.
        let swapped = swapped_holds(command);
        grants.retain(|it| {
            let is_move = matches!(it.change.kind, ChangeKind::SwappedOut | ChangeKind::SwappedIn);
            let is_swapped = it.change.hold.is_some_and(|hold| swapped.contains(&hold));
            !is_move || is_swapped && it.options.sold_ride().is_none()
        });
        // The rules apply to a sharing exchange as a whole and at its hold. They apply neither to
        // its segments, nor to the `Held` of its confirm.
        let confirmed = match command.body.manage() {
            Some(Manage::Bundle(step)) if step.action == BundleAction::Confirm => Some(step.bundle),
            _ => None,
        };
        grants.retain(|it| {
            let is_confirm = it.change.kind == ChangeKind::Held && it.change.hold == confirmed;
            !is_confirm && form_of(&it.options) != PartForm::Sharing
        });
        let held = match outcome {
            Ok(Reply::Held(grant)) if !map.was_replayed() => map.hold_details(grant.hold),
            _ => None,
        };
        let sharing = held.filter(|it| form_of(&it.options) == PartForm::Sharing);
        let decision = Decision { trip, command, outcome, map, grants, sharing };
        self.rule.check(&decision).map_err(|what| format!("trip {trip} at {position}: {what}"))
    }
}

fn swapped_holds(command: &Command) -> Vec<HoldId> {
    match command.body.base() {
        CommandBody::Swap(swap) => vec![swap.hold],
        CommandBody::Batch(commands) => commands.iter().flat_map(swapped_holds).collect(),
        _ => Vec::new(),
    }
}

#[derive(Default)]
struct Grants {
    changes: Vec<FeedChange>,
}

impl Grants {
    fn observe(&mut self, observation: &Observation<'_>) {
        let Observation::Emitted { change, .. } = *observation else { return };
        match change.change.kind {
            ChangeKind::Updated => self.changes.clear(),
            ChangeKind::Held
            | ChangeKind::Reacquired
            | ChangeKind::SwappedOut
            | ChangeKind::SwappedIn => {
                self.changes.push(change.clone());
            }
            _ => {}
        }
    }

    /// Call it once for each decision. An apply with a hold that overrides the rules has no grants.
    fn take(&mut self) -> Vec<FeedChange> {
        let changes = std::mem::take(self).changes;
        let overrides = |it: &FeedChange| {
            it.change.kind == ChangeKind::Held && it.options.reference == OVERRIDE
        };
        if changes.iter().any(overrides) { Vec::new() } else { changes }
    }
}

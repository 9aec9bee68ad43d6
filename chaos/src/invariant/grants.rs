//! The grants and swaps of one apply that were made under the trip's rules as they are after it.

use actors::feed::FeedChange;
use actors::seat_map::ChangeKind;

use super::Observation;
use crate::workload::inventory::OVERRIDE;

#[derive(Default)]
pub(super) struct Grants {
    changes: Vec<FeedChange>,
    /// Whether the apply has updated the trip, so that later swaps are reseatings.
    is_updated: bool,
}

impl Grants {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        let Observation::Emitted { change, .. } = *observation else { return };
        match change.change.kind {
            ChangeKind::Updated => *self = Self { changes: Vec::new(), is_updated: true },
            ChangeKind::SwappedIn if self.is_updated => {}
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
    pub(super) fn take(&mut self) -> Vec<FeedChange> {
        let changes = std::mem::take(self).changes;
        let overrides = |it: &FeedChange| {
            it.change.kind == ChangeKind::Held && it.options.reference == OVERRIDE
        };
        if changes.iter().any(overrides) { Vec::new() } else { changes }
    }
}

//! The rare findings of the last command. They are not replicated.

use proto::ids::{HoldId, LogPosition};

/// Boxed because most trips never have any.
#[derive(Clone, Default)]
pub(crate) struct Report(Option<Box<Lists>>);

#[derive(Clone, Default)]
struct Lists {
    replayed_parts: Vec<(usize, LogPosition)>,
    stalled: Vec<HoldId>,
}

impl Report {
    /// The index and original position of each duplicate in the last batch.
    pub(crate) fn replayed_parts(&self) -> &[(usize, LogPosition)] {
        self.0.as_ref().map_or(&[], |lists| &lists.replayed_parts)
    }

    pub(crate) fn set_replayed_parts(&mut self, parts: Vec<(usize, LogPosition)>) {
        if self.0.is_some() || !parts.is_empty() {
            self.0.get_or_insert_default().replayed_parts = parts;
        }
    }

    /// The pinned parts of bundles that reached their deadline.
    pub(crate) fn stalled(&self) -> &[HoldId] {
        self.0.as_ref().map_or(&[], |lists| &lists.stalled)
    }

    pub(crate) fn stalled_mut(&mut self) -> &mut Vec<HoldId> {
        &mut self.0.get_or_insert_default().stalled
    }
}

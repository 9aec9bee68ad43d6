//! Binds an import to its preview.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Outcome, hash};

/// The changes that an import announced. Record every outcome of a preview in it.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Plan {
    /// The sum of the hashes of all changes, which arrive in any order.
    sum: u64,
    /// The hashes of those that affect bookings or allocations.
    announced: BTreeSet<u64>,
}

impl Plan {
    /// Adds the change of one trip.
    pub fn record(&mut self, outcome: &Outcome) {
        if outcome.change.is_some() {
            let digest = digest(outcome);
            self.sum = self.sum.wrapping_add(digest);
            self.announced.extend(outcome.affects_sales().then_some(digest));
        }
    }

    /// Identifies the changes and their effects. Sales that they leave alone do not alter it.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{:016x}", hash(&self.sum))
    }

    pub(super) fn allows(&self, outcome: &Outcome) -> bool {
        !outcome.affects_sales() || self.announced.contains(&digest(outcome))
    }
}

fn digest(outcome: &Outcome) -> u64 {
    let bookings = outcome.bookings.iter().chain(&outcome.retimed).chain(&outcome.renamed);
    let bookings = bookings.chain(&outcome.shortened).map(hash).fold(0, u64::wrapping_add);
    hash(&(&outcome.trip, outcome.change, bookings, &outcome.allocations))
}

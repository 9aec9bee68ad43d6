//! Keeps a trip, or the rides from and to some of its stops, off sale for a stated reason.
//!
//! Each owner has its own suspension, so that resuming one leaves the others. A thaw ends none.

use proto::ids::Legs;

/// The most owners that can have suspended one trip.
pub(crate) const MAX_SUSPENSIONS: usize = 8;
/// The longest name of an owner, in bytes.
pub(crate) const MAX_OWNER_BYTES: usize = 64;
/// The longest reason, in bytes.
pub(crate) const MAX_REASON_BYTES: usize = 512;

/// One reason why rides are off sale.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Suspension {
    /// Who has suspended the sale.
    #[prost(string, tag = "1")]
    pub owner: String,
    /// Display text.
    #[prost(string, tag = "2")]
    pub reason: String,
    /// The stops at which nobody can book to board or alight, ascending. Empty for all.
    #[prost(uint32, repeated, tag = "3")]
    pub stops: Vec<u32>,
}

impl Suspension {
    /// Whether it keeps the ride off sale.
    pub(crate) fn covers(&self, legs: Legs) -> bool {
        let has_stop = |stop: u16| self.stops.contains(&u32::from(stop));
        self.stops.is_empty() || has_stop(legs.from()) || has_stop(legs.to())
    }

    /// The same suspension after an update, given the new index of each old stop. `None` if all of
    /// its stops are gone.
    pub(crate) fn carried_over(&self, new_indexes: &[Option<u16>]) -> Option<Self> {
        let remaining = self.stops.iter().filter_map(|&stop| new_indexes[stop as usize]);
        let mut stops = Vec::from_iter(remaining.map(u32::from));
        if stops.is_empty() && !self.stops.is_empty() {
            return None;
        }
        stops.sort_unstable();
        Some(Self { stops, ..self.clone() })
    }
}

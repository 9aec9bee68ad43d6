//! Per-buyer place counts, for trips with a buyer limit.

use std::collections::BTreeMap;

use proto::ids::BuyerId;

/// Places in live holds and bookings, by buyer. Boxed because most trips count none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Buyers(Option<Box<Counts>>);

type Counts = BTreeMap<BuyerId, u32>;

impl Buyers {
    /// How many places the buyer has.
    pub(crate) fn count(&self, buyer: &BuyerId) -> u32 {
        self.0.as_ref().and_then(|counts| counts.get(buyer)).copied().unwrap_or(0)
    }

    /// Increases the buyer's count.
    pub(crate) fn add(&mut self, buyer: &BuyerId, places: u32) {
        *self.0.get_or_insert_default().entry(buyer.clone()).or_insert(0) += places;
    }

    /// Decreases the buyer's count.
    ///
    /// # Panics
    /// If the buyer has fewer places.
    pub(crate) fn subtract(&mut self, buyer: &BuyerId, places: u32) {
        let counts = self.0.get_or_insert_default();
        let count = counts.get_mut(buyer).expect("a buyer with places is counted");
        *count -= places;
        if *count == 0 {
            counts.remove(buyer);
        }
    }

    /// How many buyers have places.
    pub(crate) fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |counts| counts.len())
    }

    /// Bytes on the heap, without long names and the nodes of the tree.
    pub(crate) fn heap_bytes(&self) -> usize {
        self.len() * size_of::<(BuyerId, u32)>()
    }
}

//! The index of a trip's displaced bookings, and their totals.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Bound;

use proto::ids::HoldId;

use crate::seat_map::model::{Ride, Shortfall};

/// The bookings that lack a place. A trip has this only while there are some.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Displaced {
    /// The live bookings with [`Ride::is_displaced`]. Some of their rides may be over by now.
    bookings: BTreeMap<HoldId, Shortfall>,
    /// How many of them have each shortfall. A trip has few kinds, so totals visit no booking.
    counts: BTreeMap<Shortfall, u32>,
    /// Whether places may have appeared since they were last seated. Between commands it is true
    /// only while the cluster is closed or the trip is being restored.
    pub(crate) is_due: bool,
}

/// The displaced bookings of a trip at one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DisplacedTotals {
    /// Their number.
    pub bookings: u32,
    /// The members of their parties who lack a place, each booking counted on its worst leg.
    pub passengers: u32,
}

impl Displaced {
    pub(crate) fn is_empty(&self) -> bool {
        self.bookings.is_empty()
    }

    /// Adds a booking, or replaces what is known about its ride.
    pub(super) fn insert(&mut self, id: HoldId, ride: &Ride) {
        self.remove(id);
        let shortfall = ride.shortfall();
        *self.counts.entry(shortfall.clone()).or_default() += 1;
        self.bookings.insert(id, shortfall);
    }

    /// Returns whether the booking was listed.
    pub(super) fn remove(&mut self, id: HoldId) -> bool {
        let Some(shortfall) = self.bookings.remove(&id) else { return false };
        if let Entry::Occupied(mut count) = self.counts.entry(shortfall) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        true
    }

    /// In ascending order.
    pub(super) fn ids_after(&self, after: Option<HoldId>) -> impl Iterator<Item = HoldId> {
        let range = (after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        self.bookings.range(range).map(|(&id, _)| id)
    }

    /// The totals once the trip has left this many stops.
    pub(super) fn totals_after(&self, departed_stops: u16) -> DisplacedTotals {
        let mut totals = DisplacedTotals::default();
        for (shortfall, &bookings) in &self.counts {
            let missing = shortfall.after(departed_stops);
            if missing > 0 {
                totals.bookings += bookings;
                totals.passengers += bookings * missing;
            }
        }
        totals
    }
}

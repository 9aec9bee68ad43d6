//! The queue of trip deadlines.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::ids::Timestamp;

/// The numbers of trips that are registered for one millisecond.
pub(crate) type Trips = SmallVec<u32, 4>;

/// Trips by the deadline under which they are registered, the earliest first.
///
/// A trip is registered again when it gets an earlier deadline. The stale entry is skipped when it
/// becomes due.
///
/// Trips due in the same millisecond share a bucket, as in a timing wheel (Varghese and Lauck, SOSP
/// 1987). Under load a bucket holds dozens, which are removed together.
#[derive(Debug, Default)]
pub(crate) struct Expiry {
    by_deadline: BTreeMap<Timestamp, Trips>,
    len: usize,
}

impl Expiry {
    /// How many registrations there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Registers a trip, unless it already has the same or an earlier deadline.
    #[inline]
    pub(crate) fn register(
        &mut self,
        trip: u32,
        registered: &mut Option<Timestamp>,
        deadline: Timestamp,
    ) {
        if registered.is_none_or(|at| deadline < at) {
            *registered = Some(deadline);
            self.add(trip, deadline);
        }
    }

    fn add(&mut self, trip: u32, deadline: Timestamp) {
        self.by_deadline.entry(deadline).or_default().push(trip);
        self.len += 1;
    }

    /// Removes up to `at_most` trips from the earliest bucket, if it is due.
    pub(crate) fn due(&mut self, now: Timestamp, at_most: usize) -> Option<(Timestamp, Trips)> {
        let mut first =
            self.by_deadline.first_entry().filter(|first| *first.key() <= now && at_most > 0)?;
        self.len -= first.get().len().min(at_most);
        match first.get().len().saturating_sub(at_most) {
            0 => Some(first.remove_entry()),
            left => Some((*first.key(), first.get_mut().drain(left..).collect())),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_deadline_is_returned_once_in_order_and_not_early(
            registrations in prop::collection::vec((0..40u32, 0..12u64), 0..200),
            now in 0..12u64,
            at_most in 1..8usize,
        ) {
            let mut expiry = Expiry::default();
            let mut registered = [None; 40];
            let mut made = Vec::new();
            for (trip, ms) in registrations {
                let deadline = Timestamp::from_unix_ms(ms);
                if made.iter().all(|&(at, other)| other != trip || deadline < at) {
                    made.push((deadline, trip));
                }
                expiry.register(trip, &mut registered[trip as usize], deadline);
            }
            made.sort_unstable();
            let mut came = Vec::new();
            for now in [now, 12].map(Timestamp::from_unix_ms) {
                prop_assert!(expiry.due(now, 0).is_none());
                while let Some((at, trips)) = expiry.due(now, at_most) {
                    prop_assert!((1..=at_most).contains(&trips.len()));
                    prop_assert!(came.last().is_none_or(|&(before, _)| before <= at));
                    came.extend(trips.into_iter().map(|trip| (at, trip)));
                }
                came.sort_unstable();
                prop_assert_eq!(expiry.len(), made.len() - came.len());
                prop_assert_eq!(&came[..], &made[..made.partition_point(|&(at, _)| at <= now)]);
            }
        }
    }
}

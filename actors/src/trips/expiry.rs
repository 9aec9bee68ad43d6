//! Which trips have something due, and when.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::ids::Timestamp;

/// The numbers of trips that are registered for one millisecond.
pub(crate) type Trips = SmallVec<[u32; 4]>;

/// Trips by the deadline under which they are registered, the earliest first.
///
/// A trip stands here once for the deadline that it is registered under. When an earlier one comes it is
/// registered again, and the later registration is found to be outdated when its turn comes.
///
/// Those of one millisecond stand together, as in a bucket of a timing wheel (Varghese and Lauck, SOSP 1987): in a rush
/// there are dozens, and they are taken out at once.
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

    /// Registers a trip, unless it is registered for then or earlier.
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

    /// Takes out up to `at_most` registrations of the earliest deadline, if that has come.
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
        fn each_registration_comes_up_once_in_order_and_not_before_its_time(
            registrations in prop::collection::vec((0..40u32, 0..12u64), 0..200),
            now in 0..12u64,
            at_most in 1..8usize,
        ) {
            let (mut expiry, mut registered, mut made) = (Expiry::default(), [None; 40], Vec::new());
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

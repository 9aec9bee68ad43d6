//! A tenant's rate limit, as a generic cell rate algorithm with priorities.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use proto::pb::ClusterMap;

use crate::placement::{groups, map};

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The percentage of a tenant's rate that a leader admits. The rate is per node, but commands go to
/// leaders. They take over the rates of the nodes that shared logs leave without a group to lead,
/// so that a tenant's total does not depend on the number of groups.
pub(super) fn share_percent(map: &ClusterMap) -> u64 {
    let nodes = map::present(map).count().min(map.placements.len());
    (100 * nodes / groups::heads(map).count().max(1)).max(100) as u64
}

/// How far a call may run ahead of the rate. A tenant at its limit loses its reads first, and can
/// still finish its checkouts when its holds are refused.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Priority {
    Read,
    Command,
    Checkout,
}

impl Priority {
    fn burst_nanos(self) -> u64 {
        match self {
            Self::Read => NANOS_PER_SECOND / 2,
            Self::Command => NANOS_PER_SECOND,
            Self::Checkout => 2 * NANOS_PER_SECOND,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct RateLimiter {
    /// The time at which the admitted calls would be done at exactly the rate.
    busy_until_nanos: AtomicU64,
    /// Likewise for the items of enquiries alone.
    enquiries_until_nanos: AtomicU64,
    calls: AtomicU64,
    refused: AtomicU64,
}

impl RateLimiter {
    /// Admits `count` calls at `now_nanos`, or returns how long to wait. `rate` is not 0.
    pub(super) fn admit(
        &self,
        rate: u64,
        priority: Priority,
        count: u64,
        now_nanos: u64,
    ) -> Result<(), Duration> {
        self.calls.fetch_add(count, Ordering::Relaxed);
        let cost = count * NANOS_PER_SECOND / rate;
        let latest = now_nanos + priority.burst_nanos();
        let charge = |busy: u64| (busy < latest).then(|| busy.max(now_nanos) + cost);
        let charged =
            self.busy_until_nanos.try_update(Ordering::Relaxed, Ordering::Relaxed, charge);
        charged.map(drop).map_err(|busy| {
            self.refused.fetch_add(1, Ordering::Relaxed);
            Duration::from_nanos(busy - latest)
        })
    }

    /// Like [`Self::admit`], for the items of an enquiry. One call can be worth many seconds of a
    /// low rate. Later enquiries wait for all of that, but other calls for less than half a second,
    /// so that it never uses up the burst of the tenant's holds.
    pub(super) fn admit_enquiry(
        &self,
        rate: u64,
        items: u64,
        now_nanos: u64,
    ) -> Result<(), Duration> {
        let busy = self.enquiries_until_nanos.load(Ordering::Relaxed);
        let latest = now_nanos + Priority::Read.burst_nanos();
        if busy >= latest {
            self.calls.fetch_add(items, Ordering::Relaxed);
            self.refused.fetch_add(1, Ordering::Relaxed);
            return Err(Duration::from_nanos(busy - latest));
        }
        let shared = items.min(rate / 5 * 2);
        self.calls.fetch_add(items - shared, Ordering::Relaxed);
        self.admit(rate, Priority::Read, shared, now_nanos)?;
        self.enquiries_until_nanos.fetch_max(now_nanos, Ordering::Relaxed);
        self.enquiries_until_nanos.fetch_add(items * NANOS_PER_SECOND / rate, Ordering::Relaxed);
        Ok(())
    }

    pub(super) fn calls(&self) -> u64 {
        self.calls.load(Ordering::Relaxed)
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenants_total_does_not_depend_on_the_groups() {
        let percent = |(shards, groups)| {
            let members = (1..=3).map(map::tests::active).collect();
            share_percent(&map::initial(members, map::ShardCounts { shards, groups }, 3))
        };
        assert_eq!(
            [(8, 1), (8, 2), (8, 3), (8, 8), (1, 1)].map(percent),
            [300, 150, 100, 100, 100]
        );
        assert_eq!(share_percent(&ClusterMap::default()), 100);
    }

    #[test]
    fn large_enquiries_keep_to_the_rate_and_leave_room_for_holds() {
        let limiter = RateLimiter::default();
        let mut items = 0;
        for now_ms in 0..10_000 {
            let now_nanos = now_ms * 1_000_000;
            if limiter.admit_enquiry(100, 250, now_nanos).is_ok() {
                items += 250;
                assert_eq!(limiter.admit(100, Priority::Command, 1, now_nanos), Ok(()));
            }
        }
        assert_eq!(items, 1_250);
    }

    #[test]
    fn reads_are_refused_before_holds_and_holds_before_confirms() {
        let limiter = RateLimiter::default();
        let admitted = |priority, now_s: u64| {
            let admit = |_: &u32| limiter.admit(100, priority, 1, now_s * NANOS_PER_SECOND).is_ok();
            (0..1_000).filter(admit).count()
        };
        let all = [Priority::Read, Priority::Command, Priority::Checkout];
        assert_eq!(all.map(|priority| admitted(priority, 10)), [50, 50, 100]);
        assert_eq!(all.map(|priority| admitted(priority, 11)), [0, 0, 100]);
        assert_eq!(admitted(Priority::Command, 60), 100, "idle time is not saved up");
    }
}

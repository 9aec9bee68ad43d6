//! Limits on the idempotency records of tenants.
//!
//! A record cannot be dropped within the idempotency window, so a tenant's storage is bounded by
//! counting the commands that it logs in a window. The leader counts at admission, which leaves
//! apply deterministic; a new leader starts from zero.

use std::collections::VecDeque;
use std::sync::Arc;

use super::eviction::Shedding;

/// The window is counted in this many parts, and a record stays counted for up to one more.
const WINDOW_PARTS: u64 = 10;

/// A tenant's limits on one shard.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TenantLimits {
    prefix: String,
    max_records: u64,
}

impl TenantLimits {
    /// The tenant owns the trips whose id starts with `prefix`. A `max_records` of 0 is no limit.
    #[must_use]
    pub fn new(prefix: &str, max_records: u64) -> Self {
        Self { prefix: prefix.to_owned(), max_records }
    }
}

#[derive(Default)]
struct Window {
    /// The start of each part in monotonic milliseconds, and its commands. Oldest first.
    parts: VecDeque<(u64, u64)>,
    records: u64,
}

#[derive(Default)]
pub(super) struct Tenants {
    /// Sorted, and no prefix starts with another.
    limits: Arc<[TenantLimits]>,
    /// In the same order.
    windows: Vec<Window>,
}

impl Tenants {
    pub(super) fn set(&mut self, limits: Arc<[TenantLimits]>) {
        let mut old = std::mem::take(self);
        let window = |tenant: &TenantLimits| {
            let at = old.find(&tenant.prefix).filter(|&at| old.prefix(at) == tenant.prefix);
            at.map(|at| std::mem::take(&mut old.windows[at])).unwrap_or_default()
        };
        *self = Self { windows: limits.iter().map(window).collect(), limits };
    }

    /// The index of the tenant that owns a trip.
    #[inline]
    pub(super) fn find(&self, trip: &str) -> Option<usize> {
        let after = self.limits.partition_point(|tenant| tenant.prefix.as_str() <= trip);
        after.checked_sub(1).filter(|&at| trip.starts_with(self.prefix(at)))
    }

    pub(super) fn prefix(&self, tenant: usize) -> &str {
        &self.limits[tenant].prefix
    }

    pub(super) fn records(&self, tenant: usize) -> u64 {
        self.windows[tenant].records
    }

    #[inline]
    pub(super) fn shedding(&self, trip: &str) -> Shedding {
        match self.find(trip).map(|at| (self.records(at), self.limits[at].max_records)) {
            Some((records, limit)) if limit > 0 && records >= limit => {
                if records - limit <= limit / 2 {
                    Shedding::Holds
                } else {
                    Shedding::AllButCheckout
                }
            }
            _ => Shedding::Nothing,
        }
    }

    /// Counts a command that goes to the log.
    #[inline]
    pub(super) fn count(&mut self, trip: &str, now_ms: u64, window_ms: u64) {
        let Some(at) = self.find(trip) else { return };
        let window = &mut self.windows[at];
        window.records += 1;
        match window.parts.back_mut() {
            Some((since_ms, count)) if now_ms < *since_ms + window_ms / WINDOW_PARTS => *count += 1,
            _ => window.parts.push_back((now_ms, 1)),
        }
    }

    /// Stops counting the commands that have left the window.
    pub(super) fn expire(&mut self, now_ms: u64, window_ms: u64) {
        let is_over = |part: &(u64, u64)| part.0 + window_ms + window_ms / WINDOW_PARTS <= now_ms;
        for window in &mut self.windows {
            while let Some((_, count)) = window.parts.front().copied().filter(is_over) {
                window.parts.pop_front();
                window.records -= count;
            }
        }
    }
}

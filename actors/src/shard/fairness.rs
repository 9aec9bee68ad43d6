//! Decides which commands an overloaded shard sheds first.
//!
//! Each command has a queueing delay at which it is shed. Retries and checkouts have the highest.
//! If a few trips or tenants send much of the load, the commands of all others get a higher one than
//! theirs, so the queue is kept short at the expense of the hot ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::batch::Queued;
use super::tenants::Tenants;
use crate::ids::TripId;
use crate::limits::{MAX_WAIT_AGAIN_MS, MAX_WAIT_MS, MAX_WAIT_QUIET_MS};

/// One command in this many is sampled. A prime avoids aliasing with clients that cycle over trips.
const SAMPLE_STRIDE: usize = 17;
const SAMPLES: usize = 64;

/// The samples that make a trip or tenant hot.
const HOT_SAMPLES: usize = SAMPLES / 4;

/// The trips and tenant prefixes that send much of a shard's load; at most four in all.
#[derive(Default, PartialEq)]
pub(super) struct HotSet {
    trips: Vec<TripId>,
    prefixes: Vec<String>,
}

impl HotSet {
    /// The queueing delay at which `request` is shed.
    #[inline]
    pub(super) fn max_wait_ms(&self, request: &Queued) -> u64 {
        if request.resent || request.is_checkout {
            MAX_WAIT_AGAIN_MS
        } else if self.trips.is_empty() && self.prefixes.is_empty() || self.has(&request.trip) {
            MAX_WAIT_MS
        } else {
            MAX_WAIT_QUIET_MS
        }
    }

    fn has(&self, trip: &TripId) -> bool {
        self.trips.contains(trip) || self.prefixes.iter().any(|it| trip.as_str().starts_with(it))
    }
}

/// Samples the trips of recent commands.
#[derive(Default)]
pub(super) struct LoadSampler {
    /// Fewer than [`SAMPLES`].
    samples: Vec<TripId>,
    /// Commands to pass before the next sample.
    skip: usize,
    pub(super) hot: Arc<HotSet>,
}

impl LoadSampler {
    /// Returns whether the hot set has changed.
    pub(super) fn observe(&mut self, requests: &[Queued], tenants: &Tenants) -> bool {
        let mut has_changed = false;
        while let Some(request) = requests.get(self.skip) {
            self.skip += SAMPLE_STRIDE;
            self.samples.push(request.trip.clone());
            if self.samples.len() == SAMPLES {
                let hot = self.evaluate(tenants);
                self.samples.clear();
                if hot != *self.hot {
                    self.hot = Arc::new(hot);
                    has_changed = true;
                }
            }
        }
        self.skip -= requests.len();
        has_changed
    }

    /// A hot trip does not count towards its tenant, whose other trips are not to blame.
    fn evaluate(&mut self, tenants: &Tenants) -> HotSet {
        self.samples.sort_unstable();
        let mut trips = Vec::new();
        let mut by_tenant = BTreeMap::<usize, usize>::new();
        for same in self.samples.chunk_by(|a, b| a == b) {
            if same.len() >= HOT_SAMPLES {
                trips.push(same[0].clone());
            } else if let Some(tenant) = tenants.find(same[0].as_str()) {
                *by_tenant.entry(tenant).or_default() += same.len();
            }
        }
        let hot = by_tenant.into_iter().filter(|&(_, samples)| samples >= HOT_SAMPLES);
        HotSet { trips, prefixes: hot.map(|(at, _)| tenants.prefix(at).to_owned()).collect() }
    }
}

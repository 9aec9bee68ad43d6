//! Raft timing of simulated nodes.

use super::plan::Plan;
use super::rng::SeededRng;

/// Share of seeds in which every process starts with its own timing, in per mille.
const MIXED_SEEDS: u64 = 300;

/// Heartbeat interval and election timeout range.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    pub(super) heartbeat_ms: u64,
    pub(super) election_ms: (u64, u64),
    /// Seeds the variation between processes, if there is any.
    variation: Option<u64>,
}

impl Timing {
    /// Timing whose lease outlasts a failover with the defaults.
    pub(super) const LONG: Self =
        Self { heartbeat_ms: 100, election_ms: (1_000, 2_000), variation: None };

    /// The defaults of `cluster.toml`.
    pub(super) fn production() -> Self {
        let raft = node::config::Raft::default();
        let min = raft.election_timeout_min_ms;
        let max = raft.election_timeout_max_ms;
        let election_ms = (min.into_inner(), max.into_inner());
        Self { heartbeat_ms: raft.heartbeat_ms.into_inner(), election_ms, variation: None }
    }

    pub(super) fn of(plan: &Plan) -> Self {
        let mut rng = SeededRng::new(plan.seed).fork("mixed timing");
        let variation = rng.per_mille(MIXED_SEEDS).then(|| rng.draw());
        Self { heartbeat_ms: plan.heartbeat_ms, election_ms: plan.election_ms(), variation }
    }

    /// The timing of one process incarnation: up to four times as long if it varies.
    pub(super) fn for_process(self, number: u64) -> Self {
        let Some(seed) = self.variation else { return self };
        let factor = SeededRng::new(seed ^ number).between(1, 4);
        let (min, max) = self.election_ms;
        let election_ms = (min * factor, max * factor);
        Self { heartbeat_ms: self.heartbeat_ms * factor, election_ms, variation: None }
    }
}

//! Raft timing of simulated nodes.

use crate::devices::rng::SeededRng;

/// Heartbeat interval and election timeout range.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    pub(crate) heartbeat_ms: u64,
    pub(crate) election_ms: (u64, u64),
    /// Seeds the variation between processes, if there is any.
    pub(crate) variation: Option<u64>,
}

impl Timing {
    /// Timing whose lease outlasts a failover with the defaults.
    pub(crate) const LONG: Self =
        Self { heartbeat_ms: 100, election_ms: (1_000, 2_000), variation: None };

    /// The defaults of `cluster.toml`.
    pub(crate) fn production() -> Self {
        let raft = node::config::Raft::default();
        let min = raft.election_timeout_min_ms;
        let max = raft.election_timeout_max_ms;
        let election_ms = (min.into_inner(), max.into_inner());
        Self { heartbeat_ms: raft.heartbeat_ms.into_inner(), election_ms, variation: None }
    }

    /// The timing of one process incarnation: up to four times as long if it varies.
    pub(crate) fn for_process(self, number: u64) -> Self {
        let Some(seed) = self.variation else { return self };
        let factor = SeededRng::new(seed ^ number).between(1, 4);
        let (min, max) = self.election_ms;
        let election_ms = (min * factor, max * factor);
        Self { heartbeat_ms: self.heartbeat_ms * factor, election_ms, variation: None }
    }
}

//! A replica's part in reads with a maximum staleness; see [`crate::lease::freshness`].

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use super::Replica;
use super::shard_log::ShardLog as _;
use crate::lease::freshness::Proof;
use crate::machine::Machine;

impl<M: Machine> Replica<M> {
    /// Whether the shard's machine has accepted every entry that was acknowledged at least `max`
    /// ago. Needs neither a leader nor a quorum, and performs no I/O.
    #[must_use]
    pub fn is_within_staleness(&self, max: Duration) -> bool {
        let is_within = self.inner.freshness.is_within(max, self.inner.machines.applied_index());
        // In this order, because the proofs after a split say nothing about the shards that left.
        is_within && self.shards().contains(&self.shard)
    }

    /// On a leader with a lease, records and returns a proof for the present.
    pub(crate) fn prove_freshness(&self) -> Option<Proof> {
        let time = Instant::now();
        // The proof is for all shards, and the lease of the last one ends with any proposed split.
        let last_shard = self.shards().next_back()?;
        if !self.for_shard(last_shard).leadership().may_answer {
            return None;
        }
        // A machine can acknowledge an entry before the group counts it as applied.
        let passed_on = |shard| self.inner.shards.slot(shard).last_payload.load(Ordering::Acquire);
        let newest_payload = self.shards().map(passed_on).max().unwrap_or(0);
        let proof = Proof { time, index: newest_payload.max(self.inner.machines.applied_index()) };
        self.record_freshness(proof);
        Some(proof)
    }

    pub(crate) fn record_freshness(&self, proof: Proof) {
        self.inner.freshness.record(proof, self.inner.machines.applied_index());
    }
}

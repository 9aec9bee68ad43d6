//! Retries proposals that were rejected because the leader's lease expired.
//!
//! The usual cause is a short stall, and the next heartbeat renews the lease. Retrying here for a
//! short time keeps all clients from retrying at once.

use std::time::Duration;

use super::{Shard, ShardMessage};
use crate::limits::{LAPSE_PAUSE_MS, MAX_VACANCY_MS};
use crate::log::entry::EntryWriter;

/// Retry state for rejected proposals.
#[derive(Debug, Default)]
pub(super) struct LeaseBackoff {
    /// Time of the first rejection, in monotonic milliseconds.
    since_ms: Option<u64>,
    /// Whether proposals are paused until the retry timer fires.
    pub(super) paused: bool,
}

impl LeaseBackoff {
    /// Resets the timeout after a successful proposal.
    pub(super) fn end(&mut self) {
        self.since_ms = None;
    }
}

impl Shard {
    /// Requeues a rejected entry and schedules a retry. Returns false once clients should try
    /// another node.
    pub(super) fn requeue(&mut self, proposal: u64, payload: &[u8]) -> bool {
        let entry = EntryWriter::reopen(payload).filter(|_| self.back_off());
        entry.map(|entry| self.proposer.sequencer.requeue(proposal, entry)).is_some()
    }

    /// Pauses proposals briefly. Returns false if they have been failing for too long.
    pub(super) fn back_off(&mut self) -> bool {
        let now = self.clock.monotonic_ms();
        let since = *self.proposer.lease_backoff.since_ms.get_or_insert(now);
        if now.saturating_sub(since) >= MAX_VACANCY_MS {
            return false;
        }
        if !self.proposer.lease_backoff.paused {
            self.proposer.lease_backoff.paused = true;
            let pause = Duration::from_millis(LAPSE_PAUSE_MS);
            self.myself.send_after(pause, || ShardMessage::RetryProposals);
        }
        true
    }
}

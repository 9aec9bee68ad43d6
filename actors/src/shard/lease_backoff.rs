//! A leader that no quorum has confirmed of late: its log takes nothing. Mostly its machine, or another, stalls for a
//! moment, and the next heartbeat mends it. What the log has not taken is put there again then, for a short time: its
//! callers would come back with all of it at once.

use std::time::Duration;

use super::{Shard, ShardMessage};
use crate::limits::{LAPSE_PAUSE_MS, MAX_VACANCY_MS};
use crate::log::entry::EntryWriter;

/// Whether the log takes what this leader has.
#[derive(Debug, Default)]
pub(super) struct LeaseBackoff {
    /// Since when it has taken nothing, in milliseconds of the clock.
    since_ms: Option<u64>,
    /// It is not asked at the moment.
    pub(super) pauses: bool,
}

impl LeaseBackoff {
    /// It has taken something.
    pub(super) fn end(&mut self) {
        self.since_ms = None;
    }
}

impl Shard {
    /// Keeps an entry that the log has not taken, and has it asked again in a moment. `false` when it has taken
    /// nothing for so long that callers should look for another leader.
    pub(super) fn take_back(&mut self, proposal: u64, payload: &[u8]) -> bool {
        let now = self.clock.monotonic_ms();
        let since = *self.lapse.since_ms.get_or_insert(now);
        if now.saturating_sub(since) >= MAX_VACANCY_MS {
            return false;
        }
        let Some(entry) = EntryWriter::reopen(payload) else { return false };
        self.sequencer.take_back(proposal, entry);
        if !self.lapse.pauses {
            self.lapse.pauses = true;
            let pause = Duration::from_millis(LAPSE_PAUSE_MS);
            self.myself.send_after(pause, || ShardMessage::AskLogAgain);
        }
        true
    }
}

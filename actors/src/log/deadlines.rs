//! Until when the commands of a waiting entry may be proposed.

use crate::ids::Timestamp;
use crate::request::NEVER;

pub(super) struct Deadlines {
    /// Of each command, in monotonic milliseconds.
    by_command: Vec<u64>,
    earliest_ms: u64,
    /// The log time at which a replica may lose a layout that a command names by its digest.
    digest_lease: Timestamp,
}

impl Deadlines {
    pub(super) fn with_capacity(commands: usize) -> Self {
        let by_command = Vec::with_capacity(commands);
        Self { by_command, earliest_ms: NEVER, digest_lease: Timestamp::MAX }
    }

    #[inline]
    pub(super) fn push(&mut self, wanted_until_ms: u64, digest_lease: Option<Timestamp>) {
        self.by_command.push(wanted_until_ms);
        self.earliest_ms = self.earliest_ms.min(wanted_until_ms);
        if let Some(until) = digest_lease {
            self.digest_lease = self.digest_lease.min(until);
        }
    }

    pub(super) fn has_lost_lease(&self, now: Timestamp) -> bool {
        now > self.digest_lease
    }

    /// Forgets the commands that are late, and says for each command whether it was. `None` if
    /// there is none.
    pub(super) fn remove_late(&mut self, now_ms: u64) -> Option<Vec<bool>> {
        if now_ms < self.earliest_ms {
            return None;
        }
        let is_late = self.by_command.iter().map(|&until_ms| until_ms <= now_ms).collect();
        self.by_command.retain(|&until_ms| until_ms > now_ms);
        self.earliest_ms = self.by_command.iter().copied().min().unwrap_or(NEVER);
        Some(is_late)
    }
}

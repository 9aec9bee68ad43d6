//! Backpressure on a shard's mailbox.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;

use super::fairness::HotSet;
use crate::limits::{MAX_MAILBOX_COMMANDS, queue_limit};

/// Why a shard has rejected a command as overloaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Overload {
    /// A queue was full, or its commands had waited too long.
    Queue,
    /// The idempotency records filled their memory.
    Memory,
    /// The command's tenant had reached its limit of idempotency records.
    Tenant,
}

/// Mailbox occupancy, shared between the actor and its handles.
#[derive(Default)]
pub(crate) struct Mailbox {
    pub(super) commands: AtomicUsize,
    /// Queueing delay of the last dequeued batch.
    waited_ms: AtomicU64,
    /// Number of rejected commands.
    pub(super) refused: AtomicU64,
    /// Published by the actor, and read only when commands have to be shed.
    pub(super) hot: Mutex<Arc<HotSet>>,
    /// Set by the node while the shard lacks disk space.
    pub(super) sheds_holds: AtomicBool,
    /// The [`Overload`] of the last rejection.
    overload: AtomicU8,
}

impl Mailbox {
    /// Reserves capacity. Returns false if the mailbox is full or its delay has reached
    /// `max_wait_ms`.
    pub(super) fn enter(&self, commands: usize, max_wait_ms: u64) -> bool {
        let before = self.commands.fetch_add(commands, Ordering::Relaxed);
        let late = before > 0 && self.waited_ms.load(Ordering::Relaxed) >= max_wait_ms;
        let enters = !late && before + commands <= queue_limit(MAX_MAILBOX_COMMANDS, max_wait_ms);
        if !enters {
            self.leave(commands);
        }
        enters
    }

    /// Whether commands are queued and their delay has reached `max_wait_ms`.
    pub(super) fn is_late(&self, max_wait_ms: u64) -> bool {
        self.waited_ms.load(Ordering::Relaxed) >= max_wait_ms
            && self.commands.load(Ordering::Relaxed) > 0
    }

    /// Counts rejected commands.
    pub(super) fn refused(&self, commands: usize) {
        self.refused.fetch_add(commands as u64, Ordering::Relaxed);
        self.set_overload(Overload::Queue);
    }

    pub(super) fn set_overload(&self, overload: Overload) {
        self.overload.store(overload as u8, Ordering::Relaxed);
    }

    pub(super) fn overload(&self) -> Overload {
        let all = [Overload::Queue, Overload::Memory, Overload::Tenant];
        all[usize::from(self.overload.load(Ordering::Relaxed))]
    }

    /// Releases reserved capacity.
    pub(super) fn leave(&self, commands: usize) {
        self.commands.fetch_sub(commands, Ordering::Relaxed);
    }

    /// Records a dequeued batch and its queueing delay.
    pub(super) fn dequeued(&self, commands: usize, waited_ms: u64) {
        self.waited_ms.store(waited_ms, Ordering::Relaxed);
        self.leave(commands);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{MAX_WAIT_AGAIN_MS, MAX_WAIT_MS};

    #[test]
    fn a_slow_mailbox_rejects_commands_until_it_has_drained() {
        let mailbox = Mailbox::default();
        let enter = |commands| mailbox.enter(commands, MAX_WAIT_MS);
        assert!(enter(10) && enter(10));
        mailbox.dequeued(10, MAX_WAIT_MS);
        assert!(!enter(1), "ten wait as long as those before them");
        assert!(mailbox.enter(1, MAX_WAIT_AGAIN_MS), "it has been sent before");
        mailbox.dequeued(11, MAX_WAIT_AGAIN_MS);
        assert!(enter(1), "the queue is empty");
        mailbox.dequeued(1, 0);
        assert!(enter(MAX_MAILBOX_COMMANDS));
        assert!(!enter(1) && mailbox.enter(MAX_MAILBOX_COMMANDS / 4, MAX_WAIT_AGAIN_MS));
        assert!(!mailbox.enter(1, MAX_WAIT_AGAIN_MS));
    }
}

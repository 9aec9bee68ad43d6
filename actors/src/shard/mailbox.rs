//! Backpressure on a shard's mailbox.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::limits::MAX_MAILBOX_COMMANDS;

/// The commands in a shard's mailbox, as its handles count them.
#[derive(Default)]
pub(crate) struct Mailbox {
    pub(super) commands: AtomicUsize,
    /// How long those waited that were taken out last, in milliseconds.
    waited_ms: AtomicU64,
    /// Commands that found it full.
    pub(super) refused: AtomicU64,
}

impl Mailbox {
    /// Commands want to go in: false when there is no room for them, or those before them wait for `max_wait_ms`.
    pub(super) fn enter(&self, commands: usize, max_wait_ms: u64) -> bool {
        let before = self.commands.fetch_add(commands, Ordering::Relaxed);
        let late = before > 0 && self.waited_ms.load(Ordering::Relaxed) >= max_wait_ms;
        let enters = !late && before + commands <= MAX_MAILBOX_COMMANDS;
        if !enters {
            self.leave(commands);
        }
        enters
    }

    /// Commands were sent away.
    pub(super) fn refused(&self, commands: usize) {
        self.refused.fetch_add(commands as u64, Ordering::Relaxed);
    }

    /// Commands have not gone in after all.
    pub(super) fn leave(&self, commands: usize) {
        self.commands.fetch_sub(commands, Ordering::Relaxed);
    }

    /// Commands were taken out that had waited for so long, in milliseconds.
    pub(super) fn took(&self, commands: usize, waited_ms: u64) {
        self.waited_ms.store(waited_ms, Ordering::Relaxed);
        self.leave(commands);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{MAX_WAIT_AGAIN_MS, MAX_WAIT_MS};

    #[test]
    fn a_mailbox_in_which_commands_wait_for_long_takes_no_more_until_they_are_out() {
        let mailbox = Mailbox::default();
        let enter = |commands| mailbox.enter(commands, MAX_WAIT_MS);
        assert!(enter(10) && enter(10));
        mailbox.took(10, MAX_WAIT_MS);
        assert!(!enter(1), "ten wait as long as those before them");
        assert!(mailbox.enter(1, MAX_WAIT_AGAIN_MS), "it has been sent before");
        mailbox.took(11, MAX_WAIT_AGAIN_MS);
        assert!(enter(1), "nobody waits");
        mailbox.took(1, 0);
        assert!(enter(MAX_MAILBOX_COMMANDS));
        assert!(!enter(1) && !mailbox.enter(1, MAX_WAIT_AGAIN_MS));
    }
}

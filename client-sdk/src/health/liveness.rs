//! Tells a silent connection from a busy one. An open socket is no evidence of either.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The replies that one connection has delivered.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    replies: AtomicU64,
    suspect: AtomicBool,
}

impl Liveness {
    /// A count to pass to [`Self::check_silence`] later.
    pub(crate) fn replies(&self) -> u64 {
        self.replies.load(Ordering::Relaxed)
    }

    /// Records a reply, or a message of them.
    pub(crate) fn heard(&self) {
        self.replies.fetch_add(1, Ordering::Relaxed);
        if self.is_suspect() {
            self.suspect.store(false, Ordering::Relaxed);
        }
    }

    /// Whether nothing has arrived since [`Self::replies`] returned `before`. The connection is
    /// then suspect.
    pub(crate) fn check_silence(&self, before: u64) -> bool {
        let is_silent = self.replies() == before;
        if is_silent {
            self.set_suspect();
        }
        is_silent
    }

    /// Has the connection replaced at its next use, unless a reply arrives first.
    pub(crate) fn set_suspect(&self) {
        self.suspect.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_suspect(&self) -> bool {
        self.suspect.load(Ordering::Relaxed)
    }
}

//! What is known about damage to one store. Every reader reports here, and the replicas act on it.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

/// How often a store has become damaged, and how often it was repaired.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DamageCounts {
    /// Times at which an intact store was found to be damaged.
    pub found: u64,
    /// Times at which a damaged store became intact.
    pub repaired: u64,
}

/// Set from a failed checksum until the repair has been verified.
#[derive(Debug, Default)]
pub(crate) struct DamageFlag {
    /// Whether there is a reason. Every heartbeat reads it.
    is_set: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The first report since the store was intact.
    reason: Option<String>,
    reports: u64,
    counts: DamageCounts,
}

impl DamageFlag {
    pub(crate) fn report(&self, reason: &impl ToString) {
        let mut state = self.state.lock();
        state.reports += 1;
        if state.reason.is_none() {
            state.reason = Some(reason.to_string());
            state.counts.found += 1;
            self.is_set.store(true, Ordering::Release);
        }
    }

    pub(crate) fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Acquire)
    }

    pub(crate) fn reason(&self) -> Option<String> {
        self.state.lock().reason.clone()
    }

    /// The number of reports so far. Read it before the verification that justifies a `clear`.
    pub(crate) fn reports(&self) -> u64 {
        self.state.lock().reports
    }

    /// Clears the flag, unless a reader has failed since there were `reports`.
    pub(crate) fn clear(&self, reports: u64) {
        let mut state = self.state.lock();
        if state.reports == reports && state.reason.is_some() {
            state.reason = None;
            state.counts.repaired += 1;
            self.is_set.store(false, Ordering::Release);
        }
    }

    pub(crate) fn counts(&self) -> DamageCounts {
        self.state.lock().counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_during_the_verification_keeps_the_flag_set() {
        let flag = DamageFlag::default();
        flag.report(&"first");
        let before_verification = flag.reports();
        flag.report(&"second");
        flag.clear(before_verification);
        assert_eq!(flag.reason().as_deref(), Some("first"));
        flag.clear(flag.reports());
        assert!(!flag.is_set());
        assert_eq!(flag.counts(), DamageCounts { found: 1, repaired: 1 });
    }
}

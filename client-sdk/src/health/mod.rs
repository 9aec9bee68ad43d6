//! A node's health, shared by all connections to it.

mod breaker;
pub(crate) mod liveness;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

use crate::health::breaker::Breaker;
use crate::options::Options;

/// A circuit breaker behind an atomic flag, so checking a healthy node takes no lock.
#[derive(Debug)]
pub struct Health {
    troubled: AtomicBool,
    has_answered: AtomicBool,
    /// The address leads to several nodes.
    shared: AtomicBool,
    /// The address leads to another cluster.
    foreign: AtomicBool,
    /// A topology request is in flight.
    pub(crate) is_polled: AtomicBool,
    breaker: Mutex<Breaker>,
}

impl Health {
    /// Starts in the healthy state.
    pub fn new(options: &Options) -> Self {
        Self {
            troubled: AtomicBool::new(false),
            has_answered: AtomicBool::new(false),
            shared: AtomicBool::new(false),
            foreign: AtomicBool::new(false),
            is_polled: AtomicBool::new(false),
            breaker: Mutex::new(Breaker::new(options.breaker_threshold, options.breaker_rest)),
        }
    }

    /// Whether something failed since the last success.
    pub fn is_troubled(&self) -> bool {
        self.troubled.load(Ordering::Relaxed)
    }

    /// Whether the node has answered, and nothing has failed since.
    pub(crate) fn is_proven(&self) -> bool {
        self.has_answered.load(Ordering::Relaxed) && !self.is_troubled()
    }

    /// Whether the circuit breaker is open.
    pub(crate) fn is_open(&self) -> bool {
        self.is_troubled() && !self.breaker.lock().is_closed()
    }

    /// Whether a request is allowed. The first one after the cooldown becomes the probe.
    pub fn allow(&self, now: Instant) -> bool {
        !self.is_troubled() || self.breaker.lock().allow(now)
    }

    /// Whether the address leads to several nodes, as that of a load balancer does.
    pub(crate) fn is_shared(&self) -> bool {
        self.shared.load(Ordering::Relaxed)
    }

    pub(crate) fn set_shared(&self) {
        self.shared.store(true, Ordering::Relaxed);
    }

    /// Whether the address leads to another cluster. It then gets only topology requests.
    pub(crate) fn is_foreign(&self) -> bool {
        self.foreign.load(Ordering::Relaxed)
    }

    /// Returns whether that is a change.
    pub(crate) fn set_foreign(&self, is_foreign: bool) -> bool {
        self.foreign.swap(is_foreign, Ordering::Relaxed) != is_foreign
    }

    /// Records a reply.
    pub fn success(&self) {
        if self.is_proven() {
            return;
        }
        let mut breaker = self.breaker.lock();
        breaker.success();
        self.troubled.store(false, Ordering::Relaxed);
        self.has_answered.store(true, Ordering::Relaxed);
    }

    /// Records a connection failure or timeout.
    pub fn failure(&self, now: Instant) {
        let mut breaker = self.breaker.lock();
        self.troubled.store(true, Ordering::Relaxed);
        breaker.failure(now);
    }
}

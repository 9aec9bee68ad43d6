//! A node's health, shared by all connections to it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

use crate::options::Options;
use crate::topology::breaker::Breaker;

/// A circuit breaker behind an atomic flag, so checking a healthy node takes no lock.
#[derive(Debug)]
pub struct Health {
    troubled: AtomicBool,
    breaker: Mutex<Breaker>,
}

impl Health {
    /// Starts in the healthy state.
    pub fn new(options: &Options) -> Self {
        let breaker = Breaker::new(options.breaker_threshold, options.breaker_rest);
        Self { troubled: AtomicBool::new(false), breaker: Mutex::new(breaker) }
    }

    /// Whether something failed since the last success.
    pub fn is_troubled(&self) -> bool {
        self.troubled.load(Ordering::Relaxed)
    }

    /// Whether a request is allowed. The first one after the cooldown becomes the probe.
    pub fn allow(&self, now: Instant) -> bool {
        !self.is_troubled() || self.breaker.lock().allow(now)
    }

    /// Records a reply.
    pub fn success(&self) {
        let mut breaker = self.breaker.lock();
        breaker.success();
        self.troubled.store(false, Ordering::Relaxed);
    }

    /// Records a connection failure or timeout.
    pub fn failure(&self, now: Instant) {
        let mut breaker = self.breaker.lock();
        self.troubled.store(true, Ordering::Relaxed);
        breaker.failure(now);
    }
}

//! Simulated node clocks with offsets, jumps and drift.

use actors::clock::Clock;
use parking_lot::Mutex;

use super::trace::Trace;

/// True time at the start of a simulation, in Unix milliseconds.
pub(crate) const EPOCH_MS: u64 = 1_790_000_000_000;

/// The rate of an accurate clock, in per mille.
pub const RIGHT_RATE: u64 = 1_000;

/// The clocks of one node. They survive a restart of its process.
pub struct NodeClock {
    timeline: Trace,
    state: Mutex<State>,
}

struct State {
    /// Monotonic reading at the last rate change.
    monotonic_us: u64,
    /// Virtual time of that change.
    at_us: u64,
    rate: u64,
    /// Wall clock offset.
    offset_ms: i64,
}

impl NodeClock {
    /// Creates an accurate clock.
    #[must_use]
    pub fn new(timeline: Trace) -> Self {
        let at_us = timeline.now_us();
        let state = State { monotonic_us: at_us, at_us, rate: RIGHT_RATE, offset_ms: 0 };
        Self { timeline, state: Mutex::new(state) }
    }

    /// Moves the wall clock.
    pub fn jump(&self, ms: i64) {
        self.state.lock().offset_ms += ms;
    }

    /// Sets the rate of both clocks, in per mille.
    pub fn run_at(&self, rate: u64) {
        let now = self.monotonic_micros();
        let mut state = self.state.lock();
        state.monotonic_us = now;
        state.at_us = self.timeline.now_us();
        state.rate = rate;
    }

    /// Restores the normal rate and keeps the accumulated offset.
    pub fn run_right(&self) {
        self.run_at(RIGHT_RATE);
    }
}

impl Clock for NodeClock {
    fn wall_ms(&self) -> u64 {
        let right = EPOCH_MS + self.monotonic_ms();
        right.saturating_add_signed(self.state.lock().offset_ms)
    }

    fn monotonic_ms(&self) -> u64 {
        self.monotonic_micros() / 1_000
    }

    fn monotonic_micros(&self) -> u64 {
        let state = self.state.lock();
        let passed = self.timeline.now_us() - state.at_us;
        state.monotonic_us + passed * state.rate / RIGHT_RATE
    }
}

//! One clock for the edge and the node. It runs at normal speed and can jump forward.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use jiff::Timestamp;

/// Day 0 is in the past, because the JWT library checks `nbf` on the system clock.
pub(crate) fn date(day: u8) -> String {
    format!("2020-03-{:02}", day + 1)
}

/// A time of day, `HH:MM` in UTC.
pub(crate) fn at(day: u8, time: &str) -> Timestamp {
    format!("{}T{time}:00Z", date(day)).parse().expect("the time is valid")
}

pub(crate) struct Clock {
    started: Instant,
    origin_ms: u64,
    skipped_ms: AtomicU64,
}

impl Clock {
    pub(super) fn start() -> Self {
        let origin_ms = at(0, "00:00").as_millisecond().cast_unsigned();
        Self { started: Instant::now(), origin_ms, skipped_ms: AtomicU64::new(0) }
    }

    pub(crate) fn now_ms(&self) -> i64 {
        actors::clock::Clock::wall_ms(self).cast_signed()
    }

    /// Does nothing if `time` has passed.
    pub(super) fn advance_to(&self, time: Timestamp) {
        let ahead_ms = (time.as_millisecond() - self.now_ms()).max(0);
        self.skipped_ms.fetch_add(ahead_ms.cast_unsigned(), Ordering::SeqCst);
    }
}

impl actors::clock::Clock for Clock {
    fn wall_ms(&self) -> u64 {
        self.origin_ms + self.monotonic_ms()
    }

    fn monotonic_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64 + self.skipped_ms.load(Ordering::SeqCst)
    }
}

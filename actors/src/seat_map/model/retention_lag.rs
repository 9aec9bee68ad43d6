//! Keeps a long gap in log time from using up the idempotency window.
//!
//! A shard cannot tell an outage from a jump of all clocks. In neither has a caller been able to
//! retry. So for one window after the gap, records expire by the log time less the gap.

use proto::ids::Timestamp;

/// How far the time by which idempotency records expire is behind log time.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct RetentionLag {
    #[prost(uint64, tag = "1")]
    lag_ms: u64,
    /// The log time at which the lag ends, in Unix milliseconds.
    #[prost(uint64, tag = "2")]
    until_ms: u64,
}

impl RetentionLag {
    /// The lag after a gap that ends at `at`. It adds to that of an earlier gap.
    pub(crate) fn after_gap(self, gap_ms: u64, at: Timestamp, window_ms: u64) -> Self {
        let until_ms = at.plus_ms(window_ms).as_unix_ms();
        Self { lag_ms: self.lag_ms.saturating_add(gap_ms), until_ms }
    }

    /// The lag of an entry with this timestamp.
    pub(crate) fn at(self, at: Timestamp) -> Self {
        if at.as_unix_ms() < self.until_ms { self } else { Self::default() }
    }

    /// The form for an optional field, which is absent without a lag.
    pub(crate) fn stored(self) -> Option<Self> {
        (self.lag_ms > 0).then_some(self)
    }

    /// The time by which idempotency records expire, at the log time `at`.
    #[inline]
    pub(crate) fn retention_time(self, at: Timestamp) -> Timestamp {
        Timestamp::from_unix_ms(at.as_unix_ms().saturating_sub(self.lag_ms))
    }
}

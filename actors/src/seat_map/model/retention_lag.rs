//! Keeps a long gap in log time from using up the idempotency window.
//!
//! A shard cannot tell an outage from a jump of all clocks. In neither has a caller been able to
//! retry. So for a while after the gap, records expire by the log time less the gap.

use proto::ids::Timestamp;

/// How far the time by which idempotency records expire is behind log time.
///
/// It has two parts that end in turn. With only one, a series of gaps would prolong the lag of the
/// first gap for ever, and no record would expire.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct RetentionLag {
    /// The sum of both parts.
    #[prost(uint64, tag = "1")]
    pub(crate) lag_ms: u64,
    /// The log time at which the first part ends, in Unix milliseconds.
    #[prost(uint64, tag = "2")]
    until_ms: u64,
    /// The second part, from gaps during the first one.
    #[prost(uint64, tag = "3")]
    later_ms: u64,
    #[prost(uint64, tag = "4")]
    later_until_ms: u64,
}

impl RetentionLag {
    /// Adds a gap that ends at `at`, for at least `lasts_ms`.
    pub(crate) fn after_gap(self, gap_ms: u64, at: Timestamp, lasts_ms: u64) -> Self {
        let until_ms = at.plus_ms(lasts_ms).as_unix_ms();
        if self.lag_ms == 0 {
            return Self { lag_ms: gap_ms, until_ms, ..Self::default() };
        }
        Self {
            lag_ms: self.lag_ms.saturating_add(gap_ms),
            until_ms: self.until_ms.saturating_add(gap_ms),
            later_ms: self.later_ms.saturating_add(gap_ms),
            later_until_ms: until_ms,
        }
    }

    /// The lag of an entry with this timestamp.
    pub(crate) fn at(self, at: Timestamp) -> Self {
        let later =
            Self { lag_ms: self.later_ms, until_ms: self.later_until_ms, ..Self::default() };
        [self, later].into_iter().find(|lag| at.as_unix_ms() < lag.until_ms).unwrap_or_default()
    }

    /// The form for an optional field, which is absent without a lag.
    pub(crate) fn stored(self) -> Option<Self> {
        (self.lag_ms > 0).then_some(self)
    }
}

/// The time by which idempotency records expire, at the log time `at`.
#[inline]
pub(crate) fn retention_time(at: Timestamp, lag_ms: u64) -> Timestamp {
    Timestamp::from_unix_ms(at.as_unix_ms().saturating_sub(lag_ms))
}

//! Decides whether a follower's state is recent enough for a read with a maximum staleness.
//!
//! A follower cannot tell that from its log: it may be cut off, or follow a deposed leader. So it
//! remembers the linearizable reads that it has forwarded. If it asked at time `t` and the leader
//! answered from position `p`, every command that was acknowledged before `t` is at or before `p`.
//! A state that includes `p` is then no older than `t`. Only this node's monotonic clock is used.
//!
//! Example, with a maximum of 1 s: the first read is forwarded at 0 ms. Reads until 1,000 ms need
//! its position. The first one after 500 ms is forwarded too, so the next position is known, and
//! has been applied, by the time that the first is too old.

use std::collections::VecDeque;
use std::time::Duration;

use actors::ids::LogPosition;
use parking_lot::Mutex;
use tokio::time::Instant;

/// While a follower lags, all its reads are forwarded. Their reports must not displace the earlier
/// ones before it has reached them, so these two limits together keep at least 320 ms of reports.
const MAX_REPORTS: usize = 32;
const MIN_INTERVAL: Duration = Duration::from_millis(10);

/// The positions that a shard's leader has reported.
#[derive(Debug, Default)]
pub(crate) struct LeaderReports(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// When each was asked for, oldest first.
    reports: VecDeque<(Instant, LogPosition)>,
    /// When a read was last sent to the leader to renew them.
    renewed_at: Option<Instant>,
}

impl LeaderReports {
    /// The position that a read must include, or `None` if this read must go to the leader.
    pub(crate) fn take_position(&self, now: Instant, max: Duration) -> Option<LogPosition> {
        let mut state = self.0.lock();
        let age = |since: Instant| now.saturating_duration_since(since);
        if state.renewed_at.is_none_or(|since| age(since) > max / 2) {
            state.renewed_at = Some(now);
            return None;
        }
        // The oldest is the most likely to have been applied.
        let report = state.reports.iter().find(|(asked_at, _)| age(*asked_at) <= max);
        report.map(|(_, position)| *position)
    }

    /// Records the position of a linearizable read that was sent at `asked_at`.
    pub(crate) fn record(&self, asked_at: Instant, position: LogPosition) {
        let reports = &mut self.0.lock().reports;
        if reports.back().is_some_and(|(newest, _)| asked_at < *newest + MIN_INTERVAL) {
            return;
        }
        if reports.len() == MAX_REPORTS {
            reports.pop_front();
        }
        reports.push_back((asked_at, position));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_position_is_renewed_at_half_its_age_and_never_used_beyond_it() {
        let reports = LeaderReports::default();
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let needed = |ms| reports.take_position(at(ms), SECOND).map(LogPosition::packed);
        assert_eq!([needed(0), needed(1)], [None, None], "the leader has not answered yet");
        reports.record(at(0), LogPosition::from_packed(10));
        assert_eq!([needed(500), needed(501), needed(502)], [Some(10), None, Some(10)]);
        reports.record(at(501), LogPosition::from_packed(20));
        assert_eq!([needed(1_000), needed(1_001)], [Some(10), Some(20)]);
        assert_eq!([needed(1_400), needed(1_501), needed(1_502)], [None, Some(20), None]);
    }
}

//! Measures the time in which a shard could not answer.
//!
//! Each entry carries the running total, and a trip adds the increase to its live holds when it
//! applies its next command. An outage is a gap between the timestamps of two entries that is longer
//! than [`MIN_OUTAGE_MS`] or spans a leader change or a forward step of log time.
//!
//! A gap of more than [`MAX_COUNTED_GAP_MS`] also adds to the [`RetentionLag`].

use std::ops::Range;

use mutants::{FaultMutant, Mutant, planted};

use crate::ids::Timestamp;
use crate::limits::{MAX_COUNTED_GAP_MS, MIN_OUTAGE_MS};
use crate::seat_map::{EntrySettings, RetentionLag};

/// What an entry says about the gaps before it.
#[derive(Clone, Copy, Default)]
pub(crate) struct GapTotals {
    pub(crate) outage_ms: u64,
    pub(crate) retention_lag: RetentionLag,
}

impl GapTotals {
    pub(crate) fn of(settings: &EntrySettings) -> Self {
        Self { outage_ms: settings.outage_ms, retention_lag: settings.retention_lag }
    }
}

#[derive(Default)]
pub(crate) struct Outage {
    /// The most that one outage adds.
    pub(crate) cap_ms: u64,
    /// Log time that a test has skipped, which is no part of a gap.
    pub(crate) skipped: Range<Timestamp>,
    /// The last entry known to be in the log.
    logged: Mark,
    /// The last entry sealed here, which the log may still reject.
    sealed: Mark,
}

#[derive(Clone, Copy, Default)]
struct Mark {
    at: Timestamp,
    totals: GapTotals,
    /// Set after a leader change or a step: the steps since, which are exempt from the cap.
    clock_step_ms: Option<u64>,
}

impl Outage {
    /// Records an applied entry.
    pub(crate) fn applied(&mut self, at: Timestamp, totals: GapTotals) {
        for mark in [&mut self.logged, &mut self.sealed] {
            if at > mark.at {
                *mark = Mark { at, totals, clock_step_ms: None };
            }
        }
    }

    /// Starts a term after the last entry of the log.
    pub(crate) fn begin_term(&mut self, at: Timestamp, totals: GapTotals) {
        self.logged = Mark { at, totals, clock_step_ms: Some(0) };
        self.rejected();
    }

    /// Records that log time has stepped forward.
    pub(crate) fn stepped(&mut self, step_ms: u64) {
        if step_ms > 0 && !FaultMutant::SkipsStepCredit.is_planted() {
            *self.logged.clock_step_ms.get_or_insert(0) += step_ms;
            *self.sealed.clock_step_ms.get_or_insert(0) += step_ms;
        }
    }

    /// A rejected entry does not end an outage.
    pub(crate) fn rejected(&mut self) {
        self.sealed = self.logged;
    }

    /// The totals for an entry with this timestamp. A retention lag lasts for `lag_for_ms`.
    pub(super) fn totals_at(&mut self, at: Timestamp, lag_for_ms: u64) -> GapTotals {
        let Mark { at: previous, mut totals, clock_step_ms } = self.sealed;
        let skipped_ms = at.min(self.skipped.end).ms_since(previous.max(self.skipped.start));
        let gap_ms = at.ms_since(previous) - skipped_ms;
        if (gap_ms > MIN_OUTAGE_MS || clock_step_ms.is_some())
            && !planted(Mutant::SkipsOutageCredit)
        {
            totals.outage_ms += gap_ms.min(self.cap_ms + clock_step_ms.unwrap_or(0));
        }
        let is_long = gap_ms > MAX_COUNTED_GAP_MS
            && previous > Timestamp::default()
            && !FaultMutant::ForgetsOutcomesInJump.is_planted();
        totals.retention_lag = if is_long {
            totals.retention_lag.after_gap(gap_ms, at, lag_for_ms)
        } else {
            totals.retention_lag.at(at)
        };
        self.sealed = Mark { at, totals, clock_step_ms: None };
        totals
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    fn total(outage_ms: u64) -> GapTotals {
        GapTotals { outage_ms, ..GapTotals::default() }
    }

    impl Outage {
        fn total_at(&mut self, at: Timestamp) -> u64 {
            self.totals_at(at, 60_000).outage_ms
        }

        /// The retention time of the next entry, in seconds, if a lag lasts a minute.
        fn retention_at(&mut self, second: u64) -> u64 {
            let at = at(second * 1_000);
            second - self.totals_at(at, 60_000).retention_lag.lag_ms / 1_000
        }
    }

    #[test]
    fn retention_time_leaves_out_long_gaps_for_a_while() {
        let mut outage = Outage::default();
        // The first entry follows no gap, and neither do those of an idle shard.
        assert_eq!([100, 110].map(|second| outage.retention_at(second)), [100, 110]);
        let seconds = [1_000, 1_020, 1_040, 2_000, 2_019, 2_020, 2_040, 2_059, 2_060];
        let expected = [110, 130, 150, 150, 169, 1_060, 1_080, 1_099, 2_060];
        assert_eq!(seconds.map(|second| outage.retention_at(second)), expected);
    }

    #[test]
    fn a_series_of_gaps_does_not_keep_records_indefinitely() {
        let mut outage = Outage::default();
        outage.retention_at(100);
        for (round, start) in (1_000_000..).step_by(45).take(100).enumerate() {
            // A gap of 25 seconds, and then 20 in which the shard answers.
            let after_gap = outage.retention_at(start);
            let end = start + 20;
            assert!(start - after_gap >= 25, "{round}");
            let lag = end - outage.retention_at(end);
            assert!(lag > 0 && (round < 3 || lag <= 6 * 25), "{round}: {lag}");
        }
    }

    #[test]
    fn time_that_a_test_skips_counts_towards_the_idempotency_window() {
        let mut outage = Outage { skipped: at(2_000)..at(602_000), ..Outage::default() };
        outage.begin_term(at(1_000), total(0));
        assert_eq!(outage.retention_at(603), 603);
    }

    #[test]
    fn leader_changes_and_long_gaps_count_up_to_the_cap() {
        let mut outage = Outage { cap_ms: 60_000, ..Outage::default() };
        outage.begin_term(at(1_000), total(7));
        assert_eq!(
            [1_300, 2_400, 7_400, 900_000].map(|ms| outage.total_at(at(ms))),
            [307, 307, 5_307, 65_307]
        );
    }

    #[test]
    fn rejected_entries_do_not_split_an_outage() {
        let mut outage = Outage { cap_ms: 60_000, ..Outage::default() };
        outage.applied(at(1_000), total(0));
        for second in 2..9 {
            outage.total_at(at(second * 1_000));
            outage.rejected();
        }
        assert_eq!(outage.total_at(at(9_000)), 8_000);
    }

    #[test]
    fn time_that_a_test_skips_is_no_outage_even_across_a_leader_change() {
        let skipped = at(1_100)..at(601_100);
        let mut outage = Outage { cap_ms: 60_000, skipped, ..Outage::default() };
        outage.begin_term(at(1_000), total(0));
        assert_eq!([601_300, 606_300].map(|ms| outage.total_at(at(ms))), [300, 5_300]);
    }

    #[test]
    fn a_clock_step_is_exempt_from_the_cap() {
        let mut outage = Outage { cap_ms: 60_000, ..Outage::default() };
        outage.begin_term(at(1_000), total(0));
        outage.stepped(3_600_000);
        assert_eq!(outage.total_at(at(3_601_300)), 3_600_300);
    }
}

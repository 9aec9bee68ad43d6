//! Shard metrics: plain integers that the actor owns and copies on request.

use proto::commands::CommandKind;

use super::hot_trips::HotTrip;
use crate::feed::FeedInfo;
use crate::request::{Answer, Failure};
use crate::seat_map::{ALL_CODES, ClusterVersion, CommandBody};

/// The names of the `Inventory` commands.
pub const NAMES: &[&str] = proto::commands::INVENTORY_LABELS;

/// The name of a command.
#[must_use]
pub fn name(body: &CommandBody) -> &'static str {
    body.kind().label()
}

/// The kind reported for commands of a failed entry, of which only the waiters remain.
pub(crate) const UNKNOWN: usize = CommandKind::ALL.len();
const KINDS: usize = UNKNOWN + 1;

/// Number of outcome codes: success, refusals and failures.
const OUTCOMES: usize = 1 + ALL_CODES.len() + Failure::ALL_CODES.len();

fn outcome(answer: &Answer) -> usize {
    match answer {
        Answer::Decided { outcome: Ok(_), .. } => 0,
        Answer::Decided { outcome: Err(refusal), .. } => 1 + refusal.index(),
        Answer::Failed(failure) => 1 + ALL_CODES.len() + failure.number(),
    }
}

fn outcome_code(number: usize) -> &'static str {
    let codes = std::iter::once("OK").chain(ALL_CODES.iter().copied()).chain(Failure::ALL_CODES);
    codes.into_iter().nth(number).expect("outcomes are numbered below OUTCOMES")
}

/// A histogram whose bucket `n` has the upper bound `2^n`. The last bucket is unbounded.
#[derive(Clone, Copy, Debug)]
pub struct Histogram<const N: usize> {
    /// Number of values per bucket.
    pub counts: [u64; N],
    /// The sum of all values.
    pub sum: u64,
}

impl<const N: usize> Default for Histogram<N> {
    fn default() -> Self {
        Self { counts: [0; N], sum: 0 }
    }
}

impl<const N: usize> Histogram<N> {
    /// The bucket of a value.
    #[must_use]
    pub fn of(value: u64) -> usize {
        let bits = u64::BITS - value.saturating_sub(1).leading_zeros();
        (bits as usize).min(N - 1)
    }

    /// Counts a value.
    pub fn add(&mut self, value: u64) {
        self.counts[Self::of(value)] += 1;
        self.sum += value;
    }

    /// Merges another histogram into this one.
    pub fn add_all(&mut self, other: &Self) {
        self.counts.iter_mut().zip(other.counts).for_each(|(mine, theirs)| *mine += theirs);
        self.sum += other.sum;
    }
}

/// Buckets of a latency histogram in microseconds. The largest finite bound is about eight seconds.
pub const MICROS_STEPS: usize = 25;

/// Buckets of the entry size histogram. The finite ones cover
/// [`crate::limits::MAX_ENTRY_COMMANDS`].
pub const ENTRY_STEPS: usize = 14;

const _: () = assert!(1 << (ENTRY_STEPS - 2) >= crate::limits::MAX_ENTRY_COMMANDS);

/// A shard's metrics since startup.
#[derive(Clone, Debug)]
pub struct ShardMetrics {
    answers: [[u64; OUTCOMES]; KINDS],
    /// Commands that the trip's committed state answered, without the log.
    pub before_log: u64,
    /// Commands answered after apply.
    pub through_log: u64,
    /// Items of enquiries that this replica has answered.
    pub enquiries: u64,
    /// Commands per non-empty entry proposed by this replica.
    pub entry_commands: Histogram<ENTRY_STEPS>,
    /// Latency from proposal to apply.
    pub commit_micros: Histogram<MICROS_STEPS>,
    /// Holds expired by entries that this replica proposed.
    pub expired_holds: u64,
    /// Leader changes observed.
    pub leader_changes: u64,
    /// The highest cluster version of an applied entry.
    pub cluster_version: ClusterVersion,
    /// Commands rejected because idempotency records had reached their memory limit.
    pub shed_commands: u64,
    /// Current size of the idempotency records that have left their trips.
    pub spilled_bytes: usize,
    /// The current state of the change feed.
    pub feed: FeedInfo,
    /// For each consumer group of the feed, the share of the retention that its unread changes take
    /// by age or size. Above 100 if it has missed changes.
    pub feed_backlog_percent: Vec<u64>,
    /// The size of the idempotency records at which new holds are shed; 0 before cluster version 3.
    pub remember_limit_bytes: usize,
    /// The time for which no trip is archived, after a large jump of log time.
    pub archiving_paused_ms: u64,
    /// Up to ten trips whose state the replica does not have.
    pub damaged_trips: Vec<String>,
    /// Up to ten trips whose restore has not finished.
    pub restoring_trips: Vec<String>,
    /// The busiest trips of the last few seconds, busiest first.
    pub hot_trips: Vec<HotTrip>,
}

/// Reply counts of all commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Totals {
    /// Commands that succeeded.
    pub succeeded: u64,
    /// Commands that the seat map refused.
    pub refused: u64,
    /// Commands without an outcome, excluding redirects to the leader.
    pub failed: u64,
}

impl Default for ShardMetrics {
    fn default() -> Self {
        Self {
            answers: [[0; OUTCOMES]; KINDS],
            before_log: 0,
            through_log: 0,
            enquiries: 0,
            entry_commands: Histogram::default(),
            commit_micros: Histogram::default(),
            expired_holds: 0,
            leader_changes: 0,
            shed_commands: 0,
            spilled_bytes: 0,
            feed: FeedInfo::default(),
            feed_backlog_percent: Vec::new(),
            remember_limit_bytes: 0,
            archiving_paused_ms: 0,
            damaged_trips: Vec::new(),
            restoring_trips: Vec::new(),
            hot_trips: Vec::new(),
            cluster_version: ClusterVersion::V1,
        }
    }
}

impl ShardMetrics {
    /// Counts a reply.
    #[inline]
    pub(crate) fn answered(&mut self, kind: usize, answer: &Answer) {
        self.answers[kind][outcome(answer)] += 1;
    }

    /// Records the size and commit latency of a local proposal.
    pub(crate) fn committed(&mut self, commands: usize, micros: u64) {
        if commands > 0 {
            self.entry_commands.add(commands as u64);
        }
        self.commit_micros.add(micros);
    }

    /// Non-zero reply counts by command and outcome code.
    pub fn answers(&self) -> impl Iterator<Item = (&'static str, &'static str, u64)> {
        let mut rows = Vec::<(&str, [u64; OUTCOMES])>::new();
        for (&label, counts) in CommandKind::LABELS.iter().chain(&["unknown"]).zip(&self.answers) {
            match rows.iter_mut().find(|(known, _)| *known == label) {
                Some((_, sums)) => sums.iter_mut().zip(counts).for_each(|(sum, n)| *sum += n),
                None => rows.push((label, *counts)),
            }
        }
        rows.into_iter().flat_map(|(command, row)| {
            let counts = row.into_iter().enumerate().filter(|&(_, count)| count > 0);
            counts.map(move |(number, count)| (command, outcome_code(number), count))
        })
    }

    /// Reply counts by class of outcome.
    #[must_use]
    pub fn totals(&self) -> Totals {
        let sum = |outcomes: std::ops::Range<usize>| -> u64 {
            self.answers.iter().flat_map(|row| &row[outcomes.clone()]).sum()
        };
        let not_leader = outcome(&Answer::Failed(Failure::NotLeader { leader: None }));
        Totals {
            succeeded: sum(0..1),
            refused: sum(1..1 + ALL_CODES.len()),
            failed: sum(1 + ALL_CODES.len()..OUTCOMES) - sum(not_leader..not_leader + 1),
        }
    }

    /// Merges another shard's metrics into these.
    pub fn add_all(&mut self, other: &Self) {
        for (mine, theirs) in self.answers.iter_mut().zip(&other.answers) {
            mine.iter_mut().zip(theirs).for_each(|(mine, theirs)| *mine += theirs);
        }
        self.before_log += other.before_log;
        self.through_log += other.through_log;
        self.enquiries += other.enquiries;
        self.entry_commands.add_all(&other.entry_commands);
        self.commit_micros.add_all(&other.commit_micros);
        self.expired_holds += other.expired_holds;
        self.leader_changes += other.leader_changes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::LogPosition;
    use crate::seat_map::Refusal;

    #[test]
    fn an_answer_is_counted_under_its_own_code() {
        let position = LogPosition::default();
        let refused = |refusal| Answer::Decided { outcome: Err(refusal), position, layout: None };
        let answers = [
            refused(Refusal::IdReused),
            refused(Refusal::BuyerRequired),
            refused(Refusal::NotAdjacent { requested: 2, longest: 1 }),
            Answer::Failed(Failure::NotLeader { leader: None }),
            Answer::Failed(Failure::Stopped),
        ];
        for answer in answers {
            let mut metrics = ShardMetrics::default();
            metrics.answered(CommandBody::Batch(Vec::new()).kind() as usize, &answer);
            let counted: Vec<_> = metrics.answers().collect();
            assert_eq!(counted, [("batch", answer.code(), 1)]);
        }
    }

    #[test]
    fn commands_that_share_a_label_are_one_series() {
        let mut metrics = ShardMetrics::default();
        let answer = Answer::Failed(Failure::Stopped);
        for kind in [CommandKind::SetClass as usize, CommandKind::SetClasses as usize, UNKNOWN] {
            metrics.answered(kind, &answer);
        }
        let counted: Vec<_> = metrics.answers().collect();
        assert_eq!(counted, [("set_class", answer.code(), 2), ("unknown", answer.code(), 1)]);
    }

    #[test]
    fn a_value_is_counted_in_the_first_bucket_that_holds_it() {
        let steps = [0, 1, 2, 3, 4, 5, 4_096, 4_097, u64::MAX].map(Histogram::<ENTRY_STEPS>::of);
        assert_eq!(steps, [0, 0, 1, 2, 2, 3, 12, 13, 13]);
    }
}

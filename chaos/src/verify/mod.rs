//! Checks a recorded history of calls, without access to a cluster or a clock.
//!
//! * [`mod@read`] parses the format in `chaos/HISTORY.md` into a [`History`] of [`call`]s.
//! * [`hold_summary`], [`watermarks`] and [`log_clock`] index it by hold, position and log time.
//! * [`rules`] checks replies and log positions, one rule per file.
//! * [`search`] checks linearizability without trusting positions.
//!
//! An unanswered call may take effect at any time after it was sent, or never. No rule reports an
//! outcome that such a call could explain.

pub mod call;
pub mod history;
pub mod hold_summary;
pub mod log_clock;
pub mod read;
pub mod rules;
pub mod search;
pub mod verdict;
pub mod watermarks;

pub use history::History;
pub use read::{BadLine, read_file};
pub use verdict::{Contradiction, Judgement, RuleReport, Verdict};

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use actors::seat_map::limits::MIN_REMEMBER_MS;
use call::{Call, Kind};
use hold_summary::HoldSummary;
use log_clock::LogClock;
use watermarks::Watermarks;

/// A history and the indexes that the rules share.
pub(crate) struct Facts<'a> {
    /// The calls.
    pub(crate) history: &'a History,
    /// Every hold by its number.
    pub(crate) summaries: Vec<HoldSummary>,
    /// Highest log positions seen over time.
    pub(crate) watermarks: Watermarks,
    /// The log time along each log.
    pub(crate) clock: LogClock,
    /// Send time of each trip's first `other` call that may have taken effect.
    others_us: BTreeMap<u32, u64>,
}

impl<'a> Facts<'a> {
    /// Indexes a history.
    pub(crate) fn of(history: &'a History) -> Self {
        Self {
            history,
            summaries: hold_summary::summaries(history),
            watermarks: Watermarks::of(history),
            clock: LogClock::of(history),
            others_us: others_us(history),
        }
    }

    /// Whether all possible owners of a refused call's seats are known. An untracked swap may have
    /// moved any hold of the trip onto them.
    pub(crate) fn is_followed(&self, refused: &Call) -> bool {
        self.others_us.get(&refused.trip).is_none_or(|us| *us > refused.completed_us)
    }

    /// Whether the idempotency window may have elapsed between two calls.
    pub(crate) fn may_have_forgotten(&self, first: &Call, second: &Call) -> bool {
        let at_least = || self.clock.at_least_ms(first.shard, first.position?.get());
        let at_most = || self.clock.at_most_ms(second.shard, second.position?.get());
        let by_then = || self.clock.at_most_ms_by(second.shard, second.completed_us);
        let from_ms = first.granted_at_ms().or_else(at_least);
        let until_ms = second.at_ms.map(NonZeroU64::get).or_else(at_most).or_else(by_then);
        match (from_ms, until_ms) {
            (Some(from_ms), Some(until_ms)) => until_ms.saturating_sub(from_ms) >= MIN_REMEMBER_MS,
            // Fall back to client time, doubled because log time may have run faster.
            _ => second.completed_us.saturating_sub(first.invoked_us) / 500 >= MIN_REMEMBER_MS,
        }
    }

    /// Formats a hold and its line number for messages.
    pub(crate) fn name(&self, hold: u32) -> String {
        let id = self.history.hold(hold);
        let summary = &self.summaries[hold as usize];
        match summary.hold.acknowledged(self.history).or_else(|| summary.described_by(self.history))
        {
            Some(call) => format!("hold {id} ({})", describe(call)),
            None => format!("hold {id}"),
        }
    }

    /// Builds a contradiction from calls; the first determines the trip.
    pub(crate) fn contradiction(
        &self,
        rule: &'static str,
        calls: &[&Call],
        text: String,
    ) -> Contradiction {
        let mut holds: Vec<String> =
            calls.iter().map(|call| self.history.hold(call.hold).to_owned()).collect();
        holds.dedup();
        let trip = calls.first().map_or("", |call| self.history.trip(call.trip));
        Contradiction {
            rule,
            trip: trip.to_owned(),
            seat: None,
            leg: None,
            holds,
            lines: calls.iter().map(|call| call.line).collect(),
            text,
        }
    }
}

/// Send time of each trip's first `other` call that may have taken effect.
fn others_us(history: &History) -> BTreeMap<u32, u64> {
    let mut others_us = BTreeMap::new();
    let others = history.calls().iter().filter(|call| call.kind == Kind::Other);
    for call in others.filter(|call| call.may_have_happened()) {
        let first = others_us.entry(call.trip).or_insert(call.invoked_us);
        *first = call.invoked_us.min(*first);
    }
    others_us
}

/// Formats an acknowledged call's line, position and fence.
pub(crate) fn describe(call: &Call) -> String {
    let done = match call.kind {
        Kind::Hold => "granted",
        Kind::Confirm if call.reacquired => "reacquired",
        Kind::Confirm => "confirmed",
        Kind::Release => "released",
        Kind::Extend => "extended",
        Kind::Cancel => "cancelled",
        Kind::Other => "answered",
    };
    let mut text = format!("line {}, {done}", call.line);
    if let Some(position) = call.position {
        text += &format!(" at position {position}");
    }
    if let Some(fence) = call.fence {
        text += &format!(", fence {fence}");
    }
    text
}

/// Formats a trip, seat and leg for messages.
pub(crate) fn place(trip: &str, seat: &str, leg: Option<u16>) -> String {
    match leg {
        Some(leg) => format!("trip {trip}, seat {seat}, leg {leg}"),
        None => format!("trip {trip}, seat {seat}"),
    }
}

/// Verifies a history.
#[must_use]
pub fn verify(history: &History) -> Verdict {
    let facts = Facts::of(history);
    let mut all = rules::check(&facts);
    all.push(search::check(&facts));
    Verdict::of(history, all)
}

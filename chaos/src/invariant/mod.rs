//! Invariants checked during simulation, one per file.

mod acked_confirms;
mod bookings;
mod bundle_answers;
mod bundle_atomicity;
mod bundle_cancels;
mod bundle_pins;
mod bundles;
mod class_limits;
mod conservation;
mod consumer_groups;
mod deleted_trips;
mod displaced_first;
mod effects;
mod equal_digests;
mod exactly_once;
mod exchange_sides;
mod exchanges;
mod expiry;
mod feed;
mod feed_replica;
mod fences;
#[cfg(test)]
pub(crate) mod fixture;
mod grants;
mod hold_life;
mod honest_errors;
mod idempotency;
mod kept_bookings;
mod limits;
mod linearizable;
mod liveness;
mod log_agreement;
mod log_time;
mod names;
mod observation;
mod offers;
mod on_board;
mod one_answer;
mod one_leader;
mod one_owner;
mod progress;
mod quorum;
mod real_time_order;
mod refused_calls;
mod replayed;
mod reserved_stops;
mod retry_window;
mod season_seats;
mod session_reads;
mod split_segments;
mod subject;
mod timeline;
mod true_time;
mod typed_answers;
mod watch;
mod whole_units;
mod witness;

use std::collections::BTreeMap;

use actors::audit::Audit;
use actors::ids::{CommandId, LogPosition, ShardId, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::{Change, Command, Outcome, SeatMap};
use actors::watch::WatchEvent;

use crate::verify::{RuleReport, Verdict};

pub use exchanges::Replaced;
pub(crate) use exchanges::replaced_by;
pub(crate) use idempotency::id_scope;
pub use observation::{Admission, LoggedChange, Observation, SessionAnswer};
pub use subject::Subject;
use timeline::SharedTimeline;
pub(crate) use timeline::Timeline;

/// Maximum violations stored per run; all are counted.
pub const MAX_VIOLATIONS_KEPT: usize = 50;

/// An observation passed to every invariant.
#[derive(Clone, Copy)]
pub enum Event<'a> {
    /// A replica applies an entry.
    Applied {
        /// The replica's node.
        node: u64,
        /// Process incarnation, unique across nodes.
        life: u64,
        /// The shard.
        shard: ShardId,
        /// The entry's index.
        index: u64,
        /// The entry.
        payload: &'a [u8],
    },
    /// The replay of the log decides a command, in log order.
    Decided {
        /// The trip.
        trip: &'a TripId,
        /// The log time.
        at: Timestamp,
        /// The log position.
        position: LogPosition,
        /// The command.
        command: &'a Command,
        /// The outcome in the replay.
        outcome: &'a Outcome,
        /// The trip's state after the command.
        map: &'a SeatMap,
    },
    /// An answer reaches a client.
    Answered(Answered<'a>),
    /// The SDK reported a call as not executed. It will not be retried.
    Denied {
        /// The trip.
        trip: &'a TripId,
        /// The command's id.
        id: CommandId,
    },
    /// The linearizability search finished.
    Explained(&'a Verdict),
    /// A read reaches a client.
    Read {
        /// The trip.
        trip: &'a TripId,
        /// Log position of the state read.
        position: LogPosition,
        /// Digest of the state read.
        digest: u64,
        /// Highest position of the trip that any client had seen when the read started.
        floor: LogPosition,
        /// The replayed trip, if the replay is at exactly that position.
        map: Option<&'a SeatMap>,
    },
    /// A watcher received an event.
    Watched(Watched<'a>),
    /// A replica finished an audit.
    Audited {
        /// The replica's node.
        node: u64,
        /// The shard.
        shard: ShardId,
        /// The audit result.
        audit: &'a Audit,
    },
    /// A replica's final state of a trip.
    AtRest {
        /// The replica's node.
        node: u64,
        /// The trip.
        trip: &'a TripId,
        /// The replica's state.
        map: &'a SeatMap,
        /// The replay's state.
        replayed: &'a SeatMap,
    },
    /// A liveness condition was met in time.
    CameAbout,
    /// A replica's Raft status, sampled when any replica of its shard applies entries, when its
    /// leader changes and when its process exits.
    Stands(&'a ReplicaStatus),
    /// A liveness condition was not met in time.
    Stuck(&'a str),
}

impl Event<'_> {
    /// The related command, if any.
    fn command(&self) -> Option<CommandId> {
        match self {
            Self::Decided { command, .. } => Some(command.id),
            Self::Answered(answered) => Some(answered.id),
            Self::Denied { id, .. } => Some(*id),
            _ => None,
        }
    }
}

/// A sample of a replica's Raft state.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReplicaStatus {
    /// The replica's node.
    pub node: u64,
    /// Process incarnation, unique across nodes.
    pub life: u64,
    /// The shard.
    pub shard: ShardId,
    /// Current term.
    pub term: u64,
    /// The leader known to this replica.
    pub leader: Option<u64>,
    /// Whether this replica is the leader in this term.
    pub leads: bool,
    /// Index of the last entry in its log.
    pub last: u64,
    /// Index of the last entry that it has applied.
    pub applied: u64,
    /// Last index included in its latest snapshot.
    pub snapshot: u64,
    /// Index of the last entry that its log has purged.
    pub purged: u64,
    /// Number of voters in its membership.
    pub voters: usize,
}

/// A reply received by a client.
#[derive(Clone, Copy)]
pub struct Answered<'a> {
    /// The trip.
    pub trip: &'a TripId,
    /// The command's id.
    pub id: CommandId,
    /// The command; none for a read.
    pub command: Option<&'a Command>,
    /// The answer.
    pub answer: &'a Answer,
    /// Highest position of the trip that any client had seen when the request was first sent.
    pub floor: LogPosition,
    /// The replayed outcome, if this command is at the reply's position.
    pub decided: Option<&'a Outcome>,
    /// Whether no different command with this id precedes it in the log.
    pub first: bool,
    /// Whether every copy of the request was marked as a possible retry.
    pub resent: bool,
    /// The replayed trip, if the replay is at exactly the reply's position.
    pub map: Option<&'a SeatMap>,
}

/// An event received by a watcher.
#[derive(Clone, Copy)]
pub struct Watched<'a> {
    /// The trip.
    pub trip: &'a TripId,
    /// The watcher's previous version; `None` on a new stream.
    pub has: Option<u64>,
    /// The event.
    pub event: &'a WatchEvent,
    /// The change that led to the event's version, in the replay.
    pub change: Option<&'a Change>,
    /// The version of the trip at the event's position, in the replay.
    pub version: Option<u64>,
}

/// A property that must hold under all faults.
pub trait Invariant: Send {
    /// Stable id used in reports.
    fn name(&self) -> &'static str;

    /// One-line description.
    fn demands(&self) -> &'static str;

    /// The kind of event counted as a check of this invariant.
    fn subject(&self) -> Subject;

    /// The label of the events or observations that count as its checks.
    fn unit(&self) -> &'static str {
        self.subject().unit()
    }

    /// Checks one event.
    ///
    /// # Errors
    /// A description of the violation.
    fn look(&mut self, _event: &Event<'_>) -> Result<(), String> {
        Ok(())
    }

    /// Checks one observation.
    ///
    /// # Errors
    /// A description of the violation.
    fn observe(&mut self, _observation: &Observation<'_>) -> Result<(), String> {
        Ok(())
    }
}

/// An invariant violation.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Violation {
    /// The invariant.
    pub invariant: &'static str,
    /// Description of the violation.
    pub what: String,
    /// When it was found, in virtual milliseconds.
    pub at_ms: u64,
    /// The related command, if any.
    #[serde(skip)]
    pub command: Option<CommandId>,
}

/// Runs all invariants and collects their violations.
pub struct InvariantChecker {
    invariants: Vec<Box<dyn Invariant>>,
    found: Vec<Violation>,
    /// Violation counts by invariant.
    counts: BTreeMap<&'static str, u64>,
    /// Counts of events and observations, by unit.
    seen: BTreeMap<&'static str, u64>,
    /// Written by the simulator, and read by the invariants about true time.
    pub(crate) timeline: SharedTimeline,
    /// Set by a restore. Only liveness and session reads are checked from then on, because the
    /// other invariants require that no committed entry is ever lost.
    pub(crate) has_lost_entries: bool,
}

impl Default for InvariantChecker {
    fn default() -> Self {
        let timeline = SharedTimeline::default();
        Self {
            invariants: vec![
                Box::<one_owner::OneOwner>::default(),
                Box::<acked_confirms::AckedConfirms>::default(),
                Box::new(limits::Limits),
                Box::<expiry::Expiry>::default(),
                Box::<exactly_once::ExactlyOnce>::default(),
                Box::<one_answer::OneAnswer>::default(),
                Box::<honest_errors::HonestErrors>::default(),
                Box::<refused_calls::RefusedCalls>::default(),
                Box::<session_reads::SessionReads>::default(),
                Box::new(linearizable::Linearizable),
                Box::new(real_time_order::RealTimeOrder),
                Box::<conservation::Conservation>::default(),
                Box::<equal_digests::EqualDigests>::default(),
                Box::<one_leader::OneLeader>::default(),
                Box::<quorum::Quorum>::default(),
                Box::<reserved_stops::ReservedStops>::default(),
                Box::<progress::Progress>::default(),
                Box::<log_agreement::LogAgreement>::default(),
                Box::<log_time::LogTime>::default(),
                Box::new(true_time::TrueTime(timeline.clone())),
                Box::new(hold_life::HoldLife::new(timeline.clone())),
                Box::<retry_window::RetryWindow>::default(),
                Box::<fences::Fences>::default(),
                Box::new(witness::Witness),
                Box::new(watch::Watch),
                Box::new(feed::Feed),
                Box::<feed_replica::FeedReplica>::default(),
                Box::<consumer_groups::ConsumerGroups>::default(),
                Box::<deleted_trips::DeletedTrips>::default(),
                Box::new(names::Names),
                Box::<replayed::Replayed>::default(),
                Box::<bundle_atomicity::BundleAtomicity>::default(),
                Box::<bundle_cancels::BundleCancels>::default(),
                Box::<bundle_pins::BundlePins>::default(),
                Box::<bundle_answers::BundleAnswers>::default(),
                Box::<exchange_sides::ExchangeSides>::default(),
                Box::<season_seats::SeasonSeats>::default(),
                Box::<grants::Checked<class_limits::ClassLimits>>::default(),
                Box::<grants::Checked<whole_units::WholeUnits>>::default(),
                Box::<split_segments::SplitSegments>::default(),
                Box::<on_board::OnBoard>::default(),
                Box::<kept_bookings::KeptBookings>::default(),
                Box::<displaced_first::DisplacedFirst>::default(),
                Box::new(typed_answers::TypedAnswers),
                Box::new(liveness::Liveness),
            ],
            found: Vec::new(),
            counts: BTreeMap::new(),
            seen: BTreeMap::new(),
            timeline,
            has_lost_entries: false,
        }
    }
}

impl InvariantChecker {
    /// Passes an event to every invariant and returns the new violations.
    pub fn look(&mut self, at_ms: u64, event: &Event<'_>) -> Vec<Violation> {
        let (subject, times) = Subject::of(event);
        if self.has_lost_entries && subject != Subject::Goal {
            return Vec::new();
        }
        *self.seen.entry(subject.unit()).or_default() += times;
        self.check(at_ms, event.command(), |invariant| invariant.look(event))
    }

    /// Passes an observation to every invariant and returns the new violations.
    pub fn observe(&mut self, at_ms: u64, observation: &Observation<'_>) -> Vec<Violation> {
        let is_for_session_reads = matches!(
            observation,
            Observation::SessionRead { .. } | Observation::CommandLost { .. }
        );
        if self.has_lost_entries && !is_for_session_reads {
            return Vec::new();
        }
        if let Some(unit) = observation.unit() {
            *self.seen.entry(unit).or_default() += 1;
        }
        self.check(at_ms, None, |invariant| invariant.observe(observation))
    }

    fn check(
        &mut self,
        at_ms: u64,
        command: Option<CommandId>,
        check: impl Fn(&mut dyn Invariant) -> Result<(), String>,
    ) -> Vec<Violation> {
        let mut new = Vec::new();
        for invariant in &mut self.invariants {
            if let Err(what) = check(invariant.as_mut()) {
                let invariant = invariant.name();
                new.push(Violation { invariant, what, at_ms, command });
            }
        }
        new.iter().for_each(|violation| self.record(violation.clone()));
        new
    }

    pub(crate) fn record(&mut self, violation: Violation) {
        *self.counts.entry(violation.invariant).or_default() += 1;
        if self.found.len() < MAX_VIOLATIONS_KEPT {
            self.found.push(violation);
        }
    }

    /// The stored violations.
    #[must_use]
    pub fn found(&self) -> &[Violation] {
        &self.found
    }

    /// Violation counts by invariant.
    #[must_use]
    pub fn counts(&self) -> &BTreeMap<&'static str, u64> {
        &self.counts
    }

    /// Check and violation counts for each invariant.
    #[must_use]
    pub fn rules(&self) -> Vec<RuleReport> {
        let rules = self.invariants.iter().map(|invariant| {
            let name = invariant.name();
            let unit = invariant.unit();
            RuleReport {
                checked: self.seen.get(unit).copied().unwrap_or(0),
                contradictions: self.counts.get(name).copied().unwrap_or(0),
                ..RuleReport::new(name, invariant.demands(), unit)
            }
        });
        rules.collect()
    }

    /// The names of all invariants.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.invariants.iter().map(|invariant| invariant.name())
    }
}

//! The coordinator as a state machine without async code, clock or I/O.
//!
//! A state is a function. It looks at the replies so far, and returns the next calls together with
//! the state that receives their results.

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Command, LatePolicy};
use proto::pb::{Code, Problem};

use super::hold::Holding;
use super::new_date::NewDate;
use super::part::Part;
use super::problems::unknown;
use super::view::View;
use super::{PartResult, abort, cancel, change, confirm, hold, join, recover};
pub(super) use crate::wire::bundle_parts::Call;

/// Far more than any command needs, unless other commands keep changing its parts.
const MAX_ROUNDS: u32 = 32;

/// Calls that may run concurrently.
pub(super) type Calls = Vec<(TripId, Call)>;

pub(super) type State = fn(&mut Machine) -> Step;

/// `None` ends the command with success.
pub(super) type Step = Result<Option<Round>, Problem>;

pub(super) struct Round {
    calls: Calls,
    next: State,
}

pub(super) const DONE: Step = Ok(None);

/// Makes the calls, if there are any, and continues in the state `next`.
pub(super) fn call(calls: Calls, next: State) -> Step {
    Ok(Some(Round { calls, next }))
}

#[derive(Clone)]
pub(super) enum Goal {
    Hold(Box<Holding>),
    Change {
        command: Command,
        resent: bool,
    },
    Confirm(Option<LatePolicy>),
    Release,
    Cancel,
    Join(NewDate),
    /// The second half of `Join`.
    Announce,
    Get,
    Locate,
    /// Replaced by the goal of the interrupted command, if there is one.
    Recover,
}

pub(super) enum Progress {
    Calls(Calls),
    Done,
}

#[derive(Clone)]
pub(super) struct Machine {
    pub(super) goal: Goal,
    pub(super) view: View,
    /// The refusal that keeps the command from its goal.
    pub(super) cause: Option<Problem>,
    /// Whether no client waits for the result.
    pub(super) is_recovery: bool,
    /// The entry part as it was before any other call.
    pub(super) first_seen: Option<Part>,
    /// The errors of the last calls, in their order.
    errors: Vec<Problem>,
    /// The trips of the calls whose results `state` waits for.
    called: Vec<TripId>,
    state: State,
    rounds: u32,
}

impl Machine {
    pub(super) fn new(entry: TripId, id: HoldId, goal: Goal) -> Self {
        Self {
            is_recovery: matches!(goal, Goal::Recover),
            goal,
            view: View::new(entry, id),
            cause: None,
            first_seen: None,
            errors: Vec::new(),
            called: Vec::new(),
            state: read_entry,
            rounds: 0,
        }
    }

    /// Takes the results of the previous calls, in their order.
    pub(super) fn advance(&mut self, results: Vec<PartResult>) -> Result<Progress, Problem> {
        assert_eq!(results.len(), self.called.len(), "each call has a result");
        let results = self.called.drain(..).zip(results);
        self.errors = results.filter_map(|(trip, result)| self.view.record(trip, result)).collect();
        while self.rounds < MAX_ROUNDS {
            self.rounds += 1;
            let Some(Round { calls, next }) = (self.state)(self)? else {
                return Ok(Progress::Done);
            };
            self.state = next;
            self.errors.clear();
            if !calls.is_empty() {
                self.called.extend(calls.iter().map(|(trip, _)| trip.clone()));
                return Ok(Progress::Calls(calls));
            }
        }
        let message = "the parts of the bundle keep changing; retry the same request";
        Err(Problem::new(Code::UnknownOutcome, message))
    }

    /// The first matching error of the last calls.
    pub(super) fn error(&self, is_wanted: impl Fn(&Problem) -> bool) -> Option<Problem> {
        self.errors.iter().find(|why| is_wanted(why)).cloned()
    }

    pub(super) fn fail_if(&self, is_wanted: impl Fn(&Problem) -> bool) -> Result<(), Problem> {
        self.error(is_wanted).map_or(Ok(()), Err)
    }
}

fn read_entry(m: &mut Machine) -> Step {
    let read = match &m.goal {
        Goal::Hold(_) => return start(m),
        Goal::Change { command, .. } => Call::DryRun(command.clone()),
        _ => Call::Read,
    };
    call(vec![(m.view.entry.clone(), read)], |m| {
        m.fail_if(|_| true)?;
        m.first_seen = m.view.part(&m.view.entry).cloned();
        start(m)
    })
}

/// Enters the first state of the goal.
pub(super) fn start(m: &mut Machine) -> Step {
    let is_linked = |part: &Part| part.has_places() && part.mark.links.is_some();
    // These succeed whatever has become of the old trips.
    m.view.skips_ending = matches!(m.goal, Goal::Change { .. } | Goal::Get);
    match m.goal {
        Goal::Hold(_) => hold::start(m),
        Goal::Change { .. } => change::start(m),
        Goal::Confirm(_) => read_lead(m, confirm::start),
        Goal::Release => abort::start(m),
        Goal::Cancel => cancel::start(m),
        Goal::Join(_) => join::start(m),
        Goal::Announce => join::announce(m),
        Goal::Locate if m.view.any(is_linked) => DONE,
        Goal::Get | Goal::Locate => finish(m),
        Goal::Recover => recover::start(m),
    }
}

pub(super) fn read_lead(m: &Machine, next: State) -> Step {
    let unread = Some(m.view.lead.clone()).filter(|lead| !m.view.has_read(lead));
    call(Vec::from_iter(unread.map(|lead| (lead, Call::Read))), next)
}

/// Reads the remaining parts for the response.
pub(super) fn finish(m: &mut Machine) -> Step {
    let reads = m.view.unread(&Call::Read);
    if !reads.is_empty() {
        return call(reads, finish);
    }
    match m.goal {
        // A release must get past a trip that is unreachable.
        Goal::Locate if m.view.links.is_some() => {}
        Goal::Get | Goal::Locate => m.view.check_reachable()?,
        _ => m.view.check_reachable().map_err(unknown)?,
    }
    // A replay answers that the bundle was released, so it first frees the parts that remain.
    let is_replay = matches!(m.goal, Goal::Hold(_) | Goal::Change { .. })
        && m.first_seen.as_ref().is_some_and(|part| part.reply.replayed);
    if is_replay && m.view.is_released() && m.view.any(Part::is_held) {
        return abort::announce(m);
    }
    DONE
}

//! Linearizability search (Wing and Gong, in Lowe's just-in-time form): each call takes effect at
//! one instant between its request and its reply.
//!
//! Events are processed in time order. A configuration is a set of linearized open calls and the
//! resulting state. At each reply, configurations are extended with open calls until they include
//! the completed one; duplicates and dead ends are dropped. If none remains, the history is not
//! linearizable. Without open calls a configuration is just a state, so branching depends on
//! concurrency and not on the history's length.
//!
//! Refusals change no state and are linearized as soon as the state justifies them. This excludes
//! no other order and keeps concurrent refusals from branching the search.

use std::collections::BTreeSet;

use super::model::{Action, Holds, State, Uncertainty, Wanted};

/// Maximum concurrent calls on one object; each takes one bit of a mask.
pub const MAX_OPEN_CALLS: usize = 64;

/// Maximum configurations tracked at once.
pub const MAX_CONFIGURATIONS: usize = 10_000;

/// Maximum steps per reply.
pub const MAX_STEPS: u64 = 200_000;

/// Maximum steps per history, which take a few minutes.
pub const MAX_STEPS_IN_ALL: u64 = 2_000_000_000;

/// A call about the seats.
#[derive(Clone, Debug)]
pub(super) struct Op {
    /// What took effect.
    pub(super) action: Action,
    /// Send time in microseconds.
    pub(super) invoked_us: u64,
    /// When its answer came, in microseconds.
    pub(super) completed_us: u64,
    /// Line number in the history.
    pub(super) line: u32,
}

/// The point from which an unanswered call may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnknownEffect {
    /// When, in microseconds.
    pub(super) at_us: u64,
    /// The hold.
    pub(super) hold: u32,
    /// The possible effects.
    pub(super) uncertainty: Uncertainty,
}

/// The calls about some seats.
#[derive(Clone, Debug, Default)]
pub(super) struct Object {
    /// Calls that took effect.
    pub(super) ops: Vec<Op>,
    /// Possible effects of unanswered calls.
    pub(super) unknown_effects: Vec<UnknownEffect>,
    /// Seats and legs of each hold, sorted by hold index.
    pub(super) holds: Vec<(u32, Wanted)>,
}

/// Result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// An order explains every answer.
    Order,
    /// No order does.
    None {
        /// Index of the first call that cannot be linearized.
        op: usize,
        /// The conflicting or missing hold.
        blocked_by: Option<u32>,
    },
    /// The search hit a limit.
    Undecided,
}

/// Looks for an order, and counts the actions it tries.
pub(super) fn search(object: &Object, steps: &mut u64) -> Found {
    let mut search = Search {
        object,
        uncertainties: vec![Uncertainty::default(); object.holds.len()],
        open: [None; MAX_OPEN_CALLS],
        configurations: BTreeSet::from([(0, State::default())]),
    };
    for event in events(object) {
        match event {
            Event::UnknownEffect(place) => {
                search.add_uncertainty(object.unknown_effects[place], steps)
            }
            Event::Asked(op) => {
                let Some(free) = search.open.iter().position(Option::is_none) else {
                    return Found::Undecided;
                };
                search.open[free] = Some(op);
                if matches!(object.ops[op].action, Action::Taken(_)) {
                    search.refuse_where_possible(steps);
                }
            }
            Event::Answered(op) => {
                if let Err(stopped) = search.answer(op, steps) {
                    return stopped;
                }
            }
        }
    }
    Found::Order
}

/// An event in client time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    /// A call starts. Starts sort before replies, so calls with equal timestamps overlap.
    Asked(usize),
    /// The point from which an unanswered call may have taken effect.
    UnknownEffect(usize),
    /// A call is answered.
    Answered(usize),
}

fn events(object: &Object) -> impl Iterator<Item = Event> {
    let mut events = Vec::with_capacity(2 * object.ops.len() + object.unknown_effects.len());
    for (place, op) in object.ops.iter().enumerate() {
        events.push((op.invoked_us, Event::Asked(place)));
        events.push((op.completed_us, Event::Answered(place)));
    }
    for (place, unknown_effect) in object.unknown_effects.iter().enumerate() {
        events.push((unknown_effect.at_us, Event::UnknownEffect(place)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, event)| event)
}

/// A bit mask of linearized open calls, and the resulting state.
type Configuration = (u64, State);

struct Search<'a> {
    object: &'a Object,
    /// Current uncertainty about each hold.
    uncertainties: Vec<Uncertainty>,
    /// The calls that are open, by their bits.
    open: [Option<usize>; MAX_OPEN_CALLS],
    configurations: BTreeSet<Configuration>,
}

impl Search<'_> {
    fn add_uncertainty(&mut self, unknown_effect: UnknownEffect, steps: &mut u64) {
        let Some(place) = self.object.place(unknown_effect.hold) else { return };
        let uncertainty = &mut self.uncertainties[place];
        uncertainty.may_be_over |= unknown_effect.uncertainty.may_be_over;
        uncertainty.may_be_booked |= unknown_effect.uncertainty.may_be_booked;
        uncertainty.may_be_cancelled |= unknown_effect.uncertainty.may_be_cancelled;
        uncertainty.may_be_another |= unknown_effect.uncertainty.may_be_another;
        let hold = unknown_effect.hold;
        let uncertainty = *uncertainty;
        let all = std::mem::take(&mut self.configurations);
        self.configurations = all
            .into_iter()
            .map(|(done, mut state)| {
                state.uncertainty(hold, uncertainty);
                (done, state)
            })
            .collect();
        self.refuse_where_possible(steps);
    }

    /// Lets every open refusal take effect in every configuration that explains it.
    fn refuse_where_possible(&mut self, steps: &mut u64) {
        let all = std::mem::take(&mut self.configurations);
        let refused =
            |(done, state): Configuration| (self.with_refusals(done, &state, steps), state);
        self.configurations = all.into_iter().map(refused).collect();
    }

    /// Adds the open refusals that `state` justifies to the mask `done`.
    fn with_refusals(&self, mut done: u64, state: &State, steps: &mut u64) -> u64 {
        for (bit, open) in self.open.iter().enumerate() {
            let Some(open) = *open else { continue };
            if done & 1 << bit == 0
                && let Action::Taken(wanted) = &self.object.ops[open].action
            {
                *steps += 1;
                done |= u64::from(state.is_taken(wanted, self)) << bit;
            }
        }
        done
    }

    /// Handles a reply: its call must be linearized by now.
    fn answer(&mut self, op: usize, steps: &mut u64) -> Result<(), Found> {
        let Some(bit) = self.open.iter().position(|open| *open == Some(op)) else { return Ok(()) };
        let limit = MAX_STEPS_IN_ALL.min(*steps + MAX_STEPS);
        let mut left: Vec<Configuration> =
            std::mem::take(&mut self.configurations).into_iter().collect();
        let mut seen: BTreeSet<Configuration> = left.iter().cloned().collect();
        let mut after = BTreeSet::new();
        let mut blocked_by = None;
        while let Some((done, state)) = left.pop() {
            if done & 1 << bit != 0 {
                after.insert((done & !(1 << bit), state));
                if after.len() > MAX_CONFIGURATIONS {
                    return Err(Found::Undecided);
                }
                continue;
            }
            for (other, open) in self.open.iter().enumerate() {
                let Some(open) = *open else { continue };
                let refusal = matches!(self.object.ops[open].action, Action::Taken(_));
                if refusal || done & 1 << other != 0 {
                    continue;
                }
                *steps += 1;
                if *steps > limit || seen.len() > MAX_CONFIGURATIONS {
                    return Err(Found::Undecided);
                }
                match state.after(&self.object.ops[open].action, self) {
                    Ok(next) => {
                        let done = self.with_refusals(done | 1 << other, &next, steps);
                        let next = (done, next);
                        if seen.insert(next.clone()) {
                            left.push(next);
                        }
                    }
                    Err(hold) if open == op => blocked_by = Some(hold),
                    Err(_) => {}
                }
            }
        }
        self.open[bit] = None;
        self.configurations = after;
        match self.configurations.is_empty() {
            true => Err(Found::None { op, blocked_by }),
            false => Ok(()),
        }
    }
}

impl Holds for Search<'_> {
    fn wanted(&self, hold: u32) -> &Wanted {
        let place = self.object.place(hold).expect("a hold with seats was granted by a call");
        &self.object.holds[place].1
    }

    fn may_be_booked(&self, wanted: &Wanted) -> bool {
        let holds = self.object.holds.iter().zip(&self.uncertainties);
        let mut doubted = holds.filter(|(_, uncertainty)| uncertainty.may_be_booked);
        doubted.any(|((hold, own), _)| *hold != wanted.hold && own.overlaps(wanted))
    }

    fn uncertainty(&self, hold: u32) -> Uncertainty {
        self.object.place(hold).map(|place| self.uncertainties[place]).unwrap_or_default()
    }
}

impl Object {
    fn place(&self, hold: u32) -> Option<usize> {
        self.holds.binary_search_by_key(&hold, |(hold, _)| *hold).ok()
    }
}

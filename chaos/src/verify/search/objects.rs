//! Partitions a history into independent groups of seats (objects), which are searched separately.

use crate::verify::Facts;
use crate::verify::call::{Call, Kind, Outcome, Reason};
use crate::verify::hold_summary::{HoldSummary, Request};

use super::model::{Action, Uncertainty, Wanted};
use super::order::{Object, Op, UnknownEffect};

/// Maximum size of a group of seats transitively linked by multi-seat holds.
pub const MAX_SEATS_TOGETHER: usize = 8;

/// All seats of a history, and which of them are searched together.
pub(super) struct Objects {
    /// Trips and seats, ascending.
    seats: Vec<(u32, u32)>,
    /// Each seat's object, identified by the index of a representative seat.
    object_of: Vec<u32>,
    /// Objects with their holds, ascending.
    holds: Vec<(u32, u32)>,
    /// Sorted (object, call index) pairs of refusals that no unanswered call explains.
    refusals: Vec<(u32, u32)>,
    /// Number of `SEAT_TAKEN` refusals skipped.
    pub(super) passed_over: u64,
}

/// Some seats, and the calls about them.
pub(super) struct Seats {
    /// Their numbers.
    pub(super) seats: Vec<u32>,
    /// Their calls.
    pub(super) object: Object,
}

impl Objects {
    pub(super) fn of(facts: &Facts<'_>) -> Self {
        let mut seats: Vec<(u32, u32)> = Vec::new();
        for summary in &facts.summaries {
            if let Some(call) = granted(facts, summary) {
                seats.extend(facts.history.seats(call).iter().map(|&seat| (call.trip, seat)));
            }
        }
        // Include seats that were never granted, so that their refusals are checked.
        for call in facts.history.calls().iter().filter(|call| is_refusal(call)) {
            if facts.history.complete {
                seats.extend(facts.history.seats(call).iter().map(|&seat| (call.trip, seat)));
            }
        }
        seats.sort_unstable();
        seats.dedup();
        let object_of = link(facts, &seats);
        let holds = Vec::new();
        let refusals = Vec::new();
        let mut objects = Self { seats, object_of, holds, refusals, passed_over: 0 };
        for (hold, summary) in (0..).zip(&facts.summaries) {
            if let Some(call) = granted(facts, summary) {
                let own = objects.objects_of(facts, call);
                objects.holds.extend(own.into_iter().map(|object| (object, hold)));
            }
        }
        objects.holds.sort_unstable();
        objects.refusals = objects.refusals(facts);
        let all = facts.history.calls().iter().filter(|call| is_refusal(call)).count();
        objects.passed_over = (all - objects.refusals.len()) as u64;
        objects
    }

    /// Iterates over the objects and their calls.
    pub(super) fn iter<'a>(&'a self, facts: &'a Facts<'_>) -> impl Iterator<Item = Seats> + 'a {
        let mut members: Vec<(u32, u32)> =
            (0..).zip(&self.object_of).map(|(seat, &object)| (object, seat)).collect();
        members.sort_unstable();
        let objects: Vec<(u32, Vec<u32>)> = members
            .chunk_by(|a, b| a.0 == b.0)
            .map(|own| {
                (own[0].0, own.iter().map(|(_, seat)| self.seats[*seat as usize].1).collect())
            })
            .collect();
        objects.into_iter().map(move |(number, seats)| {
            let mut object = Object::default();
            for &(_, hold) in of_object(&self.holds, number) {
                add(facts, &mut object, hold, &seats);
            }
            for &(_, place) in of_object(&self.refusals, number) {
                let call = &facts.history.calls()[place as usize];
                let wanted = wanted(facts, call, &seats);
                object.ops.push(op(Action::Taken(wanted), call.invoked_us, call));
            }
            Seats { seats, object }
        })
    }

    /// The objects that a call's seats belong to.
    fn objects_of(&self, facts: &Facts<'_>, call: &Call) -> Vec<u32> {
        let seats = facts.history.seats(call).iter();
        let place = |&seat| self.seats.binary_search(&(call.trip, seat)).ok();
        let mut objects: Vec<u32> = seats.filter_map(place).map(|at| self.object_of[at]).collect();
        objects.sort_unstable();
        objects.dedup();
        objects
    }

    /// Refusals of taken seats of one object, where only a hold of this history can have been the
    /// reason.
    fn refusals(&self, facts: &Facts<'_>) -> Vec<(u32, u32)> {
        if !facts.history.complete {
            return Vec::new();
        }
        let mut doubtful: Vec<(u32, u32, &Call)> = Vec::new();
        for summary in
            facts.summaries.iter().filter(|summary| summary.hold.unknown && !summary.existed())
        {
            if let Some(call) = summary.described_by(facts.history) {
                let seats = facts.history.seats(call).iter();
                doubtful.extend(seats.map(|&seat| (call.trip, seat, call)));
            }
        }
        doubtful.sort_unstable_by_key(|(trip, seat, call)| (*trip, *seat, call.line));
        let is_doubtful = |refused: &Call, seat: u32| {
            let first =
                doubtful.partition_point(|(trip, at, _)| (*trip, *at) < (refused.trip, seat));
            doubtful[first..]
                .iter()
                .take_while(|(trip, at, _)| (*trip, *at) == (refused.trip, seat))
                .any(|(_, _, call)| {
                    call.invoked_us <= refused.completed_us
                        && call.legs.shared(refused.legs).is_some()
                })
        };
        let mut refusals = Vec::new();
        for (place, call) in (0..).zip(facts.history.calls()) {
            if !is_refusal(call) || !facts.is_followed(call) {
                continue;
            }
            let seats = facts.history.seats(call);
            if let [object] = self.objects_of(facts, call)[..]
                && !seats.iter().any(|&seat| is_doubtful(call, seat))
            {
                refusals.push((object, place));
            }
        }
        refusals.sort_unstable();
        refusals
    }
}

/// The entries of one object.
fn of_object(entries: &[(u32, u32)], object: u32) -> &[(u32, u32)] {
    let from = entries.partition_point(|(other, _)| *other < object);
    let until = from + entries[from..].partition_point(|(other, _)| *other == object);
    &entries[from..until]
}

/// Whether the call is a hold refused with `SEAT_TAKEN`.
fn is_refusal(call: &Call) -> bool {
    (call.kind, call.outcome, call.reason) == (Kind::Hold, Outcome::Refused, Reason::SeatTaken)
}

/// The defining call of a hold that certainly existed and was requested in this history.
fn granted<'a>(facts: &Facts<'a>, summary: &HoldSummary) -> Option<&'a Call> {
    summary
        .described_by(facts.history)
        .filter(|_| summary.existed() && summary.hold.maybe_us.is_some())
}

/// Groups linked seats by union-find. Oversized groups are split into single seats.
fn link(facts: &Facts<'_>, seats: &[(u32, u32)]) -> Vec<u32> {
    let mut parents: Vec<u32> = (0..seats.len() as u32).collect();
    for summary in &facts.summaries {
        let Some(call) = granted(facts, summary) else { continue };
        let mut first = None;
        for &seat in facts.history.seats(call) {
            let Ok(place) = seats.binary_search(&(call.trip, seat)) else { continue };
            let root = root(&mut parents, place as u32);
            let first = *first.get_or_insert(root);
            parents[root as usize] = first;
        }
    }
    let roots: Vec<u32> = (0..seats.len() as u32).map(|seat| root(&mut parents, seat)).collect();
    let mut sizes = vec![0_usize; seats.len()];
    roots.iter().for_each(|&root| sizes[root as usize] += 1);
    let object = |(seat, &root): (u32, &u32)| {
        if sizes[root as usize] <= MAX_SEATS_TOGETHER { root } else { seat }
    };
    (0..).zip(&roots).map(object).collect()
}

fn root(parents: &mut [u32], mut seat: u32) -> u32 {
    while parents[seat as usize] != seat {
        let above = parents[seat as usize];
        parents[seat as usize] = parents[above as usize];
        seat = above;
    }
    seat
}

/// Restricts a call to the given seats.
fn wanted(facts: &Facts<'_>, call: &Call, seats: &[u32]) -> Wanted {
    let mut own: Vec<u32> = facts.history.seats(call).to_vec();
    own.retain(|seat| seats.contains(seat));
    own.sort_unstable();
    Wanted {
        hold: call.hold,
        seats: own,
        legs: call.legs,
        postponed_to_ms: facts.history.postponed_to_ms(call.hold),
    }
}

fn op(action: Action, invoked_us: u64, call: &Call) -> Op {
    let completed_us = call.completed_us.max(invoked_us);
    Op { action, invoked_us, completed_us, line: call.line }
}

/// Adds a hold's operations to an object.
fn add(facts: &Facts<'_>, object: &mut Object, hold: u32, seats: &[u32]) {
    let history = facts.history;
    let summary = &facts.summaries[hold as usize];
    let Some((call, asked_us)) = granted(facts, summary).zip(summary.hold.maybe_us) else { return };
    let own = wanted(facts, call, seats);
    let held = summary.hold.acknowledged(history);
    let grant = Action::Grant {
        hold: own.clone(),
        at_ms: held.and_then(Call::granted_at_ms),
        until_ms: held.and_then(|call| call.expires_at_ms).map(std::num::NonZeroU64::get),
    };
    let by_us = summary.granted_by_us(history).unwrap_or(asked_us).max(asked_us);
    object.ops.push(Op {
        action: grant,
        invoked_us: asked_us,
        completed_us: by_us,
        line: call.line,
    });
    let ends = [
        (summary.confirm, Action::Confirm(hold)),
        (summary.release, Action::Release(hold)),
        (summary.cancel, Action::Cancel(hold)),
    ];
    for (request, action) in ends {
        let Some((call, maybe_us)) = request.acknowledged(history).zip(request.maybe_us) else {
            continue;
        };
        let action = if call.reacquired { Action::Reacquire(own.clone()) } else { action };
        object.ops.push(op(action, maybe_us, call));
    }
    for &place in &summary.extensions {
        let call = &history.calls()[place as usize];
        if let Some(until_ms) = call.expires_at_ms.filter(|_| !call.again) {
            object.ops.push(op(Action::Extend(hold, until_ms.get()), call.invoked_us, call));
        }
    }
    object.unknown_effects.extend(
        uncertainties(summary).into_iter().map(|(at_us, uncertainty)| UnknownEffect {
            at_us,
            hold,
            uncertainty,
        }),
    );
    object.holds.push((hold, own));
}

/// Possible effects of a hold's unanswered calls, each with its send time.
fn uncertainties(summary: &HoldSummary) -> Vec<(u64, Uncertainty)> {
    let none = Uncertainty::default();
    let all = Uncertainty {
        may_be_over: true,
        may_be_booked: true,
        may_be_cancelled: true,
        may_be_another: true,
    };
    let unanswered = |request: Request| request.maybe_us.filter(|_| request.ok.is_none());
    let kinds = [
        (unanswered(summary.release), Uncertainty { may_be_over: true, ..none }),
        (unanswered(summary.confirm), Uncertainty { may_be_booked: true, ..none }),
        (unanswered(summary.cancel), Uncertainty { may_be_cancelled: true, ..none }),
        (summary.maybe_extended_us, Uncertainty { may_be_over: true, ..none }),
        (summary.other_us, all),
    ];
    kinds.into_iter().filter_map(|(at_us, uncertainty)| Some((at_us?, uncertainty))).collect()
}

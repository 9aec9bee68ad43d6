//! Linearizability: some sequential order of the calls on a seat explains every reply and respects
//! real time. Log positions are ignored; log times, if present, are assumed monotonic.
//!
//! Seats linked by multi-seat holds are searched together, up to [`MAX_SEATS_TOGETHER`]; larger
//! groups are searched per seat. Unanswered calls are not ordered. Instead, the state they may have
//! changed is uncertain from their send time onwards.

mod model;
mod objects;
mod order;

use super::Facts;
use super::call::{Call, Kind, Legs};
use super::verdict::{Contradiction, Findings};
use objects::Objects;
use order::{Found, search};

pub use objects::MAX_SEATS_TOGETHER;
pub use order::{MAX_CONFIGURATIONS, MAX_OPEN_CALLS, MAX_STEPS, MAX_STEPS_IN_ALL};

/// The name of the rule.
pub const RULE: &str = "linearizable";
const DEMANDS: &str =
    "one sequential order of the calls on a seat explains every reply and respects real time";

/// Searches for an order of the calls about each seat.
pub(super) fn check(facts: &Facts<'_>) -> Findings {
    let mut findings = Findings::new(RULE, DEMANDS, "calls");
    let objects = Objects::of(facts);
    if objects.passed_over > 0 {
        findings.report.not_checked += objects.passed_over;
        findings.report.why_not = match facts.history.complete {
            true => "refusals that an unanswered call may explain, or that span several searches",
            false => "refusals, because the history is not marked complete",
        };
    }
    let mut steps = 0;
    for object in objects.iter(facts) {
        match search(&object.object, &mut steps) {
            Found::Order => findings.report.checked += object.object.ops.len() as u64,
            Found::Undecided => {
                findings.report.undecided += 1;
                findings.report.not_checked += object.object.ops.len() as u64;
                findings.report.why_not = "too many concurrent calls on the same seats";
            }
            Found::None { op, blocked_by } => {
                findings.report.checked += object.object.ops.len() as u64;
                let line = object.object.ops[op].line;
                findings.add(contradiction(facts, &object.seats, line, blocked_by));
            }
        }
    }
    findings
}

/// Describes the first reply that cannot be linearized, and the conflicting hold.
fn contradiction(
    facts: &Facts<'_>,
    seats: &[u32],
    line: u32,
    blocked_by: Option<u32>,
) -> Contradiction {
    let calls = facts.history.calls();
    let call = &calls[calls.partition_point(|call| call.line < line)];
    let history = facts.history;
    let blocked_by = blocked_by.unwrap_or(call.hold);
    let other = facts.summaries[blocked_by as usize].described_by(history);
    let other = other.filter(|_| blocked_by != call.hold);
    let shared = other.and_then(|other| call.legs.shared(other.legs).map(|leg| (other, leg)));
    let own = history.seats(call);
    let seat = match other {
        Some(other) => history.seats(other).iter().find(|seat| own.contains(seat)),
        None => own.iter().find(|seat| seats.contains(seat)),
    };
    let seat = seat.or(seats.first()).map(|&seat| history.seat(seat)).unwrap_or_default();
    let leg = shared.filter(|(other, _)| call.legs != Legs::ALL || other.legs != Legs::ALL);
    let leg = leg.map(|(_, leg)| leg);
    let place = super::place(history.trip(call.trip), &seat, leg);
    let why = match (other, call.kind) {
        (Some(_), _) => format!("{} owns the seat in every order", facts.name(blocked_by)),
        (None, Kind::Hold) => "no earlier call can explain it".to_owned(),
        (None, _) => "the hold has lost its seats in every order".to_owned(),
    };
    let id = history.hold(call.hold);
    let line = call.line;
    let kind = call.kind.name();
    let outcome = call.outcome.name();
    let text = format!(
        "{place}: no order of the calls explains line {line} ({kind} of {id}, outcome \
         {outcome}): {why}"
    );
    let pair: Vec<&Call> = other.into_iter().chain([call]).collect();
    Contradiction { seat: Some(seat), leg, ..facts.contradiction(RULE, &pair, text) }
}

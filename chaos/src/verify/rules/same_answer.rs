//! Idempotency: retries of a successful request return the same result. The outcome may be evicted
//! after a minute.

use crate::verify::Facts;
use crate::verify::call::{Call, Kind, Outcome, Reason};
use crate::verify::verdict::Findings;

const RULE: &str = "same_answer";
const DEMANDS: &str = "a retried request executes once and returns the same result";

pub(super) fn check(facts: &Facts<'_>) -> Findings {
    let mut findings = Findings::new(RULE, DEMANDS, "repeated requests");
    for call in facts.history.calls() {
        let summary = &facts.summaries[call.hold as usize];
        let request = match call.kind {
            Kind::Hold => summary.hold,
            Kind::Confirm => summary.confirm,
            Kind::Release => summary.release,
            Kind::Cancel => summary.cancel,
            Kind::Extend | Kind::Other => continue,
        };
        let Some(first) = request.acknowledged(facts.history) else { continue };
        if first.line == call.line || facts.may_have_forgotten(first, call) {
            continue;
        }
        let difference = match call.outcome {
            Outcome::Ok => different(facts, first, call),
            Outcome::Refused if is_repeat(call) && call.invoked_us > first.completed_us => {
                different_no(facts, first, call)
            }
            _ => continue,
        };
        findings.report.checked += 1;
        if let Some(difference) = difference {
            let kind = call.kind.name();
            let id = facts.history.hold(call.hold);
            let text = format!(
                "trip {}: the {kind} of hold {id} was acknowledged on line {}, and on line {} \
                 {difference}",
                facts.history.trip(call.trip),
                first.line,
                call.line
            );
            findings.add(facts.contradiction(RULE, &[first, call], text));
        }
    }
    findings
}

/// A hold's id identifies its request; other operations mark retries with `again`.
fn is_repeat(call: &Call) -> bool {
    call.kind == Kind::Hold || call.again
}

/// Describes any difference between two acknowledgements of one request.
fn different(facts: &Facts<'_>, first: &Call, second: &Call) -> Option<String> {
    let pairs = [
        ("fence", first.fence, second.fence),
        ("deadline", first.expires_at_ms, second.expires_at_ms),
    ];
    for (what, one, other) in pairs {
        if let (Some(one), Some(other)) = (one, other)
            && one != other
        {
            return Some(format!("with {what} {other} instead of {one}"));
        }
    }
    if first.reacquired != second.reacquired {
        return Some("with a different `reacquired` flag".to_owned());
    }
    (first.kind == Kind::Hold && !same_body(facts, first, second))
        .then(|| "with different seats or legs".to_owned())
}

/// Describes how a refusal contradicts an earlier acknowledgement.
fn different_no(facts: &Facts<'_>, first: &Call, second: &Call) -> Option<String> {
    let other_body = first.kind == Kind::Hold && !same_body(facts, first, second);
    (!other_body || second.reason != Reason::IdReused)
        .then(|| format!("it was refused with {}", second.reason.code()))
}

fn same_body(facts: &Facts<'_>, first: &Call, second: &Call) -> bool {
    let seats = |call| facts.history.seats(call);
    seats(first) == seats(second)
        && first.legs == second.legs
        && first.ttl_ms == second.ttl_ms
        && first.trip == second.trip
}

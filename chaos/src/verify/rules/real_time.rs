//! Log order respects real time: a request is never ordered before a reply that preceded it.

use std::num::NonZeroU64;

use crate::verify::Facts;
use crate::verify::call::{Call, Kind, Outcome, Reason};
use crate::verify::hold_summary::Request;
use crate::verify::verdict::Findings;

const RULE: &str = "real_time";
const DEMANDS: &str = "a request is never ordered in the log before a reply that preceded it";

pub(super) fn check(facts: &Facts<'_>) -> Findings {
    let mut findings = Findings::new(RULE, DEMANDS, "answers");
    for call in facts.history.calls() {
        if !matches!(call.outcome, Outcome::Ok | Outcome::Refused) {
            continue;
        }
        if call.reason == Reason::IdReused {
            findings.report.pass_over("ID_REUSED carries the original request's position");
            continue;
        }
        let Some(position) = latest(facts, call) else {
            findings.report.pass_over("no position");
            continue;
        };
        findings.report.checked += 1;
        // A first success goes through the shard's log; other replies may reflect only the trip's
        // state.
        let floor = match goes_through_the_log(facts, call) {
            true => facts.watermarks.of_shard(call.shard, call.invoked_us),
            false => facts.watermarks.of_trip(call.trip, first_asked_us(facts, call)),
        };
        let Some(floor) = floor.filter(|floor| floor.position > position) else { continue };
        let text = format!(
            "trip {}, shard {}: line {} was sent after line {} completed, but has position \
             {position}, before {}",
            facts.history.trip(call.trip),
            call.shard,
            call.line,
            floor.line,
            floor.position
        );
        let calls = facts.history.calls();
        let earlier = calls.get(calls.partition_point(|call| call.line < floor.line));
        let pair: Vec<&Call> = earlier.into_iter().chain([call]).collect();
        findings.add(facts.contradiction(RULE, &pair, text));
    }
    findings
}

/// The latest position at which a call may have taken effect.
fn latest(facts: &Facts<'_>, call: &Call) -> Option<u64> {
    let exact = call.kind == Kind::Hold && goes_through_the_log(facts, call);
    call.fence.filter(|_| exact).or(call.position).map(NonZeroU64::get)
}

/// Whether the call is a successful first attempt.
fn goes_through_the_log(facts: &Facts<'_>, call: &Call) -> bool {
    let first = call.outcome == Outcome::Ok && !call.again;
    first && request(facts, call).is_none_or(|request| request.asked_us == Some(call.invoked_us))
}

/// Send time of the first attempt, the earliest time of the decision.
fn first_asked_us(facts: &Facts<'_>, call: &Call) -> u64 {
    match request(facts, call) {
        Some(request) => request.asked_us.unwrap_or(call.invoked_us),
        // For these kinds, a retry cannot be matched to its first attempt.
        None if call.again => 0,
        None => call.invoked_us,
    }
}

/// All attempts of the same request, if they can be identified.
fn request<'a>(facts: &'a Facts<'_>, call: &Call) -> Option<&'a Request> {
    let summary = &facts.summaries[call.hold as usize];
    match call.kind {
        Kind::Hold => Some(&summary.hold),
        Kind::Confirm => Some(&summary.confirm),
        Kind::Release => Some(&summary.release),
        Kind::Cancel => Some(&summary.cancel),
        Kind::Extend | Kind::Other => None,
    }
}

//! Hold state transitions are valid: a hold is confirmed or released, not both, between its grant
//! and expiry. No refusal reports a transition that was never requested.

use std::num::NonZeroU64;

use crate::verify::Facts;
use crate::verify::call::{Call, Kind, Outcome, Reason};
use crate::verify::hold_summary::HoldSummary;
use crate::verify::verdict::Findings;

const RULE: &str = "lifecycle";
const DEMANDS: &str = "a hold is confirmed or released, not both, between its grant and expiry";

pub(super) fn check(facts: &Facts<'_>) -> Findings {
    let mut findings = Findings::new(RULE, DEMANDS, "operations on existing holds");
    for call in facts.history.calls() {
        if call.kind == Kind::Hold || call.kind == Kind::Other {
            continue;
        }
        let summary = &facts.summaries[call.hold as usize];
        let wrong = match call.outcome {
            Outcome::Ok => check_success(facts, summary, call),
            Outcome::Refused => check_refusal(facts, summary, call),
            _ => continue,
        };
        findings.report.checked += 1;
        if let Some((why, other)) = wrong {
            let trip = facts.history.trip(call.trip);
            let id = facts.history.hold(call.hold);
            let kind = call.kind.name();
            let line = call.line;
            let answer = match call.outcome {
                Outcome::Ok => "was acknowledged",
                _ => "was refused",
            };
            let text =
                format!("trip {trip}: the {kind} of hold {id} (line {line}) {answer}, {why}");
            let calls: Vec<&Call> = other.into_iter().chain([call]).collect();
            findings.add(facts.contradiction(RULE, &calls, text));
        }
    }
    findings
}

/// The reason for a contradiction, and the conflicting call.
type Wrong<'a> = Option<(String, Option<&'a Call>)>;

/// Checks an acknowledged confirm, release, extension or cancellation.
fn check_success<'a>(facts: &Facts<'a>, summary: &HoldSummary, call: &Call) -> Wrong<'a> {
    let history = facts.history;
    match summary.hold.maybe_us {
        None if summary.hold.asked_us.is_some() => {
            return Some(("but every request for the hold failed".to_owned(), None));
        }
        None if facts.history.complete => {
            return Some(("but the hold was never requested".to_owned(), None));
        }
        Some(asked_us) if asked_us > call.completed_us => {
            return Some(("before the hold was requested".to_owned(), None));
        }
        _ => {}
    }
    let released = summary.release.acknowledged(history);
    let confirmed = summary.confirm.acknowledged(history);
    if call.kind == Kind::Confirm
        && let Some(released) = released
    {
        let why = format!("and so was its release (line {})", released.line);
        return Some((why, Some(released)));
    }
    if call.kind == Kind::Cancel && confirmed.is_none() && summary.confirm.maybe_us.is_none() {
        let complete = history.complete;
        return complete.then(|| ("but no confirm was requested".to_owned(), None));
    }
    if call.kind == Kind::Cancel || call.reacquired {
        return None;
    }
    late(facts, summary, call)
}

/// Checks whether the hold had expired before it was confirmed or released.
fn late<'a>(facts: &Facts<'a>, summary: &HoldSummary, call: &Call) -> Wrong<'a> {
    let held = summary.hold.acknowledged(facts.history)?;
    let ends_ms = summary.ends_at_most_ms(facts.history)?;
    let told = call.at_ms.filter(|_| !call.again).map(NonZeroU64::get);
    let request = match call.kind {
        Kind::Confirm => summary.confirm,
        Kind::Release => summary.release,
        // The history does not identify the order of several extensions.
        _ => return None,
    };
    let since = || {
        let floor = facts.watermarks.of_shard(call.shard, request.maybe_us?)?;
        facts.clock.at_least_ms(call.shard, floor.position)
    };
    let at_ms = told.or_else(since)?;
    (at_ms >= ends_ms).then(|| {
        let late_ms = at_ms - ends_ms;
        let line = held.line;
        (
            format!("but the hold (line {line}) had been expired for {late_ms} ms of log time"),
            Some(held),
        )
    })
}

/// Checks a refusal.
fn check_refusal<'a>(facts: &Facts<'a>, summary: &HoldSummary, call: &Call) -> Wrong<'a> {
    let history = facts.history;
    let code = call.reason.code();
    let asked = |asked_us: Option<u64>| asked_us.is_some_and(|us| us <= call.completed_us);
    let not_requested = |what: &str| {
        let why = format!("with {code}, but no {what} was requested");
        history.complete.then_some((why, None))
    };
    match call.reason {
        Reason::HoldReleased if !asked(summary.release.maybe_us) => not_requested("release"),
        Reason::HoldConfirmed if !asked(summary.confirm.maybe_us) => not_requested("confirm"),
        Reason::HoldCancelled if !asked(summary.cancel.maybe_us) => not_requested("cancel"),
        Reason::UnknownHold => {
            let held = summary.hold.acknowledged(history)?;
            let why = format!("with {code}, but it had been granted (line {})", held.line);
            let booked = summary.confirm.ok.is_some() && summary.cancel.maybe_us.is_none();
            let known = held.completed_us < call.invoked_us
                && (booked || !facts.may_have_forgotten(held, call));
            known.then_some((why, Some(held)))
        }
        Reason::HoldExpired => {
            let held = summary.hold.acknowledged(history)?;
            let at_ms = call.at_ms?.get();
            let ends_ms = summary.ends_at_least_ms(history, call.position?.get())?;
            let why = format!(
                "with {code}, {} ms before its deadline (line {})",
                ends_ms.saturating_sub(at_ms),
                held.line
            );
            (at_ms < ends_ms).then_some((why, Some(held)))
        }
        _ => None,
    }
}

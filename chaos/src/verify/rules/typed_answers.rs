//! Valid requests are never rejected as invalid.

use crate::verify::Facts;
use crate::verify::call::Outcome;
use crate::verify::verdict::Findings;

const RULE: &str = "typed_answers";
const DEMANDS: &str = "valid requests are never rejected as invalid";

pub(super) fn check(facts: &Facts<'_>) -> Findings {
    let mut findings = Findings::new(RULE, DEMANDS, "answers");
    for call in facts.history.calls() {
        findings.report.checked += u64::from(call.outcome != Outcome::Unknown);
        if call.outcome == Outcome::Defect {
            let trip = facts.history.trip(call.trip);
            let id = facts.history.hold(call.hold);
            let kind = call.kind.name();
            let line = call.line;
            let text = format!(
                "trip {trip}: the {kind} of hold {id} (line {line}) is valid but was rejected as \
                 invalid"
            );
            findings.add(facts.contradiction(RULE, &[call], text));
        }
    }
    findings
}

//! HTML report for a recorded history.

use std::path::Path;

use seatgrid_chaos::report::{Page, Tone, checks_of};
use seatgrid_chaos::verify::{History, Judgement, Verdict};

use super::{here, write};
use crate::commands::wording::counted;

/// Writes the report for a history.
pub(in crate::commands) fn write_history(
    path: &Path,
    file: &Path,
    history: &History,
    verdict: &Verdict,
) -> Result<(), String> {
    let (tone, word) = match verdict.judgement {
        Judgement::Consistent => (Tone::Good, "CONSISTENT"),
        Judgement::Undecided => (Tone::Open, "UNDECIDED"),
        Judgement::Contradiction => (Tone::Bad, "CONTRADICTION"),
    };
    let Verdict { calls, holds, trips, .. } = verdict;
    let holds = counted(*holds, "hold");
    let trips = counted(*trips, "trip");
    let about = format!("{} for {holds} on {trips}", counted(*calls, "recorded call"));
    let sentence = match verdict.judgement {
        Judgement::Consistent => {
            format!("{about}: every rule that could be checked passed.")
        }
        Judgement::Undecided if verdict.checked() == 0 => {
            format!("{about}: no rule could be checked, so the result is inconclusive.")
        }
        Judgement::Undecided => format!(
            "{about}: no contradiction was found, but a search hit its limit, so the result is \
             inconclusive."
        ),
        Judgement::Contradiction => format!(
            "{about}: the replies are inconsistent. {} found; see below.",
            match verdict.rules.iter().map(|rule| rule.contradictions).sum() {
                1 => "One contradiction was".to_owned(),
                many => format!("{} were", counted(many, "contradiction")),
            }
        ),
    };
    let complete = if verdict.complete { " --complete" } else { "" };
    let mut facts = vec![("history", file.display().to_string())];
    facts.extend(here());
    let page = Page {
        tone,
        word,
        sentence,
        proves: None,
        reproduce: format!("seatgrid-chaos verify{complete} {}", file.display()),
        facts,
        checks: checks_of(&verdict.rules),
        history,
        calls_are: "",
        contradictions: &verdict.contradictions,
        violations: Vec::new(),
        invalid: &[],
        course: None,
        runs: Vec::new(),
    };
    write(path, &page)
}

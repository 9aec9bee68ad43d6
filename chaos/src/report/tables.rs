//! The report's tables.

use std::collections::BTreeMap;

use crate::percentile::percentile;
use crate::verify::RuleReport;
use crate::verify::call::{Kind, Outcome};

use super::html::{Count, Esc};
use super::{ClusterEvents, Page, Tone};

/// Result of one rule or invariant.
#[derive(Clone, Debug)]
pub struct Check {
    /// Its name.
    pub name: &'static str,
    /// Description of the requirement.
    pub demands: &'static str,
    /// Number of items checked.
    pub checked: u64,
    /// The unit of `checked`.
    pub unit: &'static str,
    /// Number of violations.
    pub contradictions: u64,
    /// Number of searches that hit a limit.
    pub undecided: u64,
    /// Number of items skipped, and the reason.
    pub not_checked: (u64, &'static str),
}

/// Converts rule results to table rows.
#[must_use]
pub fn checks_of(rules: &[RuleReport]) -> Vec<Check> {
    let check = |rule: &RuleReport| Check {
        name: rule.rule,
        demands: rule.demands,
        checked: rule.checked,
        unit: rule.unit,
        contradictions: rule.contradictions,
        undecided: rule.undecided,
        not_checked: (rule.not_checked, rule.why_not),
    };
    rules.iter().map(check).collect()
}

impl Check {
    /// The status. A rule with nothing checked has not passed.
    #[must_use]
    pub fn verdict(&self) -> (Tone, &'static str) {
        match self {
            Self { contradictions: 1.., .. } => (Tone::Bad, "✗ violated"),
            Self { undecided: 1.., .. } => (Tone::Open, "? undecided"),
            Self { checked: 0, .. } => (Tone::Open, "– not checked"),
            _ => (Tone::Good, "✓ passed"),
        }
    }
}

fn class(tone: Tone) -> &'static str {
    match tone {
        Tone::Good => "good",
        Tone::Open => "open",
        Tone::Bad => "bad",
    }
}

pub(super) fn checks(html: &mut String, checks: &[Check]) {
    html.push_str(
        "<section>\n<h2>Checks</h2>\n<div class=scroll>\n<table>\n<tr><th scope=col>rule",
    );
    html.push_str(
        "<th scope=col>verdict<th scope=col class=r>checked<th scope=col>unit<th \
         scope=col>requirement</tr>\n",
    );
    for check in checks {
        let (tone, word) = check.verdict();
        put!(
            html,
            "<tr><th scope=row><code>{}</code><td class={}>{word}",
            Esc(check.name),
            class(tone)
        );
        if check.contradictions > 0 {
            put!(html, " ({})", Count(check.contradictions));
        }
        put!(
            html,
            "<td class=r>{}<td>{}<td class=wide>{}",
            Count(check.checked),
            Esc(check.unit),
            Esc(check.demands)
        );
        let (not_checked, why) = check.not_checked;
        if not_checked > 0 {
            put!(
                html,
                "<br><span class=note>{} not checked: {}</span>",
                Count(not_checked),
                Esc(why)
            );
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</table>\n</div>\n</section>\n");
}

/// Failover times.
pub(super) fn waits(html: &mut String, course: &ClusterEvents) {
    let Some(waits) = &course.waits else { return };
    html.push_str("<section>\n<h2>Failover time</h2>\n");
    if waits.took_ms.is_empty() {
        html.push_str("<p>No fault hit a leader.</p>\n</section>\n");
        return;
    }
    html.push_str(
        "<p class=note>Time from a fault on a shard's leader to the first acknowledged hold of \
         that shard ",
    );
    html.push_str("that was requested after the fault.");
    if waits.allowed_ms > 0 {
        put!(html, " This plan allows {} ms.", waits.allowed_ms);
    }
    html.push_str(
        "</p>\n<div class=scroll>\n<table>\n<tr><th scope=col>fault<th scope=col class=r>shards",
    );
    html.push_str(
        "<th scope=col class=r>p50<th scope=col class=r>p99<th scope=col class=r>max<th \
         scope=col class=r>not recovered</tr>\n",
    );
    let mut took: BTreeMap<&str, Vec<Option<f64>>> = BTreeMap::new();
    for (fault, took_ms) in &waits.took_ms {
        took.entry(fault).or_default().push(*took_ms);
    }
    for (fault, all) in took {
        let some: Vec<f64> = all.iter().flatten().copied().collect();
        put!(html, "<tr><th scope=row>{}<td class=r>{}", Esc(fault), all.len());
        for share in [0.5, 0.99, 1.0] {
            let ms = percentile(&some, share).map_or("–".to_owned(), |ms| format!("{ms:.0} ms"));
            put!(html, "<td class=r>{ms}");
        }
        put!(html, "<td class=r>{}</tr>", all.len() - some.len());
    }
    html.push_str("</table>\n</div>\n</section>\n");
}

/// Writes the faults. A long list is summarised by kind and collapsed.
pub(super) fn faults(html: &mut String, course: &ClusterEvents) {
    put!(
        html,
        "<section>\n<h2>Injected faults</h2>\n<p class=note>{}</p>\n",
        Esc(&course.counts_when)
    );
    let many = !course.has_few_faults();
    if many {
        kinds(html, course);
        html.push_str("<details>\n<summary>All faults</summary>\n");
    }
    each(html, course);
    html.push_str(if many { "</details>\n</section>\n" } else { "</section>\n" });
}

/// Fault counts by kind.
fn kinds(html: &mut String, course: &ClusterEvents) {
    let mut kinds: BTreeMap<&str, (&str, u64, u64)> = BTreeMap::new();
    for fault in &course.faults {
        let (_, times, good) = kinds.entry(fault.fault).or_insert((fault.means, 0, 0));
        *times += 1;
        *good += u64::from(fault.verdict.0 == Tone::Good);
    }
    html.push_str(
        "<div class=scroll>\n\
         <table>\n\
         <tr><th scope=col>fault<th scope=col class=r>times<th scope=col class=r>under \
         load<th scope=col>description</tr>\n",
    );
    for (kind, (means, times, good)) in kinds {
        put!(
            html,
            "<tr><th scope=row>{}<td class=r>{times}<td class=r>{good}<td class=wide>{}</tr>\n",
            Esc(kind),
            Esc(means)
        );
    }
    html.push_str("</table>\n</div>\n");
}

/// One row per fault, showing whether it fired under load.
fn each(html: &mut String, course: &ClusterEvents) {
    let counted = course.faults.iter().any(|fault| fault.holds_before.is_some());
    html.push_str(
        "<div class=scroll>\n\
         <table>\n\
         <tr><th scope=col>fault<th scope=col>target<th scope=col class=r>from<th scope=col \
         class=r>until",
    );
    if counted {
        html.push_str("<th scope=col class=r>holds/s before");
    }
    html.push_str("<th scope=col>verdict</tr>\n");
    for fault in &course.faults {
        let (tone, word) = fault.verdict;
        let from = fault.from_ms.map_or("–".to_owned(), |ms| format!("{:.2} s", ms as f64 / 1e3));
        put!(html, "<tr><th scope=row>{}<td>{}", Esc(fault.fault), Esc(&fault.target));
        if course.has_few_faults() && !fault.means.is_empty() {
            put!(html, "<br><span class=note>{}</span>", Esc(fault.means));
        }
        put!(html, "<td class=r>{from}<td class=r>{:.2} s", fault.until_ms as f64 / 1e3);
        if counted {
            put!(html, "<td class=r>{}", Count(fault.holds_before.unwrap_or(0)));
        }
        put!(html, "<td class={}>{word}", class(tone));
        for note in &fault.notes {
            put!(html, "<br><span class=note>{}</span>", Esc(note));
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</table>\n</div>\n");
}

/// Calls by kind and outcome.
pub(super) fn calls(html: &mut String, page: &Page<'_>) {
    let mut counts: BTreeMap<(Kind, Outcome), u64> = BTreeMap::new();
    for call in page.history.calls() {
        *counts.entry((call.kind, call.outcome)).or_default() += 1;
    }
    html.push_str("<section>\n<h2>Calls by outcome</h2>\n");
    if !page.calls_are.is_empty() {
        put!(html, "<p class=note>{}</p>\n", Esc(page.calls_are));
    }
    html.push_str("<div class=scroll>\n<table>\n<tr><th scope=col>operation");
    for outcome in Outcome::ALL {
        put!(html, "<th scope=col class=r>{}", outcome.name());
    }
    html.push_str("</tr>\n");
    for kind in Kind::ALL {
        if !counts.keys().any(|(asked, _)| *asked == kind) {
            continue;
        }
        put!(html, "<tr><th scope=row>{}", kind.name());
        for outcome in Outcome::ALL {
            let count = counts.get(&(kind, outcome)).copied().unwrap_or(0);
            put!(html, "<td class=r>{}", Count(count));
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</table>\n</div>\n</section>\n");
}

/// All runs, where there are several.
pub(super) fn runs(html: &mut String, runs: &[[String; 3]]) {
    if runs.len() < 2 {
        return;
    }
    html.push_str(
        "<section>\n\
         <h2>All runs of this plan</h2>\n\
         <p class=note>This report shows the worst run.</p>\n",
    );
    html.push_str(
        "<div class=scroll>\n\
         <table>\n\
         <tr><th scope=col>seed<th scope=col>verdict<th scope=col>summary</tr>\n",
    );
    for [seed, verdict, what] in runs {
        put!(html, "<tr><th scope=row>{}<td>{}<td>{}</tr>", Esc(seed), Esc(verdict), Esc(what));
    }
    html.push_str("</table>\n</div>\n</section>\n");
}

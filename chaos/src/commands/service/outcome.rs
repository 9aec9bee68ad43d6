//! The result of testing a service, and its text.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use seatgrid_chaos::service::{Fired, Report, Status};
use serde::Serialize;

use crate::commands::rules_table::rules_table;
use crate::commands::wording::{counted, name, write_problems};

#[derive(Serialize)]
pub(super) struct Outcome {
    #[serde(flatten)]
    pub(super) report: Report,
    pub(super) files: Option<PathBuf>,
    pub(super) reproduce: String,
}

impl Outcome {
    /// The numbers of purchases, findings and outcomes.
    pub(super) fn summary(&self) -> String {
        let Report { fired, findings, coverage, .. } = &self.report;
        let purchases = counted(fired.iter().map(|it| it.purchases as u64).sum(), "purchase");
        let findings = counted(findings.len() as u64, "finding");
        let count = |status| coverage.iter().filter(|it| it.status == status).count();
        let [met, open, skipped] = [Status::Met, Status::Inconclusive, Status::Skipped].map(count);
        format!(
            "{purchases}, {findings}; outcomes: {met} met, {open} inconclusive, {skipped} skipped"
        )
    }

    /// A command and a line of its outcomes, for each status and reason.
    pub(super) fn coverage(&self) -> Vec<(&'static str, String)> {
        let mut lines = Vec::new();
        for outcomes in self.report.coverage.chunk_by(|a, b| a.command == b.command) {
            let mut groups = BTreeMap::<_, Vec<&str>>::new();
            for it in outcomes {
                groups.entry((it.status, it.reason.as_deref())).or_default().push(&it.outcome);
            }
            lines.extend(groups.into_iter().map(|((status, reason), names)| {
                let reason = reason.map(|why| format!(" ({why})")).unwrap_or_default();
                (outcomes[0].command, format!("{}: {}{reason}", status.name(), names.join(", ")))
            }));
        }
        lines
    }
}

/// A phase's name, or its seed.
pub(super) fn title(phase: &str, seed: Option<u64>) -> String {
    seed.map_or_else(|| phase.to_owned(), |seed| format!("seed {seed}"))
}

fn describe(fired: &Fired) -> String {
    match &fired.missed {
        Some(why) => format!("inconclusive: {why}"),
        None if fired.seed.is_some() => fired.steps.join("; "),
        None if fired.brief => format!("{} (brief)", fired.means),
        None => fired.means.to_owned(),
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = &self.report;
        for fired in &report.fired {
            let at = fired.began_ms as f64 / 1e3;
            let title = title(fired.phase, fired.seed);
            writeln!(f, "  {at:>7.1} {title:<25}{}", describe(fired))?;
        }
        report.skipped.iter().try_for_each(|what| writeln!(f, "  skipped {what}"))?;
        writeln!(f, "\n COMMAND        OUTCOMES")?;
        self.coverage()
            .iter()
            .try_for_each(|(command, line)| writeln!(f, " {command:<15}{line}"))?;
        writeln!(f, "\n{}", rules_table(&report.rules))?;
        for finding in &report.findings {
            let title = title(finding.phase, finding.seed);
            writeln!(f, "{} in {title}: {}", finding.rule, finding.text)?;
            finding.timeline.iter().try_for_each(|event| writeln!(f, "  {event}"))?;
            writeln!(f, "  usual fix: {}\n", finding.fix)?;
        }
        write_problems(f, &[""; 0], &report.invalid, self.files.as_deref())?;
        writeln!(f, "{:<18}{}", name(report.verdict), self.summary())?;
        writeln!(f, "REPRODUCE WITH:   {}", self.reproduce)
    }
}

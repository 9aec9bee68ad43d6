//! Aggregated results of all runs of a shop plan.

use std::fmt;
use std::path::{Path, PathBuf};

use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::shop::{Plan, Report};
use serde::Serialize;

use crate::commands::rules_table::rules_table;
use crate::commands::wording::{counted, name, write_problems};

#[derive(Serialize)]
pub(crate) struct Outcome {
    pub(crate) plan: PathBuf,
    proves: String,
    /// The worst of any run.
    pub(crate) verdict: Verdict,
    pub(crate) runs: Vec<Run>,
}

#[derive(Serialize)]
pub(crate) struct Run {
    #[serde(flatten)]
    pub(crate) report: Report,
    pub(crate) files: Option<PathBuf>,
    pub(crate) reproduce: String,
}

impl Outcome {
    pub(super) fn new(name: &Path, plan: &Plan) -> Self {
        Self {
            plan: name.to_owned(),
            proves: plan.proves.clone(),
            verdict: Verdict::Passed,
            runs: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, run: Run) {
        self.verdict = self.verdict.max(run.report.verdict);
        self.runs.push(run);
    }

    /// The first run with the worst verdict.
    pub(super) fn worst(&self) -> Option<&Run> {
        self.runs.iter().find(|run| run.report.verdict == self.verdict)
    }
}

impl Run {
    /// The seed, the verdict and a summary.
    pub(crate) fn row(&self) -> [String; 3] {
        let report = &self.report;
        let counts = [
            counted(report.fired.len() as u64, "fault"),
            counted(report.paid_bookings, "paid booking"),
            counted(report.violations.len() as u64, "violation"),
        ];
        [report.seed.to_string(), name(report.verdict).to_owned(), counts.join(", ")]
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "plan              {}", self.plan.display())?;
        writeln!(f, "proves            {}", self.proves)?;
        self.runs.iter().try_for_each(|run| write!(f, "\n{run}"))?;
        let count = self.runs.iter().filter(|run| run.report.verdict == self.verdict).count();
        writeln!(f, "{:<18}{count} of {} runs", name(self.verdict), self.runs.len())?;
        self.worst().map_or(Ok(()), |run| writeln!(f, "REPRODUCE WITH:   {}", run.reproduce))
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = &self.report;
        let seconds = |ms: u64| ms as f64 / 1e3;
        writeln!(f, "seed {}: {}", report.seed, report.deployment)?;
        for fired in &report.fired {
            write!(
                f,
                "  {:>7.1} {:<20}{}",
                seconds(fired.fired_ms),
                fired.fault.name(),
                fired.target
            )?;
            match fired.ended_ms.zip(fired.recovered_ms) {
                Some((ended, recovered)) => writeln!(
                    f,
                    ", until {:.1}, selling at {:.1}",
                    seconds(ended),
                    seconds(recovered)
                )?,
                None => writeln!(f, ", not recovered")?,
            }
        }
        for fault in &report.skipped {
            writeln!(f, "          {:<20}skipped: needs PostgreSQL", fault.name())?;
        }
        let calls =
            Vec::from_iter(report.calls.iter().map(|(call, count)| format!("{count} {call}")));
        writeln!(f, "  calls           {}", calls.join(", "))?;
        write!(f, "{}", rules_table(&report.rules))?;
        write_problems(f, &report.violations, &report.invalid, self.files.as_deref())
    }
}

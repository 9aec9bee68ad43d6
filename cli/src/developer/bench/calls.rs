//! `seatgrid bench --calls`: times one caller's everyday calls.

use benches::calls::{self, Plan, Row, System, Timings};
use benches::results::Run;
use serde::Serialize;

use super::args::Args;
use super::metadata;
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, optional, table, table_text};
use crate::context::Context;
use crate::process::cpu_idle::disable_idle_states;

/// The table leaves out those without any figure.
const COLUMNS: [(System, &str); 5] = [
    (System::Sdk, "SDK MS"),
    (System::Http, "HTTP MS"),
    (System::BaselineSdk, "BASELINE SDK MS"),
    (System::BaselineHttp, "BASELINE HTTP MS"),
    (System::Postgres, "POSTGRESQL MS"),
];

/// The results of one run.
#[derive(Debug, Serialize)]
struct Report {
    run: Run,
    plan: Plan,
    #[serde(flatten)]
    timings: Timings,
}

/// Prints what was measured, also if some calls have failed.
pub(super) async fn run(context: &Context, args: &Args) -> Result<(), Failure> {
    let _awake = args.awake.then(|| disable_idle_states("--awake")).transpose()?;
    let run = metadata::this_run();
    let plan = args.call_plan();
    // The nodes start in another directory.
    let baseline = args.baseline.as_ref().map(std::path::absolute).transpose()?;
    let output = context.output;
    let progress = move |step: &str| output.status(step);
    let program = std::env::current_exe()?;
    let timings = calls::measure(&plan, &program, baseline.as_deref(), &progress).await;
    let report = Report { run, plan, timings };
    context.print(&report)?;
    if report.timings.failed.is_empty() {
        return Ok(());
    }
    Err(Failure::with_exit(Exit::Failed, "some calls failed or gave a wrong answer".to_owned()))
}

impl Show for Report {
    fn text(&self) -> String {
        let Timings { rows, absent, failed } = &self.timings;
        let mut columns = Vec::from(COLUMNS);
        columns.retain(|&(system, _)| rows.iter().any(|row| row.system == system));
        let titles = columns.iter().map(|&(_, title)| title);
        let mut lines = table(["ON", "CALL"].into_iter().chain(titles));
        let mut calls = Vec::new();
        for Row { on, call, .. } in rows {
            if !calls.contains(&(*on, *call)) {
                calls.push((*on, *call));
            }
        }
        for (on, call) in calls {
            let median = |system| {
                let is_wanted = |row: &&Row| (row.on, row.call, row.system) == (on, call, system);
                optional(rows.iter().find(is_wanted).map(|row| format!("{:.2}", row.median_ms)))
            };
            let medians = columns.iter().map(|&(system, _)| median(system));
            let names = [on.name().to_owned(), call.to_owned()];
            lines.add_row(names.into_iter().chain(medians));
        }
        let mut text = table_text(&lines) + "\n\nEach time is a median.";
        text.extend(absent.iter().map(|why| format!("\nskipped: {}", escape::inline(why))));
        text.extend(failed.iter().map(|why| format!("\nfailed: {}", escape::inline(why))));
        text
    }
}

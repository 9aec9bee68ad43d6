//! `seatgrid-chaos service`: tests a user's own booking service.

use std::fmt;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result, anyhow};
use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::service::{self, Config, Report};
use serde::Serialize;
use tokio::time::Instant;

use super::outcome::{name, write_problems};
use super::page::{self, counted};
use super::{exit, rules_table::rules_table};
use crate::args::Output;

/// Arguments of `service`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// TOML file with the shell commands `start`, `buy` and `orders`; see chaos/SERVICE.md.
    file: PathBuf,
    /// Binary whose `node` subcommand runs the nodes; this binary by default.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Keep the data and logs here. Runs that do not pass are always kept.
    #[arg(long, value_name = "FOLDER")]
    keep: Option<PathBuf>,
    /// Also write a self-contained HTML report.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

#[derive(Serialize)]
pub(super) struct Outcome {
    #[serde(flatten)]
    pub(super) report: Report,
    files: Option<PathBuf>,
    pub(super) reproduce: String,
}

pub(crate) fn run(args: &Args) -> ExitCode {
    test(args).map(exit::of).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::from(exit::USAGE)
    })
}

fn test(args: &Args) -> Result<Verdict> {
    let hint = "hint: chaos/SERVICE.md describes the file";
    let config = Config::read(&args.file).map_err(|error| anyhow!("{error}\n{hint}"))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let outcome = runtime.block_on(async {
        tokio::select! {
            // Ctrl-C also reaches the nodes, and their exit must not be reported as the cause.
            biased;
            () = node::shutdown_signal(false) => Err(anyhow!("interrupted")),
            outcome = Box::pin(once(args, &config)) => outcome,
        }
    })?;
    match args.output {
        Output::Text => print!("{outcome}"),
        Output::Json => println!("{}", serde_json::to_string_pretty(&outcome)?),
    }
    if let Some(path) = &args.report {
        page::write_service(path, &args.file, &outcome).map_err(anyhow::Error::msg)?;
    }
    Ok(outcome.report.verdict)
}

async fn once(args: &Args, config: &Config) -> Result<Outcome> {
    let program = args.binary.as_ref().map_or_else(std::env::current_exe, std::path::absolute)?;
    let parent = args.keep.clone().unwrap_or_else(std::env::temp_dir);
    std::fs::create_dir_all(&parent).with_context(|| parent.display().to_string())?;
    let folder = tempfile::Builder::new().prefix("seatgrid-service-").tempdir_in(&parent)?;
    let began = Instant::now();
    let say = |what: &str| eprintln!("{:>5} s  {what}", began.elapsed().as_secs());
    let report = match service::run(config, &program, folder.path(), say).await {
        Ok(report) => report,
        Err(error) => return Err(anyhow!("{error:#}\nlogs: {}", folder.keep().display())),
    };
    let files = (args.keep.is_some() || report.verdict != Verdict::Passed).then(|| folder.keep());
    let mut reproduce = format!("seatgrid-chaos service {}", args.file.display());
    reproduce.extend(args.binary.as_ref().map(|path| format!(" --binary {}", path.display())));
    Ok(Outcome { report, files, reproduce })
}

impl Outcome {
    /// The numbers of purchases and findings.
    pub(super) fn summary(&self) -> String {
        let purchases = counted(self.report.fired.len() as u64, "purchase");
        format!("{purchases}, {}", counted(self.report.findings.len() as u64, "finding"))
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = &self.report;
        for fired in &report.fired {
            let what = if fired.missed.is_some() { "inconclusive" } else { fired.means };
            writeln!(f, "  {:>7.1} {:<20}{what}", fired.began_ms as f64 / 1e3, fired.phase)?;
        }
        report.skipped.iter().try_for_each(|what| writeln!(f, "  skipped {what}"))?;
        writeln!(f, "\n{}", rules_table(&report.rules))?;
        for finding in &report.findings {
            writeln!(f, "{} in {}: {}", finding.rule, finding.phase, finding.text)?;
            finding.timeline.iter().try_for_each(|event| writeln!(f, "  {event}"))?;
            writeln!(f, "  usual fix: {}\n", finding.fix)?;
        }
        write_problems(f, &[""; 0], &report.invalid, self.files.as_deref())?;
        writeln!(f, "{:<18}{}", name(report.verdict), self.summary())?;
        writeln!(f, "REPRODUCE WITH:   {}", self.reproduce)
    }
}

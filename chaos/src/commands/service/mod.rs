//! `seatgrid-chaos service`: tests a user's own booking service.

mod outcome;
mod page;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::service::{self, Config, Report};
use tokio::time::Instant;

use self::outcome::Outcome;
use super::exit;
use crate::options::{Output, SEEDS_END, duration};

/// Arguments of `service`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// TOML file with the shell commands `start`, `buy` and `orders`; see chaos/SERVICE.md.
    file: PathBuf,
    /// Run only these phases, separated by commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    #[arg(conflicts_with_all = ["seed", "seeds", "duration"])]
    phase: Vec<String>,
    /// Run a random mix of the phases instead, from this seed on. Default: a new seed.
    #[arg(long, value_parser = clap::value_parser!(u64).range(..SEEDS_END))]
    seed: Option<u64>,
    /// Run a random mix for this many consecutive seeds.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..SEEDS_END))]
    seeds: Option<u64>,
    /// Run a random mix, and start further seeds for this long, such as `5m`.
    #[arg(long, value_parser = duration)]
    duration: Option<Duration>,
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

pub(crate) fn run(args: &Args) -> ExitCode {
    test(args).map(exit::of).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::from(exit::USAGE)
    })
}

fn test(args: &Args) -> Result<Verdict> {
    let hint = "hint: chaos/SERVICE.md describes the file";
    let config = Config::read(&args.file).map_err(|error| anyhow!("{error}\n{hint}"))?;
    let config = select(args, config)?;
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

fn select(args: &Args, config: Config) -> Result<Config> {
    if !args.phase.is_empty() {
        return config.with_phases(&args.phase);
    }
    if args.seed.is_none() && args.seeds.is_none() && args.duration.is_none() {
        return Ok(config);
    }
    let now = || jiff::Timestamp::now().as_millisecond().unsigned_abs();
    let first = args.seed.unwrap_or_else(now);
    let count = args.seeds.unwrap_or(if args.duration.is_some() { SEEDS_END } else { 1 });
    Ok(config.with_seeds(first..SEEDS_END.min(first + count), args.duration))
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
    reproduce += &selection(args, &report);
    Ok(Outcome { report, files, reproduce })
}

/// The options that repeat a run, or only its failure.
fn selection(args: &Args, report: &Report) -> String {
    let (Some(first), Some(last)) = (report.seeds.first(), report.seeds.last()) else {
        return args.phase.iter().flat_map(|name| [" --phase ", name]).collect();
    };
    // A run ends with its first failing seed, unless a later seed damages an earlier one's orders.
    let has_finding = report.findings.iter().any(|finding| finding.seed == Some(*last));
    if first == last || has_finding || report.verdict == Verdict::Invalid {
        return format!(" --seed {last}");
    }
    format!(" --seed {first} --seeds {}", report.seeds.len())
}

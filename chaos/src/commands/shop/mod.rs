//! `seatgrid-chaos shop`: runs a plan on a whole shop one or more times.

mod outcome;
mod page;

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, Result, anyhow, ensure};
use mutants::ProcessMutant;
use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::shop::{self, Options, PLANS, Plan};
use tokio::time::Instant;

use self::outcome::{Outcome, Run};
use super::exit;
use crate::options::{Output, duration};

/// Arguments of `shop`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Plan file, or the name of a built-in plan.
    #[arg(long, value_name = "FILE|NAME", default_value = "short")]
    plan: PathBuf,
    /// List the built-in plans.
    #[arg(long)]
    list: bool,
    /// The `seatgrid` binary. Default: the one beside this program.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Seed for the workload, the targets and the random steps of the first run.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Start runs with consecutive seeds for this long, such as `30m`.
    #[arg(long, value_parser = duration)]
    duration: Option<std::time::Duration>,
    /// Run one edge on SQLite even if PostgreSQL is installed.
    #[arg(long)]
    sqlite: bool,
    /// Plant a bug in the processes. Needs a debug binary or the feature `mutants`.
    #[arg(long, value_name = "NAME", value_parser = mutant)]
    mutant: Option<ProcessMutant>,
    /// Keep the data and logs of every run here. Runs that do not pass are always kept.
    #[arg(long, value_name = "FOLDER")]
    keep: Option<PathBuf>,
    /// Also write a self-contained HTML report.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
    /// Print the payment stand-in's objects and events as JSON Lines.
    #[arg(long, hide = true)]
    provider_samples: bool,
}

fn mutant(name: &str) -> Result<ProcessMutant, String> {
    let all = || ProcessMutant::ALL.iter().copied();
    let names = || Vec::from_iter(all().map(ProcessMutant::name)).join(", ");
    all().find(|it| it.name() == name).ok_or_else(|| format!("expected one of {}", names()))
}

pub(crate) fn run(args: &Args) -> ExitCode {
    let result = match args {
        Args { list: true, .. } => list(args.output).map(|()| ExitCode::SUCCESS),
        Args { provider_samples: true, .. } => shop::provider_samples().map(|samples| {
            samples.iter().for_each(|sample| println!("{sample}"));
            ExitCode::SUCCESS
        }),
        _ => run_plan(args).map(exit::of),
    };
    result.unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::from(exit::USAGE)
    })
}

fn list(output: Output) -> Result<()> {
    for (name, text) in PLANS {
        let proves = Plan::parse(Path::new(name), text)?.proves;
        match output {
            Output::Text => println!("{name:<18}{proves}"),
            Output::Json => println!("{}", serde_json::json!({"plan": name, "proves": proves})),
        }
    }
    Ok(())
}

fn run_plan(args: &Args) -> Result<Verdict> {
    let hint = "hint: `seatgrid-chaos shop --list` lists the built-in plans";
    let plan = Plan::read(&args.plan).map_err(|error| anyhow!("{error}\n{hint}"))?;
    let beside = std::env::current_exe()?.with_file_name("seatgrid");
    let mut options = Options::new(args.binary.clone().unwrap_or(beside));
    options.mutant = args.mutant;
    options.sqlite = args.sqlite;
    let binary = &options.binary;
    ensure!(
        binary.is_file(),
        "no binary at {}; build `seatgrid`, or pass --binary",
        binary.display()
    );
    let mut outcome = Outcome::new(&args.plan, &plan);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let ended = runtime.block_on(async {
        tokio::select! {
            ended = Box::pin(repeat(args, &plan, &options, &mut outcome)) => ended,
            () = node::shutdown_signal(false) => Err(anyhow!("interrupted")),
        }
    });
    if let Some(worst) = outcome.worst() {
        match args.output {
            Output::Text => print!("{outcome}"),
            Output::Json => println!("{}", serde_json::to_string_pretty(&outcome)?),
        }
        if let Some(path) = &args.report {
            page::write_shop(path, &plan, &outcome, worst).map_err(anyhow::Error::msg)?;
        }
    }
    ended.map(|()| outcome.verdict)
}

async fn repeat(args: &Args, plan: &Plan, options: &Options, outcome: &mut Outcome) -> Result<()> {
    let began = Instant::now();
    let mut seed = args.seed;
    let parent = args.keep.clone().unwrap_or_else(std::env::temp_dir);
    std::fs::create_dir_all(&parent).with_context(|| parent.display().to_string())?;
    loop {
        // The edges' configuration has the database's password.
        let folder = tempfile::Builder::new()
            .prefix(&format!("seatgrid-shop-{seed}-"))
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(&parent)?;
        let say = |what: &str| eprintln!("{:>5} s  seed {seed}: {what}", began.elapsed().as_secs());
        let report = match shop::run(plan, seed, options, folder.path(), say).await {
            Ok(report) => report,
            Err(error) => return Err(anyhow!("{error:#}\nlogs: {}", folder.keep().display())),
        };
        let files =
            (args.keep.is_some() || report.verdict != Verdict::Passed).then(|| folder.keep());
        let run = Run { report, files, reproduce: reproduce(args, seed) };
        say(&run.row()[1..].join(", "));
        run.report.violations.iter().take(1).for_each(|first| say(&first.to_string()));
        outcome.add(run);
        if began.elapsed() >= args.duration.unwrap_or_default() {
            return Ok(());
        }
        seed = seed.wrapping_add(1);
    }
}

/// The command that repeats a run.
fn reproduce(args: &Args, seed: u64) -> String {
    let mut command = format!("seatgrid-chaos shop --plan {} --seed {seed}", args.plan.display());
    command.extend(args.binary.as_ref().map(|path| format!(" --binary {}", path.display())));
    command.extend(args.mutant.map(|mutant| format!(" --mutant {}", mutant.name())));
    command.extend(args.sqlite.then_some(" --sqlite"));
    command
}

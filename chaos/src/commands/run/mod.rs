//! `seatgrid-chaos run`: runs a plan on real processes one or more times.

mod args;
mod outcome;
mod page;

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::process::ExitCode;

use seatgrid_chaos::real::{self, PlanError, PlanFile, Site, shipped};

pub(crate) use self::args::Args;
use self::outcome::Outcome;
use super::changes::Changes;
use super::exit;
use crate::options::Output;

pub(crate) fn run(args: &Args) -> ExitCode {
    let file = match read(&args.plan) {
        Ok(file) => file,
        Err(error) => {
            eprintln!("error: {error}\nhint: `seatgrid-chaos plans NAME` prints a valid example");
            return ExitCode::from(exit::USAGE);
        }
    };
    let (outcome, mut failed) = tried(args, &file);
    if let Some(path) = &args.report
        && let Err(why) = outcome.write_page(path, &file.plan)
    {
        failed.get_or_insert(io::Error::other(why));
    }
    match args.output {
        Output::Text => print!("{outcome}"),
        Output::Json => match serde_json::to_string_pretty(&outcome) {
            Ok(json) => println!("{json}"),
            Err(error) => eprintln!("error: cannot serialise the result: {error}"),
        },
    }
    if let Some(error) = failed {
        eprintln!("error: {error}");
        return ExitCode::from(exit::USAGE);
    }
    exit::of(outcome.verdict())
}

/// Reads a plan file, falling back to a built-in plan of that name.
fn read(plan: &Path) -> Result<PlanFile, PlanError> {
    let shipped = plan.to_str().and_then(shipped::text).filter(|_| !plan.exists());
    match shipped {
        Some(text) => PlanFile::parse(plan, text),
        None => PlanFile::read(plan),
    }
}

/// Performs all runs, stopping at the first that cannot start.
fn tried(args: &Args, file: &PlanFile) -> (Outcome, Option<io::Error>) {
    let mut outcome = Outcome::of(args, &file.plan);
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return (outcome, Some(error)),
    };
    for seed in (0..args.times).map(|nth| args.seed.wrapping_add(nth)) {
        if let Err(error) = runtime.block_on(once(args, file, seed, &mut outcome)) {
            return (outcome, Some(error));
        }
    }
    (outcome, None)
}

/// Chooses between local nodes and a staging cluster.
fn site(args: &Args) -> io::Result<Site> {
    if let Some(path) = &args.token_file {
        let unread =
            |e| io::Error::other(format!("cannot read token file {}: {e}", path.display()));
        let token = std::fs::read_to_string(path).map_err(unread)?;
        return Ok(Site::Staging { endpoints: args.attach.clone(), token });
    }
    // Use an absolute path, so that it does not depend on `PATH` or the working directory.
    let program = args.binary.as_ref().map_or_else(std::env::current_exe, std::path::absolute)?;
    let other = args.other_binary.as_ref().map(std::path::absolute).transpose()?;
    Ok(Site::Own { program, other })
}

async fn once(args: &Args, file: &PlanFile, seed: u64, outcome: &mut Outcome) -> io::Result<()> {
    let site = site(args)?;
    let folder = match &args.keep {
        Some(keep) => {
            std::fs::create_dir_all(keep)?;
            tempfile::Builder::new().prefix(&format!("seed-{seed}-")).tempdir_in(keep)?
        }
        None => tempfile::Builder::new().prefix("seatgrid-chaos-").tempdir()?,
    };
    // Show progress only on a terminal.
    let watched = std::io::stderr().is_terminal();
    let say = |what: &str| {
        if watched {
            eprintln!("seed {seed}: {what}");
        }
    };
    let report = real::run_on(&file.plan, file.hardware, seed, &site, folder.path(), say).await?;
    let kept =
        (args.keep.is_some() || report.verdict != real::Verdict::Passed).then(|| folder.keep());
    if args.trace {
        print!("{}", Changes(&report));
    }
    if args.output == Output::Text {
        eprintln!("seed {seed}: {}", Outcome::line(&report));
    }
    outcome.add(report, kept);
    Ok(())
}

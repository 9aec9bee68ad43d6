//! The arguments of `run`.

use std::path::PathBuf;

use crate::options::Output;

/// Arguments of `run`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Plan file, or the name of a built-in plan.
    #[arg(long, value_name = "FILE|NAME")]
    pub(super) plan: PathBuf,
    /// Seed for the workload and random faults of the first run.
    #[arg(long, default_value_t = 1)]
    pub(super) seed: u64,
    /// Number of runs, with consecutive seeds.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub(super) times: u64,
    /// Binary whose `node` subcommand runs the nodes; this binary by default.
    #[arg(long, value_name = "FILE")]
    pub(super) binary: Option<PathBuf>,
    /// Second version of the binary. Each `upgrade` fault switches between the two.
    #[arg(long, value_name = "FILE")]
    pub(super) other_binary: Option<PathBuf>,
    /// Use a running staging cluster instead of starting nodes. Its fault injection API must be
    /// enabled.
    #[arg(
        long,
        value_name = "URL,…",
        value_delimiter = ',',
        conflicts_with_all = ["binary", "other_binary"],
        requires = "token_file"
    )]
    pub(super) attach: Vec<String>,
    /// File containing the staging cluster's fault injection token.
    #[arg(long, value_name = "FILE", requires = "attach")]
    pub(super) token_file: Option<PathBuf>,
    /// Keep node data, logs and the history of every run here. Runs that do not pass are always
    /// kept.
    #[arg(long, value_name = "FOLDER")]
    pub(super) keep: Option<PathBuf>,
    /// Print every fault, leader change, hold and booking.
    #[arg(long)]
    pub(super) trace: bool,
    /// Also write a self-contained HTML report.
    #[arg(long, value_name = "FILE")]
    pub(super) report: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Text)]
    pub(super) output: Output,
}

//! `--report`: builds HTML reports from verdicts and host details.

mod history;
mod run;
mod service;
mod shop;
mod sim;

use std::path::{Path, PathBuf};

use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::report::{self, Page, Tone};

pub(super) use history::write_history;
pub(super) use run::write_run;
pub(super) use service::write_service;
pub(super) use shop::write_shop;
pub(super) use sim::write_simulation;

/// Formats a count with a singular or plural noun.
pub(super) fn counted(count: u64, thing: &str) -> String {
    if count == 1 { format!("1 {thing}") } else { format!("{count} {thing}s") }
}

fn tone(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Passed => Tone::Good,
        Verdict::Invalid => Tone::Open,
        Verdict::Violated => Tone::Bad,
    }
}

/// Version and host details.
fn here() -> Vec<(&'static str, String)> {
    let read = |path: &str| std::fs::read_to_string(PathBuf::from(path)).unwrap_or_default();
    let cpus = read("/proc/cpuinfo");
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let system = read("/proc/sys/kernel/osrelease");
    let commit = option_env!("SEATGRID_COMMIT").map(|commit| format!(", commit {commit}"));
    vec![
        ("version", format!("{}{}", env!("CARGO_PKG_VERSION"), commit.unwrap_or_default())),
        ("machine", format!("{cores} × {}", model.unwrap_or("processor"))),
        ("system", format!("{} {}", std::env::consts::OS, system.trim())),
    ]
}

fn write(path: &Path, page: &Page<'_>) -> Result<(), String> {
    std::fs::write(path, report::render(page))
        .map_err(|error| format!("{}: {error}", path.display()))
}

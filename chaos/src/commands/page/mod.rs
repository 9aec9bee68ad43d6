//! `--report`: builds HTML reports from verdicts and host details.

mod history;
mod sim;

use std::path::{Path, PathBuf};

use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::report::{self, Page, Tone};

pub(super) use history::write_history;
pub(super) use sim::write_simulation;

pub(super) fn tone(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Passed => Tone::Good,
        Verdict::Invalid => Tone::Open,
        Verdict::Violated => Tone::Bad,
    }
}

/// Version and host details.
pub(super) fn here() -> Vec<(&'static str, String)> {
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

pub(super) fn write(path: &Path, page: &Page<'_>) -> Result<(), String> {
    std::fs::write(path, report::render(page))
        .map_err(|error| format!("{}: {error}", path.display()))
}

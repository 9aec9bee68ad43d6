//! A plan defines a cluster, a load and a fault schedule. Unknown keys and out-of-range values are
//! reported with their line number.

pub(crate) mod file;

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use node::text_file;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::fault::{Fault, Need, Target};
use crate::devices::rng::SeededRng;
use file::{File, Invalid};

/// Minimum warm-up before the first fault, and the window for measuring load before each fault.
pub(in crate::real) const CALM_MS: u64 = 1_000;

/// Maximum plan file size: roughly ten thousand steps.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Maximum random clock jump.
const HOUR_MS: u64 = 3_600_000;

/// Why a plan cannot be used.
#[derive(Debug)]
pub struct PlanError {
    /// The file.
    pub path: PathBuf,
    /// Line number from 1, or 0 for the whole file.
    pub line: usize,
    /// What is wrong, and what is allowed.
    pub reason: String,
}

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.path.display(), self.reason),
            line => write!(f, "{}:{line}: {}", self.path.display(), self.reason),
        }
    }
}

impl std::error::Error for PlanError {}

/// The contents of a plan file: a plan and the hardware to run it on.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct PlanFile {
    /// The cluster, load and faults.
    #[serde(flatten)]
    pub plan: Plan,
    /// The emulated hardware.
    #[serde(flatten)]
    pub hardware: Hardware,
}

/// Hardware that all nodes emulate for a whole run. The default is the host's own.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Hardware {
    /// Delay added to every fdatasync, in milliseconds. Needs strace.
    pub fsync_delay_ms: u64,
    /// The node whose zone is `membership.leader_zone`. It must lead every shard after the faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preferred_leader: Option<u64>,
    /// The attempt timeout that clients use with this hardware; 0 for the SDK's default.
    #[serde(skip)]
    pub(super) attempt_timeout_ms: u64,
    /// Whether the nodes and the harness use long timeouts.
    #[serde(skip)]
    pub(super) long_timeouts: bool,
}

impl Hardware {
    /// The host's own hardware, when the cluster's speed is not under test.
    pub(crate) fn with_long_timeouts() -> Self {
        Self { long_timeouts: true, ..Self::default() }
    }
}

/// A validated plan.
#[derive(Clone, Debug, Serialize)]
pub struct Plan {
    /// What a run that passes shows, in a sentence.
    pub proves: String,
    /// Nodes.
    pub nodes: u64,
    /// Shards.
    pub shards: u64,
    /// Log growth between snapshots, in MiB.
    pub snapshot_after_mib: u64,
    /// Size of each node's volume in MiB, if the plan needs volumes.
    pub disk_mib: u64,
    /// Trips.
    pub trips: u64,
    /// Seats of a trip.
    pub seats: u64,
    /// Legs of a trip.
    pub legs: u64,
    /// Extra seats per trip, blocked with a long reason to enlarge snapshots.
    pub blocked: u64,
    /// Maximum concurrent buyers.
    pub buyers: u64,
    /// Buyers that arrive each second, whether or not the cluster answers.
    pub arrivals_per_s: u64,
    /// Minimum acknowledged holds in the second before a fault for the run to be valid.
    pub min_holds_per_s: u64,
    /// Duration of the load in seconds.
    pub duration_s: u64,
    /// Maximum failover time in milliseconds; 0 disables the check.
    pub failover_within_ms: u64,
    /// Scheduled faults.
    pub steps: Vec<Step>,
    /// Random faults.
    pub random: Option<Random>,
}

/// One fault of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    /// When, in milliseconds after the first buyer arrived.
    pub at_ms: u64,
    /// The fault kind.
    pub fault: Fault,
    /// The target.
    pub target: Target,
    /// Duration in milliseconds.
    pub for_ms: u64,
    /// Repeat interval in milliseconds; 0 means once.
    pub every_ms: u64,
    /// Added delay in milliseconds.
    pub delay_ms: u64,
    /// Bandwidth limit.
    pub bytes_per_s: u64,
    /// Share of commands affected by an API fault.
    pub per_mille: u64,
    /// How far a clock jumps, in milliseconds; back when negative.
    pub jump_ms: i64,
    /// How fast a clock runs, in percent of the true speed.
    pub rate_percent: u64,
}

/// Settings for random faults.
#[derive(Clone, Debug, Serialize)]
pub struct Random {
    /// Kinds to choose from.
    pub faults: Vec<Fault>,
    /// The target; random if `None`.
    pub target: Option<Target>,
    /// Minimum and maximum interval in milliseconds.
    pub every_ms: (u64, u64),
    /// Minimum and maximum duration in milliseconds.
    pub for_ms: (u64, u64),
}

pub(crate) fn read_text(path: &Path) -> Result<String, PlanError> {
    text_file::read(path, MAX_FILE_BYTES).map_err(|e| PlanError {
        path: path.to_owned(),
        line: 0,
        reason: format!("cannot be read: {e}"),
    })
}

/// Parses TOML and validates it with `check`.
pub(crate) fn parse_with<F: DeserializeOwned, P>(
    path: &Path,
    text: &str,
    check: fn(F) -> Result<P, Invalid>,
) -> Result<P, PlanError> {
    let error = |line, reason| PlanError { path: path.to_owned(), line, reason };
    let line = |at| config_errors::line_of(text, at);
    let file = toml::from_str(text)
        .map_err(|e| config_errors::Mistake::of_toml(text, &e))
        .map_err(|mistake| error(mistake.line, mistake.reason))?;
    check(file).map_err(|wrong| error(wrong.at.map_or(0, line), wrong.reason))
}

impl PlanFile {
    /// Reads and checks a file.
    ///
    /// # Errors
    /// If it cannot be read, is longer than a megabyte, does not parse, has unknown keys, or values
    /// out of range.
    pub fn read(path: &Path) -> Result<Self, PlanError> {
        Self::parse(path, &read_text(path)?)
    }

    /// Parses and checks the text of a file.
    ///
    /// # Errors
    /// As [`PlanFile::read`].
    pub fn parse(path: &Path, text: &str) -> Result<Self, PlanError> {
        parse_with(path, text, File::check)
    }
}

impl Plan {
    /// Reads the plan of a file, without its [`Hardware`].
    ///
    /// # Errors
    /// As [`PlanFile::read`].
    pub fn read(path: &Path) -> Result<Self, PlanError> {
        PlanFile::read(path).map(|file| file.plan)
    }

    /// Parses the plan in the text of a file, without its [`Hardware`].
    ///
    /// # Errors
    /// As [`PlanFile::read`].
    pub fn parse(path: &Path, text: &str) -> Result<Self, PlanError> {
        PlanFile::parse(path, text).map(|file| file.plan)
    }

    /// The kinds of its faults.
    pub fn faults(&self) -> impl Iterator<Item = Fault> + '_ {
        let random_faults = self.random.iter().flat_map(|random| random.faults.iter().copied());
        self.steps.iter().map(|step| step.fault).chain(random_faults)
    }

    /// Host prerequisites of the plan's faults.
    #[must_use]
    pub fn needs(&self) -> BTreeSet<Need> {
        self.faults().filter_map(Fault::needs).collect()
    }

    /// The scheduled steps plus the random steps for `seed`, in time order.
    #[must_use]
    pub fn schedule(&self, seed: u64) -> Vec<Step> {
        let mut steps = self.steps.clone();
        if let Some(random) = &self.random {
            let mut rng = SeededRng::new(seed);
            let mut at_ms = CALM_MS + rng.between(random.every_ms.0, random.every_ms.1);
            let mut unused = random.faults.clone();
            while at_ms < self.duration_s * 1_000 {
                // Draw without replacement, so that every run includes every kind.
                if unused.is_empty() {
                    unused.clone_from(&random.faults);
                }
                let fault = unused.swap_remove(rng.below(unused.len() as u64) as usize);
                steps.push(Step {
                    at_ms,
                    fault,
                    target: random.target.unwrap_or_else(|| some_target(fault, &mut rng)),
                    for_ms: rng.between(random.for_ms.0, random.for_ms.1),
                    every_ms: rng.between(100, 400),
                    delay_ms: rng.between(5, 150),
                    bytes_per_s: rng.between(20_000, 400_000),
                    per_mille: rng.between(50, 500),
                    jump_ms: rng.between(0, 2 * HOUR_MS) as i64 - HOUR_MS as i64,
                    rate_percent: if rng.per_mille(500) { 50 } else { 300 },
                });
                at_ms += rng.between(random.every_ms.0, random.every_ms.1);
            }
        }
        steps.sort_by_key(|step| step.at_ms);
        steps
    }
}

fn some_target(fault: Fault, rng: &mut SeededRng) -> Target {
    match fault {
        Fault::Snapshot | Fault::RollingRestart | Fault::Upgrade | Fault::Ring => Target::All,
        Fault::HandOver => Target::Leader,
        _ if fault.takes_data() => Target::Follower,
        _ if rng.per_mille(500) => Target::Leader,
        _ => Target::Follower,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "proves = \"it holds\"\nduration_s = 10\n";

    fn parse(text: &str) -> Result<Plan, String> {
        Plan::parse(Path::new("p.toml"), &format!("{HEAD}{text}")).map_err(|e| e.to_string())
    }

    #[test]
    fn errors_name_the_line() {
        let step = "[[step]]\nat_ms = 2000\n";
        let cases = [
            ("nodes = 3\n".to_owned(), 3, "unknown field `nodes`"),
            (format!("[cluster]\nnodes = 9\n{step}fault = \"kill\"\n"), 4, "expected 1 to 7"),
            (format!("{step}fault = \"explode\"\n"), 5, "unknown variant `explode`"),
            (format!("{step}fault = \"kill\"\ntarget = \"node 4\"\n"), 6, "node 1 to 3"),
            (format!("{step}fault = \"kill\"\nfor_ms = 999999\n"), 6, "expected 0 to 120000"),
            (format!("{step}fault = \"delay\"\n"), 4, "delay needs delay_ms"),
            (format!("{step}fault = \"clock-jump\"\n"), 4, "clock-jump needs jump_ms"),
            (format!("{step}fault = \"clock-rate\"\nrate_percent = 9\n"), 6, "50 to 300"),
            (format!("{step}fault = \"ring\"\n"), 4, "four nodes"),
            (
                format!("{step}fault = \"clock-jump\"\njump_ms = -90000000\n"),
                6,
                "expected -86400000 to 86400000",
            ),
            (format!("{step}fault = \"wipe\"\ntarget = \"all\"\n"), 4, "a minority"),
            ("[[step]]\nat_ms = 0\nfault = \"kill\"\n".to_owned(), 4, "1000 to 10000"),
            (
                "[random]\nfaults = [\"kill\"]\nevery_ms = [900, 500]\nfor_ms = [1, 2]\n"
                    .to_owned(),
                5,
                "[from, to]",
            ),
        ];
        for (text, line, reason) in cases {
            let error = parse(&text).unwrap_err();
            assert!(error.starts_with(&format!("p.toml:{line}: ")), "{text}{error}");
            assert!(error.contains(reason), "{error}");
        }
        assert!(parse("").unwrap_err().contains("has no faults"));
    }

    #[test]
    fn a_seed_repeats_its_schedule_and_covers_every_fault() {
        let plan = parse(
            "[random]\nfaults = [\"kill\", \"pause\", \"cut-peers\"]\nevery_ms = [500, 1000]\n\
             for_ms = [100, 900]\n",
        )
        .unwrap();
        let schedule = plan.schedule(7);
        assert_eq!(schedule, plan.schedule(7));
        assert_ne!(schedule, plan.schedule(8));
        for fault in [Fault::Kill, Fault::Pause, Fault::CutPeers] {
            assert!(schedule.iter().any(|step| step.fault == fault), "{fault}");
        }
    }
}

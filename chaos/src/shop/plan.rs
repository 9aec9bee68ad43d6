//! Plans of the shop workload. Steps run one after the other, each once the shop sells again, so
//! that a plan means the same on a slow machine.

use std::path::Path;

use serde::Deserialize;
use toml::Spanned;

use super::fault::Fault;
use crate::devices::rng::SeededRng;
use crate::real::PlanError;
use crate::real::plan::file::{Invalid, within, wrong};
use crate::real::plan::{parse_with, read_text};

macro_rules! plans {
    ($($name:literal),*) => {
        &[$(($name, include_str!(concat!("../../shop-plans/", $name, ".toml")))),*]
    };
}

/// Names and texts of the built-in plans.
pub const PLANS: &[(&str, &str)] = plans![
    "short",
    "random",
    "processes",
    "database",
    "payments",
    "restores",
    "silent-commit",
    "restore-cluster",
    "old-nodes-return"
];

/// Durations of random steps, in milliseconds.
const RANDOM_FOR_MS: (u64, u64) = (500, 8_000);
const MAX_RANDOM_FAULTS: u64 = 3;

/// A validated plan.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Plan {
    /// What a run that passes shows, in a sentence.
    pub proves: String,
    /// Shards of the cluster.
    pub shards: u64,
    /// Buyers that act at the same time.
    pub buyers: u64,
    /// A buyer's mean pause between two actions, in milliseconds.
    pub pause_ms: u64,
    steps: Vec<Step>,
    random_steps: u64,
    random_faults: Vec<Fault>,
}

/// Faults that are active at the same time.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Step {
    /// The faults, sorted.
    pub faults: Vec<Fault>,
    /// Their minimum duration in milliseconds.
    pub for_ms: u64,
}

impl Plan {
    /// Reads a file, or else the built-in plan of that name.
    ///
    /// # Errors
    /// If it cannot be read or is invalid.
    pub fn read(path: &Path) -> Result<Self, PlanError> {
        match PLANS.iter().find(|(name, _)| path == Path::new(name) && !path.is_file()) {
            Some((_, text)) => Self::parse(path, text),
            None => Self::parse(path, &read_text(path)?),
        }
    }

    /// Parses and checks the text of a file.
    ///
    /// # Errors
    /// On unknown keys, values out of range, or faults that cannot be combined.
    pub fn parse(path: &Path, text: &str) -> Result<Self, PlanError> {
        parse_with(path, text, File::check)
    }

    /// The listed steps, followed by the seed's random ones.
    #[must_use]
    pub fn schedule(&self, seed: u64) -> Vec<Step> {
        let mut steps = self.steps.clone();
        let mut rng = SeededRng::new(seed).fork("steps");
        // Drawing without replacement covers all kinds in few steps.
        let mut unused: Vec<Fault> = Vec::new();
        for _ in 0..self.random_steps {
            let mut faults: Vec<Fault> = Vec::new();
            for _ in 0..rng.between(1, MAX_RANDOM_FAULTS) {
                if unused.is_empty() {
                    unused.clone_from(&self.random_faults);
                }
                let index = rng.below(unused.len() as u64) as usize;
                if !faults.iter().any(|fault| fault.conflicts_with(unused[index])) {
                    faults.push(unused.swap_remove(index));
                }
            }
            faults.sort();
            steps.push(Step { faults, for_ms: rng.between(RANDOM_FOR_MS.0, RANDOM_FOR_MS.1) });
        }
        steps
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    proves: String,
    shards: Option<Spanned<u64>>,
    buyers: Option<Spanned<u64>>,
    pause_ms: Option<Spanned<u64>>,
    #[serde(default)]
    step: Vec<StepFile>,
    random: Option<RandomFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StepFile {
    faults: Spanned<Vec<Fault>>,
    for_ms: Option<Spanned<u64>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RandomFile {
    steps: Spanned<u64>,
    faults: Option<Spanned<Vec<Fault>>>,
}

impl File {
    fn check(self) -> Result<Plan, Invalid> {
        let random = self.random.as_ref();
        if self.step.is_empty() && random.is_none() {
            return Err(Invalid { at: None, reason: "a plan needs a [[step]] or [random]".into() });
        }
        let listed = random.and_then(|random| random.faults.as_ref());
        Ok(Plan {
            proves: self.proves,
            shards: within(self.shards.as_ref(), "shards", 2, 1..=16)?,
            buyers: within(self.buyers.as_ref(), "buyers", 3, 1..=64)?,
            pause_ms: within(self.pause_ms.as_ref(), "pause_ms", 2_500, 10..=10_000)?,
            steps: self.step.iter().map(StepFile::check).collect::<Result<_, _>>()?,
            random_steps: within(random.map(|random| &random.steps), "steps", 0, 1..=100)?,
            random_faults: listed.map_or_else(|| Ok(Fault::ALL.to_vec()), non_empty)?,
        })
    }
}

impl StepFile {
    fn check(&self) -> Result<Step, Invalid> {
        let mut faults = non_empty(&self.faults)?;
        for (index, fault) in faults.iter().enumerate() {
            if let Some(other) = faults[..index].iter().find(|it| it.conflicts_with(*fault)) {
                let reason = format!("{} and {} need separate steps", other.name(), fault.name());
                return Err(wrong(&self.faults, reason));
            }
        }
        faults.sort();
        Ok(Step { faults, for_ms: within(self.for_ms.as_ref(), "for_ms", 2_000, 0..=120_000)? })
    }
}

fn non_empty(faults: &Spanned<Vec<Fault>>) -> Result<Vec<Fault>, Invalid> {
    match faults.get_ref().as_slice() {
        [] => Err(wrong(faults, "faults is empty")),
        listed => Ok(listed.to_vec()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_built_in_plans_list_every_fault() {
        let steps = PLANS.iter().flat_map(|(name, _)| Plan::read(Path::new(name)).unwrap().steps);
        let listed = BTreeSet::from_iter(steps.flat_map(|step| step.faults));
        assert_eq!(Vec::from_iter(listed), Fault::ALL);
    }

    #[test]
    fn the_seed_determines_the_random_steps() {
        let plan = Plan::read(Path::new("random")).unwrap();
        assert_eq!(plan.schedule(1), plan.schedule(1));
        let steps = (1..10).flat_map(|seed| plan.schedule(seed));
        let drawn = BTreeSet::from_iter(steps.flat_map(|step| step.faults));
        assert_eq!(Vec::from_iter(drawn), Fault::ALL);
    }

    #[test]
    fn errors_name_the_line_and_the_cause() {
        for (text, line, cause) in [
            ("", 0, "needs a [[step]]"),
            ("[[step]]\nfaults = []", 3, "faults is empty"),
            ("[[step]]\nfaults = ['flood']", 3, "expected one of `kill-node`"),
            ("[[step]]\nfaults = ['kill-edge', 'restore-database']", 3, "separate steps"),
            ("[random]\nsteps = 0", 3, "expected 1 to 100"),
        ] {
            let error = Plan::parse(Path::new("p"), &format!("proves = 'x'\n{text}")).unwrap_err();
            assert!(error.line == line && error.reason.contains(cause), "{error}");
        }
    }
}

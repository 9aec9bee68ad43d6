//! Drives a run: the phases or seeds, and the comparisons between them.

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client_sdk::new_hold_id;
use client_sdk::pb::ChangeKind;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::Instant;

use super::config::{Config, Selection};
use super::inventory::Inventory;
use super::journal::Journal;
use super::owners::is_kind;
use super::phase::{PHASES, Phase, Script};
use super::player::{Rig, play};
use super::program::Program;
use super::random;
use super::report::{Record, Report};
use super::settle::settle;
use super::trial::Trial;

/// Tests a service against nodes that `program` runs. Data and logs go in `dir`, and progress
/// messages to `say`. Dropping the future kills all processes.
///
/// # Errors
/// If the cluster does not start, or a command of the service hangs, fails without a fault or
/// prints something other than what is required.
pub async fn run(
    config: &Config,
    program: &Path,
    dir: &Path,
    say: impl Fn(&str),
) -> Result<Report> {
    let journal = Journal::start();
    say("starting the cluster");
    let inventory = Inventory::start(program, dir).await.context("the cluster did not start")?;
    let program = Program::new(config, &inventory.cluster.endpoints(), dir)?;
    let id = new_hold_id().to_string();
    let run_id = &id[id.len() - 8..];
    let rig = Rig { config, inventory: &inventory, program: &program, journal: &journal, run_id };
    let mut driver = Driver { rig, say: &say, record: Record::new(config) };
    let result = driver.run().await;
    // If the service has exited, that is the cause of any other error.
    let exited = program.check_exit().await;
    let killed = program.kill().await;
    inventory.cluster.kill().await;
    exited.and(result).and(killed)?;
    Ok(driver.record.into_report(journal.calls.into_inner()))
}

struct Driver<'a, 'c> {
    rig: Rig<'a>,
    say: &'a dyn Fn(&str),
    record: Record<'c>,
}

impl Driver<'_, '_> {
    async fn run(&mut self) -> Result<()> {
        let Rig { config, inventory, program, .. } = self.rig;
        (self.say)("starting the service");
        program.start().await?;
        self.play(&PHASES[0].scripts(), 1).await?;
        let Trial { trips, fired, .. } = &self.record.trials[0];
        if fired.missed.is_none() {
            let feed = inventory.changes(&trips[0]).await?;
            self.record.lacks_window = !feed.iter().any(|it| is_kind(it, ChangeKind::PaymentBegun));
            match &config.selection {
                Selection::Seeds(seeds, duration) => {
                    self.run_seeds(seeds.clone(), *duration).await?
                }
                Selection::All | Selection::Phases(_) => self.run_phases().await?,
            }
        }
        self.compare(0).await?;
        self.record.refusals = inventory.refusals().await?;
        Ok(())
    }

    async fn run_phases(&mut self) -> Result<()> {
        let config = self.rig.config;
        let runs = |phase: &&Phase| config.selects(phase) && self.record.skips(phase).is_none();
        let scripts = Vec::from_iter(PHASES[1..].iter().filter(runs).flat_map(Phase::scripts));
        let mut has_killed = false;
        for group in scripts.chunk_by(|first, next| !first.runs_alone() && !next.runs_alone()) {
            if group[0].kills_service() && !std::mem::replace(&mut has_killed, true) {
                self.compare(0).await?;
            }
            self.play(group, config.parallel).await?;
        }
        Ok(())
    }

    /// Stops after the first seed that does not pass.
    async fn run_seeds(&mut self, seeds: Range<u64>, duration: Option<Duration>) -> Result<()> {
        let began = Instant::now();
        for seed in seeds {
            let first = self.record.trials.len();
            self.record.seeds.push(seed);
            let played = async {
                self.play(&random::scripts(self.rig.config, seed), random::TRIPS).await?;
                self.compare(first).await
            };
            played.await.with_context(|| format!("with --seed {seed}"))?;
            let has_failed = self.record.trials.iter().any(|trial| trial.timeline.is_some());
            if has_failed || duration.is_some_and(|duration| began.elapsed() >= duration) {
                break;
            }
        }
        Ok(())
    }

    async fn play(&mut self, scripts: &[Script], at_once: usize) -> Result<()> {
        let rig = self.rig;
        let say = self.say;
        let one = async |script: &Script| {
            say(&script.label);
            let trial = Box::pin(play(rig, script)).await;
            trial.with_context(|| format!("in the phase {}", script.phase))
        };
        let played = stream::iter(scripts).map(|script| one(script)).buffer_unordered(at_once);
        let mut trials: Vec<Trial> = played.try_collect().await?;
        trials.sort_by_key(|trial| scripts.iter().position(|it| it.label == trial.script.label));
        self.record.trials.extend(trials);
        Ok(())
    }

    /// Compares the trials from the index `first` on.
    async fn compare(&mut self, first: usize) -> Result<()> {
        (self.say)("comparing the orders with the cluster");
        settle(self.rig, &mut self.record.trials[first..]).await
    }
}

//! Runs scenarios side by side on one app, so that they share its start-up and its waiting.

use anyhow::{Error, Result};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::invariants;
use super::steps::{ROUNDS, Step};
use super::world::World;
use crate::app::clock::at;
use crate::app::{self, TestApp};

/// Scenarios that send requests at the same time.
const CONCURRENCY: usize = 8;
/// Applies to `invariants::EVENTUAL`.
const CHECK_ATTEMPTS: usize = 20;

pub(super) struct Outcome {
    /// The steps that ran, with their results.
    pub(super) trace: Vec<(Step, String)>,
    pub(super) failure: Option<Error>,
}

impl Outcome {
    /// The name of the invariant or action that failed.
    fn invariant(&self) -> Option<String> {
        self.failure.as_ref().map(Error::to_string)
    }
}

impl std::fmt::Display for Outcome {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.failure.iter().try_for_each(|error| writeln!(f, "{error:#}"))?;
        self.trace.iter().try_for_each(|(step, result)| writeln!(f, "    {step:?}, // {result}"))
    }
}

struct Run<'a> {
    world: World<'a>,
    steps: &'a [Step],
    outcome: Outcome,
}

impl Run<'_> {
    async fn act(&mut self, round: usize) {
        for &step in self.steps.iter().filter(|step| step.0 == round) {
            match self.world.apply(step.1).await {
                Ok(result) => self.outcome.trace.push((step, result)),
                Err(error) => {
                    self.outcome.trace.push((step, "failed".into()));
                    self.outcome.failure = Some(error.context(step.1.kind()));
                    return;
                }
            }
        }
    }

    fn has_failed(&self) -> bool {
        self.outcome.failure.is_some()
    }

    fn is_active_in(&self, round: usize) -> bool {
        round == ROUNDS.len() - 1 || self.steps.iter().any(|step| step.0 == round)
    }
}

/// Fails as a whole if the app does, such as on a dead job.
pub(super) fn run(scenarios: &[Vec<Step>]) -> Result<Vec<Outcome>> {
    app::run(async |app| {
        let starts = stream::iter(scenarios).map(|steps| async move {
            let outcome = Outcome { trace: Vec::new(), failure: None };
            anyhow::Ok(Run { world: World::create(app).await?, steps, outcome })
        });
        let mut runs: Vec<Run<'_>> = starts.buffered(CONCURRENCY).try_collect().await?;
        for round in 0..ROUNDS.len() {
            let active = runs.iter_mut().filter(|run| !run.has_failed() && run.is_active_in(round));
            run_round(app, round, active.collect()).await?;
        }
        for run in runs.iter_mut().filter(|run| !run.has_failed()) {
            run.outcome.failure = invariants::check_end(&mut run.world).await.err();
        }
        Ok(runs.into_iter().map(|run| run.outcome).collect())
    })
}

async fn run_round(app: &TestApp, round: usize, mut runs: Vec<&mut Run<'_>>) -> Result<()> {
    let (day, time) = ROUNDS[round];
    app.advance_to(at(day, time)).await?;
    stream::iter(&mut runs).for_each_concurrent(CONCURRENCY, |run| run.act(round)).await;
    runs.retain(|run| !run.has_failed());
    for _ in 0..CHECK_ATTEMPTS {
        if runs.is_empty() {
            break;
        }
        app.settle().await?;
        let checks = stream::iter(&mut runs).for_each_concurrent(CONCURRENCY, |run| async move {
            run.outcome.failure = run.world.check().await.err();
        });
        checks.await;
        runs.retain(|run| run.outcome.invariant().as_deref() == Some(invariants::EVENTUAL));
    }
    Ok(())
}

/// Removes steps while the same invariant fails.
///
/// proptest tries one candidate at a time, and each run waits for seconds. This tries all at once.
pub(super) fn shrink(mut smallest: Outcome) -> Result<Outcome> {
    loop {
        let steps = Vec::from_iter(smallest.trace.iter().map(|(step, _)| *step));
        let mut candidates = Vec::new();
        for length in [1, 2, 4, 8] {
            for start in (0..steps.len()).step_by(length) {
                let rest = steps.get(start + length..).unwrap_or_default();
                candidates.push([&steps[..start], rest].concat());
            }
        }
        let failing =
            run(&candidates)?.into_iter().filter(|it| it.invariant() == smallest.invariant());
        match failing.min_by_key(|outcome| outcome.trace.len()) {
            Some(smaller) => smallest = smaller,
            None => return Ok(smallest),
        }
    }
}

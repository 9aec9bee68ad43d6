//! Background tasks: job workers, feed readers and periodic maintenance.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use governor::{Quota, RateLimiter};
use sqlx::AssertSqlSafe;
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use crate::app::App;
use crate::error::{Error, Result};
use crate::store::jobs::{self, Job, JobKind, JobState, Progress};
use crate::store::{maintenance, sql};
use crate::time::Time;
use crate::{service, spans};

/// How soon retries and other processes' jobs are noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const JOBS_IN_FLIGHT_PER_KIND: u32 = 16;
/// A lease outlasts the step timeout, so that a live worker can record its result.
const LEASE_MARGIN_MS: u64 = 1000;
const MAX_RETRY_DELAY_MS: u64 = 600_000;
const PROVIDER_POLL_S: u32 = 60;
const PURGE_INTERVAL_S: u32 = 3600;

/// Starts all tasks. They end after `app.shutdown` is cancelled.
pub(crate) fn spawn(app: &App) -> JoinSet<()> {
    let mut tasks = Tasks { app: app.clone(), running: JoinSet::new(), workers: Vec::new() };
    tasks.every("maintenance", 1000, maintain);
    for service in service::ALL {
        (service.tasks)(&mut tasks);
    }
    let workers = std::mem::take(&mut tasks.workers);
    tasks.spawn(dispatch(app.clone(), workers));
    tasks.running
}

pub(crate) struct Tasks {
    pub(crate) app: App,
    running: JoinSet<()>,
    workers: Vec<Arc<Worker>>,
}

type Handler = dyn Fn(App, Job) -> BoxFuture<'static, Result<Progress>> + Send + Sync;

struct Worker {
    kind: JobKind,
    max_retries: u32,
    run: Box<Handler>,
    /// Signalled when a job of this kind is due.
    due: Notify,
}

impl Tasks {
    /// Starts a task that ends by itself once `app.shutdown` is cancelled.
    pub(crate) fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.running.spawn(task);
    }

    /// Repeats `task` in this process, with a pause after each run. Errors are logged.
    pub(crate) fn every<F>(
        &mut self,
        name: &'static str,
        interval_ms: u64,
        task: impl Fn(App) -> F + Send + 'static,
    ) where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let (app, shutdown) = (self.app.clone(), self.app.shutdown.clone());
        let repeat = async move {
            loop {
                let run = task(app.clone());
                if let Err(error) = run.await {
                    tracing::warn!(%error, "{name} failed");
                }
                sleep(Duration::from_millis(interval_ms)).await;
            }
        };
        self.spawn(async move {
            shutdown.run_until_cancelled(repeat).await;
        });
    }

    /// Runs the jobs of one kind. Each kind has its own worker, so that a slow provider cannot
    /// delay confirmations.
    pub(crate) fn jobs<F>(
        &mut self,
        kind: JobKind,
        max_retries: u32,
        run: impl Fn(App, Job) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = Result<Progress>> + Send + 'static,
    {
        self.paced_jobs(kind, max_retries, None, run);
    }

    /// Like [`Self::jobs`], with a limit on the jobs started per second.
    pub(crate) fn paced_jobs<F>(
        &mut self,
        kind: JobKind,
        max_retries: u32,
        per_second: Option<NonZeroU32>,
        run: impl Fn(App, Job) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = Result<Progress>> + Send + 'static,
    {
        let run: Box<Handler> = Box::new(move |app, job| run(app, job).boxed());
        let quota = per_second.map(|rate| Quota::per_second(rate).allow_burst(NonZeroU32::MIN));
        let worker = Arc::new(Worker { kind, max_retries, run, due: Notify::new() });
        self.workers.push(worker.clone());
        self.spawn(work(self.app.clone(), worker, quota));
    }
}

async fn maintain(app: App) -> Result<()> {
    if maintenance::claim(&app.store, "purge", PURGE_INTERVAL_S).await? {
        maintenance::purge(&app.store).await?;
    }
    Ok(())
}

/// Polls for all kinds in one read, so that idle workers leave the writing connection alone.
async fn dispatch(app: App, workers: Vec<Arc<Worker>>) {
    let query: Arc<str> = jobs::due_kinds_query(workers.iter().map(|worker| worker.kind)).into();
    let mut new_jobs = app.store.watch_jobs();
    while !app.shutdown.is_cancelled() {
        let due = sql!(AssertSqlSafe(query.clone()), Time::now());
        match due.all::<(String,)>(&app.store.reader).await {
            Ok(due) => {
                for (kind,) in due {
                    let waiting = workers.iter().filter(|worker| worker.kind.to_string() == kind);
                    waiting.for_each(|worker| worker.due.notify_one());
                }
            }
            Err(error) => tracing::warn!(%error, "cannot poll for jobs"),
        }
        drop(timeout(POLL_INTERVAL, new_jobs.changed()).await);
    }
}

async fn work(app: App, worker: Arc<Worker>, quota: Option<Quota>) {
    let kind = worker.kind;
    let slots = Arc::new(Semaphore::new(JOBS_IN_FLIGHT_PER_KIND as usize));
    let limiter = quota.map(RateLimiter::direct);
    let lease_ms = u64::from(app.config.saga.step_timeout_ms.get()) + LEASE_MARGIN_MS;
    while !app.shutdown.is_cancelled() {
        let slot = slots.clone().acquire_owned().await;
        if let Some(limiter) = &limiter {
            limiter.until_ready().await;
        }
        match jobs::lease(&app.store, kind, lease_ms).await {
            Ok(Some(job)) => {
                let (app, worker) = (app.clone(), worker.clone());
                tokio::spawn(async move {
                    let span = spans::job(&app.store, &job).await;
                    if let Err(error) = attempt(&app, &worker, &job).instrument(span).await {
                        tracing::warn!(job = job.id, %error, "cannot record the job's result");
                    }
                    drop(slot);
                });
            }
            Ok(None) => drop(app.shutdown.run_until_cancelled(worker.due.notified()).await),
            Err(error) => {
                tracing::warn!(%kind, %error, "cannot lease jobs");
                sleep(POLL_INTERVAL).await;
            }
        }
    }
    let _drained = slots.acquire_many(JOBS_IN_FLIGHT_PER_KIND).await;
}

async fn attempt(app: &App, worker: &Worker, job: &Job) -> Result<()> {
    let settings = &app.config.saga;
    let step_timeout = Duration::from_millis(settings.step_timeout_ms.get().into());
    let result = timeout(step_timeout, (worker.run)(app.clone(), job.clone())).await;
    let result = result.unwrap_or_else(|_| Err(Error::timed_out()));
    spans::record_failure(&result);
    let (store, now) = (&app.store, Time::now());
    match result {
        Ok(Progress::Done) => job.complete(store).await,
        Ok(Progress::Waiting) => {
            job.reschedule(store, JobState::Pending, now.plus_s(PROVIDER_POLL_S), None).await
        }
        Err(error) if job.attempts > worker.max_retries => {
            tracing::error!(job = job.id, kind = %job.kind, %error, "job is out of retries");
            job.reschedule(store, JobState::Dead, now, Some(&error)).await
        }
        Err(error) => {
            tracing::warn!(job = job.id, kind = %job.kind, %error, "job failed; will retry");
            let delay_ms = retry_delay_ms(settings.retry_delay_ms.get(), job.attempts);
            job.reschedule(store, JobState::Pending, now.plus_ms(delay_ms), Some(&error)).await
        }
    }
}

/// Exponential backoff, shortened by up to a fifth so that retries spread out.
pub(crate) fn retry_delay_ms(first_ms: u32, attempts: u32) -> u64 {
    let factor = 3_u64.saturating_pow(attempts.saturating_sub(1));
    let delay_ms = factor.saturating_mul(first_ms.into()).min(MAX_RETRY_DELAY_MS);
    delay_ms - rand::random_range(0..=delay_ms / 5)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_retry_delay_triples_up_to_its_cap() {
        for (attempts, most) in [(1, 5000), (2, 15_000), (3, 45_000), (u32::MAX, 600_000)] {
            assert!((most / 5 * 4..=most).contains(&super::retry_delay_ms(5000, attempts)));
        }
    }
}

//! Runs the jobs that are due, with retries.

use std::collections::HashMap;
use std::iter;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use client_sdk::pb;
use futures::future::BoxFuture;
use governor::{Quota, RateLimiter};
use sqlx::AssertSqlSafe;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{sleep, timeout};
use tracing::{Instrument as _, Span};

use super::lease::{self, Lease};
use super::tasks::FindTrace;
use super::{JobState, Policy, Progress, UnderLoad};
use crate::app::App;
use crate::error::{Error, Result};
use crate::spans;
use crate::store::sql;
use crate::time::Time;

/// How soon retries and other processes' jobs are noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Under load every commit announces jobs, and one poll serves many of them.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// A lease outlasts the step timeout, so that a live worker can record its result.
const LEASE_MARGIN_MS: u64 = 1000;
/// How soon another process takes over a long job after a crash.
const MAX_RENEWED_LEASE_MS: u64 = 15_000;
const MAX_RETRY_DELAY_MS: u64 = 600_000;
/// For [`UnderLoad::Wait`].
const WAIT_S: u32 = 2;
/// The pause before each job with [`UnderLoad::Yield`].
const YIELD_PAUSE: Duration = Duration::from_millis(200);

pub(super) type Handler = dyn Fn(&Lease) -> BoxFuture<'static, Result<Progress>> + Send + Sync;

pub(super) struct Worker {
    kind: &'static str,
    policy: Policy,
    run: Box<Handler>,
    /// Signalled when a job of this kind may be due.
    due: Notify,
}

impl Worker {
    pub(super) fn new(kind: &'static str, policy: Policy, run: Box<Handler>) -> Self {
        Self { kind, policy, run, due: Notify::new() }
    }
}

/// Polls for all kinds in one read, so that idle workers leave the writing connection alone.
pub(super) async fn dispatch(app: App, workers: Vec<Arc<Worker>>) {
    let query: Arc<str> = lease::due_kinds_query(workers.iter().map(|worker| worker.kind)).into();
    let mut new_jobs = app.store.watch_jobs();
    while !app.shutdown.is_cancelled() {
        let due = sql!(AssertSqlSafe(query.clone()), Time::now());
        let polls = &app.store.job_polls;
        match polls.record(polls.run(due.all::<(String,)>(&app.store.reader)).await) {
            Ok(due) => {
                for (kind,) in due {
                    let waiting = workers.iter().filter(|worker| worker.kind == kind);
                    waiting.for_each(|worker| worker.due.notify_one());
                }
            }
            Err(error) => tracing::warn!(%error, "cannot poll for jobs"),
        }
        sleep(MIN_POLL_INTERVAL).await;
        drop(timeout(POLL_INTERVAL, new_jobs.changed()).await);
    }
}

/// Each round starts a job of every tenant that has one due, and divides spare slots among them.
pub(super) async fn work(app: App, worker: Arc<Worker>, find_trace: FindTrace) {
    let kind = worker.kind;
    let policy = worker.policy;
    let slots = Arc::new(Semaphore::new(policy.in_flight as usize));
    let mut shares = HashMap::<String, Arc<Semaphore>>::new();
    let quota = policy.per_second.map(|rate| Quota::per_second(rate).allow_burst(NonZeroU32::MIN));
    let limiter = quota.map(RateLimiter::direct);
    let failed = |error: &Error| tracing::warn!(%kind, %error, "cannot lease jobs");
    while app.shutdown.run_until_cancelled(worker.due.notified()).await.is_some() {
        // The next poll announces the jobs again.
        if app.cluster.ensure_agreed().is_err() {
            continue;
        }
        let mode = if app.store.commits.is_busy() { policy.under_load } else { UnderLoad::Run };
        let due_at = Time::now().minus_s(if mode == UnderLoad::Wait { WAIT_S } else { 0 });
        let tenants = lease::due_tenants(&app.store, kind, due_at).await.inspect_err(failed);
        let tenants = tenants.unwrap_or_default();
        let is_paced = limiter.is_some() || mode == UnderLoad::Yield;
        let spare = if is_paced { 0 } else { slots.available_permits() };
        let per_tenant = (spare / tenants.len().max(1)).max(1);
        for (tenant,) in tenants {
            let share = shares.entry(tenant.clone());
            let share = share.or_insert_with(|| Semaphore::new(policy.in_flight_per_tenant).into());
            let Ok(own) = share.clone().try_acquire_owned() else { continue };
            let Ok(slot) = slots.clone().acquire_owned().await else { break };
            if let Some(limiter) = &limiter {
                limiter.until_ready().await;
            }
            if mode == UnderLoad::Yield {
                sleep(YIELD_PAUSE).await;
            }
            if app.shutdown.is_cancelled() {
                break;
            }
            let free = |limit: &Arc<Semaphore>| limit.clone().try_acquire_owned().ok();
            let more = iter::from_fn(|| free(&slots).zip(free(share)));
            let permits = Vec::from_iter(iter::once((slot, own)).chain(more).take(per_tenant));
            let lease_ms = lease_ms(&app, policy.long);
            let taken = Lease::take(&app, kind, &tenant, due_at, permits.len(), lease_ms).await;
            for (lease, permit) in iter::zip(taken.inspect_err(failed).unwrap_or_default(), permits)
            {
                worker.due.notify_one();
                let app = app.clone();
                let worker = worker.clone();
                tokio::spawn(async move {
                    run(&app, &worker, &lease, find_trace).await;
                    drop(permit);
                    worker.due.notify_one();
                });
            }
        }
    }
    let _drained = slots.acquire_many(policy.in_flight).await;
}

async fn run(app: &App, worker: &Worker, lease: &Lease, find_trace: FindTrace) {
    let job = &lease.job;
    let span = find_trace(app, job)
        .await
        .map_or_else(Span::none, |parent| spans::job(&parent, &job.kind, &job.id, job.attempts));
    if let Err(error) = attempt(app, worker, lease).instrument(span).await {
        tracing::warn!(job = job.id, %error, "cannot record the job's result");
    }
}

fn lease_ms(app: &App, is_renewed: bool) -> u64 {
    let step_ms = u64::from(app.config.saga.step_timeout_ms.get()) + LEASE_MARGIN_MS;
    if is_renewed { step_ms.min(MAX_RENEWED_LEASE_MS) } else { step_ms }
}

async fn attempt(app: &App, worker: &Worker, lease: &Lease) -> Result<()> {
    let settings = &app.config.saga;
    let job = &lease.job;
    let long = worker.policy.long;
    let step_timeout = Duration::from_millis(settings.step_timeout_ms.get().into());
    let result = tokio::select! {
        result = (worker.run)(lease) => result,
        () = sleep(step_timeout), if !long => Err(Error::timed_out()),
        () = renew_until_lost(app, lease), if long => return Ok(()),
        () = app.shutdown.cancelled(), if long => Ok(Progress::RunAt(Time::now())),
    };
    spans::record_failure(&result);
    let store = &app.store;
    let now = Time::now();
    match result {
        Ok(Progress::Done) => lease.complete(store).await,
        Ok(Progress::RunAt(at)) => lease.reschedule(store, JobState::Pending, at, None).await,
        // A cluster can stay closed for hours. The job must outlast that, and then run soon, so
        // this uses up no retry and does not lengthen the delay. The same holds for a halted shop.
        Err(error) if error.is(pb::Code::ClusterClosed) || app.cluster.ensure_agreed().is_err() => {
            let delay_ms = retry_delay_ms(settings.retry_delay_ms.get(), 1);
            lease.reschedule(store, JobState::Pending, now.plus_ms(delay_ms), None).await
        }
        Err(error) if job.attempts > worker.policy.max_retries => {
            tracing::error!(job = job.id, kind = %job.kind, %error, "job is out of retries");
            lease.reschedule(store, JobState::Dead, now, Some(&error)).await
        }
        Err(error) => {
            tracing::warn!(job = job.id, kind = %job.kind, %error, "job failed; will retry");
            let delay_ms = retry_delay_ms(settings.retry_delay_ms.get(), job.attempts);
            lease.reschedule(store, JobState::Pending, now.plus_ms(delay_ms), Some(&error)).await
        }
    }
}

async fn renew_until_lost(app: &App, lease: &Lease) {
    loop {
        sleep(Duration::from_millis(lease_ms(app, true) / 3)).await;
        match lease.renew(&app.store, lease_ms(app, true)).await {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => tracing::warn!(job = lease.job.id, %error, "cannot renew the lease"),
        }
    }
}

/// Exponential backoff, shortened by up to a fifth so that retries spread out.
pub fn retry_delay_ms(first_ms: u32, attempts: u32) -> u64 {
    let factor = 3_u64.saturating_pow(attempts.saturating_sub(1));
    let delay_ms = factor.saturating_mul(first_ms.into()).min(MAX_RETRY_DELAY_MS);
    delay_ms - rand::random_range(0..=delay_ms / 5)
}

//! Background tasks: job workers, feed readers and periodic maintenance.

use std::sync::Arc;
use std::time::Duration;

use governor::{Quota, RateLimiter};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use crate::app::App;
use crate::catalog::follower;
use crate::checkout::{reconcile, saga};
use crate::error::{Error, Result};
use crate::notifications::{self, Channel};
use crate::sinks::consumer;
use crate::spans;
use crate::store::jobs::{self, Job, JobKind, JobState, Progress};
use crate::store::maintenance;
use crate::time::Time;
use crate::waiting_room::admission;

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
    use JobKind::{ConfirmBooking, RefundPayment, ReleaseSeats, SyncPayment};
    let mut tasks = JoinSet::new();
    // One worker per kind, so that a slow provider cannot delay confirmations.
    for kind in [SyncPayment, ConfirmBooking, ReleaseSeats, RefundPayment] {
        tasks.spawn(work(app.clone(), kind, None));
    }
    for (channel, per_second) in notifications::channels(&app.config) {
        let quota = Quota::per_second(per_second).allow_burst(std::num::NonZeroU32::MIN);
        tasks.spawn(work(app.clone(), channel.job_kind(), Some(quota)));
    }
    tasks.spawn(every(app.clone(), "admission", 500, admission::run));
    tasks.spawn(every(app.clone(), "credential refresh", 1000, async |app: App| {
        app.auth.credentials.reload().await.map(drop)
    }));
    tasks.spawn(every(app.clone(), "maintenance", 1000, maintain));
    for shard in 0..app.cluster.client.shard_count() {
        tasks.spawn(every(app.clone(), "catalog sync", 1000, move |app| {
            follower::follow(app, shard)
        }));
    }
    for sink in app.sinks.clone() {
        tasks.spawn(consumer::run(app.clone(), sink.clone()));
        tasks.spawn(every(app.clone(), "redelivery", 1000, move |_| sink.clone().redeliver()));
    }
    tasks
}

async fn every<F>(app: App, name: &str, interval_ms: u64, task: impl Fn(App) -> F)
where
    F: Future<Output = Result<()>>,
{
    let shutdown = app.shutdown.clone();
    let repeat = async move {
        loop {
            if let Err(error) = task(app.clone()).await {
                tracing::warn!(%error, "{name} failed");
            }
            sleep(Duration::from_millis(interval_ms)).await;
        }
    };
    shutdown.run_until_cancelled(repeat).await;
}

async fn maintain(app: App) -> Result<()> {
    if maintenance::claim(&app.store, "purge", PURGE_INTERVAL_S).await? {
        maintenance::purge(&app.store).await?;
    }
    let interval_s = app.config.saga.reconcile_interval_s.get();
    if app.provider.is_some() && maintenance::claim(&app.store, "reconcile", interval_s).await? {
        reconcile::run(&app).await?.log();
    }
    Ok(())
}

async fn work(app: App, kind: JobKind, quota: Option<Quota>) {
    let slots = Arc::new(Semaphore::new(JOBS_IN_FLIGHT_PER_KIND as usize));
    let limiter = quota.map(RateLimiter::direct);
    let lease_ms = u64::from(app.config.saga.step_timeout_ms.get()) + LEASE_MARGIN_MS;
    let mut new_jobs = app.store.watch_jobs();
    while !app.shutdown.is_cancelled() {
        let slot = slots.clone().acquire_owned().await;
        if let Some(limiter) = &limiter {
            limiter.until_ready().await;
        }
        match jobs::lease(&app.store, kind, lease_ms).await {
            Ok(Some(job)) => {
                let app = app.clone();
                tokio::spawn(async move {
                    let span = spans::job(&app.store, &job).await;
                    if let Err(error) = attempt(&app, &job).instrument(span).await {
                        tracing::warn!(job = job.id, %error, "cannot record the job's result");
                    }
                    drop(slot);
                });
            }
            Ok(None) => drop(timeout(POLL_INTERVAL, new_jobs.changed()).await),
            Err(error) => {
                tracing::warn!(%kind, %error, "cannot lease jobs");
                sleep(POLL_INTERVAL).await;
            }
        }
    }
    let _drained = slots.acquire_many(JOBS_IN_FLIGHT_PER_KIND).await;
}

async fn attempt(app: &App, job: &Job) -> Result<()> {
    let settings = &app.config.saga;
    let step_timeout = Duration::from_millis(settings.step_timeout_ms.get().into());
    let result = timeout(step_timeout, run(app, job)).await;
    let result = result.unwrap_or_else(|_| Err(Error::timed_out()));
    spans::record_failure(&result);
    let (store, now) = (&app.store, Time::now());
    match result {
        Ok(Progress::Done) => job.complete(store).await,
        Ok(Progress::Waiting) => {
            job.reschedule(store, JobState::Pending, now.plus_s(PROVIDER_POLL_S), None).await
        }
        Err(error) if job.attempts > max_retries(app, job.kind) => {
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

async fn run(app: &App, job: &Job) -> Result<Progress> {
    match job.kind {
        JobKind::SyncPayment => saga::sync_payment(app, &job.subject).await?,
        JobKind::ConfirmBooking => saga::confirm_booking(app, job.subject.parse()?).await?,
        JobKind::ReleaseSeats => saga::release_seats(app, job.subject.parse()?).await?,
        JobKind::RefundPayment => return saga::refund_payment(app, &job.subject).await,
        JobKind::SendEmail => notifications::send(app, Channel::Email, job).await?,
        JobKind::SendSms => notifications::send(app, Channel::Sms, job).await?,
    }
    Ok(Progress::Done)
}

fn max_retries(app: &App, kind: JobKind) -> u32 {
    match kind {
        JobKind::ConfirmBooking | JobKind::ReleaseSeats => u32::MAX,
        JobKind::SyncPayment | JobKind::RefundPayment => app.config.saga.max_retries,
        JobKind::SendEmail | JobKind::SendSms => app.config.notifications.max_retries,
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

//! The saga's steps that read a payment from its provider and refund it, and their jobs.

use std::time::Duration;

use base::crash;
use base::error::{Error, Result};
use base::jobs::{Job, JobKind, Policy, Progress};
use base::time::Time;

use super::Order;
use super::issues::IssueKind;
use super::jobs::RefundPayment;
use super::locked::{self, Locked};
use crate::app::{App, Tasks};
use crate::ids::PaymentId;
use crate::payments::failure::Failure;
use crate::payments::records::{self as payments, Payment};
use crate::payments::statement::Statement;
use crate::payments::{Provider, SyncPayment, WatchPayment};

/// A refund that got a 500 may still appear, so its key is tried again before the next is used.
const ERRORS_PER_KEY: u32 = 2;

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    let urgent = Policy::retries(tasks.app.config.saga.max_retries);
    let per_second = tasks.app.provider.as_ref().and_then(Provider::jobs_per_second);
    let paced = Policy { per_second, ..urgent };
    tasks.jobs_with_row(urgent, |app, SyncPayment(id), job| run(app, id, job));
    tasks.jobs_with_row(paced, |app, WatchPayment(id), job| run(app, id, job));
    tasks.jobs_with_row(paced, |app, RefundPayment(id), job| run(app, id, job));
}

async fn run(app: App, id: PaymentId, job: Job) -> Result<Progress> {
    let settings = &app.config.saga;
    let wait = |factor: u64| {
        let most = u64::from(settings.retry_delay_ms.get()) * factor;
        Ok(Progress::RunAt(Time::now().plus_ms(rand::random_range(most / 2..=most))))
    };
    if job.kind != JobKind::SyncPayment && app.provider.as_ref().is_some_and(Provider::is_throttled)
    {
        return wait(1);
    }
    let is_refund = job.kind == JobKind::RefundPayment;
    let step =
        async { if is_refund { refund(&app, id).await } else { sync_payment(&app, id).await } };
    // Ends ahead of the worker's timeout, so that a silent provider also leads to an issue.
    let limit = Duration::from_millis(settings.step_timeout_ms.get().into()) * 9 / 10;
    let result = tokio::time::timeout(limit, Box::pin(step)).await;
    let Err(error) = result.unwrap_or_else(|_| Err(Error::timed_out())) else {
        return Ok(Progress::Done);
    };
    let (kind, result) = match Failure::of(&error) {
        Some(Failure::RateLimited) => return wait(1),
        Some(Failure::Credentials) => return wait(6),
        Some(Failure::Refused) if is_refund => (IssueKind::RefundFailed, Ok(Progress::Done)),
        Some(Failure::Refused) => (IssueKind::UnreadablePayment, Ok(Progress::Done)),
        _ if is_refund && job.attempts > settings.max_retries => {
            (IssueKind::RefundNotSent, Err(error.clone()))
        }
        _ => return Err(error),
    };
    let order = payments::get(&app.store.reader, id).await?.booking_id;
    locked::update(&app, order, |it| it.step_failed(id, kind, &error.to_string())).await?;
    result
}

/// Brings a payment up to date with its provider, and cancels an intent that is no longer needed.
pub(super) async fn sync_payment(app: &App, id: PaymentId) -> Result<()> {
    let Some(synced) = Box::pin(read(app, id)).await? else { return Ok(()) };
    let Synced { order, payment, statement: Statement { intent, .. } } = synced;
    if intent.is_payable() && !order.lead(order.purchase_of(id)).is_unpaid() {
        Provider::of(app, &payment)?.cancel(&intent.id).await?;
        Box::pin(read(app, id)).await?;
    }
    Ok(())
}

/// Reads the refunds before each attempt, because the provider forgets idempotency keys.
async fn refund(app: &App, id: PaymentId) -> Result<()> {
    if !payments::get(&app.store.reader, id).await?.awaits_refund() {
        return Ok(());
    }
    let Some(Synced { order, payment, mut statement }) = read(app, id).await? else {
        return Ok(());
    };
    let amount = order.amount_to_send(&payment);
    if amount == 0 {
        return Ok(());
    }
    let generation = payment.refund_key_errors / ERRORS_PER_KEY;
    let sent = Provider::of(app, &payment)?.refund(&statement, amount, generation).await;
    match sent.as_ref().err().and_then(Failure::of) {
        Some(Failure::ServerError) => {
            locked::update(app, order.id(), |it| it.count_refund_errors(id, 1)).await?;
        }
        // A dispute or an outside refund may have come between the read and the request.
        Some(Failure::Refused) => {
            locked::update(app, order.id(), |it| it.count_refund_errors(id, ERRORS_PER_KEY))
                .await?;
            let now = read(app, id).await?;
            if now.is_some_and(|now| now.order.amount_to_send(&now.payment) < amount) {
                return Err(Error::unavailable("the refund", "the payment has just changed"));
            }
        }
        _ => {}
    }
    statement.refunds.push(sent?);
    crash::point("refund_sent");
    if record(app, &payment, statement).await?.is_none() {
        read(app, id).await?;
    }
    crash::point("refund_recorded");
    Ok(())
}

struct Synced {
    order: Order,
    payment: Payment,
    statement: Statement,
}

/// `None` if the payment has no intent, or has been purged.
async fn read(app: &App, id: PaymentId) -> Result<Option<Synced>> {
    loop {
        let payment = match payments::get(&app.store.reader, id).await {
            Err(error) if error.status() == 404 => return Ok(None),
            payment => payment?,
        };
        let Some(intent) = &payment.transaction_id else { return Ok(None) };
        let statement = Provider::of(app, &payment)?.statement(intent).await?;
        crash::point("provider_read");
        if let Some(synced) = Box::pin(record(app, &payment, statement)).await? {
            if synced.statement.intent.is_captured() {
                crash::point("capture_recorded");
            }
            return Ok(Some(synced));
        }
    }
}

/// `None` if the payment is no longer as it was `before` the read: a newer one may have been stored.
async fn record(app: &App, before: &Payment, statement: Statement) -> Result<Option<Synced>> {
    let mut locked = Locked::begin(app, before.booking_id).await?;
    if locked.change.order.payment(before.id) != Some(before) {
        return Ok(None);
    }
    locked.change.payment_read(before.id, &statement);
    let order = locked.change.order.clone();
    locked.commit().await?;
    Ok(order.payment(before.id).cloned().map(|payment| Synced { order, payment, statement }))
}

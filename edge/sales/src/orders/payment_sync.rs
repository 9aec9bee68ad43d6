//! The saga's steps that read a payment from its provider and refund it, and their jobs.
//!
//! A statement is recorded only if no newer one may have been stored. A refund takes these steps:
//!
//! 1. Read the payment, and record what has already gone back.
//! 2. Send what is still owed, unless a dispute or an issue holds it up.
//! 3. Record the refund.
//!
//! A job waits if the provider limits its rate or rejects the credentials. A refusal becomes an
//! issue at once. Any other error is retried, and becomes an issue when a refund has no retry left.
//!
//! For example, the shop owes 20.00 for seat 1A. It sends the refund, and stops before step 3. The
//! next attempt finds the 20.00 in step 1, so nothing is owed and nothing is sent again.

use std::time::Duration;

use base::crash;
use base::error::{Code, Error, Result};
use base::jobs::{Job, Payload as _, Policy, Progress, UnderLoad};
use base::time::Time;
use gateway::history::counter;

use super::change::Effect;
use super::driver::Driver;
use super::issues::IssueKind;
use super::jobs::RefundPayment;
use super::{attempts, deadlines};
use crate::app::{App, Tasks};
use crate::ids::{OrderId, PaymentId};
use crate::payments::failure::ProviderFailure;
use crate::payments::records::Payment;
use crate::payments::statement::Statement;
use crate::payments::{Provider, SyncPayment, WatchPayment};

/// A refund that got a 500 may still appear, so its key is tried again before the next is used.
const ERRORS_PER_KEY: u32 = 2;
/// The longest that a cancellation or a grant of goodwill waits for a slow provider.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    let urgent = Policy::retries(tasks.app.config.saga.max_retries);
    let per_second = tasks.app.provider.as_ref().and_then(Provider::jobs_per_second);
    let paced = Policy { per_second, ..urgent };
    let urgent = Policy { under_load: UnderLoad::Wait, ..urgent };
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
    if job.kind != SyncPayment::KIND && app.provider.as_ref().is_some_and(Provider::is_throttled) {
        return wait(1);
    }
    let is_refund = job.kind == RefundPayment::KIND;
    let started = Time::now();
    let step =
        async { if is_refund { refund(&app, id).await } else { sync_payment(&app, id).await } };
    // Ends ahead of the worker's timeout, so that a silent provider also leads to an issue.
    let limit = Duration::from_millis(settings.step_timeout_ms.get().into()) * 9 / 10;
    let result = tokio::time::timeout(limit, Box::pin(step)).await;
    let Err(error) = result.unwrap_or_else(|_| Err(Error::timed_out())) else {
        return deadlines::next_run(&app, id, &job, started).await;
    };
    let (kind, result) = match ProviderFailure::of(&error) {
        Some(ProviderFailure::RateLimited) => return wait(1),
        Some(ProviderFailure::Credentials) => return wait(6),
        Some(ProviderFailure::Refused) if is_refund => {
            (IssueKind::RefundFailed, Ok(Progress::Done))
        }
        Some(ProviderFailure::Refused) => (IssueKind::UnreadablePayment, Ok(Progress::Done)),
        _ if is_refund && job.attempts > settings.max_retries => {
            (IssueKind::RefundNotSent, Err(error.clone()))
        }
        _ => return Err(error),
    };
    let mut driver = Driver::of_payment(&app, id).await?;
    driver.apply(|it| it.step_failed(id, kind, &error.to_string())).await?;
    result
}

/// Does nothing if the payment has been purged.
#[base::boxed]
pub(super) async fn sync_payment(app: &App, id: PaymentId) -> Result<()> {
    let mut driver = match Driver::of_payment(app, id).await {
        Err(error) if error.status() == 404 => return Ok(()),
        driver => driver?,
    };
    if driver.order.payment(id).is_some_and(|payment| !payment.status.is_captured()) {
        driver.take_turn().await?;
    }
    sync(&mut driver, id).await
}

/// Like [`sync_payment`], for the repair of one of the order's trips.
#[base::boxed]
pub(super) async fn sync_for_repair(app: &App, id: PaymentId) -> Result<()> {
    let mut driver = Driver::of_payment(app, id).await?;
    let gate = app.cluster.gate();
    let is_blocked = |it| driver.show(it).is_ok_and(|show| gate.blocked.contains(&show.trip_id));
    driver.is_repairing = driver.order.bookings.iter().all(is_blocked);
    sync(&mut driver, id).await
}

/// Brings a payment up to date with its provider, and cancels an intent that is no longer needed.
pub(super) async fn sync(driver: &mut Driver<'_>, id: PaymentId) -> Result<()> {
    let Some((payment, Statement { intent, .. })) = Box::pin(read(driver, id)).await? else {
        return Ok(());
    };
    // An intent that stays payable would take money for a reservation that has ended.
    if intent.is_payable() {
        let must_cancel = Box::pin(deadlines::must_cancel(driver, id)).await?;
        if must_cancel {
            Provider::of(driver.app, &payment)?.cancel(&intent.id).await?;
            Box::pin(read(driver, id)).await?;
        }
    }
    Box::pin(attempts::follow_reversal(driver, driver.order.purchase_of(id))).await
}

/// Fails unless the order has all refunds that the shop has sent. One that a restore has lost
/// would otherwise be taken for the next, which would never be sent.
#[base::boxed]
pub(crate) async fn recover(app: &App, order: OrderId) -> Result<()> {
    let driver = &mut Driver::of_order(app, order).await?;
    let has_read_all = read_journals(driver).await?;
    if !has_read_all {
        return Err(Error::unavailable("the payment provider", "earlier refunds cannot be read"));
    }
    let has_unexplained_refund =
        driver.order.payments.iter().map(Payment::expected).any(|it| it.sent > it.due);
    if has_unexplained_refund {
        let message = "the shop has already sent more than this order explains; \
            refund any further amount at the provider";
        return Err(Code::CONFLICT.error(message));
    }
    Ok(())
}

/// Applies the order's refunds and their journals. Returns false if the provider is unavailable,
/// slow or busy.
pub(super) async fn read_journals(driver: &mut Driver<'_>) -> Result<bool> {
    let deadline = tokio::time::Instant::now() + JOURNAL_TIMEOUT;
    for id in Vec::from_iter(driver.order.payments.iter().map(|payment| payment.id)) {
        let captured = driver.order.payment(id).filter(|it| it.status.is_captured()).cloned();
        let Some(payment) = captured else { continue };
        let Some(intent) = &payment.transaction_id else { continue };
        let Ok(provider) = Provider::of(driver.app, &payment) else { continue };
        if !provider.keeps_journals() {
            continue;
        }
        if provider.is_throttled() {
            return Ok(false);
        }
        match tokio::time::timeout_at(deadline, provider.statement(intent)).await {
            Ok(Ok(read)) => {
                // Only the shop's own refunds have journals.
                let has_own_refund = read.refunds.iter().any(|refund| !refund.outside);
                if has_own_refund {
                    record(driver, &payment, &read).await?;
                }
            }
            // No refund of this payment can be sent, so each becomes an issue.
            Ok(Err(error)) if ProviderFailure::of(&error) == Some(ProviderFailure::Refused) => {}
            _ => return Ok(false),
        }
    }
    Ok(true)
}

/// Reads the refunds before each attempt, because the provider forgets idempotency keys.
async fn refund(app: &App, id: PaymentId) -> Result<()> {
    let driver = &mut Driver::of_payment(app, id).await?;
    if !driver.order.payment(id).is_some_and(Payment::awaits_refund) {
        return Ok(());
    }
    let (payment, mut statement) = loop {
        let Some((payment, statement)) = read(driver, id).await? else { return Ok(()) };
        // Staff may have settled the debt during a read that changed nothing.
        driver.reload().await?;
        if driver.order.payment(id) == Some(&payment) {
            break (payment, statement);
        }
    };
    let amount = driver.order.amount_to_send(&payment);
    if amount == 0 {
        return Ok(());
    }
    let generation = payment.refund_key_errors / ERRORS_PER_KEY;
    // A duplicate payment must not pass for the one that bought the tickets.
    let journal =
        if driver.order.is_funded_by(id) { driver.order.journal() } else { String::new() };
    counter::raise(app).await?;
    let sent = Provider::of(app, &payment)?.refund(&statement, amount, &journal, generation).await;
    match sent.as_ref().err().and_then(ProviderFailure::of) {
        Some(ProviderFailure::ServerError) => {
            driver.apply(|it| it.count_refund_errors(id, 1)).await?
        }
        // A dispute or an outside refund may have come between the read and the request.
        Some(ProviderFailure::Refused) => {
            driver.apply(|it| it.count_refund_errors(id, ERRORS_PER_KEY)).await?;
            let now = read(driver, id).await?;
            let has_debt_shrunk =
                now.is_some_and(|(payment, _)| driver.order.amount_to_send(&payment) < amount);
            if has_debt_shrunk {
                return Err(Error::unavailable("the refund", "the payment has just changed"));
            }
        }
        _ => {}
    }
    statement.refunds.push(sent?);
    crash::point("refund_sent");
    let is_recorded = record(driver, &payment, &statement).await?;
    if !is_recorded {
        read(driver, id).await?;
    }
    crash::point("refund_recorded");
    Ok(())
}

/// Returns the payment with the statement that it reflects, or `None` if it has no intent.
pub(super) async fn read(
    driver: &mut Driver<'_>,
    id: PaymentId,
) -> Result<Option<(Payment, Statement)>> {
    loop {
        let Some(payment) = driver.order.payment(id).cloned() else { return Ok(None) };
        let Some(intent) = &payment.transaction_id else { return Ok(None) };
        let statement = Provider::of(driver.app, &payment)?.statement(intent).await?;
        crash::point("provider_read");
        let is_recorded = Box::pin(record(driver, &payment, &statement)).await?;
        if is_recorded {
            if statement.intent.is_captured() {
                crash::point("capture_recorded");
            }
            return Ok(driver.order.payment(id).cloned().map(|payment| (payment, statement)));
        }
    }
}

/// Returns false if a newer statement may have been stored: the payment is neither as it was
/// `before` the read, nor as this statement shows it.
async fn record(driver: &mut Driver<'_>, before: &Payment, statement: &Statement) -> Result<bool> {
    let is_capture = statement.intent.is_captured() && !before.status.is_captured();
    statement.intent.ensure_capture_unchanged(before)?;
    let objection =
        if is_capture { attempts::examine(driver, before, statement).await? } else { None };
    let replaced = if is_capture { driver.jobs_of(before.id) } else { Vec::new() };
    // Another task may save the order first, so each attempt checks the payment again.
    while may_record(driver.order.payment(before.id), before, statement) {
        let mut change = driver.change();
        if driver.is_repairing {
            change.replay_sale(before.id, statement);
        }
        if objection.is_some() {
            change.payment_captured(before.id, objection);
        } else if is_capture {
            change.replace_reversed(before.id, statement);
        }
        change.payment_read(before.id, statement);
        change.effects.extend(replaced.iter().cloned().map(Effect::WithdrawJob));
        let is_saved = driver.save(change).await?;
        if is_saved {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the statement would overwrite no newer one.
fn may_record(stored: Option<&Payment>, before: &Payment, statement: &Statement) -> bool {
    let Some(stored) = stored else { return false };
    let is_unchanged_since_read = stored == before;
    is_unchanged_since_read || statement.is_stored_in(stored)
}

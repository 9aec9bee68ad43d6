//! Reconciliation: compares the provider, the database and the cluster.
//!
//! The provider's listing is older than the rows that it is compared with. A difference therefore
//! only makes the shop read the payment again, and is unresolved if it remains. A run compares:
//!
//! 1. The listed refunds and disputes with their payments, of whatever age.
//! 2. Each recent payment with its state at the provider, then its order's ledger with the money
//!    that the provider holds, and then its bookings with the cluster.
//! 3. The listed payments with the database, to find those that it lacks.
//!
//! It then reports the open issues, and queues the dead payment jobs again.
//!
//! For example, a buyer pays 20.00 for seat 1A. Staff refund 5.00 in the provider's dashboard, and
//! the event is lost. Step 1 records the refund, and reports it as repaired. In step 2, the
//! provider and the ledger both hold 15.00, and 1A is still booked, so there is no further finding.

use std::collections::{BTreeSet, HashMap};

use base::error::Result;
use base::jobs::{self, Payload as _};
use base::money;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb::HoldState;
use serde::Serialize;

use super::bookings::BookingStatus;
use super::change::{Change, Effect};
use super::issues::{self, IssueKind};
use super::jobs::RefundPayment;
use super::sync::{self, Synced};
use super::unknown::{self, Unknown};
use super::{Order, driver, restore, saga};
use crate::app::App;
use crate::catalog::shows::TripState;
use crate::ids::PaymentId;
use crate::orders;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::statement::{Activity, IntentState};
use crate::payments::{Provider, SyncPayment, WatchPayment, records as payments};

/// The findings of one reconciliation run.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Reconciliation {
    /// The number of payments compared.
    pub checked: u64,
    /// Differences whose repair was started.
    pub repaired: Vec<String>,
    /// Differences that need an operator.
    pub unresolved: Vec<String>,
    /// Paid bookings that a restore has lost for good.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refunded: Vec<String>,
    /// In a dry run, the payments that a real run would refund.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub would_refund: Vec<String>,
    /// What was left out, or what else a real run would change after a dry run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl Reconciliation {
    pub(super) fn log(&self) {
        self.repaired.iter().for_each(|finding| tracing::info!(finding, "reconciled"));
        self.unresolved.iter().for_each(|finding| tracing::error!(finding, "cannot reconcile"));
        metrics::gauge!("reconciliation_unresolved").set(self.unresolved.len() as f64);
    }

    fn record(&mut self, payment: &Payment, booking: HoldId, finding: Result<Finding>) {
        self.note(&format!("payment {}, booking {booking}", payment.id), finding);
    }

    pub(super) fn note(&mut self, subject: &str, finding: Result<Finding>) {
        let line = |text: &str| format!("{subject}: {text}");
        match finding {
            Ok(Finding::Consistent) => {}
            Ok(Finding::Repaired(text)) => self.repaired.push(line(text)),
            Ok(Finding::Unresolved(text)) => self.unresolved.push(line(text)),
            Err(error) => self.unresolved.push(line(&error.to_string())),
        }
    }
}

pub enum Finding {
    Consistent,
    Repaired(&'static str),
    Unresolved(&'static str),
}

#[base::boxed]
pub async fn run(app: &App) -> Result<Reconciliation> {
    app.cluster.ensure_agreed()?;
    let mut report = Reconciliation::default();
    let unknown = compare(app, window_before(app, Time::now()), &mut report).await?;
    finish(app, &unknown, report).await
}

/// The start of the payments that are compared, if everything before `end` is in the database.
pub(super) fn window_before(app: &App, end: Time) -> Time {
    end.minus_s(app.config.saga.reconcile_window_s)
}

/// Adds the findings about recent payments to `report`. Returns those that the database lacks.
#[base::boxed]
pub(super) async fn compare(
    app: &App,
    since: Time,
    report: &mut Reconciliation,
) -> Result<Vec<Unknown>> {
    let provider = app.provider.as_ref().map(|it| it.name().to_string()).unwrap_or_default();
    let activity = unknown::recent(app, since).await?;
    against_returns(app, &activity, |_| true, report).await?;
    let states: HashMap<_, _> = activity.intents.iter().map(|it| (&it.id, &it.state)).collect();
    let held = held_by_intent(&activity);
    let select = "SELECT * FROM payments WHERE (provider = $1 OR method <> 'online')
        AND (created_at, id) > ($2, $3) ORDER BY created_at, id LIMIT 500";
    let mut after = (since, String::new());
    loop {
        let page = sql!(select, provider, after.0, after.1);
        let page: Vec<Payment> = page.all(&app.store.reader).await?;
        let Some(last) = page.last() else { break };
        after = (last.created_at, last.id.to_string());
        for payment in &page {
            let intent = payment.transaction_id.as_ref();
            report.checked += 1;
            // Its values cannot be compared. It gets an issue below, and does not stop the run.
            let is_invalid = intent.is_some_and(|id| activity.invalid.contains_key(id));
            if is_invalid {
                continue;
            }
            let listed = intent.and_then(|id| states.get(id).copied());
            let finding = against_provider(app, payment, listed).await;
            report.record(payment, payment.booking_id.booking(0), finding);
            let order = orders::get(&app.store, payment.booking_id).await?;
            let may_have_lost_confirm =
                restore::is_database_in_doubt() && !order.confirming().is_empty();
            if may_have_lost_confirm {
                // Its job would refund a ride that is over, although the buyer may have taken it.
                let confirmed = saga::confirm_order(app, order.id()).await;
                report.record(payment, order.first().id, confirmed.map(|()| Finding::Consistent));
            }
            let listed = intent.and_then(|id| held.get(id.as_str()).copied());
            let finding = against_ledger(app, &order, payment.id, listed).await;
            report.record(payment, order.first().id, finding);
            for booking in order.bookings {
                if booking.payment_id.as_ref() == Some(&payment.id) {
                    report.record(payment, booking.id, against_cluster(app, booking.id).await);
                }
            }
        }
    }
    let select = "SELECT DISTINCT provider FROM payments
        WHERE created_at >= $2 AND method = 'online' AND provider <> $1";
    for (other,) in sql!(select, provider, since).all::<(String,)>(&app.store.reader).await? {
        report.notes.push(format!(
            "payments of the provider {other} were not checked, because it is not configured"
        ));
    }
    for (intent, cause) in &activity.invalid {
        if let Some(Payment { id, booking_id, .. }) =
            payments::by_intent(&app.store, intent).await?
        {
            let kind = IssueKind::UnreadablePayment;
            driver::update(app, booking_id, |it| it.step_failed(id, kind, cause)).await?;
        }
    }
    unknown::find(app, &activity, report).await
}

/// Completes the report with the open issues.
#[base::boxed]
pub(super) async fn finish(
    app: &App,
    unknown: &[Unknown],
    mut report: Reconciliation,
) -> Result<Reconciliation> {
    unknown::update_issues(app, unknown).await?;
    for issue in issues::list_open(&app.store, i32::MAX.cast_unsigned()).await? {
        // The job of such a refund is queued again below.
        if issue.kind == IssueKind::RefundNotSent {
            continue;
        }
        let amount = money::format(issue.amount, &issue.currency).map(|it| it + " of ");
        let amount = amount.unwrap_or_default();
        let subject = match issue.order_id {
            Some(order) if issue.transaction_id.is_empty() => format!("order {order}"),
            _ => issue.transaction_id,
        };
        let choices = Vec::from_iter(issue.kind.resolutions().iter().map(ToString::to_string));
        let choices = choices.join(" or ");
        let id = issue.id;
        let detail = issue.detail;
        let line = format!("issue {id}, {amount}{subject}: {detail}; resolve it as {choices}");
        report.unresolved.push(line);
    }
    for kind in [SyncPayment::KIND, WatchPayment::KIND, RefundPayment::KIND] {
        let revived = jobs::retry(&app.store, None, Some(kind)).await?;
        if revived > 0 {
            report.repaired.push(format!("dead {kind} jobs queued again: {revived}"));
        }
    }
    Ok(report)
}

/// Recovers the refunds that a restore has lost. What fails is left to the next full run, and lost
/// captures to the repair of their trips.
#[base::boxed]
pub(super) async fn recover_refunds(
    app: &App,
    since: Time,
    report: &mut Reconciliation,
) -> Result<()> {
    let Ok(activity) = unknown::recent(app, since).await else { return Ok(()) };
    let mut found = Reconciliation::default();
    against_returns(app, &activity, |it| it.status.is_captured(), &mut found).await?;
    report.repaired.extend(found.repaired);
    Ok(())
}

/// Reads each payment again, of whatever age, that has an unrecorded refund or dispute.
async fn against_returns(
    app: &App,
    listed: &Activity,
    is_wanted: fn(&Payment) -> bool,
    report: &mut Reconciliation,
) -> Result<()> {
    let mut outdated = BTreeSet::new();
    for (intent, refund) in &listed.refunds {
        let payment = payments::by_intent(&app.store, intent).await?;
        if let Some(payment) = payment
            && !payment.provider_refunds.contains(refund)
        {
            outdated.insert(payment.id);
        }
    }
    for (intent, dispute) in &listed.disputes {
        let payment = payments::by_intent(&app.store, intent).await?;
        if let Some(payment) = payment
            && !payment.disputes.contains(dispute)
        {
            outdated.insert(payment.id);
        }
    }
    for id in outdated {
        let old = payments::get(&app.store.reader, id).await?;
        if !is_wanted(&old) {
            continue;
        }
        let synced = saga::sync_payment(app, id).await;
        let before = old.settled();
        let now = payments::get(&app.store.reader, id).await?.settled();
        let was_charged_back = now.charged_back > before.charged_back;
        let was_refunded_outside = now.unrequested() > before.unrequested();
        // The journal of a refund brings back a return or goodwill that a restore has lost.
        let has_new_refund_due = now.due > before.due;
        let finding = if was_charged_back {
            Finding::Repaired("charged back at the provider; order updated")
        } else if was_refunded_outside || has_new_refund_due {
            Finding::Repaired("refunded at the provider; order updated")
        } else {
            Finding::Consistent
        };
        report.record(&old, old.booking_id.booking(0), synced.map(|()| finding));
    }
    Ok(())
}

async fn against_provider(
    app: &App,
    payment: &Payment,
    listed: Option<&IntentState>,
) -> Result<Finding> {
    use PaymentStatus::{Failed, Pending, Success};
    let Some(intent) = &payment.transaction_id else { return Ok(Finding::Consistent) };
    let provider = Provider::of(app, payment)?;
    let finding = match (payment.status, listed) {
        (Pending | Failed, Some(IntentState::Captured)) => {
            Finding::Repaired("captured at the provider but not recorded")
        }
        (Pending | Failed, Some(IntentState::Processing)) if payment.delayed_since.is_none() => {
            Finding::Repaired("processing at the provider but not recorded")
        }
        // It is newer than the listing, or has an earlier deployment id.
        (Pending | Failed, None) => Finding::Consistent,
        (Success, Some(IntentState::Captured)) => return Ok(Finding::Consistent),
        // The listing is older than the row, so the provider is asked again before an alarm.
        (Success, _) => {
            let is_captured = provider.statement(intent).await?.intent.is_captured();
            if is_captured {
                return Ok(Finding::Consistent);
            }
            return Ok(Finding::Unresolved("confirmed but not captured at the provider"));
        }
        _ => return Ok(Finding::Consistent),
    };
    saga::sync_payment(app, payment.id).await.map(|()| finding)
}

/// What the provider has captured, less its successful refunds and lost disputes.
fn held_by_intent(listed: &Activity) -> HashMap<&str, i64> {
    let captured = listed.intents.iter().filter(|intent| intent.is_captured());
    let mut held = HashMap::from_iter(captured.map(|intent| (intent.id.as_str(), intent.amount)));
    let refunds = listed.refunds.iter().filter(|(_, refund)| refund.has_succeeded());
    let lost = listed.disputes.iter().map(|(intent, dispute)| (intent, dispute.lost_amount()));
    for (intent, amount) in refunds.map(|(intent, refund)| (intent, refund.amount)).chain(lost) {
        held.entry(intent.as_str()).and_modify(|held| *held -= amount);
    }
    held
}

/// Compares the ledger with the `listed` amount that the provider holds, and with the tickets.
async fn against_ledger(
    app: &App,
    order: &Order,
    id: PaymentId,
    listed: Option<i64>,
) -> Result<Finding> {
    let recorded =
        captured_as_priced(order, id).map(|payment| order.held(id) + payment.paid_manually);
    let agrees_with_listing = match (listed, recorded) {
        (Some(listed), Some(recorded)) => listed == recorded,
        _ => true,
    };
    // A successful read closes that issue, and the listing shows that one may now succeed.
    let was_unreadable = order.open_issues(id).any(|it| it.kind == IssueKind::UnreadablePayment);
    let is_readable_again = was_unreadable && listed.is_some();
    if agrees_with_listing && order.is_funded() && !is_readable_again {
        return Ok(Finding::Consistent);
    }
    // The listing is older than the order, so the payment is read again, and then the order.
    saga::sync_payment(app, id).await?;
    let order = super::get(&app.store, order.id()).await?;
    if let Some(read) = captured_as_priced(&order, id).map(Payment::settled) {
        let held_by_provider = read.captured - read.returned();
        if order.held(id) != held_by_provider {
            return Ok(Finding::Unresolved("the ledger differs from what the provider holds"));
        }
    }
    if !order.is_funded() {
        return Ok(Finding::Unresolved("the ledger differs from the tickets' prices"));
    }
    Ok(Finding::Consistent)
}

/// The payment, if the provider has captured its recorded amount. For a capture of another amount,
/// earlier releases recorded the price. It funds nothing.
fn captured_as_priced(order: &Order, id: PaymentId) -> Option<&Payment> {
    order.payment(id).filter(|payment| payment.captured_amount == Some(payment.amount))
}

/// Makes the booking follow the cluster, and then frees the places that it should no longer have.
async fn against_cluster(app: &App, id: HoldId) -> Result<Finding> {
    let Synced { booking, read, changed } = sync::run(app, id, None).await?;
    let now = Time::now();
    if changed && booking.was_exchanged() {
        return Ok(Finding::Repaired("exchanged in the cluster; new tickets issued"));
    }
    if changed && booking.has_ended() {
        return Ok(Finding::Repaired("cancelled in the cluster; refund started"));
    }
    if changed {
        return Ok(Finding::Repaired("changed in the cluster; tickets updated"));
    }

    // The shop frees only places that are still the booking's own.
    let sold_hold =
        read.hold.as_ref().filter(|it| it.state() == HoldState::Confirmed && booking.owns(it));
    if let Some(hold) = sold_hold {
        if booking.has_ended() {
            saga::release_seats(app, id).await?;
            return Ok(Finding::Repaired("ended but still sold in the cluster; seats released"));
        }
        if booking.matches(hold) {
            return Ok(Finding::Consistent);
        }
        let has_returned_places = booking.surplus(hold) > 0;
        if has_returned_places {
            let release = |it: &mut Change| it.effects.push(Effect::ReleaseSurplus(id));
            driver::update(app, booking.order_id(), release).await?;
            let text = "returned places still sold in the cluster; release started";
            return Ok(Finding::Repaired(text));
        }
    }

    // The cluster lacks the booking's places. That matters only while a buyer still needs them.
    let is_sold = matches!(booking.status, BookingStatus::Confirmed | BookingStatus::Review);
    // An exchange under review has not been confirmed yet.
    if !is_sold || booking.is_exchange_in_cluster() || booking.ride.is_over(now) {
        return Ok(Finding::Consistent);
    }
    // A trip that is gone after its departure may have been archived.
    let is_removed = read.show.trip_state == TripState::Removed || read.is_replaced(&booking);
    if is_removed && booking.ride.has_started(now) {
        return Ok(Finding::Consistent);
    }
    Ok(Finding::Unresolved("missing or changed in the cluster"))
}

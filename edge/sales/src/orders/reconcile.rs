//! Reconciliation: compares the provider, the database and the cluster.

use std::collections::HashMap;

use base::error::Result;
use base::jobs::{self, JobKind};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb::HoldState;
use serde::Serialize;

use super::bookings::BookingStatus;
use super::saga;
use super::sync::{self, Synced};
use crate::app::App;
use crate::catalog::shows::TripState;
use crate::orders;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::{Capture, Provider, records as payments};

/// The findings of one reconciliation run.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Reconciliation {
    /// The number of payments compared.
    pub checked: u64,
    /// Differences whose repair was started.
    pub repaired: Vec<String>,
    /// Paid bookings that a restore has lost for good.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refunded: Vec<String>,
    /// Differences that need an operator.
    pub unresolved: Vec<String>,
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

pub async fn run(app: &App) -> Result<Reconciliation> {
    extend(app, Reconciliation::default()).await
}

/// Adds the findings about recent payments to `report`.
pub async fn extend(app: &App, mut report: Reconciliation) -> Result<Reconciliation> {
    let provider = Provider::current(app)?;
    let since = Time::now().minus_s(app.config.saga.reconcile_window_s);
    let mut captures: HashMap<String, Capture> = provider.captures(since).await?;
    let select = "SELECT * FROM payments WHERE provider = $1 AND (created_at, id) > ($2, $3)
        ORDER BY created_at, id LIMIT 500";
    let mut after = (since, String::new());
    loop {
        let page = sql!(select, provider.name(), after.0, after.1);
        let page: Vec<Payment> = page.all(&app.store.reader).await?;
        let Some(last) = page.last() else { break };
        after = (last.created_at, last.id.to_string());
        for payment in &page {
            let capture = payment.transaction_id.as_ref().and_then(|id| captures.remove(id));
            report.checked += 1;
            let finding = against_provider(app, payment, capture).await;
            report.record(payment, payment.booking_id.booking(0), finding);
            for booking in orders::get(&app.store, payment.booking_id).await?.bookings {
                if booking.payment_id.as_ref() == Some(&payment.id) {
                    report.record(payment, booking.id, against_cluster(app, booking.id).await);
                }
            }
        }
    }
    for (intent, _) in captures.iter().filter(|(_, capture)| **capture == Capture::Kept) {
        if payments::by_intent(&app.store, intent).await?.is_none() {
            report.unresolved.push(format!("{intent} is captured but missing from the database"));
        }
    }
    for kind in [JobKind::SyncPayment, JobKind::RefundPayment] {
        let revived = jobs::retry(&app.store, None, Some(kind)).await?;
        if revived > 0 {
            report.repaired.push(format!("dead {kind} jobs queued again: {revived}"));
        }
    }
    Ok(report)
}

async fn against_provider(
    app: &App,
    payment: &Payment,
    listed: Option<Capture>,
) -> Result<Finding> {
    use PaymentStatus::{Failed, Pending, Refunded, Success};
    let Some(intent) = &payment.transaction_id else { return Ok(Finding::Consistent) };
    let provider = Provider::of(app, payment)?;
    // The listing is older than the row, so the provider is asked again before raising an alarm.
    let repair = match (payment.status, listed) {
        (Pending | Failed, Some(_)) => "captured at the provider but not recorded",
        (Success, Some(Capture::Refunded)) => "refunded at the provider; booking cancelled",
        (Success, None) if !provider.retrieve(intent).await?.is_captured() => {
            return Ok(Finding::Unresolved("confirmed but not captured at the provider"));
        }
        (Refunded, Some(Capture::Kept))
            if provider.refunded_amount(intent).await?
                < provider.retrieve(intent).await?.amount =>
        {
            return Ok(Finding::Unresolved("the refund has failed at the provider"));
        }
        (Success, Some(Capture::Kept))
            if payment.refunded_amount > 0
                && provider.refunded_amount(intent).await? < payment.refunded_amount =>
        {
            return Ok(Finding::Unresolved("a partial refund has failed at the provider"));
        }
        _ => return Ok(Finding::Consistent),
    };
    saga::sync_payment(app, payment.id).await?;
    Ok(Finding::Repaired(repair))
}

async fn against_cluster(app: &App, id: HoldId) -> Result<Finding> {
    let Synced { booking, read, changed } = sync::run(app, id, None).await?;
    let is_sold = matches!(booking.status, BookingStatus::Confirmed | BookingStatus::Review);
    let hold =
        read.hold.as_ref().filter(|it| it.state() == HoldState::Confirmed && booking.owns(it));
    let (ride, now) = (&booking.ride, Time::now());
    let is_removed = read.show.trip_state == TripState::Removed || read.is_replaced(&booking);
    Ok(match hold {
        _ if changed && booking.has_ended() => {
            Finding::Repaired("cancelled in the cluster; refund started")
        }
        _ if changed => Finding::Repaired("changed in the cluster; tickets updated"),
        Some(_) if booking.has_ended() => {
            saga::release_seats(app, id).await?;
            Finding::Repaired("ended but still sold in the cluster; seats released")
        }
        Some(hold) if booking.matches(hold) => Finding::Consistent,
        _ if !is_sold || ride.is_over(now) || is_removed && ride.has_started(now) => {
            Finding::Consistent
        }
        _ => Finding::Unresolved("missing or changed in the cluster"),
    })
}

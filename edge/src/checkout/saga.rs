//! The saga's steps. Each calls the cluster or the provider and then records the result. A step can
//! crash at any point and run again, also concurrently with itself.

use std::time::Duration;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{HoldState, LatePolicy};
use client_sdk::{BeginPayment, Cancel, Confirm, Release, new_command_id, pb};

use super::bookings::{self, Booking, BookingStatus};
use super::locked::Locked;
use super::orders::{self, Order};
use super::transitions::{self, Attempt, CANCELLED};
use crate::app::App;
use crate::catalog::events::Status;
use crate::catalog::{shows, sync};
use crate::error::Result;
use crate::payments::records::{self as payments, Payment, PaymentStatus};
use crate::payments::{IntentState, Provider};
use crate::store::jobs::Progress;
use crate::time::Time;
use crate::{crash, fraud, ids};

/// The shortest payment window that the cluster accepts.
const MIN_WINDOW_MS: u64 = 1000;

/// Returns the order's open payment, starting a new attempt if there is none.
pub(super) async fn start_payment(app: &App, order: &Order) -> Result<Payment> {
    transitions::ensure_payable(order)?;
    let provider = Provider::current(app)?;
    let payment = match payments::of_booking(&app.store, order.id()).await?.pop() {
        Some(last) if last.status == PaymentStatus::Pending && last.provider == provider.name() => {
            last
        }
        last => new_attempt(app, order, last.map_or(1, |last| last.attempt + 1)).await?,
    };
    if payment.transaction_id.is_some() {
        return Ok(payment);
    }
    // An intent that is not recorded cannot be paid: its client secret never leaves the edge.
    let intent = provider.create(&payment).await;
    if let Err(error) = &intent {
        // Stripe replays an error for the same idempotency key, so a retry needs a new attempt.
        transitions::payment_failed(app, &payment, &error.message).await?;
    }
    let intent = intent?;
    crash::point("intent_created");
    payments::attach(&app.store, &payment.id, &intent).await
}

async fn new_attempt(app: &App, order: &Order, number: u32) -> Result<Payment> {
    let mut expires_at = Time(i64::MAX);
    for booking in &order.bookings {
        expires_at = expires_at.min(begin_payment(app, booking).await?);
        crash::point("payment_begun");
    }
    let id = ids::derive(&["payment", &order.id().to_string(), &number.to_string()]).to_string();
    let attempt = Attempt { id, number, provider: Provider::current(app)?.name(), expires_at };
    transitions::payment_started(app, order.id(), &attempt).await?;
    crash::point("payment_recorded");
    payments::get(&app.store.reader, &attempt.id).await
}

/// Extends the hold for the payment window, and returns its new deadline.
async fn begin_payment(app: &App, booking: &Booking) -> Result<Time> {
    let show = app.shows.get(&booking.show_id).await?;
    if !show.sells_from(booking.from_stop) {
        return Err(bookings::departed());
    }
    let mut begin = BeginPayment::new(&show.trip_id, booking.id);
    begin.window =
        app.config.checkout.payment_window_ms.map(|ms| {
            Duration::from_millis(ms.clamp(MIN_WINDOW_MS, show.terms.max_payment_window_ms))
        });
    match app.cluster.call(&show.trip_id, |client| client.begin_payment(begin)).await {
        Ok(begun) => Ok(begun.pinned_until.into()),
        // The hold cannot be extended further, but it is still alive.
        Err(error) if error.is(pb::Code::HoldCapReached) => Ok(booking.expires_at),
        Err(error) if matches!(error.status(), 404 | 410) => Err(bookings::expired()),
        Err(error) => Err(error),
    }
}

/// Brings a payment up to date with its provider.
pub(crate) async fn sync_payment(app: &App, id: &str) -> Result<()> {
    let payment = payments::get(&app.store.reader, id).await?;
    let Some(intent_id) = &payment.transaction_id else { return Ok(()) };
    if matches!(payment.status, PaymentStatus::Refunding | PaymentStatus::Refunded) {
        return Ok(());
    }
    let provider = Provider::of(app, &payment)?;
    let intent = provider.retrieve(intent_id).await?;
    crash::point("provider_read");
    match &intent.state {
        IntentState::Open => return Ok(()),
        IntentState::Failed(reason) => {
            return transitions::payment_failed(app, &payment, reason).await;
        }
        IntentState::Captured => {}
    }
    let refunded = provider.refunded_amount(intent_id).await? >= intent.amount;
    let objection = if refunded {
        Some("the payment was refunded at the provider")
    } else {
        (!intent.matches(&payment)).then_some("the amount paid differs from the price")
    };
    transitions::payment_captured(app, &payment, objection).await?;
    crash::point("capture_recorded");
    if refunded && payments::get(&app.store.reader, id).await?.status.pays_for_seats() {
        transitions::cancel(Locked::begin(app, payment.booking_id).await?, None, CANCELLED).await?;
    }
    Ok(())
}

/// Screens a paid order and confirms its holds one by one. If one is lost, the order ends, which
/// cancels those that were confirmed and refunds the payment.
pub(crate) async fn confirm_order(app: &App, id: HoldId) -> Result<()> {
    let order = orders::get(&app.store, id).await?;
    if order.status() != BookingStatus::Confirming {
        return Ok(());
    }
    let checks = fraud::screen(app, &order).await?;
    if !checks.is_empty() && !transitions::screened(app, order.id(), &checks).await? {
        return Ok(());
    }
    crash::point("order_screened");
    let mut sold = true;
    for booking in &order.bookings {
        sold = sold && confirm_seats(app, booking).await?;
    }
    transitions::confirm_decided(app, order.id(), sold).await?;
    crash::point("booking_confirmed");
    Ok(())
}

/// The job for [`confirm_order`]. If the order ended while an earlier attempt was in flight, that
/// attempt may have sold seats after they were released.
pub(super) async fn confirm_or_release(app: &App, id: HoldId) -> Result<()> {
    confirm_order(app, id).await?;
    for booking in orders::get(&app.store, id).await?.bookings {
        if booking.has_ended() {
            release_seats(app, booking.id).await?;
        }
    }
    Ok(())
}

/// Returns whether the cluster has sold exactly the booking's places.
async fn confirm_seats(app: &App, booking: &Booking) -> Result<bool> {
    let (id, mut booking) = (booking.id, booking.clone());
    // Not cached: another process may just have deleted the event.
    let show = shows::get(&app.store, &booking.show_id).await?;
    let late =
        if show.sells_from(booking.from_stop) { LatePolicy::Reacquire } else { LatePolicy::Refuse };
    let confirm = Confirm::new(&show.trip_id, id).late(late);
    match app.cluster.call(&show.trip_id, |client| client.confirm(confirm)).await {
        Err(error) if error.status() >= 500 => return Err(error),
        // The reply may repeat an earlier one, so the hold's present state decides.
        _ => crash::point("seats_confirmed"),
    }
    let hold = app.cluster.find_hold(&show.trip_id, id).await?;
    // The catalog may not have seen an update of the trip yet.
    if hold.as_ref().is_some_and(|hold| booking.was_moved_to(hold)) {
        sync::run(app, &show.trip_id, None).await?;
        booking = bookings::get(&app.store, id).await?;
    }
    let sold =
        hold.is_some_and(|hold| hold.state() == HoldState::Confirmed && booking.matches(&hold));
    Ok(sold && show.status != Status::Cancelled)
}

pub(crate) async fn release_seats(app: &App, id: HoldId) -> Result<()> {
    let show = app.shows.get(&bookings::get(&app.store, id).await?.show_id).await?;
    release_hold(app, &show.trip_id, id).await
}

/// Ends a hold or booking in the cluster, if it is still there.
pub(super) async fn release_hold(app: &App, trip: &TripId, id: HoldId) -> Result<()> {
    let cluster = &app.cluster;
    let freed = match cluster.find_hold(trip, id).await?.map(|hold| hold.state()) {
        Some(HoldState::Held | HoldState::Paying) => {
            cluster.call(trip, |client| client.release(Release::new(trip, id))).await.map(drop)
        }
        Some(HoldState::Confirmed) => {
            let cancel = Cancel { id: Some(new_command_id()), ..Cancel::all(trip, id) };
            cluster.call(trip, |client| client.cancel(cancel)).await.map(drop)
        }
        _ => Ok(()),
    };
    crash::point("seats_released");
    // 410: the hold ended after it was read.
    freed.or_else(|error| if error.status() == 410 { Ok(()) } else { Err(error) })
}

pub(crate) async fn refund_payment(app: &App, id: &str) -> Result<Progress> {
    let payment = payments::get(&app.store.reader, id).await?;
    let Some(intent_id) = payment.transaction_id.as_ref().filter(|_| payment.awaits_refund())
    else {
        return Ok(Progress::Done);
    };
    let part = (payment.status != PaymentStatus::Refunding).then_some(payment.refund_due);
    let progress = Provider::of(app, &payment)?.refund(intent_id, part).await?;
    crash::point("refund_sent");
    if progress == Progress::Done {
        transitions::payment_refunded(app, &payment).await?;
        crash::point("refund_recorded");
    }
    Ok(progress)
}

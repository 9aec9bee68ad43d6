//! The saga's steps. Each calls the cluster or the provider and then records the result. A step can
//! crash at any point and run again, also concurrently with itself.

use std::time::Duration;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{HoldState, LatePolicy};
use client_sdk::{BeginPayment, Cancel, Confirm, Release, new_command_id, pb};

use super::bookings::{self, Booking, BookingStatus};
use super::transitions::{self, Attempt};
use crate::app::App;
use crate::catalog::events::Status;
use crate::catalog::{shows, sync};
use crate::error::Result;
use crate::payments::records::{self as payments, Payment, PaymentStatus};
use crate::payments::{IntentState, Provider};
use crate::store::jobs::Progress;
use crate::{crash, ids};

/// The shortest payment window that the cluster accepts.
const MIN_WINDOW_MS: u64 = 1000;

/// Returns the booking's open payment, starting a new attempt if there is none.
pub(super) async fn start_payment(app: &App, booking: &Booking) -> Result<Payment> {
    transitions::ensure_payable(booking)?;
    let provider = Provider::current(app)?;
    let payment = match payments::of_booking(&app.store, booking.id).await?.pop() {
        Some(last) if last.status == PaymentStatus::Pending && last.provider == provider.name() => {
            last
        }
        last => new_attempt(app, booking, last.map_or(1, |last| last.attempt + 1)).await?,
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

async fn new_attempt(app: &App, booking: &Booking, number: u32) -> Result<Payment> {
    let show = app.shows.get(&booking.show_id).await?;
    if !show.sells_from(booking.from_stop) {
        return Err(bookings::departed());
    }
    let mut begin = BeginPayment::new(&show.trip_id, booking.id);
    begin.window =
        app.config.checkout.payment_window_ms.map(|ms| {
            Duration::from_millis(ms.clamp(MIN_WINDOW_MS, show.terms.max_payment_window_ms))
        });
    let expires_at =
        match app.cluster.call(&show.trip_id, |client| client.begin_payment(begin)).await {
            Ok(begun) => begun.pinned_until.into(),
            // The hold cannot be extended further, but it is still alive.
            Err(error) if error.is(pb::Code::HoldCapReached) => booking.expires_at,
            Err(error) if matches!(error.status(), 404 | 410) => return Err(bookings::expired()),
            Err(error) => return Err(error),
        };
    crash::point("payment_begun");
    let id = ids::derive(&["payment", &booking.id.to_string(), &number.to_string()]).to_string();
    let attempt = Attempt { id, number, provider: Provider::current(app)?.name(), expires_at };
    transitions::payment_started(app, booking.id, &attempt).await?;
    crash::point("payment_recorded");
    payments::get(&app.store.reader, &attempt.id).await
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
        transitions::cancel(app, payment.booking_id).await?;
    }
    Ok(())
}

pub(crate) async fn confirm_booking(app: &App, id: HoldId) -> Result<()> {
    let mut booking = bookings::get(&app.store, id).await?;
    if booking.status != BookingStatus::Confirming {
        return Ok(());
    }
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
    transitions::confirm_decided(app, id, sold && show.status != Status::Cancelled).await?;
    crash::point("booking_confirmed");
    Ok(())
}

/// Cancels a booking. The seats are normally free when this returns; otherwise a job frees them.
pub(super) async fn cancel_booking(app: &App, id: HoldId) -> Result<()> {
    transitions::cancel(app, id).await?;
    crash::point("cancel_recorded");
    if let Err(error) = release_seats(app, id).await {
        tracing::warn!(booking = %id, %error, "seats will be released later");
    }
    Ok(())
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
    let (PaymentStatus::Refunding, Some(intent_id)) = (payment.status, &payment.transaction_id)
    else {
        return Ok(Progress::Done);
    };
    let progress = Provider::of(app, &payment)?.refund(intent_id).await?;
    crash::point("refund_sent");
    if progress == Progress::Done {
        transitions::payment_refunded(app, &payment).await?;
        crash::point("refund_recorded");
    }
    Ok(progress)
}

//! The saga's steps. Each calls the cluster or the provider and then records the result. A step can
//! crash at any point and run again, also concurrently with itself.

use std::time::Duration;

use base::crash;
use base::error::Result;
use base::jobs::Progress;
use base::time::Time;
use client_sdk::ids::{Fence, HoldId, TripId};
use client_sdk::pb::{self, HoldState, LatePolicy};
use client_sdk::{BeginPayment, Cancel, Confirm, Release, new_command_id};

use super::Order;
use super::bookings::{self, Booking, BookingStatus};
use super::change::CANCELLED;
use super::locked::{self, Locked};
use super::sync::{self, Synced};
use crate::app::App;
use crate::catalog::events::Status;
use crate::catalog::shows;
use crate::ids::{OrderId, PaymentId};
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::{IntentState, Provider, records as payments};

/// The shortest payment window that the cluster accepts.
const MIN_WINDOW_MS: u64 = 1000;

/// Returns the order's open payment, starting a new attempt if there is none.
pub(super) async fn start_payment(app: &App, order: &Order) -> Result<Payment> {
    order.ensure_payable()?;
    let provider = Provider::current(app)?;
    let payment = match order.payments.last().cloned() {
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
        locked::update(app, order.id(), |it| it.payment_failed(payment.id, &error.message)).await?;
    }
    let intent = intent?;
    crash::point("intent_created");
    payments::attach(&app.store, payment.id, &intent).await
}

async fn new_attempt(app: &App, order: &Order, number: u32) -> Result<Payment> {
    let mut expires_at = Time(i64::MAX);
    for booking in &order.bookings {
        expires_at = expires_at.min(begin_payment(app, booking).await?);
        crash::point("payment_begun");
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    locked.change.start_payment(number, Provider::current(app)?.name(), expires_at);
    locked.change.order.ensure_payable()?;
    locked.commit().await?;
    crash::point("payment_recorded");
    payments::get(&app.store.reader, order.id().payment(number)).await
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
pub(super) async fn sync_payment(app: &App, id: PaymentId) -> Result<()> {
    let payment = match payments::get(&app.store.reader, id).await {
        // The provider reports the cancellation of a payment that is being purged.
        Err(error) if error.status() == 404 => return Ok(()),
        payment => payment?,
    };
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
            return locked::update(app, payment.booking_id, |it| it.payment_failed(id, reason))
                .await;
        }
        IntentState::Captured => {}
    }
    let refunded = provider.refunded_amount(intent_id).await? >= intent.amount;
    let objection = if refunded {
        Some("the payment was refunded at the provider")
    } else {
        (!intent.matches(&payment)).then_some("the amount paid differs from the price")
    };
    locked::update(app, payment.booking_id, |it| it.payment_captured(id, objection)).await?;
    crash::point("capture_recorded");
    if refunded && payments::get(&app.store.reader, id).await?.status.pays_for_seats() {
        locked::update(app, payment.booking_id, |it| it.cancel(None, CANCELLED)).await?;
    }
    Ok(())
}

/// Screens a paid order and confirms its holds one by one. If one is lost, the order ends, which
/// cancels those that were confirmed and refunds the payment.
pub(super) async fn confirm_order(app: &App, id: OrderId) -> Result<()> {
    let order = super::get(&app.store, id).await?;
    if order.status() != BookingStatus::Confirming || !app.hooks()?.screen(&order).await? {
        return Ok(());
    }
    crash::point("order_screened");
    let mut sold = true;
    for booking in &order.bookings {
        sold = sold && confirm_seats(app, booking).await?;
    }
    let mut locked = Locked::begin(app, id).await?;
    let under_review = app.hooks()?.is_under_review(&mut locked.tx, id).await?;
    locked.change.seats_decided(sold, under_review);
    locked.commit().await?;
    crash::point("booking_confirmed");
    Ok(())
}

/// The job for [`confirm_order`]. An attempt that was in flight may have sold seats after they were
/// released, or issued a ticket for a seat that had just been cancelled.
pub(super) async fn confirm_and_verify(app: &App, id: OrderId) -> Result<()> {
    confirm_order(app, id).await?;
    for booking in super::get(&app.store, id).await?.bookings {
        if booking.has_ended() {
            release_seats(app, booking.id).await?;
        } else {
            sync::run(app, booking.id, None).await?;
        }
    }
    Ok(())
}

/// Returns whether the cluster has sold exactly the booking's places.
async fn confirm_seats(app: &App, booking: &Booking) -> Result<bool> {
    // Not cached: another process may just have taken the show off sale.
    let show = shows::get(&app.store, &booking.show_id).await?;
    let trip = &show.trip_id;
    let late =
        if show.sells_from(booking.from_stop) { LatePolicy::Reacquire } else { LatePolicy::Refuse };
    let confirm = Confirm::new(trip, booking.id).late(late);
    match app.cluster.call(trip, |client| client.confirm(confirm)).await {
        Err(error) if error.status() >= 500 => return Err(error),
        // The reply may repeat an earlier one, so the hold's present state decides.
        _ => crash::point("seats_confirmed"),
    }
    let Synced { booking, read, .. } = sync::run(app, booking.id, None).await?;
    let sold = read
        .live_hold(&booking)
        .is_some_and(|it| it.state() == HoldState::Confirmed && booking.matches(it));
    Ok(sold && read.show.status != Status::Cancelled)
}

pub(super) async fn release_seats(app: &App, id: HoldId) -> Result<()> {
    let booking = bookings::get(&app.store, id).await?;
    let trip = &app.shows.get(&booking.show_id).await?.trip_id;
    if let Some(hold) = app.cluster.find_hold(trip, id).await?.filter(|it| booking.owns(it)) {
        release_hold(app, trip, &hold).await?;
    }
    crash::point("seats_released");
    Ok(())
}

/// Ends a hold or booking in the cluster. Fails if it was transferred since it was read.
pub(super) async fn release_hold(
    app: &App,
    trip: &TripId,
    hold: &pb::GetHoldResponse,
) -> Result<()> {
    let (cluster, id) = (&app.cluster, HoldId::from_slice(&hold.hold_id)?);
    let cancel = || Cancel { id: Some(new_command_id()), ..Cancel::all(trip, id) };
    let freed = match hold.state() {
        HoldState::Held | HoldState::Paying => {
            cluster.call(trip, |client| client.release(Release::new(trip, id))).await.map(drop)
        }
        HoldState::Confirmed => {
            let fenced = cancel().fence(Fence::new(hold.fence));
            match cluster.call(trip, |client| client.cancel(fenced)).await {
                // The fence needs cluster version 4.
                Err(error) if error.status() < 500 && !error.is(pb::Code::HoldFenced) => {
                    cluster.call(trip, |client| client.cancel(cancel())).await.map(drop)
                }
                result => result.map(drop),
            }
        }
        _ => Ok(()),
    };
    // 410: the hold ended after it was read.
    freed.or_else(|error| if error.status() == 410 { Ok(()) } else { Err(error) })
}

pub(super) async fn refund_payment(app: &App, id: PaymentId) -> Result<Progress> {
    let payment = payments::get(&app.store.reader, id).await?;
    let Some(intent_id) = payment.transaction_id.as_ref().filter(|_| payment.awaits_refund())
    else {
        return Ok(Progress::Done);
    };
    let part = (payment.status != PaymentStatus::Refunding).then_some(payment.refund_due);
    let progress = Provider::of(app, &payment)?.refund(intent_id, part).await?;
    crash::point("refund_sent");
    if progress == Progress::Done {
        locked::update(app, payment.booking_id, |it| it.payment_refunded(id, payment.refund_due))
            .await?;
        crash::point("refund_recorded");
    }
    Ok(progress)
}

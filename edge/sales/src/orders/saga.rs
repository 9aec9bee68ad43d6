//! The saga's steps. Each calls the cluster or the provider and then records the result. A step can
//! crash at any point and run again, also concurrently with itself.

use base::error::{Code, Result};
use base::jobs::Payload as _;
use base::{crash, ids};
use client_sdk::ids::{Fence, HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{Cancel, Release, new_command_id};

use super::bookings;
use super::change::Change;
use super::locked::{self, Locked};
pub(super) use super::payment_sync::sync_payment;
use super::sync::{self, Synced};
use super::{Order, Purchase, holds};
use crate::app::App;
use crate::catalog::events::Status;
use crate::ids::OrderId;
use crate::payments::failure::Failure;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::{Provider, WatchPayment, amounts, records as payments};

/// Returns the purchase's open payment, starting a new attempt if there is none.
pub(super) async fn start_payment(
    app: &App,
    mut order: Order,
    purchase: Purchase,
) -> Result<Payment> {
    order.ensure_payable(purchase)?;
    if order.amount_due(purchase) == 0 {
        return Err(Code::CONFLICT.error("nothing is due; confirm the booking"));
    }
    let provider = Provider::current(app)?;
    amounts::check_order(&app.config, &order.first().currency, order.amount_due(purchase))?;
    let has = |it: &Payment, status| it.status == status && it.provider == provider.name();
    // The buyer may have tried again on a declined intent, and its event may not have arrived.
    let last = order.payments.iter().rfind(|payment| order.purchase_of(payment.id) == purchase);
    if let Some(declined) = last.filter(|it| has(it, PaymentStatus::Failed)) {
        sync_payment(app, declined.id).await?;
        order = super::get(&app.store, order.id()).await?;
        order.ensure_payable(purchase)?;
    }
    let current = order.lead(purchase).payment_id.and_then(|id| order.payment(id));
    let pending = current.filter(|it| has(it, PaymentStatus::Pending)).cloned();
    let payment = match pending {
        Some(payment) => payment,
        None => {
            let number = order.payments.last().map_or(1, |it| it.attempt + 1);
            new_attempt(app, &order, purchase, number).await?
        }
    };
    if payment.transaction_id.is_some() {
        return Ok(payment);
    }
    // An intent that is not recorded cannot be paid: its client secret never leaves the edge.
    let intent = provider.create(&payment).await;
    if let Err(error) = &intent
        && !matches!(Failure::of(error), Some(Failure::RateLimited | Failure::Credentials))
    {
        // Stripe replays an error for the same idempotency key, so a retry needs a new attempt.
        locked::update(app, order.id(), |it| it.payment_failed(payment.id, &error.message)).await?;
    }
    let intent = intent?;
    crash::point("intent_created");
    let payment = payments::attach(&app.store, payment.id, &intent).await?;
    // A cancellation during the call found no intent to cancel.
    if bookings::get(&app.store, order.lead(purchase).id).await?.has_ended() {
        WatchPayment(payment.id).job(&payment.tenant_id).unique().submit(&app.store).await?;
        return Err(bookings::cancelled());
    }
    Ok(payment)
}

async fn new_attempt(app: &App, order: &Order, purchase: Purchase, number: u32) -> Result<Payment> {
    let read = order.lead(purchase);
    let begun = holds::begin_payment(app, &order.bookings_of(purchase)).await;
    if begun.is_err() {
        // A change ends the hold that it replaces.
        bookings::get(&app.store, read.id).await?.ensure_not_amended_since(read)?;
    }
    let expires_at = begun?;
    let mut locked = Locked::begin(app, order.id()).await?;
    locked.change.order.lead(purchase).ensure_not_amended_since(read)?;
    locked.change.start_payment(purchase, number, Provider::current(app)?.name(), expires_at);
    locked.change.order.ensure_payable(purchase)?;
    if locked.change.order.purchase_of(order.id().payment(number)) != purchase {
        return Err(Code::CONFLICT.error("another payment of this order has just begun; try again"));
    }
    locked.commit().await?;
    crash::point("payment_recorded");
    payments::get(&app.store.reader, order.id().payment(number)).await
}

/// Confirms what is paid of the order.
pub(crate) async fn confirm_order(app: &App, id: OrderId) -> Result<()> {
    let order = super::get(&app.store, id).await?;
    for purchase in order.confirming() {
        Box::pin(confirm_purchase(app, &order, purchase)).await?;
    }
    Ok(())
}

/// Screens a purchase and confirms its holds. If the cluster then lacks any of its places, the
/// purchase ends and is refunded.
async fn confirm_purchase(app: &App, order: &Order, purchase: Purchase) -> Result<()> {
    if order.is_screened(purchase) && !app.hooks()?.screen(order, purchase).await? {
        return Ok(());
    }
    crash::point("order_screened");
    holds::confirm(app, &order.bookings_of(purchase)).await?;
    let mut sold = true;
    for booking in order.bookings_of(purchase) {
        sold = sold && is_sold(app, booking.id).await?;
    }
    if let Some(exchange) = &order.lead(purchase).exchange {
        // The old places may have been cancelled or transferred outside the shop.
        sync::try_now(app, order.booking(exchange.from)?).await?;
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    let under_review = app.hooks()?.is_under_review(&mut locked.tx, order.id_of(purchase)).await?;
    locked.change.seats_decided(purchase, sold, under_review);
    locked.commit().await?;
    crash::point("booking_confirmed");
    Ok(())
}

/// The job for [`confirm_order`]. An attempt that was in flight may have sold seats after they were
/// released, or issued a ticket for a seat that had just been cancelled. It also completes a
/// pending change of a reservation.
pub(super) async fn confirm_and_verify(app: &App, id: OrderId) -> Result<()> {
    confirm_order(app, id).await?;
    let bookings = super::get(&app.store, id).await?.bookings;
    if bookings[0].pending_amendment().is_some() {
        app.complete_amendment(&bookings[0]).await?;
        return Box::pin(confirm_and_verify(app, id)).await;
    }
    if bookings.iter().any(|booking| booking.is_open_exchange() && booking.is_unpaid()) {
        locked::update(app, id, Change::end_stale_exchanges).await?;
    }
    for booking in bookings {
        if booking.has_ended() {
            release_seats(app, booking.id).await?;
        } else {
            sync::run(app, booking.id, None).await?;
        }
    }
    Ok(())
}

/// Returns whether the cluster has sold exactly the booking's places.
async fn is_sold(app: &App, id: HoldId) -> Result<bool> {
    let Synced { booking, read, .. } = sync::run(app, id, None).await?;
    let sold = read
        .live_hold(&booking)
        .is_some_and(|it| it.state() == HoldState::Confirmed && booking.matches(it));
    Ok(sold && read.show.status != Status::Cancelled)
}

pub(super) async fn release_seats(app: &App, id: HoldId) -> Result<()> {
    let booking = bookings::get(&app.store, id).await?;
    let trip = &app.shows.get(&booking.show_id).await?.trip_id;
    let hold = app.cluster.find_hold(trip, booking.hold()).await?;
    if let Some(hold) = hold.filter(|it| booking.owns(it)) {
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
    let freed = match hold.state() {
        HoldState::Held | HoldState::Paying => {
            cluster.call(trip, |client| client.release(Release::new(trip, id))).await.map(drop)
        }
        HoldState::Confirmed => {
            let cancel = Cancel { id: Some(new_command_id()), ..Cancel::all(trip, id) };
            cancel_fenced(app, cancel, hold.fence).await
        }
        _ => Ok(()),
    };
    // 410: the hold ended after it was read.
    freed.or_else(|error| if error.status() == 410 { Ok(()) } else { Err(error) })
}

pub(super) async fn cancel_fenced(app: &App, cancel: Cancel, fence: u64) -> Result<()> {
    use pb::Code::{HoldFenced, IdReused, InvalidQuantity, NotInHold};
    let (trip, fenced) = (cancel.trip.clone(), cancel.clone().fence(Fence::new(fence)));
    let Err(error) = app.cluster.call(&trip, |client| client.cancel(fenced)).await else {
        return Ok(());
    };
    let has_changed = [HoldFenced, IdReused, InvalidQuantity, NotInHold].map(|code| error.is(code));
    if error.status() >= 500 || has_changed.contains(&true) {
        return Err(error);
    }
    // The fence needs cluster version 4.
    let id = cancel.id.map(|id| ids::derive(&["unfenced", &id.to_string()]));
    app.cluster.call(&trip, |client| client.cancel(Cancel { id, ..cancel })).await.map(drop)
}

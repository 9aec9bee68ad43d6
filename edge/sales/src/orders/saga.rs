//! The saga's steps. Each calls the cluster or the provider and then records the result. A step can
//! crash at any point and run again, also concurrently with itself.

use base::crash;
use base::error::{Code, Error, Result};
use client_sdk::ids::{Fence, HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{Cancel, CancelWith, Release, ReleaseBundle, new_command_id};

use super::bookings::{self, Booking, BookingStatus};
use super::change::Change;
use super::driver::Driver;
pub(super) use super::payment_sync::sync_payment;
use super::sync::{self, Synced};
use super::unsold::Unsold;
use super::{Purchase, deadlines, exchange_hold, holds, payment_sync, successors, trip_restore};
use crate::app::App;
use crate::catalog::events::Status;
use crate::catalog::sale_state::SaleEnd;
use crate::ids::{OrderId, PaymentId};
use crate::payments::failure::ProviderFailure;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::{Provider, amounts};

/// Holds for the version of the order that was screened.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Screening {
    Passed,
    /// The purchase must wait for staff.
    UnderReview,
    /// The order has a new version, which may be denied.
    Changed,
}

/// Returns the purchase's open payment, starting a new attempt if there is none.
pub(super) async fn start_payment(driver: &mut Driver<'_>, purchase: Purchase) -> Result<Payment> {
    let app = driver.app;
    let order = &driver.order;
    order.ensure_payable(purchase)?;
    if order.amount_due(purchase) == 0 {
        return Err(Code::CONFLICT.error("nothing is due; confirm the booking"));
    }
    let provider = Provider::current(app)?;
    amounts::check_order(&app.config, &order.first().currency, order.amount_due(purchase))?;
    let has = |it: &Payment, status| it.status == status && it.provider == provider.name();
    // The buyer may have tried again on a declined intent, and its event may not have arrived.
    let last = order.payments.iter().rfind(|payment| order.purchase_of(payment.id) == purchase);
    if let Some(declined) = last.filter(|it| has(it, PaymentStatus::Failed)).map(|it| it.id) {
        payment_sync::sync(driver, declined).await?;
        driver.order.ensure_payable(purchase)?;
    }
    let current = driver.order.lead(purchase).payment_id.and_then(|id| driver.order.payment(id));
    let id = match current.filter(|it| has(it, PaymentStatus::Pending)) {
        Some(pending) => {
            // A closed cluster refuses a new attempt by itself, but is not asked about this one.
            app.cluster.closure.ensure_open()?;
            pending.id
        }
        None => new_attempt(driver, purchase).await?,
    };
    let stored = |driver: &Driver<'_>| {
        driver.order.payment(id).cloned().ok_or_else(|| Error::not_found("payment"))
    };
    let payment = stored(driver)?;
    if payment.transaction_id.is_some() {
        return Ok(payment);
    }
    // An intent that is not recorded cannot be paid: its client secret never leaves the edge.
    let intent = provider.create(&payment).await;
    if let Err(error) = &intent
        && !matches!(
            ProviderFailure::of(error),
            Some(ProviderFailure::RateLimited | ProviderFailure::Credentials)
        )
    {
        // Stripe replays an error for the same idempotency key, so a retry needs a new attempt.
        driver.apply(|it| it.payment_failed(id, &error.message)).await?;
    }
    let intent = intent?;
    crash::point("intent_created");
    driver.apply(|it| it.intent_created(id, &intent)).await?;
    if driver.order.lead(purchase).has_ended() {
        return Err(bookings::cancelled());
    }
    stored(driver)
}

async fn new_attempt(driver: &mut Driver<'_>, purchase: Purchase) -> Result<PaymentId> {
    let app = driver.app;
    let order = &driver.order;
    let number = order.payments.last().map_or(1, |it| it.attempt + 1);
    let id = order.id().payment(number);
    let read = order.lead(purchase).clone();
    let begun = holds::begin_payment(driver, purchase).await;
    if begun.is_err() {
        // A change ends the hold that it replaces.
        bookings::get(&app.store, read.id).await?.ensure_not_amended_since(&read)?;
    }
    let expires_at = begun?;
    let provider = Provider::current(app)?.name();
    if read.pending_amendment().is_some() {
        // It may have been refused by now.
        driver.reload().await?;
    }
    let start = |change: &mut Change| {
        change.order.lead(purchase).ensure_not_amended_since(&read)?;
        change.start_payment(purchase, number, provider, expires_at);
        change.order.ensure_payable(purchase)?;
        if change.order.purchase_of(id) == purchase {
            return Ok(());
        }
        Err(Code::CONFLICT.error("another payment of this order has just begun; try again"))
    };
    driver.try_apply(start).await?;
    crash::point("payment_recorded");
    Ok(id)
}

/// Runs all steps from the capture to the tickets for a buyer that waits. Fails if the booking has
/// ended, also outside the shop.
pub(super) async fn complete(driver: &mut Driver<'_>, id: HoldId) -> Result<Booking> {
    driver.take_turn().await?;
    driver.take_over_confirmation();
    let open = driver.order.payments.iter().filter(|payment| !payment.status.is_captured());
    for payment in Vec::from_iter(open.map(|payment| payment.id)) {
        payment_sync::sync(driver, payment).await?;
    }
    if driver.order.booking(id)?.is_open_exchange() {
        deadlines::refresh(driver, id).await?;
        driver.apply(|it| it.accept_if_covered(id)).await?;
    }
    confirm_paid(driver).await?;
    if driver.order.booking(id)?.is_unpaid() {
        driver.reload().await?;
        deadlines::refresh(driver, id).await?;
    }
    let synced = sync::follow(driver, id, None).await?;
    if driver.has_backstops()
        && let Err(error) = Box::pin(finish(driver, id)).await
    {
        tracing::warn!(booking = %id, %error, "a job will verify the order");
    }
    synced.ensure_places()
}

/// Does the rest of the backstop's work, and withdraws it. `followed` has just been compared.
async fn finish(driver: &mut Driver<'_>, followed: HoldId) -> Result<()> {
    verify(driver, Some(followed)).await?;
    driver.withdraw_backstops().await
}

/// Confirms what is paid of the order.
#[base::boxed]
pub(crate) async fn confirm_order(app: &App, id: OrderId) -> Result<()> {
    let mut driver = Driver::of_order(app, id).await?;
    driver.take_turn().await?;
    confirm_paid(&mut driver).await
}

async fn confirm_paid(driver: &mut Driver<'_>) -> Result<()> {
    for purchase in driver.order.confirming() {
        // A show can be withdrawn while it has only expired reservations.
        if driver.order.lead(purchase).expires_at.has_passed() {
            driver.reload().await?;
        }
        while driver.order.lead(purchase).status == BookingStatus::Confirming {
            Box::pin(try_confirm(driver, purchase)).await?;
        }
    }
    Ok(())
}

/// Screens a purchase and confirms its holds. If the cluster then lacks any of its places, the
/// purchase ends and is refunded. Decides nothing if the order changes elsewhere meanwhile.
async fn try_confirm(driver: &mut Driver<'_>, purchase: Purchase) -> Result<()> {
    let lead = driver.order.lead(purchase);
    if lead.locks_old_tickets() && lead.is_bundled() {
        let id = lead.id;
        return Box::pin(exchange_hold::confirm(driver, id)).await;
    }
    // The confirm of an exchange also cancels the old places, so it must first lock their tickets.
    let is_exchange = lead.is_exchange_in_cluster();
    let reloads = driver.reloads;
    let screening = match driver.order.is_screened(purchase) {
        true => driver.app.hooks()?.screen(&driver.order, purchase).await?,
        false => Screening::Passed,
    };
    if screening == Screening::Changed {
        return driver.reload().await;
    }
    crash::point("order_screened");
    let refusal = if is_exchange { None } else { holds::confirm(driver, purchase).await? };
    let mut unsold = None;
    for id in Vec::from_iter(driver.order.bookings_of(purchase).iter().map(|it| it.id)) {
        let synced = sync::follow(driver, id, None).await?;
        unsold = if is_exchange { why_not_held(&synced) } else { why_unsold(&synced, refusal) };
        if unsold.is_some() {
            break;
        }
    }
    if let Some(old) = driver.order.lead(purchase).exchange.as_ref().map(|it| it.from) {
        // The old places may have been cancelled or transferred outside the shop.
        if is_exchange {
            sync::follow(driver, old, None).await?;
        } else {
            sync::try_follow(driver, old).await?;
        }
    }
    // If the purchase has ended meanwhile, the change frees the seats that were just sold.
    while driver.reloads == reloads || driver.order.lead(purchase).has_ended() {
        let mut change = driver.change();
        change.seats_decided(purchase, unsold, screening == Screening::UnderReview);
        if driver.save(change).await? {
            if driver.order.lead(purchase).locks_old_tickets() {
                crash::point("exchange_locked");
            } else {
                crash::point("booking_confirmed");
            }
            break;
        }
    }
    Ok(())
}

/// The job for [`confirm_order`]. It also completes a pending change of a reservation.
pub(super) async fn confirm_and_verify(app: &App, id: OrderId) -> Result<()> {
    let mut driver = Driver::of_order(app, id).await?;
    driver.take_turn().await?;
    confirm_paid(&mut driver).await?;
    while driver.order.first().pending_amendment().is_some() {
        app.complete_amendment(driver.order.first()).await?;
        driver.reload().await?;
    }
    driver.apply(Change::end_stale_exchanges).await?;
    verify(&mut driver, None).await
}

/// An attempt that was in flight may have sold seats after they were released, or issued a ticket
/// for a seat that had just been cancelled.
async fn verify(driver: &mut Driver<'_>, followed: Option<HoldId>) -> Result<()> {
    for id in Vec::from_iter(driver.order.bookings.iter().map(|booking| booking.id)) {
        if driver.order.booking(id)?.has_ended() {
            release_seats(driver.app, id).await?;
        } else if Some(id) != followed {
            sync::follow(driver, id, None).await?;
        }
    }
    Ok(())
}

/// `None` if the cluster has sold exactly the booking's places. `refusal` is that of the confirm.
fn why_unsold(Synced { booking, read, .. }: &Synced, refusal: Option<Unsold>) -> Option<Unsold> {
    // A show is cancelled before its trip, which can still sell meanwhile.
    if read.show.status == Status::Cancelled {
        return Some(Unsold::SaleEnded(SaleEnd::Cancelled));
    }
    let hold = read.live_hold(booking);
    let is_sold = hold.is_some_and(|it| it.state() == HoldState::Confirmed && booking.matches(it));
    if is_sold { None } else { Some(refusal.unwrap_or(Unsold::PlacesTaken)) }
}

/// `None` if the exchange may be confirmed.
fn why_not_held(Synced { booking, read, .. }: &Synced) -> Option<Unsold> {
    if read.show.status == Status::Cancelled {
        return Some(Unsold::SaleEnded(SaleEnd::Cancelled));
    }
    let was_reviewed = booking.exchange.as_ref().is_some_and(|exchange| exchange.was_reviewed);
    let was_released = read.hold.as_ref().is_some_and(|it| it.state() == HoldState::Released);
    match read.live_hold(booking) {
        Some(hold) if booking.matches(hold) => None,
        Some(_) => Some(Unsold::PlacesTaken),
        None if was_released => Some(Unsold::PlacesTaken),
        // It was paid in time, so it may take its places again.
        None if was_reviewed => None,
        None => Some(Unsold::ExchangeExpired),
    }
}

pub(super) async fn release_seats(app: &App, id: HoldId) -> Result<()> {
    let booking = bookings::get(&app.store, id).await?;
    let trip = &app.shows.get(&booking.show_id).await?.trip_id;
    let hold = app.cluster.find_hold(trip, booking.hold()).await?;
    if let Some(hold) = hold.filter(|it| booking.owns(it)) {
        trip_restore::list_if_refunded(app, &booking, trip, &hold).await?;
        release_hold(app, trip, &hold).await?;
        Box::pin(successors::release_unticketed(app, &booking, trip)).await?;
    }
    crash::point("seats_released");
    Ok(())
}

/// Ends a hold or booking in the cluster. Fails if it was transferred since it was read.
pub(crate) async fn release_hold(
    app: &App,
    trip: &TripId,
    hold: &pb::GetHoldResponse,
) -> Result<()> {
    let cluster = &app.cluster;
    let id = HoldId::from_slice(&hold.hold_id)?;
    let is_exchange = hold.exchange.as_ref().is_some_and(|links| !links.replaces.is_empty());
    let freed = match hold.state() {
        HoldState::Held | HoldState::Paying if is_exchange => {
            let release = ReleaseBundle::new(trip, id);
            cluster.call(trip, |client| client.release_bundle(release)).await.map(drop)
        }
        HoldState::Held | HoldState::Paying => {
            cluster.call(trip, |client| client.release(Release::new(trip, id))).await.map(drop)
        }
        HoldState::Confirmed => {
            let cancel = Cancel { id: Some(new_command_id()), ..Cancel::all(trip, id) };
            cancel_fenced(app, cancel.into(), hold.fence).await
        }
        _ => Ok(()),
    };
    match freed {
        // The hold ended after it was read.
        Err(error) if error.status() == 410 => Ok(()),
        freed => freed,
    }
}

pub(super) async fn cancel_fenced(app: &App, cancel: CancelWith, fence: u64) -> Result<()> {
    let CancelWith { cancel, if_names, if_revision, .. } = cancel;
    let trip = cancel.trip.clone();
    let fenced = cancel.fence(Fence::new(fence)).if_names(if_names).if_revision(if_revision);
    app.cluster.call(&trip, |client| client.cancel(fenced)).await.map(drop)
}

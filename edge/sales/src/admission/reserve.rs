//! Reserve, the shop's fast path: one hold per trip in the cluster, then one batched write.
//!
//! An order's rows are written together after all of its holds were granted. After a crash in
//! between, a retry with the same key recovers the holds; otherwise they expire.

use std::sync::Arc;

use base::config::Config;
use base::error::{Error, Result};
use base::time::Time;
use base::{crash, spans};
use client_sdk::Release;
use client_sdk::ids::HoldId;
use client_sdk::pb::HoldState;
use client_sdk::pb::pipeline_reply::Reply;
use gateway::inventory::holds;
use metrics::counter;

use super::items::{self, Item, Quote, in_trip};
use super::writer::{NewOrder, Written};
use crate::admission::limits;
use crate::app::App;
use crate::ids::OrderId;
use crate::orders::bookings::{self, Booking, BookingStatus};
use crate::orders::ride::Ride;
use crate::orders::{Order, deadlines};

pub struct Placed {
    pub order: Arc<Order>,
    /// Whether an earlier request with this id placed the order.
    pub replayed: bool,
}

/// The holds that the cluster has granted so far, in the order of the items.
#[derive(Default)]
struct Grants {
    bookings: Vec<Booking>,
    /// Whether each was granted to an earlier request.
    replayed: Vec<bool>,
}

/// Reserves all items or none. Safe to repeat with the same `id`.
pub(super) async fn place(app: &App, user: &str, id: HoldId, items: &[Item]) -> Result<Placed> {
    let mut quotes = Vec::with_capacity(items.len());
    for (position, item) in items.iter().enumerate() {
        quotes.push(item.quote(app).await.map_err(|e| in_trip(e, position, items.len()))?);
    }
    let tickets = items
        .iter()
        .zip(&quotes)
        .map(|(item, quote)| (item.show.tenant_id.as_str(), quote.fares.quantity()));
    let demands = limits::demands(app, Vec::from_iter(tickets)).await?;
    if !demands.is_empty() && app.over_limit.0.contains_key(user) {
        Box::pin(check_limits(app, user, id, &demands)).await?;
    }
    let slot = app.booking_writer.slot()?;
    let Grants { mut bookings, replayed } = hold_all(app, user, id, items, quotes).await?;
    let replayed = replayed.contains(&true);
    if let Some(deadline) = bookings.iter().map(|booking| booking.expires_at).min() {
        bookings.iter_mut().for_each(|booking| booking.expires_at = deadline);
    }
    let order = Arc::new(Order::new(bookings));
    if replayed {
        Box::pin(ensure_recoverable(app, &order)).await?;
    }
    let span = spans::insert_booking();
    let written = slot.write(NewOrder { order: order.clone(), demands }).await?;
    drop(span);
    match written {
        Written::New => counter!("booking_reservations_total").increment(items.len() as u64),
        Written::Existed => return Box::pin(replay(app, &order)).await,
        Written::OverLimit(refusal) => {
            app.over_limit.0.insert(user.to_owned(), ()).await;
            Box::pin(release(app, Vec::from_iter(&order.bookings))).await;
            return Err(refusal);
        }
    }
    if replayed {
        return Box::pin(replay(app, &order)).await;
    }
    order.first().ensure_live()?;
    Ok(Placed { order, replayed })
}

/// Refuses before the hold, so that a buyer over a limit cannot take seats even briefly.
async fn check_limits(app: &App, user: &str, id: HoldId, demands: &[limits::Demand]) -> Result<()> {
    for demand in demands {
        if let Some(refusal) = demand.refusal(&app.store.reader, user).await?
            && !bookings::exists(&app.store, id).await?
        {
            return Err(refusal);
        }
    }
    Ok(())
}

async fn hold_all(
    app: &App,
    user: &str,
    order: HoldId,
    items: &[Item],
    quotes: Vec<Quote>,
) -> Result<Grants> {
    let fingerprint = items::fingerprint(items, &quotes);
    let id = OrderId::of_first_booking(order);
    let journey_id = (items.len() > 1).then_some(id);
    let mut grants = Grants::default();
    for (position, (item, quote)) in items.iter().zip(quotes).enumerate() {
        match hold(app, user, id.booking(position), item, quote).await {
            Ok((booking, replayed)) => {
                grants.bookings.push(Booking { journey_id, fingerprint, ..booking });
                grants.replayed.push(replayed);
                crash::point("hold_granted");
            }
            Err(error) => {
                // After a temporary failure, the retry needs the holds that were granted.
                if position > 0 && error.status() < 500 {
                    Box::pin(abandon(app, order, &grants)).await?;
                }
                return Err(in_trip(error, position, items.len()));
            }
        }
    }
    crash::point("holds_granted");
    Ok(grants)
}

/// Also returns whether the cluster replayed an earlier grant.
async fn hold(
    app: &App,
    user: &str,
    id: HoldId,
    item: &Item,
    quote: Quote,
) -> Result<(Booking, bool)> {
    let (trip, command) = (&item.show.trip_id, item.command(app, user, id, &quote)?);
    let reply =
        app.cluster.call(trip, |client| client.execute_outcome(trip, &command)).await?.value;
    let Reply::Held(held) = reply else {
        return Err(Error::internal("unexpected reply to a hold"));
    };
    let seats = holds::granted_seats(command, held.seats);
    let grant = Grant { id, fence: held.fence, seats, expires_at_ms: held.expires_at_ms };
    Ok((grant.into_booking(&app.config, user, item, quote), held.replayed))
}

/// The cluster's side of a new booking.
pub(super) struct Grant {
    pub id: HoldId,
    pub fence: u64,
    pub seats: Vec<String>,
    pub expires_at_ms: u64,
}

impl Grant {
    pub(super) fn into_booking(
        self,
        config: &Config,
        user: &str,
        item: &Item,
        quote: Quote,
    ) -> Booking {
        Booking {
            id: self.id,
            tenant_id: item.show.tenant_id.clone(),
            journey_id: None,
            user_id: user.to_owned(),
            show_id: item.show.id.clone(),
            fingerprint: 0,
            fence: self.fence.cast_signed(),
            seats: self.seats,
            zone: quote.zone,
            quantity: quote.fares.quantity(),
            from_stop: item.legs.from(),
            to_stop: item.legs.to(),
            ride: Ride::new(&item.show, item.legs.from(), item.legs.to(), config),
            amount: quote.fares.total(),
            fares: quote.fares,
            currency: item.show.terms.currency.clone(),
            status: BookingStatus::Reserved,
            payment_id: None,
            refund_status: None,
            end_reason: None,
            expires_at: Time(self.expires_at_ms.cast_signed()),
            created_at: Time::now(),
            traceparent: client_sdk::trace::current(),
        }
    }
}

/// Releases the holds of a refused journey, except those of a stored order with the same id.
async fn abandon(app: &App, order: HoldId, grants: &Grants) -> Result<()> {
    let is_stored = grants.replayed.contains(&true) && bookings::exists(&app.store, order).await?;
    let granted = grants.bookings.iter().zip(&grants.replayed);
    let surplus = granted.filter(|(_, replayed)| !(**replayed && is_stored));
    release(app, Vec::from_iter(surplus.map(|(booking, _)| booking))).await;
    Ok(())
}

/// An earlier request may have left holds without rows, and some may have ended since.
async fn ensure_recoverable(app: &App, order: &Order) -> Result<()> {
    for booking in &order.bookings {
        let show = app.shows.get(&booking.show_id).await?;
        let hold = app.cluster.find_hold(&show.trip_id, booking.id).await?;
        if hold.is_none_or(|hold| hold.state() != HoldState::Held) {
            if bookings::exists(&app.store, order.first().id).await? {
                return Ok(());
            }
            release(app, Vec::from_iter(&order.bookings)).await;
            return Err(bookings::expired());
        }
    }
    Ok(())
}

/// Answers a repeated key with the stored order in its present state.
async fn replay(app: &App, granted: &Order) -> Result<Placed> {
    let first = bookings::get(&app.store, granted.first().id).await?;
    let mut stored = deadlines::current_order(app, first).await?;
    // The cluster grants anew if the key was used on another trip or if it has forgotten the id.
    let surplus = Vec::from_iter(granted.bookings.iter().filter(|new| {
        let old = stored.booking(new.id);
        !old.is_ok_and(|old| (&old.show_id, old.fence) == (&new.show_id, new.fence))
    }));
    let granted_anew = !surplus.is_empty();
    release(app, surplus).await;
    if stored.first().fingerprint != granted.first().fingerprint {
        return Err(Error::key_reused());
    }
    if granted_anew {
        return stored.representative().ensure_live().and(Err(bookings::expired()));
    }
    stored.ensure_places(app).await?;
    Ok(Placed { order: Arc::new(stored), replayed: true })
}

async fn release(app: &App, holds: Vec<&Booking>) {
    for booking in holds {
        let released = async {
            let show = app.shows.get(&booking.show_id).await?;
            let release = Release::new(&show.trip_id, booking.id);
            app.cluster.call(&show.trip_id, |client| client.release(release)).await
        };
        if let Err(error) = released.await
            && error.status() >= 500
        {
            tracing::warn!(%error, "cannot release a surplus hold; it will expire");
        }
    }
}

//! Reserve, the shop's fast path: one hold per trip in the cluster, then one batched write.
//!
//! An order's rows are written together after all of its holds were granted. After a temporary
//! failure in between, a retry with the same key recovers the holds. Without a key, or after a
//! refusal, they are released.

use std::sync::Arc;

use base::config::Config;
use base::error::{Error, Result};
use base::time::Time;
use base::{crash, spans};
use client_sdk::ids::HoldId;
use client_sdk::new_command_id;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, HoldState};
use gateway::inventory::holds;
use metrics::counter;

use super::fingerprint;
use super::gate::Admitted;
use super::items::{Item, Quote, in_trip};
use super::surplus::{self, Surplus};
use super::writer::Written;
use crate::app::App;
use crate::ids::OrderId;
use crate::orders::bookings::{self, Booking, BookingStatus};
use crate::orders::ride::Ride;
use crate::orders::{Order, deadlines};
use crate::payments::amounts;
use crate::payments::records::PaymentMethod;

pub(crate) struct Placed {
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

/// Reserves all items or none. Safe to repeat with the same `key`, which is the order's id.
pub(crate) async fn place(
    app: &App,
    admitted: Admitted<'_>,
    key: Option<HoldId>,
) -> Result<Placed> {
    let Admitted { user, items, .. } = admitted;
    let id = key.unwrap_or_else(|| new_command_id().into());
    let mut quotes = Vec::with_capacity(items.len());
    for (position, item) in items.iter().enumerate() {
        quotes.push(item.quote(app, false).await.map_err(|e| in_trip(e, position, items.len()))?);
    }
    let total = quotes.iter().map(|quote| quote.fares.total()).sum();
    // The cluster names what is wrong with a request for no places.
    if items.iter().all(|item| item.tickets > 0 && item.method == PaymentMethod::Online) {
        amounts::check_minimum(&app.config, &items[0].show.terms.currency, total)?;
    }
    // Refuses before the hold, so that a buyer over a limit cannot take seats even briefly.
    if admitted.was_over_limit(app)
        && let Some(refusal) = Box::pin(admitted.refusal(app)).await?
        && !Box::pin(bookings::exists(&app.store, id)).await?
    {
        return Err(refusal);
    }
    let slot = app.booking_writer.slot()?;
    let (id, mut grants) = (OrderId::of_first_booking(id), Grants::default());
    for (position, (item, quote)) in items.iter().zip(quotes).enumerate() {
        match hold(app, user, id.booking(position), item, quote).await {
            Ok((booking, replayed)) => {
                grants.bookings.push(booking);
                grants.replayed.push(replayed);
                crash::point("hold_granted");
            }
            Err(error) => {
                let is_temporary = error.status() >= 500;
                if is_temporary && key.is_none() && !error.is(pb::Code::Overloaded) {
                    let (trip, id) = (item.show.trip_id.clone(), id.booking(position));
                    Surplus { trip, id, fence: None }.release_later(app);
                }
                if position > 0 && !(is_temporary && key.is_some()) {
                    Box::pin(grants.abandon(app, items)).await?;
                }
                return Err(in_trip(error, position, items.len()));
            }
        }
    }
    crash::point("holds_granted");
    let replayed = grants.replayed.contains(&true);
    let order = Arc::new(grants.into_order(id, items));
    // Without a key, only the SDK's own retry can have been replayed.
    let replayed = replayed && key.is_some();
    if replayed {
        Box::pin(ensure_recoverable(app, items, &order)).await?;
    }
    let span = spans::insert_booking();
    let written = admitted.record(app, slot, order.clone()).await;
    drop(span);
    match written {
        Ok(Written::New) => counter!("booking_reservations_total").increment(items.len() as u64),
        Ok(Written::Existed) => return Box::pin(replay(app, items, &order)).await,
        Err(error) if key.is_some() => return Err(error),
        Ok(Written::OverLimit(error)) | Err(error) => {
            surplus::release(app, items, &order.bookings, |_| true).await;
            return Err(error);
        }
    }
    if replayed {
        return Box::pin(replay(app, items, &order)).await;
    }
    order.first().ensure_live()?;
    Ok(Placed { order, replayed })
}

impl Grants {
    fn into_order(mut self, id: OrderId, items: &[Item]) -> Order {
        let fingerprint = fingerprint::of(items, &self.bookings);
        let deadline = self.bookings.iter().map(|booking| booking.expires_at).min();
        for booking in &mut self.bookings {
            booking.journey_id = (items.len() > 1).then_some(id);
            booking.fingerprint = fingerprint;
            booking.expires_at = deadline.unwrap_or(booking.expires_at);
        }
        Order::new(self.bookings)
    }

    /// Releases the holds of a failed journey, except those of a stored order with the same id.
    async fn abandon(&self, app: &App, items: &[Item]) -> Result<()> {
        let Self { bookings: granted, replayed } = self;
        let is_stored =
            replayed.contains(&true) && bookings::exists(&app.store, granted[0].id).await?;
        surplus::release(app, items, granted, |position| !(is_stored && replayed[position])).await;
        Ok(())
    }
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
            refund_policy: item.show.refund_policy,
            exchange: None,
            expires_at: Time(self.expires_at_ms.cast_signed()),
            created_at: Time::now(),
            traceparent: client_sdk::trace::current(),
        }
    }
}

/// An earlier request may have left holds without rows, and some may have ended since.
async fn ensure_recoverable(app: &App, items: &[Item], order: &Order) -> Result<()> {
    for (item, booking) in items.iter().zip(&order.bookings) {
        let hold = app.cluster.find_hold(&item.show.trip_id, booking.id).await?;
        if hold.is_none_or(|hold| hold.state() != HoldState::Held) {
            if bookings::exists(&app.store, order.first().id).await? {
                return Ok(());
            }
            surplus::release(app, items, &order.bookings, |_| true).await;
            return Err(bookings::expired());
        }
    }
    Ok(())
}

/// Answers a repeated key with the stored order in its present state.
async fn replay(app: &App, items: &[Item], granted: &Order) -> Result<Placed> {
    let first = bookings::get(&app.store, granted.first().id).await?;
    let mut stored = deadlines::current_order(app, first).await?;
    // The cluster grants anew if the key was used on another trip or if it has forgotten the id.
    let granted_anew = Vec::from_iter(granted.bookings.iter().map(|new| {
        let old = stored.booking(new.id).ok().filter(|old| old.ride.is_on(new.ride.incarnation));
        old.is_none_or(|old| (&old.show_id, old.fence) != (&new.show_id, new.fence))
    }));
    surplus::release(app, items, &granted.bookings, |position| granted_anew[position]).await;
    if !fingerprint::matches(stored.first().fingerprint, items, &granted.bookings) {
        return Err(Error::key_reused());
    }
    if granted_anew.contains(&true) {
        return stored.representative().ensure_live().and(Err(bookings::expired()));
    }
    stored.ensure_places(app).await?;
    Ok(Placed { order: Arc::new(stored), replayed: true })
}

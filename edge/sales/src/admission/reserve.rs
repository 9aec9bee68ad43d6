//! Reserve, the shop's fast path: one hold or bundle in the cluster, then one batched write.
//!
//! After a temporary failure in between, a retry with the same key recovers the places. Without a
//! key they are released. A key whose order is stored gets that order, as `replay.rs` decides.
//!
//! The cluster's cheapest open fare class can give the ride no discount. Such holds are released
//! and taken again without it. The second holds have ids of their own, and their requests follow
//! from the first reply, which the cluster replays. A retry therefore takes the same steps.
//!
//! For example, Ann reserves 1A with a key, and the edge stops after the hold. Her retry sends the
//! same hold, the cluster replays its grant, and the row is written. She has 1A once.

use std::sync::Arc;

use base::config::Config;
use base::error::{Code, Error, Result};
use base::time::Time;
use base::{crash, spans};
use client_sdk::ids::HoldId;
use client_sdk::new_command_id;
use client_sdk::pb;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use gateway::inventory::holds;
use metrics::counter;

use super::gate::Admitted;
use super::items::{Item, Quote, in_trip};
use super::replay::{ensure_recoverable, is_replayed_from_row, replay, replay_unpriced};
use super::surplus::{self, Surplus};
use super::writer::Written;
use super::{bundle, fingerprint};
use crate::app::App;
use crate::catalog::names;
use crate::ids::{HoldIds, OrderId};
use crate::orders::bookings::{self, Booking, BookingStatus};
use crate::orders::ride::Ride;
use crate::orders::{Order, split};
use crate::payments::amounts;
use crate::payments::records::PaymentMethod;

pub(crate) struct Placed {
    pub order: Arc<Order>,
    /// Whether an earlier request with this id placed the order.
    pub replayed: bool,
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
        match item.quote(app, false).await {
            Ok(quote) => quotes.push(quote),
            Err(error) => {
                let error = in_trip(error, position, items.len());
                return Box::pin(replay_unpriced(app, items, key, error)).await;
            }
        }
    }
    let total = quotes.iter().map(|quote| quote.fares.total()).sum();
    // The cluster names what is wrong with a request for no places.
    let has_places = items.iter().all(|item| item.tickets > 0);
    let is_paid_online = items.iter().all(|item| item.method == PaymentMethod::Online);
    if has_places && is_paid_online {
        amounts::check_minimum(&app.config, &items[0].show.terms.currency, total)?;
    }
    let zones = Vec::from_iter(quotes.iter().map(|quote| quote.zone.clone()));
    let is_keyed = key.is_some();
    if is_keyed && is_replayed_from_row(app, items, id).await? {
        return Box::pin(replay(app, items, &zones, id, None)).await;
    }
    // Refuses before the hold, so that a buyer over a limit cannot take seats even briefly.
    if admitted.was_over_limit(app)
        && let Some(refusal) = Box::pin(admitted.refusal(app)).await?
    {
        // A retry finds its own order among those that the limit counts.
        let is_retry = Box::pin(bookings::exists(&app.store.reader, id)).await?;
        if !is_retry {
            return Err(refusal);
        }
    }
    let slot = admitted.slot(app)?;
    let order = OrderId::of_first_booking(id);
    let asks_for_class = quotes.iter().any(Quote::asks_for_cheapest_class);
    let asked = if asks_for_class { Some(quotes.clone()) } else { None };
    let mut granted = hold_all(app, user, HoldIds::First(order), items, quotes, is_keyed).await?;
    if let Some(asked) = asked {
        let instead = Box::pin(release_if_wasteful(app, items, asked, &granted.0)).await?;
        if let Some(quotes) = instead {
            let second = hold_all(app, user, HoldIds::Second(order), items, quotes, is_keyed);
            granted = Box::pin(second).await?;
        }
    }
    let (mut bookings, replayed) = granted;
    crash::point("hold_granted");
    let fingerprint = fingerprint::of(items, &zones);
    for (booking, item) in bookings.iter_mut().zip(items) {
        booking.fingerprint = fingerprint;
        label_seats(app, item, booking).await;
    }
    let order = Arc::new(Order::new(bookings));
    if replayed {
        Box::pin(ensure_recoverable(app, items, &order)).await?;
    }
    let span = spans::insert_booking();
    let written = admitted.record(app, slot, order.clone()).await;
    drop(span);
    match written {
        Ok(Written::New) => counter!("booking_reservations_total").increment(items.len() as u64),
        Ok(Written::Existed) => {
            return Box::pin(replay(app, items, &zones, id, Some(&order))).await;
        }
        // The places stay held for a retry with the same key.
        Err(error) if is_keyed => return Err(error),
        Ok(Written::OverLimit(error)) | Err(error) => {
            surplus::release(app, items, &order).await;
            return Err(error);
        }
    }
    // Without a key, only the SDK's own retry can have been replayed.
    if replayed && is_keyed {
        return Box::pin(replay(app, items, &zones, id, Some(&order))).await;
    }
    order.first().ensure_live()?;
    Ok(Placed { order, replayed: false })
}

/// Also returns whether the cluster replayed an earlier grant.
pub(super) async fn hold_all(
    app: &App,
    user: &str,
    ids: HoldIds,
    items: &[Item],
    mut quotes: Vec<Quote>,
    is_keyed: bool,
) -> Result<(Vec<Booking>, bool)> {
    let granted = match items {
        [item] => {
            let held = hold(app, user, ids, 0, item, quotes.remove(0)).await;
            held.map(|(booking, replayed)| (vec![booking], replayed))
        }
        _ => hold_several(app, user, ids, items, quotes).await,
    };
    if granted.as_ref().is_err_and(names::is_changed) {
        for item in items {
            names::refreshed(app, &item.show).await?;
        }
    }
    // No retry can recover the places of a request without a key.
    if !is_keyed && granted.as_ref().is_err_and(|error| may_have_held(error, items)) {
        Surplus { trips: bundle::trips(items), ids, fence: None }.release_later(app);
    }
    granted
}

/// Whether a request that failed with this error can have left holds.
fn may_have_held(error: &Error, items: &[Item]) -> bool {
    let is_refusal = error.status() < 500;
    if is_refusal {
        return false;
    }
    // An overloaded cluster has not run the command, but it may have run those for earlier trips.
    let has_several_trips = items.len() > 1;
    has_several_trips || !error.is(pb::Code::Overloaded)
}

/// Releases the holds if one has a fare class without a discount, and returns what to ask for
/// instead: no class for that one, and for the others the class that they had.
async fn release_if_wasteful(
    app: &App,
    items: &[Item],
    asked: Vec<Quote>,
    granted: &[Booking],
) -> Result<Option<Vec<Quote>>> {
    let mut quotes = Vec::new();
    let mut is_wasteful = false;
    for ((item, quote), booking) in items.iter().zip(asked).zip(granted) {
        let mut class = booking.fare_class.clone();
        if let Some(name) = &booking.fare_class
            && item.wastes(app, &quote, name).await?
        {
            class = None;
            is_wasteful = true;
        }
        quotes.push(quote.in_class(class));
    }
    if !is_wasteful {
        return Ok(None);
    }
    // A stored order keeps its holds, also if the prices have changed since.
    if bookings::exists(&app.store.reader, granted[0].id).await? {
        return Ok(None);
    }
    surplus::try_release(app, items, &granted[0]).await?;
    Ok(Some(quotes))
}

/// Holds a bundle, or else one trip after the other.
#[base::boxed]
async fn hold_several(
    app: &App,
    user: &str,
    ids: HoldIds,
    items: &[Item],
    quotes: Vec<Quote>,
) -> Result<(Vec<Booking>, bool)> {
    if bundle::is_possible(&bundle::trips(items)) {
        return bundle::hold(app, user, ids, items, quotes).await;
    }
    let mut bookings = Vec::new();
    let mut any_replayed = false;
    for (position, (item, quote)) in items.iter().zip(quotes).enumerate() {
        match hold(app, user, ids, position, item, quote).await {
            Ok((booking, replayed)) => {
                bookings.push(Booking { journey_id: Some(ids.order()), ..booking });
                any_replayed |= replayed;
            }
            Err(error) => {
                // After a temporary failure, a retry can still use the earlier trips' holds.
                let is_refusal = error.status() < 500;
                if is_refusal && let Some(first) = bookings.first() {
                    // They stay if an earlier request with this key has stored their order.
                    let is_stored = bookings::exists(&app.store.reader, first.id).await?;
                    if !is_stored {
                        surplus::release(app, items, &Order::new(bookings)).await;
                    }
                }
                return Err(in_trip(error, position, items.len()));
            }
        }
    }
    // The order can be paid only while it has all of its holds.
    if let Some(deadline) = bookings.iter().map(|booking| booking.expires_at).min() {
        bookings.iter_mut().for_each(|booking| booking.expires_at = deadline);
    }
    Ok((bookings, any_replayed))
}

/// A failure does not cost the buyer the hold. The confirmation then adds the labels.
pub(super) async fn label_seats(app: &App, item: &Item, booking: &mut Booking) {
    if item.show.terms.geometry_id == 0 || booking.seats.is_empty() {
        return;
    }
    match app.shows.seat_labels(&app.cluster, &item.show).await {
        Ok(labels) => {
            booking.ride.seat_labels = labels.only(&booking.seats);
            split::label(&mut booking.seat_changes, &labels);
        }
        Err(error) => tracing::warn!(booking = %booking.id, %error, "cannot read seat labels"),
    }
}

/// Also returns whether the cluster replayed an earlier grant.
async fn hold(
    app: &App,
    user: &str,
    ids: HoldIds,
    position: usize,
    item: &Item,
    mut quote: Quote,
) -> Result<(Booking, bool)> {
    let id = ids.order().booking(position);
    let hold_id = ids.plain(position);
    item.skip_full_fare_classes(app, &mut quote).await;
    let trip = &item.show.trip_id;
    let command = item.command(app, user, hold_id, &quote)?;
    let outcome = app.cluster.call(trip, |it| it.execute_outcome(trip, &command)).await;
    let reply = match outcome {
        Err(error) if error.code == Code::IDEMPOTENCY_MISMATCH => {
            Box::pin(earlier_grant(app, item, command.clone())).await?
        }
        outcome => outcome?.value,
    };
    let Reply::Held(held) = reply else {
        return Err(Error::internal("unexpected reply to a hold"));
    };
    let quote = item.granted(app, quote, &held.fare_class).await?;
    let seats = holds::granted_seats(command, held.seats);
    let segments = held.places.map(|places| places.segments).unwrap_or_default();
    let grant = Grant { id, fence: held.fence, seats, segments, expires_at_ms: held.expires_at_ms };
    let booking = grant.into_booking(&app.config, user, item, quote);
    // A row stores its hold's id only if that is not its own.
    let hold_id = if hold_id == id { None } else { Some(hold_id) };
    Ok((Booking { hold_id, ..booking }, held.replayed))
}

/// Repeats a request that was first sent before a class with a discount opened or closed.
async fn earlier_grant(app: &App, item: &Item, mut command: Command) -> Result<Reply> {
    let (Command::Hold(pb::HoldRequest { cheapest_class, .. })
    | Command::HoldBest(pb::HoldBestRequest { cheapest_class, .. })
    | Command::HoldQuantity(pb::HoldQuantityRequest { cheapest_class, .. })) = &mut command
    else {
        return Err(Error::internal("the command is no hold"));
    };
    *cheapest_class = !*cheapest_class;
    let trip = &item.show.trip_id;
    match app.cluster.call(trip, |client| client.execute_outcome(trip, &command)).await {
        Err(error) if error.status() < 500 => Err(Error::key_reused()),
        outcome => Ok(outcome?.value),
    }
}

/// The cluster's side of a new booking.
pub(super) struct Grant {
    pub id: HoldId,
    pub fence: u64,
    pub seats: Vec<String>,
    /// Empty unless the booking is split.
    pub segments: Vec<pb::SeatSegment>,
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
            hold_id: None,
            tenant_id: item.show.tenant_id.clone(),
            journey_id: None,
            user_id: user.to_owned(),
            show_id: item.show.id.clone(),
            fingerprint: 0,
            fence: self.fence.cast_signed(),
            seats: self.seats,
            seat_changes: split::changes(&item.show, &self.segments),
            zone: quote.zone,
            quantity: quote.fares.quantity(),
            from_stop: item.legs.from(),
            to_stop: item.legs.to(),
            ride: Ride::new(&item.show, item.legs.from(), item.legs.to(), config),
            amount: quote.fares.total(),
            fares: quote.fares,
            fare_class: quote.fare_class,
            season_title: item.season.as_ref().map(|date| date.season.title.clone()),
            wheelchair: item.request.wheelchair,
            currency: item.show.terms.currency.clone(),
            status: BookingStatus::Reserved,
            payment_id: None,
            refund_status: None,
            end_reason: None,
            refund_policy: item.show.refund_policy,
            exchange: None,
            amendments: None,
            expires_at: Time(self.expires_at_ms.cast_signed()),
            created_at: Time::now(),
            traceparent: client_sdk::trace::current(),
        }
    }
}

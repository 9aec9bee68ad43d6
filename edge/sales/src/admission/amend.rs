//! Changes the places of an unpaid reservation.
//!
//! The booking first records the change as pending, under the locks of its order and its buyer.
//! That enforces the limits and keeps a payment from starting. One batch then replaces the hold, so
//! a refusal leaves it as it was. Last, the booking records the outcome. After a crash, a job or
//! the next change repeats the batch and records it.

use base::crash;
use base::error::{Error, Result};
use base::jobs::Payload as _;
use base::time::Time;
use bytes::Bytes;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use client_sdk::pb::pipeline_command::Command;

use super::gate::{self, Access};
use super::items::{Item, Quote, ReserveRequest};
use super::pass::QueueHeaders;
use super::reserve::{Grant, label_seats};
use crate::app::App;
use crate::catalog::classes::REGULAR;
use crate::catalog::names;
use crate::catalog::sale_state;
use crate::orders::amendments::{AmendRequest, Amendment, Amendments, changed};
use crate::orders::bookings::{self, Booking};
use crate::orders::deadlines;
use crate::orders::jobs::ConfirmBooking;
use crate::orders::locked::Locked;
use crate::payments::amounts;

/// Leaves the work to the request, unless that has ended early.
const JOB_DELAY_MS: u64 = 2000;
const OFF_SALE: &str = "the places went off sale while the reservation was being changed";
const UPDATED: &str = "the trip was updated while the reservation was being changed";

/// Returns whether an earlier request with this `key` has made the change.
#[base::boxed]
pub(super) async fn run(
    app: &App,
    id: HoldId,
    queue: &QueueHeaders,
    key: Option<String>,
    request: AmendRequest,
) -> Result<bool> {
    // Each repetition follows another request's attempt, and those are limited.
    loop {
        let known = bookings::get(&app.store, id).await?;
        if known.pending_amendment().is_some() {
            complete(app, &known).await?;
            continue;
        }
        if let Some(last) = known.applied_amendment().filter(|it| key.is_some() && it.key == key) {
            return if last.request == request { Ok(true) } else { Err(Error::key_reused()) };
        }
        match Box::pin(begin(app, &known, queue, key.clone(), &request)).await {
            Ok(booking) => return complete(app, &booking).await?.map_or(Ok(false), Err),
            Err(error) if is_temporary(&error) => return Err(error),
            Err(error) => {
                if bookings::get(&app.store, id).await?.amendments == known.amendments {
                    return Err(error);
                }
            }
        }
    }
}

/// Admits the change, and returns the booking on which it is pending.
async fn begin(
    app: &App,
    known: &Booking,
    queue: &QueueHeaders,
    key: Option<String>,
    request: &AmendRequest,
) -> Result<Booking> {
    // Before the booking follows its hold, so that its stops are not older than the show's.
    let show = app.shows.get(&known.show_id).await?;
    let names_id = names::as_seen(app, show, request.if_names).await?.terms.names_id;
    let mut order = deadlines::current_order(app, known.clone()).await?;
    order.ensure_places(app).await?;
    let seen = order.booking(known.id)?;
    let ttl_ms = (seen.expires_at.0 - Time::now().0).max(0).cast_unsigned();
    let amendment = Amendment { key, request: request.clone(), ttl_ms, names_id };
    seen.amended_by(amendment.clone())?;
    let items = [item(app, seen, &amendment).await?];
    let access = if takes_places(seen, &items[0]) { Access::Pass(queue) } else { Access::Holder };
    let admitted = gate::admit(app, &seen.user_id, &items, access).await?;
    let fares = items[0].quote(app, false).await?.fares.with_prices_of(&seen.fares);
    if items[0].tickets > 0 {
        amounts::check_minimum(&app.config, &seen.currency, fares.total())?;
    }

    let mut locked = Locked::begin(app, order.id()).await?;
    let mut booking = locked.change.order.first().clone();
    if booking.amendments != known.amendments {
        return Err(changed());
    }
    booking.amendments = Some(booking.amended_by(amendment)?);
    admitted.enforce(&mut locked.tx).await?;
    locked.amend(booking.clone(), items[0].added()).await?;
    let job = ConfirmBooking(order.id()).job(&booking.tenant_id);
    job.at(Time::now().plus_ms(JOB_DELAY_MS)).enqueue(&mut locked.tx).await?;
    locked.commit().await?;
    crash::point("amendment_recorded");
    Ok(booking)
}

async fn item(app: &App, booking: &Booking, amendment: &Amendment) -> Result<Item> {
    let AmendRequest { seats, zone, quantity, passengers, wheelchair, .. } =
        amendment.request.clone();
    let request = ReserveRequest {
        wheelchair: wheelchair.unwrap_or(booking.wheelchair && !seats.is_empty()),
        seats,
        zone,
        quantity,
        passengers,
        from_stop: Some(booking.from_stop),
        to_stop: Some(booking.to_stop),
        ..ReserveRequest::default()
    };
    let show = app.shows.get(&booking.show_id).await?;
    let mut item = Item::new(names::as_seen(app, show, amendment.names_id).await?, request)?;
    if item.show.terms.currency != booking.currency {
        return Err(sale_state::departed());
    }
    item.reserved = booking.quantity;
    item.ttl_ms = Some(amendment.ttl_ms);
    Ok(item)
}

/// False if the buyer only gives up places or changes passenger types.
fn takes_places(booking: &Booking, item: &Item) -> bool {
    let ReserveRequest { seats, zone, .. } = &item.request;
    if seats.is_empty() {
        let is_other_zone = zone.is_some() && *zone != booking.zone;
        !booking.seats.is_empty() || is_other_zone || item.added() > 0
    } else {
        seats.iter().any(|seat| !booking.seats.contains(seat))
    }
}

/// Sends the booking's pending change and records the outcome. Returns the refusal, if the booking
/// keeps its hold. Safe to repeat, also concurrently.
#[base::boxed]
pub(crate) async fn complete(app: &App, booking: &Booking) -> Result<Option<Error>> {
    let (Some(all), Some(pending)) = (&booking.amendments, booking.pending_amendment()) else {
        return Ok(None);
    };
    let ids = booking.order_id().amended_holds(all.attempts);
    let sent = settled(Box::pin(send(app, booking, pending, ids)).await)?;
    crash::point("amendment_sent");
    let trip = &app.shows.get(&booking.show_id).await?.trip_id;
    for id in ids.into_iter().rev() {
        if let Some(hold) = app.cluster.find_hold(trip, id).await? {
            return Box::pin(record_hold(app, booking, pending, id, hold)).await.map(|()| None);
        }
    }
    if let Some(mut locked) = lock_pending(app, booking).await? {
        let amendments = Some(Amendments { pending: None, ..all.clone() });
        locked.amend(Booking { amendments, ..locked.change.order.first().clone() }, 0).await?;
        locked.commit().await?;
    }
    Ok(Some(sent.err().unwrap_or_else(bookings::expired)))
}

/// The second id is for a hold without a fare class, if the first got one without a discount.
async fn send(app: &App, booking: &Booking, pending: &Amendment, ids: [HoldId; 2]) -> Result<()> {
    let item = item(app, booking, pending).await?;
    let quote = item.quote(app, false).await?;
    let user = &booking.user_id;
    replace(app, &item, user, [booking.hold(), ids[0]], &quote).await?;
    if quote.asks_for_cheapest_class()
        && let Some(hold) = app.cluster.find_hold(&item.show.trip_id, ids[0]).await?
        && item.wastes(app, &quote, &hold.fare_class).await?
    {
        replace(app, &item, user, ids, &quote.in_class(None)).await?;
    }
    Ok(())
}

/// The old places are free only within the batch, so no other buyer and no waitlist gets them.
async fn replace(
    app: &App,
    item: &Item,
    user: &str,
    [old, new]: [HoldId; 2],
    quote: &Quote,
) -> Result<()> {
    let trip = &item.show.trip_id;
    let name = new.to_string();
    let wire = |id: HoldId| Bytes::copy_from_slice(id.as_bytes());
    let command_id = |part| wire(base::ids::derive(&[part, &name]).into());
    let release = Command::Release(pb::ReleaseRequest {
        trip_id: trip.to_string(),
        hold_id: wire(old),
        command_id: command_id("release"),
        if_revision: 0,
    });
    let commands = (0..).zip([release, item.command(app, user, new, quote)?]);
    let commands = Vec::from_iter(commands.map(|(tag, command)| pb::PipelineCommand {
        tag,
        command: Some(command),
        ..Default::default()
    }));
    let trip_id = trip.to_string();
    let command_id = command_id("batch");
    let batch = Command::Batch(pb::BatchRequest { trip_id, command_id, commands });
    let outcome = app.cluster.call(trip, |client| client.execute_outcome(trip, &batch)).await;
    if outcome.as_ref().is_err_and(names::is_changed) {
        names::refreshed(app, &item.show).await?;
    }
    outcome.map(drop).map_err(|mut error| {
        // The buyer has sent no batch.
        if let Some((_, reason)) = error.message.split_once(" of the batch: ") {
            error.message = reason.to_owned();
            error.details.remove("field");
        }
        error
    })
}

async fn record_hold(
    app: &App,
    booking: &Booking,
    pending: &Amendment,
    id: HoldId,
    hold: pb::GetHoldResponse,
) -> Result<()> {
    let fence = hold.fence.cast_signed();
    let priced = settled(Box::pin(price(app, booking, pending, hold)).await)?;
    let Some(mut locked) = lock_pending(app, booking).await? else { return Ok(()) };
    let mut new = Booking { hold_id: Some(id), ..locked.change.order.first().clone() };
    if let Some(all) = &mut new.amendments {
        all.applied = all.pending.take();
    }
    if let Ok(priced) = &priced
        && !new.has_ended()
    {
        let Booking { seats, zone, quantity, fares, amount, fare_class, ride, .. } = priced.clone();
        new = Booking { seats, zone, quantity, fares, amount, fare_class, ride, ..new };
        new.wheelchair = priced.wheelchair;
        new.expires_at = priced.expires_at;
    }
    locked.amend(new, 0).await?;
    if let Err(error) = &priced {
        locked.change.cancel(None, if names::is_changed(error) { UPDATED } else { OFF_SALE });
    }
    locked.record_amended_fence(fence);
    locked.commit().await
}

/// The new hold as a booking. Tickets keep their price while the party keeps its fare class.
async fn price(
    app: &App,
    old: &Booking,
    pending: &Amendment,
    hold: pb::GetHoldResponse,
) -> Result<Booking> {
    let item = item(app, old, pending).await?;
    let mut quote = item.granted(app, item.quote(app, true).await?, &hold.fare_class).await?;
    let limited = |class: &Option<String>| class.clone().filter(|name| name != REGULAR);
    if limited(&quote.fare_class) == limited(&old.fare_class) {
        quote.fares = quote.fares.with_prices_of(&old.fares);
    }
    // The fares are in the order in which the buyer named the seats.
    let named = &item.request.seats;
    let seats = if named.is_empty() { hold.seats } else { named.clone() };
    let fence = hold.fence;
    let expires_at_ms = hold.expires_at_ms;
    let grant = Grant { id: old.id, fence, seats, segments: Vec::new(), expires_at_ms };
    let mut booking = grant.into_booking(&app.config, &old.user_id, &item, quote);
    label_seats(app, &item, &mut booking).await;
    Ok(booking)
}

/// `None` if another task has recorded the outcome of the booking's pending change.
async fn lock_pending<'a>(app: &'a App, booking: &Booking) -> Result<Option<Locked<'a>>> {
    let locked = Locked::begin(app, booking.order_id()).await?;
    Ok((locked.change.order.first().amendments == booking.amendments).then_some(locked))
}

/// Fails on an error after which another attempt can succeed, and otherwise returns the result.
fn settled<T>(result: Result<T>) -> Result<Result<T>> {
    match result {
        Err(error) if is_temporary(&error) => Err(error),
        result => Ok(result),
    }
}

fn is_temporary(error: &Error) -> bool {
    error.status() >= 500 || error.is(pb::Code::Overloaded)
}

//! Reserve, the shop's fast path: one hold in the cluster, then one batched row.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::{Release, new_command_id, pb};
use metrics::counter;
use serde::Deserialize;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::bookings::{self, Booking, BookingStatus, BookingView};
use super::deadlines;
use crate::app::App;
use crate::auth::SignedIn;
use crate::catalog::pricing::PricedZone;
use crate::catalog::shows::{self, Show};
use crate::crash;
use crate::error::{Code, Error, Result};
use crate::http::{Created, Data, IdempotencyKey, Json, Routes, mark_replayed};
use crate::inventory::holds::{self, HoldRequest};
use crate::store::columns::to_json;
use crate::time::Time;
use crate::waiting_room::pass::QueueHeaders;

pub(crate) fn routes() -> Routes {
    Routes::new().routes(routes!(reserve)).routes(routes!(lock_inventory))
}

/// A trip or show, with named seats or a quantity in a zone.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"trip_id": "coach-101", "seats": ["1A", "1B"]}))]
struct ReserveRequest {
    trip_id: Option<String>,
    show_id: Option<String>,
    #[serde(default)]
    seats: Vec<String>,
    /// May be omitted if the show has one zone.
    zone: Option<String>,
    quantity: Option<u32>,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
}

/// Reserve seats at their current price
#[utoipa::path(post, path = "/api/v1/bookings/reserve", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    responses((status = 201, body = Data<BookingView>), (status = 303, description = "Queue")))]
async fn reserve(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    key: IdempotencyKey,
    queue: QueueHeaders,
    Json(body): Json<ReserveRequest>,
) -> Response {
    let id = key.command_id(&user.id).unwrap_or_else(new_command_id).into();
    try_reserve(&app, &user.id, id, &queue, body).await.unwrap_or_else(|error| {
        counter!("booking_reservation_failures", "code" => error.code.name).increment(1);
        queue.reject(error)
    })
}

/// Reserve seats (alias of /api/v1/bookings/reserve)
#[utoipa::path(post, path = "/v1/inventory/lock", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    responses((status = 201, body = Data<BookingView>), (status = 303, description = "Queue")))]
async fn lock_inventory(
    app: State<App>,
    user: SignedIn,
    key: IdempotencyKey,
    queue: QueueHeaders,
    body: Json<ReserveRequest>,
) -> Response {
    reserve(app, user, key, queue, body).await
}

async fn try_reserve(
    app: &App,
    user: &str,
    id: HoldId,
    queue: &QueueHeaders,
    request: ReserveRequest,
) -> Result<Response> {
    let show = app.shows.published(&request.show_id()?).await?;
    if show.terms.waiting_room {
        Box::pin(queue.check_pass(app, user, &show.id)).await?;
    }
    let slot = app.booking_writer.slot()?;
    let (booking, replayed) = hold(app, &show, user, id, request).await?;
    let booking = Arc::new(booking);
    crash::point("hold_granted");
    let is_new = slot.insert(booking.clone()).await?;
    counter!("booking_reservations_total").increment(is_new.into());
    // A retry after a crash inserts the row of a hold that may have ended since.
    if replayed || !is_new {
        return Box::pin(replay(app, &show, &booking)).await;
    }
    booking.ensure_live()?;
    Ok(Created(booking.view_without_payment(&show)).into_response())
}

/// Also returns whether the cluster replayed an earlier grant.
async fn hold(
    app: &App,
    show: &Show,
    user: &str,
    id: HoldId,
    request: ReserveRequest,
) -> Result<(Booking, bool)> {
    let (terms, trip) = (&show.terms, &show.trip_id);
    let legs = terms.legs(holds::legs(request.from_stop, request.to_stop)?)?;
    if show.has_departed(legs.from()) {
        return Err(bookings::departed());
    }
    let Quote { zone, quantity, amount } = request.quote(app, show, legs).await?;
    let fingerprint = request.fingerprint(show, zone, legs);
    let ttl_ms = app.config.checkout.hold_ttl_ms;
    let hold = HoldRequest {
        zone: request.quantity.and(zone).map(|zone| zone.name.clone()).or(request.zone),
        seats: request.seats,
        quantity: request.quantity,
        buyer_id: Some(user.to_owned()),
        ttl_ms: ttl_ms.map(|ms| ms.clamp(terms.min_hold_ttl_ms, terms.max_hold_ttl_ms)),
        from_stop: Some(legs.from()),
        to_stop: Some(legs.to()),
        ..HoldRequest::default()
    };
    let command = hold.into_command(trip, id, zone.is_some_and(|zone| zone.general_admission))?;
    let reply =
        app.cluster.call(trip, |client| client.execute_outcome(trip, &command)).await?.value;
    let Reply::Held(held) = reply else {
        return Err(Error::internal("unexpected reply to a hold"));
    };
    let booking = Booking {
        id,
        user_id: user.to_owned(),
        show_id: show.id.clone(),
        fingerprint,
        fence: held.fence.cast_signed(),
        seats: holds::granted_seats(command, held.seats),
        zone: zone.map(|zone| zone.name.clone()),
        quantity,
        from_stop: legs.from(),
        to_stop: legs.to(),
        former_stops: None,
        amount,
        currency: terms.currency.clone(),
        status: BookingStatus::Reserved,
        payment_id: None,
        expires_at: Time(held.expires_at_ms.cast_signed()),
        created_at: Time::now(),
        traceparent: client_sdk::trace::current(),
    };
    Ok((booking, held.replayed))
}

/// Answers a repeated key with the stored booking in its present state.
async fn replay(app: &App, show: &Show, granted: &Booking) -> Result<Response> {
    let stored = bookings::get(&app.store, granted.id).await?;
    // The cluster grants anew if the key was used on another trip or if it has forgotten the id.
    let granted_anew = (&stored.show_id, stored.fence) != (&granted.show_id, granted.fence);
    if granted_anew {
        let release = Release::new(&show.trip_id, granted.id);
        if let Err(error) = app.cluster.call(&show.trip_id, |client| client.release(release)).await
        {
            tracing::warn!(%error, "cannot release a surplus hold; it will expire");
        }
    }
    if stored.fingerprint != granted.fingerprint {
        return Err(Error::key_reused());
    }
    if granted_anew {
        return stored.ensure_live().and(Err(bookings::expired()));
    }
    let stored = deadlines::refresh(app, stored).await?;
    stored.ensure_places(app).await?;
    Ok(mark_replayed(Created(stored.view(app).await?)))
}

struct Quote<'a> {
    /// `None` if the seats are in several zones.
    zone: Option<&'a PricedZone>,
    quantity: u32,
    amount: i64,
}

impl ReserveRequest {
    fn show_id(&self) -> Result<String> {
        match (self.trip_id.as_deref().map(shows::id_of), &self.show_id) {
            (Some(id), None) => Ok(id),
            (None, Some(id)) => Ok(id.clone()),
            _ => Err(Error::invalid("trip_id", "give either trip_id or show_id")),
        }
    }

    async fn quote<'a>(&self, app: &App, show: &'a Show, legs: Legs) -> Result<Quote<'a>> {
        let zones = show.terms.zones.as_slice();
        let unknown = |code: pb::Code, what: &str, name: &str| {
            Code::from(code).error(format!("there is no {what} {name:.64}"))
        };
        if let Some(quantity) = self.quantity {
            let zone = match (&self.zone, zones) {
                (None, [only]) => only,
                (None, _) => return Err(Error::invalid("zone", "is required with a quantity")),
                (Some(name), _) => zones
                    .iter()
                    .find(|zone| zone.name.nfc().eq(name.nfc()))
                    .ok_or_else(|| unknown(pb::Code::UnknownZone, "zone", name))?,
            };
            // The cluster refuses any quantity that could saturate.
            let amount = zone.price(legs.count()).saturating_mul(quantity.into());
            return Ok(Quote { zone: Some(zone), quantity, amount });
        }
        let seat_zones = app.shows.seat_zones(&app.cluster, show).await?;
        let mut quote = Quote { zone: None, quantity: 0, amount: 0 };
        for seat in &self.seats {
            let index = seat_zones
                .get(&String::from_iter(seat.nfc()))
                .ok_or_else(|| unknown(pb::Code::UnknownSeat, "seat", seat))?;
            let zone = &zones[*index];
            let uniform = quote.quantity == 0 || quote.zone.is_some_and(|z| z.name == zone.name);
            quote.zone = uniform.then_some(zone);
            quote.quantity += 1;
            quote.amount = quote.amount.saturating_add(zone.price(legs.count()));
        }
        Ok(quote)
    }

    fn fingerprint(&self, show: &Show, zone: Option<&PricedZone>, legs: Legs) -> i64 {
        let mut seats = Vec::from_iter(&self.seats);
        seats.sort_unstable();
        let zone = zone.map(|zone| &zone.name);
        let text = to_json(&(&show.id, seats, zone, self.quantity, legs.from(), legs.to()));
        xxhash_rust::xxh3::xxh3_64(text.as_bytes()).cast_signed()
    }
}

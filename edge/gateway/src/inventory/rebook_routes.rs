//! The route that moves a trip's passengers to other trips.

use axum::extract::State;
use base::error::{Error, Result, enum_word};
use base::http::{Data, Json, NoQuery, Path};
use base::time::Time;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::access::Manager;
use super::bundles;
use super::departure_routes::Departure;
use super::holds::wire_id;
use super::management_routes::record;
use super::receipt::HoldPlaces;
use super::views::{id_text, non_empty};
use crate::app::{App, Routes};

const MAX_TARGETS: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(rebook_inventory_trip))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = InventoryRebookRequest)]
struct RebookRequest {
    /// Without any, nothing moves and the answer has `suggestions`.
    #[serde(default)]
    #[schema(max_items = 16)]
    to_trip_ids: Vec<String>,
    /// Moves every booking whose ride is not over, and not only the displaced ones.
    #[serde(default)]
    all: bool,
    /// Moves only these bookings, whether or not they are displaced.
    #[schema(min_items = 1)]
    hold_ids: Option<Vec<String>>,
    /// Only plans. The targets stay on sale, so a later request can give other places.
    #[serde(default)]
    dry_run: bool,
}

impl RebookRequest {
    /// Fails unless the key could hold places on all of them.
    fn targets(&self, app: &App, key: &ApiKey) -> Result<Vec<TripId>> {
        if self.to_trip_ids.len() > MAX_TARGETS {
            let reason = format!("must have at most {MAX_TARGETS} entries");
            return Err(Error::invalid("to_trip_ids", reason));
        }
        let target = |id: &String| {
            key.require_trip(id)?;
            let trip = id.parse()?;
            app.auth.credentials.ensure_trip_active(&trip)?;
            Ok(trip)
        };
        self.to_trip_ids.iter().map(target).collect()
    }

    fn into_wire(self, trip: &TripId) -> Result<pb::RebookRequest> {
        // On the wire an empty selection moves other bookings, which must not happen by accident.
        if self.hold_ids.as_ref().is_some_and(Vec::is_empty) {
            let reason = "nothing is selected; omit the field to move the displaced bookings";
            return Err(Error::invalid("hold_ids", reason));
        }
        let hold_ids = self.hold_ids.iter().flatten().map(|id| id.parse::<HoldId>().map(wire_id));
        Ok(pb::RebookRequest {
            trip_id: trip.to_string(),
            to_trip_ids: self.to_trip_ids,
            all: self.all,
            dry_run: self.dry_run,
            hold_ids: hold_ids.collect::<Result<_, _>>()?,
        })
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = InventoryRebookResult)]
struct RebookResult {
    /// Those that this request has moved or left, oldest first.
    bookings: Vec<Rebooking>,
    /// Without `to_trip_ids`: the next departures that serve the rides, earliest first.
    suggestions: Vec<Departure>,
    /// The bookings that were not looked at. Repeat the request for them.
    remaining: u32,
}

impl RebookResult {
    /// Leaves out the trips that the key does not reach.
    fn new(key: &ApiKey, mut result: pb::RebookResponse) -> Self {
        let prefix = key.trip_prefix();
        result.suggestions.retain(|departure| departure.trip_id.starts_with(&prefix));
        Self {
            bookings: result.bookings.into_iter().map(|it| Rebooking::new(&prefix, it)).collect(),
            suggestions: result.suggestions.into_iter().map(Departure::from).collect(),
            remaining: result.remaining,
        }
    }
}

/// What becomes of one booking. Either `left` or `new_ride` is null.
#[derive(Serialize, ToSchema)]
#[schema(as = InventoryRebooking)]
struct Rebooking {
    /// The old booking. The new one has the same buyer and reference.
    hold_id: String,
    buyer_id: Option<String>,
    reference: Option<String>,
    /// The size of its party.
    quantity: u32,
    /// The name of the stop from which it has still to travel.
    origin: String,
    destination: String,
    /// Why it stays on its trip: `not_served`, `no_room`, `not_confirmed` or `try_again`.
    left: Option<String>,
    new_ride: Option<NewRide>,
}

impl Rebooking {
    fn new(trip_prefix: &str, booking: pb::Rebooking) -> Self {
        let (left, new_ride) = match booking.left() {
            pb::LeftReason::Unspecified => (None, Some(NewRide::new(trip_prefix, &booking))),
            reason => (Some(enum_word(reason.as_str_name())), None),
        };
        Self {
            hold_id: id_text(&booking.hold_id).unwrap_or_default(),
            buyer_id: non_empty(&booking.buyer_id),
            reference: non_empty(&booking.reference),
            quantity: booking.quantity,
            origin: booking.from_stop,
            destination: booking.to_stop,
            left,
            new_ride,
        }
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = InventoryNewRide)]
struct NewRide {
    trip_id: String,
    /// The new booking. Null in a dry run.
    hold_id: Option<String>,
    places: Option<HoldPlaces>,
    /// The zones of these places that were not sold to the party.
    other_zones: Vec<String>,
    /// The expected or else planned time. Null if unknown.
    departure: Option<Time>,
    arrival: Option<Time>,
    /// The new arrival minus the one that was planned. Null if either is unknown.
    later_by_ms: Option<i64>,
    /// The other trips of its bundle that it no longer connects with, among those that the key
    /// reaches.
    missed_trip_ids: Vec<String>,
}

impl NewRide {
    fn new(trip_prefix: &str, booking: &pb::Rebooking) -> Self {
        let missed = booking.missed_trip_ids.iter().filter(|trip| trip.starts_with(trip_prefix));
        Self {
            trip_id: booking.to_trip_id.clone(),
            hold_id: id_text(&booking.new_hold_id),
            places: booking.places.as_ref().map(HoldPlaces::new),
            other_zones: booking.other_zones.clone(),
            departure: Time::from_wire(booking.departure_ms),
            arrival: Time::from_wire(booking.arrival_ms),
            later_by_ms: booking.later_by_ms,
            missed_trip_ids: missed.cloned().collect(),
        }
    }
}

/// Exchange a trip's bookings for places on other trips
///
/// After any failure, repeat the request: each booking has moved completely or not at all. The
/// answer is not stored, so an `Idempotency-Key` has no effect.
#[utoipa::path(post, path = "/api/v1/trips/{trip}/rebook",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<RebookResult>)))]
async fn rebook_inventory_trip(
    State(app): State<App>,
    Manager(key): Manager,
    Path(trip): Path<String>,
    _: NoQuery,
    Json(body): Json<RebookRequest>,
) -> Result<Data<RebookResult>> {
    let trip: TripId = trip.parse()?;
    let trips = [vec![trip.clone()], body.targets(&app, &key)?].concat();
    let is_dry_run = body.dry_run;
    let request = body.into_wire(&trip)?;
    // Suggestions and connections are on trips that the request does not name. So it runs with the
    // reach of the key, which can be wider than that of the tenant who owns `trips`.
    let client = app.cluster.client_of(&key.tenant_id);
    let result = bundles::write(&app, &trips, |_| client.rebook(request)).await?;
    let result = RebookResult::new(&key, result);
    let moved = result.bookings.iter().filter(|booking| booking.new_ride.is_some()).count();
    if moved > 0 && !is_dry_run {
        // The targets are left out, because they can be another organisation's.
        let details = json!({"moved": moved, "left": result.bookings.len() - moved});
        record(&app, &key, "trip.rebook", &trip, details).await;
    }
    Ok(result.into())
}

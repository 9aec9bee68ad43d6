//! Routes for delays, vehicle swaps and cancellations. The catalog's sync notifies the passengers.

use axum::extract::State;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::trip_routes::{CatalogTrip, own, present};
use super::{buses, named_in};
use crate::app::App;
use crate::audit;
use crate::catalog::edit::{self, ShowCancellation};
use crate::catalog::pricing::{self, Price, PricedZone};
use crate::catalog::shows::{Offer, Show};
use crate::error::{Error, Result};
use crate::http::{Data, IdempotencyKey, Json, Path, Routes};
use crate::orgs::{Member, Staff, can};

const MAX_DELAY_MINUTES: u32 = 7 * 24 * 60;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(delay_trip))
        .routes(routes!(swap_vehicle))
        .routes(routes!(preview_vehicle_swap))
        .routes(routes!(cancel_catalog_trip))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DelayRequest {
    /// Added to the present times. A negative number takes a delay back.
    #[schema(minimum = -10080, maximum = 10080)]
    minutes: i32,
    /// The index of the first stop that is left late.
    #[serde(default)]
    from_stop: u16,
}

/// Delay a trip and notify its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/delay",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn delay_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(DelayRequest { minutes, from_stop }): Json<DelayRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    if !(1..=MAX_DELAY_MINUTES).contains(&minutes.unsigned_abs()) {
        return Err(Error::invalid("minutes", "must not be 0 or more than a week"));
    }
    let mut stops = edit::live_trip(&app, &show).await?.stops;
    if usize::from(from_stop) + 1 >= stops.len() {
        return Err(Error::invalid("from_stop", "must be a stop before the last"));
    }
    edit::shift(&mut stops, from_stop.into(), i64::from(minutes) * 60_000);
    edit::check_times("minutes", &stops)?;
    let change = pb::TripUpdate { stops, ..Default::default() };
    let command = key.command_id(&staff.user.id);
    edit::update(&app, &show.trip_id, change, false, command, None).await?;
    edit::detach(&app, &show).await?;
    let details = json!({"minutes": minutes, "from_stop": from_stop});
    audit::submit(&app.store, staff.actor(), "show.delay", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct VehicleSwapRequest {
    bus_id: String,
    /// Needed if the vehicle has a zone that the trip's prices do not cover.
    prices: Option<Vec<Price>>,
    /// Ends and refunds the bookings that do not fit.
    #[serde(default)]
    force: bool,
}

impl VehicleSwapRequest {
    async fn plan(
        &self,
        app: &App,
        staff: &Member,
        show: &Show,
    ) -> Result<(pb::TripUpdate, Offer)> {
        let bus = buses::get(&app.store.reader, &staff.org.id, &self.bus_id).await;
        let (bus, mut offer) = (named_in("bus_id", bus)?, show.terms.offer());
        if let Some(prices) = &self.prices {
            pricing::check(prices, &Vec::from_iter(bus.zones.iter().map(String::as_str)))?;
            offer.prices.clone_from(prices);
        }
        let unpriced = |zone: &&String| PricedZone::new(&offer.prices, zone, false).is_none();
        if let Some(zone) = bus.zones.iter().find(unpriced) {
            return Err(Error::invalid("prices", format!("zone {zone:?} has no price")));
        }
        edit::live_trip(app, show).await?;
        Ok((pb::TripUpdate { layout: Some(bus.wire_layout().await?), ..Default::default() }, offer))
    }
}

/// Move a trip to another vehicle and notify its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/vehicle",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn swap_vehicle(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<VehicleSwapRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let (change, offer) = body.plan(&app, &staff, &show).await?;
    edit::update(&app, &show.trip_id, change, body.force, None, Some(&offer)).await?;
    edit::assign_vehicle(&app, &show, &body.bus_id).await?;
    edit::detach(&app, &show).await?;
    let details = json!({"bus_id": body.bus_id, "prices": body.prices, "force": body.force});
    audit::submit(&app.store, staff.actor(), "show.swap_vehicle", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// What a swap would do to the holds, bookings and blocks.
#[derive(Serialize, ToSchema)]
struct SwapPlan {
    kept: u32,
    moved: u32,
    unfit: u32,
    /// The first of those that do not fit, then of those that move.
    moves: Vec<SwapMove>,
}

#[derive(Serialize, ToSchema)]
struct SwapMove {
    seats: Vec<String>,
    new_seats: Vec<String>,
    unfit_reason: Option<String>,
}

/// Preview a vehicle swap (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/vehicle/preview",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<SwapPlan>)))]
async fn preview_vehicle_swap(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<VehicleSwapRequest>,
) -> Result<Data<SwapPlan>> {
    let show = own(&app, &staff, &id).await?;
    let request = pb::PreviewUpdateRequest {
        trip_id: show.trip_id.to_string(),
        update: Some(body.plan(&app, &staff, &show).await?.0),
        page_token: String::new(),
    };
    let pb::PreviewUpdateResponse { kept, moved, unfit, moves, .. } =
        app.cluster.call(&show.trip_id, |client| client.preview_update_page(request)).await?;
    let moves = moves.into_iter().map(|one| SwapMove {
        seats: one.hold.unwrap_or_default().seats,
        new_seats: one.new_seats,
        unfit_reason: Some(one.unfit_reason).filter(|reason| !reason.is_empty()),
    });
    Ok(SwapPlan { kept, moved, unfit, moves: moves.collect() }.into())
}

/// Cancel a trip, and notify and refund its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/cancel",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn cancel_catalog_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ShowCancellation>,
) -> Result<Data<CatalogTrip>> {
    edit::cancel(&app, staff.actor(), &own(&app, &staff, &id).await?, body).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

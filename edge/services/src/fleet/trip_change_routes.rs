//! Routes for delays, vehicle swaps and cancellations. The catalog's sync notifies the passengers.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, Path};
use client_sdk::{UpdateTrip, new_command_id, pb};
use identity::audit;
use identity::orgs::{Member, Staff, can};
use sales::catalog::edit::{self, ShowCancellation, ShowEdit};
use sales::catalog::plan::{self, ChangePlan};
use sales::catalog::pricing::{self, Price, PricedZone};
use sales::catalog::shows::{Offer, Show};
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::trip_routes::{CatalogTrip, own, present};
use super::{buses, named_in};
use crate::app::{App, Routes};

const MAX_DELAY_MINUTES: u32 = 7 * 24 * 60;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(preview_trip_update))
        .routes(routes!(delay_trip))
        .routes(routes!(swap_vehicle))
        .routes(routes!(preview_vehicle_swap))
        .routes(routes!(cancel_catalog_trip))
}

/// Preview a change of a trip's stops or times (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_trip_update(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ShowEdit>,
) -> Result<Data<ChangePlan>> {
    Ok(edit::preview(&app, &own(&app, &staff, &id).await?, &body).await?.into())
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
    let trip = edit::live_trip(&app, &show).await?;
    if usize::from(from_stop) + 1 >= trip.stops.len() {
        return Err(Error::invalid("from_stop", "must be a stop before the last"));
    }
    let stops = edit::delayed(trip, from_stop.into(), i64::from(minutes) * 60_000)?;
    let change = pb::TripUpdate { stops, ..Default::default() };
    let command = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    edit::update(&app, UpdateTrip::new(&show.trip_id, change).id(command), None).await?;
    edit::detach(&app, &show).await?;
    let details = json!({"minutes": minutes, "from_stop": from_stop});
    audit::submit(&app.store, staff.actor(), "show.delay", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct VehicleSwapRequest {
    bus_id: String,
    /// Needed if the vehicle has a zone that the trip's prices do not cover. A zone that replaces
    /// another one takes its price.
    prices: Option<Vec<Price>>,
    /// Ends and refunds the bookings that do not fit, and shrinks allocations.
    #[serde(default)]
    force: bool,
    /// The vehicle's zone for a zone of the trip, where their names do not tell.
    #[serde(default)]
    zone_mapping: BTreeMap<String, String>,
    /// The `plan_id` of a preview. The swap is refused if it would have other effects.
    plan_id: Option<String>,
}

impl VehicleSwapRequest {
    async fn plan(
        &self,
        app: &App,
        staff: &Member,
        show: &Show,
    ) -> Result<(pb::TripUpdate, Offer, ChangePlan)> {
        let bus = buses::get(&app.store.reader, &staff.org.id, &self.bus_id).await;
        let (bus, mut offer) = (named_in("bus_id", bus)?, show.terms.offer());
        edit::live_trip(app, show).await?;
        let zones = self.zone_mapping.clone().into_iter();
        let zones = zones.map(|(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone });
        let (layout, zone_mapping) = (Some(bus.wire_layout().await?), zones.collect());
        let change = pb::TripUpdate { layout, zone_mapping, ..Default::default() };
        let preview = plan::preview(app, &show.trip_id, change.clone()).await?;
        pricing::follow_zones(&mut offer.prices, &preview.zone_mapping);
        if let Some(prices) = &self.prices {
            pricing::check(prices, &Vec::from_iter(bus.zones.iter().map(String::as_str)))?;
            offer.prices.clone_from(prices);
        }
        let unpriced = |zone: &&String| PricedZone::new(&offer.prices, zone, false).is_none();
        if let Some(zone) = bus.zones.iter().find(unpriced) {
            return Err(Error::invalid("prices", format!("zone {zone:?} has no price")));
        }
        Ok((change, offer, preview.into()))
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
    let plan_id = plan::parse_id(body.plan_id.as_deref())?;
    let (change, offer, _) = body.plan(&app, &staff, &show).await?;
    let request = UpdateTrip::new(&show.trip_id, change).force(body.force).if_plan(plan_id);
    edit::update(&app, request, Some(&offer)).await?;
    edit::assign_vehicle(&app, &show, &body.bus_id).await?;
    edit::detach(&app, &show).await?;
    let details = json!({"bus_id": body.bus_id, "prices": body.prices, "force": body.force});
    audit::submit(&app.store, staff.actor(), "show.swap_vehicle", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Preview a vehicle swap (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/vehicle/preview",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_vehicle_swap(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<VehicleSwapRequest>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    Ok(body.plan(&app, &staff, &show).await?.2.into())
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

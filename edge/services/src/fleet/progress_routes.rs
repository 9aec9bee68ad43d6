//! Routes that correct how far a trip has come, and that end it early.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, Path};
use client_sdk::{UpdateTrip, new_command_id, pb};
use gateway::inventory::progress;
use identity::audit;
use identity::orgs::{Staff, can};
use sales::catalog::edit;
use sales::catalog::edit::overrides::Aspect;
use sales::catalog::names::NamesId;
use sales::catalog::plan::{self, ChangePlan};
use sales::catalog::shows::Show;
use sales::catalog::stop_indexes;
use sales::orders::disruption::preview::ProgressPlan;
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::trip_routes::{CatalogTrip, own, present};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(correct_progress))
        .routes(routes!(preview_progress))
        .routes(routes!(end_trip_early))
        .routes(routes!(preview_early_end))
}

/// The trip for a request that names one of its stops.
async fn trip_as_seen(
    app: &App,
    show: &Show,
    if_names: Option<NamesId>,
) -> Result<pb::GetTripResponse> {
    let trip = edit::live_trip(app, show).await?;
    NamesId::check(if_names, NamesId::from_wire(trip.names_id))?;
    Ok(trip)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ProgressRequest {
    /// How many stops the trip has left: 0 if it has not departed, and all if it has arrived. A
    /// lower number than the present one reopens sales and refunds.
    departed_stops: u16,
    /// The `names_id` of the trip whose stops were counted.
    if_names: Option<NamesId>,
}

impl ProgressRequest {
    async fn checked_trip(&self, app: &App, show: &Show) -> Result<pb::GetTripResponse> {
        let trip = trip_as_seen(app, show, self.if_names).await?;
        if usize::from(self.departed_stops) > trip.stops.len() {
            let reason = format!("the trip has only {} stops", trip.stops.len());
            return Err(Error::invalid("departed_stops", reason));
        }
        // "It has not departed" names no stop.
        if self.departed_stops > 0 {
            stop_indexes::check(app, show, self.if_names).await?;
        }
        Ok(trip)
    }
}

/// Preview a correction of a trip's progress (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/progress/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ProgressPlan>)))]
async fn preview_progress(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ProgressRequest>,
) -> Result<Data<ProgressPlan>> {
    let show = own(&app, &staff, &id).await?;
    body.checked_trip(&app, &show).await?;
    Ok(ProgressPlan::new(&app, &show, body.departed_stops).await?.into())
}

/// Correct how many stops a trip has left
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/progress",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn correct_progress(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ProgressRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let trip = body.checked_trip(&app, &show).await?;
    let departed_stops = Some(body.departed_stops.into());
    let change = pb::TripUpdate { departed_stops, ..Default::default() };
    let command = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    let request = UpdateTrip::new(&show.trip_id, change).id(command).if_names(trip.names_id);
    edit::update(&app, request, None).await?;
    let details = json!({"departed_stops": body.departed_stops});
    audit::submit(&app.store, staff.actor(), "show.correct_progress", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EarlyEndRequest {
    /// The index of the last stop that is served.
    last_stop: u16,
    /// Consents to the bookings that would board there or later. They are kept without a ride, in
    /// case the line reopens, and are refunded otherwise.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of a preview. The change is refused if it would have other effects.
    plan_id: Option<String>,
    /// The `names_id` of the trip that `last_stop` was chosen from.
    if_names: Option<NamesId>,
}

impl EarlyEndRequest {
    /// The later stops are closed rather than removed, because an upload of the trip's timetable
    /// would add them again.
    async fn to_update(&self, app: &App, show: &Show) -> Result<UpdateTrip> {
        let trip = trip_as_seen(app, show, self.if_names).await?;
        stop_indexes::check(app, show, self.if_names).await?;
        let last = usize::from(self.last_stop);
        if !(1..trip.stops.len().saturating_sub(1)).contains(&last) {
            let reason = "must be the index of a stop between the first and the last";
            return Err(Error::invalid("last_stop", reason));
        }
        // Only staff know which of the closed stops had no boarding or alighting before.
        if trip.stops[last..].iter().all(|stop| stop.no_alighting) {
            return Err(Error::invalid("last_stop", "the trip already ends before this stop"));
        }
        let mut stops = trip.stops.clone();
        stops[last].no_boarding = true;
        stops[last].no_alighting = false;
        for stop in &mut stops[last + 1..] {
            stop.no_boarding = true;
            stop.no_alighting = true;
        }
        // Staff may report the end late. The trip has not been to the later stops, whatever their
        // times say.
        let is_past_end = progress::departed_stops(&trip) > last + 1;
        let departed_stops = is_past_end.then_some(u32::from(self.last_stop) + 1);
        let change =
            pb::TripUpdate { stops, departed_stops, shorten_rides: true, ..Default::default() };
        Ok(UpdateTrip::new(&show.trip_id, change).if_names(trip.names_id))
    }
}

/// End a trip early, shorten the later rides and notify their passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/end",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn end_trip_early(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<EarlyEndRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let command = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    let request = body.to_update(&app, &show).await?.id(command).displace(body.force);
    let request = request.if_plan(plan::parse_id(body.plan_id.as_deref())?);
    edit::update_alone(&app, &show, request, None, &[Aspect::Stops]).await?;
    let details = json!({"last_stop": body.last_stop, "force": body.force});
    audit::submit(&app.store, staff.actor(), "show.end_early", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Preview an early end (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/end/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_early_end(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<EarlyEndRequest>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    let change = body.to_update(&app, &show).await?.update;
    let plan = ChangePlan::from(plan::preview(&app, &show.trip_id, change).await?);
    Ok(plan.labelled(&app, &show, None).await?.into())
}

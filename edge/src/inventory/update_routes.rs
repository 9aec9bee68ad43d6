//! Routes that update a trip or move it to another vehicle.

use std::collections::BTreeMap;

use client_sdk::{UpdateTrip, pb, wire_layout};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::management_routes::{Management, TripReceipt};
use super::open::LayoutFile;
use super::receipt::Outcome;
use super::views::{Hold, Rules, Stop, non_empty};
use crate::error::{Error, Result};
use crate::http::{Data, Json, Query, Routes};
use crate::validate;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(update_trip)).routes(routes!(preview_update))
}

/// Absent fields keep their value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"title": "Replacement coach"}))]
struct UpdateRequest {
    title: Option<String>,
    /// All stops. They are matched to the old ones by name.
    #[serde(default)]
    stops: Vec<Stop>,
    /// Matches stops by index instead.
    #[serde(default)]
    rename_stops: bool,
    /// Replaces all rules.
    rules: Option<Rules>,
    /// Places by general-admission zone.
    #[serde(default)]
    capacities: BTreeMap<String, u32>,
    layout: Option<LayoutFile>,
    /// Ends the holds, bookings and blocks that do not fit.
    #[serde(default)]
    force: bool,
    /// The version from a preview, to apply exactly that plan.
    if_version: Option<u64>,
}

impl UpdateRequest {
    async fn into_wire(self) -> Result<pb::TripUpdate> {
        let layout = match self.layout {
            Some(file) => Some(wire_layout(&file.parse().await?)),
            None => None,
        };
        let capacity = |(zone, capacity)| pb::ZoneCapacity { zone, capacity };
        let update = pb::TripUpdate {
            title: self.title.map(|title| validate::line("title", &title, 0..=256)).transpose()?,
            stops: self.stops.iter().map(Stop::to_wire).collect::<Result<_>>()?,
            rename_stops: self.rename_stops,
            rules: self.rules.map(Into::into),
            capacities: self.capacities.into_iter().map(capacity).collect(),
            layout,
            source: None,
        };
        if update == pb::TripUpdate::default() {
            return Err(Error::invalid(
                "body",
                "give a title, stops, rules, capacities or a layout",
            ));
        }
        Ok(update)
    }
}

/// Update a trip or swap its vehicle, keeping its bookings
#[utoipa::path(post, path = "/api/v1/trips/{trip}/update",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn update_trip(
    call: Management,
    Json(body): Json<UpdateRequest>,
) -> Result<Outcome<TripReceipt>> {
    let (force, version) = (body.force, body.if_version.unwrap_or(0));
    let update = UpdateTrip::new(&call.trip, body.into_wire().await?).id(call.id);
    let update = update.force(force).if_version(version);
    call.run("trip.update", |client| client.update_trip(update)).await
}

#[derive(Deserialize, IntoParams)]
struct PlanQuery {
    #[serde(default)]
    page_token: String,
}

/// What an update would do to holds, bookings and blocks. The totals cover all pages.
#[derive(Serialize, ToSchema)]
struct UpdatePlan {
    version: u64,
    kept: u32,
    moved: u32,
    unfit: u32,
    /// Those that do not fit, then those that move.
    moves: Vec<Move>,
    next_page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct Move {
    hold: Hold,
    new_seats: Vec<String>,
    unfit_reason: Option<String>,
}

/// Preview an update (dry run)
#[utoipa::path(post, path = "/api/v1/trips/{trip}/update/preview", params(PlanQuery),
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<UpdatePlan>)))]
async fn preview_update(
    call: Management,
    Query(query): Query<PlanQuery>,
    Json(body): Json<UpdateRequest>,
) -> Result<Data<UpdatePlan>> {
    let request = pb::PreviewUpdateRequest {
        trip_id: call.trip.to_string(),
        update: Some(body.into_wire().await?),
        page_token: query.page_token,
    };
    let pb::PreviewUpdateResponse { version, kept, moved, unfit, moves, next_page_token } =
        call.app.cluster.call(&call.trip, |client| client.preview_update_page(request)).await?;
    let moves = moves.into_iter().map(|one| Move {
        hold: one.hold.unwrap_or_default().into(),
        new_seats: one.new_seats,
        unfit_reason: non_empty(&one.unfit_reason),
    });
    let (moves, next_page_token) = (moves.collect(), non_empty(&next_page_token));
    Ok(UpdatePlan { version, kept, moved, unfit, moves, next_page_token }.into())
}

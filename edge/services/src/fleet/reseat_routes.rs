//! Routes that block sold seats, and that let displaced passengers use other zones.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, Path};
use client_sdk::ids::CommandId;
use client_sdk::{UpdateTrip, new_command_id, pb};
use gateway::inventory::BlockRequest;
use identity::audit;
use identity::orgs::{Staff, can};
use sales::catalog::edit;
use sales::catalog::names::NamesId;
use sales::catalog::plan::{self, ChangePlan, PlanPrices};
use sales::catalog::shows::Show;
use sales::catalog::stop_indexes;
use sales::orders::disruption::preview::add_refunds;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::trip_routes::{CatalogTrip, own, present};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(reseat_passengers)).routes(routes!(preview_reseating))
}

/// A zone that passengers without a place may use, now or when a place becomes free.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AllowedZone)]
pub(super) struct OtherZone {
    /// The zone that they have booked. Absent for any.
    zone: Option<String>,
    to: String,
}

impl OtherZone {
    pub(super) fn to_wire(&self) -> pb::ZoneMapping {
        pb::ZoneMapping {
            old_zone: self.zone.clone().unwrap_or_default(),
            new_zone: self.to.clone(),
        }
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReseatRequest {
    /// Places to block, also sold ones. Their passengers get others, or are displaced.
    block: Option<BlockRequest>,
    /// In order of preference.
    #[serde(default)]
    other_zones: Vec<OtherZone>,
    /// Consents to the preview's losses. Bookings that do not fit are kept as displaced, and unpaid
    /// reservations that do not fit end.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of a preview. The change is refused if it would have other effects.
    plan_id: Option<String>,
    /// The `names_id` of the trip whose seats, zones and stops it names.
    if_names: Option<NamesId>,
}

impl ReseatRequest {
    async fn into_update(self, app: &App, show: &Show, id: CommandId) -> Result<UpdateTrip> {
        if self.block.is_none() && self.other_zones.is_empty() {
            return Err(Error::invalid("body", "needs a block or other_zones"));
        }
        let trip = edit::live_trip(app, show).await?;
        let names_id = NamesId::from_wire(trip.names_id);
        NamesId::check(self.if_names, names_id)?;
        let other_zones = self.other_zones.iter().map(OtherZone::to_wire).collect();
        let mut change = pb::TripUpdate { other_zones, ..Default::default() };
        if let Some(block) = self.block {
            let pb::BlockRequest { seats, zone, quantity, legs, reason, if_names, .. } =
                block.into_wire(&show.trip_id, id.into())?;
            let seen = NamesId::from_wire(if_names);
            NamesId::check(seen, names_id)?;
            if legs.is_some() {
                stop_indexes::check(app, show, seen.or(self.if_names)).await?;
            }
            change = change.with_block(pb::NewBlock { seats, zone, quantity, legs, reason });
        }
        let plan_id = plan::parse_id(self.plan_id.as_deref())?;
        let plan_id = PlanPrices::new(show, &change, None).convert(plan_id);
        let request = UpdateTrip::new(&show.trip_id, change).id(id).displace(self.force);
        Ok(request.if_plan(plan_id).if_names(trip.names_id))
    }
}

/// Block sold seats or allow other zones, and notify the passengers whose places change
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/reseat",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn reseat_passengers(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ReseatRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let mut details = json!({"other_zones": body.other_zones, "force": body.force});
    let command = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    let request = body.into_update(&app, &show, command).await?;
    // The reason may name a person, and audit entries cannot be erased.
    if let Some(pb::NewBlock { seats, zone, quantity, .. }) = &request.update.block {
        details["block"] = json!({"seats": seats, "zone": zone, "quantity": quantity});
    }
    edit::update(&app, request, None).await?;
    audit::submit(&app.store, staff.actor(), "show.reseat", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Preview a block of sold seats, or the use of other zones (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/reseat/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_reseating(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ReseatRequest>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    let change = body.into_update(&app, &show, new_command_id()).await?.update;
    let prices = PlanPrices::new(&show, &change, None);
    let mut preview = plan::preview(&app, &show.trip_id, change).await?;
    preview.plan_id = prices.convert(preview.plan_id);
    let mut plan = ChangePlan::from(preview);
    add_refunds(&app, &mut plan, &show, None).await?;
    Ok(plan.labelled(&app, &show, None).await?.into())
}

//! Routes that give a show the present layout of a hall.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Data, Json, Path};
use client_sdk::{TripView, pb};
use identity::audit;
use identity::orgs::{Member, Staff, can};
use sales::catalog::edit;
use sales::catalog::facilities::{self, Facility, Need};
use sales::catalog::halls::{self, Source};
use sales::catalog::plan::{self, ChangePlan};
use sales::catalog::pricing::Price;
use sales::catalog::shows::Show;
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::swap::{NewLayout, Swap};
use super::trip_routes::{CatalogTrip, own, present};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(change_hall)).routes(routes!(preview_hall_change))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct HallChangeRequest {
    hall_id: String,
    /// Needed if the hall has a zone that the show's prices do not cover. A zone that replaces
    /// another one takes its price. Without the permission `pricing`, omit this: the zones without
    /// a price then stay off sale.
    prices: Option<Vec<Price>>,
    /// Consents to the preview's losses. Bookings that do not fit are kept as displaced. Unpaid
    /// reservations and blocks that do not fit end, and allocations shrink.
    #[serde(default)]
    force: bool,
    /// The hall's zone for a zone of the show, where their names do not tell.
    #[serde(default)]
    zone_mapping: BTreeMap<String, String>,
    /// Fails with `HALL_BUSY` if the hall has another show at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_hall_free: Option<bool>,
    /// The `plan_id` of a preview. The change is refused if it would have other effects.
    plan_id: Option<String>,
}

impl HallChangeRequest {
    /// `None` if the request allows an overlap.
    fn need<'a>(&'a self, show: &'a Show) -> Option<Need<'a>> {
        let hall = Facility::Hall(&self.hall_id);
        (self.if_hall_free != Some(false)).then(|| Need::of_move(hall, show))
    }

    async fn plan(&self, app: &App, staff: &Member, show: &Show) -> Result<(Swap, Source)> {
        let (document, source) = halls::layout(app, &staff.org, &self.hall_id).await?;
        if show.event_id.is_none() {
            return Err(Code::CONFLICT.error("only the show of an event can have a hall"));
        }
        let trip = edit::live_trip(app, show).await?;
        let rules = new_rules(app, show, trip.rules.unwrap_or_default(), &source).await?;
        let mut zones = source.renamed_zones(app, &show.id, &trip, &document.layout).await?;
        app.pricing.check_renamed_zones(&show.tenant_id, &zones).await?;
        zones.extend(self.zone_mapping.clone());
        let keep_seats = source.is_hall_of(app, &show.id).await?;
        let other = pb::TripUpdate {
            keep_seats,
            ..rules.map(pb::TripUpdate::of_all_rules).unwrap_or_default()
        };
        let layout = NewLayout { layout: document.to_wire(), other };
        let prices = self.prices.as_deref();
        Ok((Swap::plan(app, staff, show, layout, &zones, prices).await?, source))
    }
}

/// A show's first units are sold whole. If it has some already, the seller's setting stays.
async fn new_rules(
    app: &App,
    show: &Show,
    present: pb::SaleRules,
    hall: &Source,
) -> Result<Option<pb::SaleRules>> {
    let id = &show.trip_id;
    if hall.largest_unit > 0 && !present.whole_units {
        let trip = app.cluster.call(id, |client| client.trip(id, TripView::with_seats())).await?;
        if trip.seats.iter().any(|seat| seat.unit != 0) {
            return Ok(None);
        }
    }
    Ok(Some(hall.sale_rules(present)?).filter(|rules| *rules != present))
}

/// Give a show the present layout of a hall, and notify the buyers whose seats change
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/hall",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn change_hall(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<HallChangeRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let plan_id = plan::parse_id(body.plan_id.as_deref())?;
    let (swap, source) = body.plan(&app, &staff, &show).await?;
    let change = async {
        swap.apply(&app, &show, body.force, plan_id).await?;
        source.assign(&app, &show.id).await
    };
    facilities::if_free(&app, body.need(&show), Box::pin(change)).await?;
    let details = json!({"hall_id": body.hall_id, "prices": body.prices, "force": body.force});
    audit::submit(&app.store, staff.actor(), "show.change_hall", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Preview a change of a show's hall (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/hall/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_hall_change(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<HallChangeRequest>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    let (swap, _) = body.plan(&app, &staff, &show).await?;
    if let Some(need) = body.need(&show) {
        need.check(&app).await?;
    }
    Ok(swap.preview(&app, &show).await?.into())
}

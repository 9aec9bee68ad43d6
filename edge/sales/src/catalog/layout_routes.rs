//! The zones and the plan of a layout file, before a show goes on sale.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json};
use gateway::inventory::open::LayoutFile;
use gateway::inventory::seating::PlanDocument;
use identity::orgs::{Staff, can};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_layout_zones))
}

/// Its response is too large to store.
pub(super) fn plan_route() -> Routes {
    Routes::new().routes(routes!(preview_layout_plan))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct LayoutZonesRequest {
    layout: LayoutFile,
}

/// Check a venue's layout file and list the names of its zones
#[utoipa::path(post, path = "/api/v1/catalog/layouts/zones",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Vec<String>>)))]
async fn list_layout_zones(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<LayoutZonesRequest>,
) -> Result<Data<Vec<String>>> {
    let layout = body.layout.parse(&app, Some(&staff.org)).await?.layout;
    Ok(Vec::from_iter(layout.zones.into_iter().map(|zone| zone.name)).into())
}

/// One of the two fields is required.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"layout": "Row,Seat\nA,1-12"}))]
struct LayoutPlanRequest {
    layout: Option<LayoutFile>,
    /// A saved hall, as a show would get it.
    hall_id: Option<String>,
}

/// Check a layout file and return its seat plan
#[utoipa::path(post, path = "/api/v1/catalog/layouts/plan",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<PlanDocument>)))]
async fn preview_layout_plan(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<LayoutPlanRequest>,
) -> Result<Data<PlanDocument>> {
    let document = match (body.layout, body.hall_id) {
        (Some(file), None) => file.parse(&app, Some(&staff.org)).await?,
        // The release that saved a hall may have accepted a file that is refused today.
        (None, Some(id)) => super::halls::layout(&app, &staff.org, &id).await?.0,
        _ => return Err(Error::invalid("layout", "give a layout or a hall_id")),
    };
    let plan = tokio::task::spawn_blocking(move || PlanDocument::of_file(&document));
    Ok(plan.await.map_err(Error::internal)?.into())
}

//! The zones of a layout, so that each can get its fare before a show goes on sale.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Json};
use gateway::inventory::open::LayoutFile;
use identity::orgs::{Staff, can};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_layout_zones))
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
    let layout = body.layout.parse(&app, Some(&staff.org)).await?;
    Ok(Vec::from_iter(layout.zones.into_iter().map(|zone| zone.name)).into())
}

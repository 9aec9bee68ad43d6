//! The prices that buyers see before they reserve.

use std::collections::BTreeMap;

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Passenger, Tariff};
use crate::app::App;
use crate::error::Result;
use crate::http::{Data, Path, Query, Routes};
use crate::inventory::cache::{Audience, Detail, ReadQuery};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_fares))
}

#[derive(Serialize, ToSchema)]
struct ZoneFares {
    zone: String,
    available: u32,
    /// The price of one ticket, by passenger type.
    prices: BTreeMap<String, i64>,
}

/// List a show's current prices by zone and passenger type
#[utoipa::path(get, path = "/api/v1/shows/{id}/fares", params(ReadQuery),
    responses((status = 200, body = Data<Vec<ZoneFares>>)))]
async fn list_fares(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
) -> Result<Data<Vec<ZoneFares>>> {
    let show = app.shows.published(&id).await?;
    let legs = show.terms.legs(query.legs()?)?;
    let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public).await?;
    let tariff = Tariff::with_read(&app, &show, legs, &read.trip).await?;
    let mut fares = Vec::new();
    for zone in &show.terms.zones {
        let totals =
            read.trip.zones.iter().find(|it| it.zone == zone.name).and_then(|it| it.totals);
        let prices = Passenger::ALL.map(|it| (it.name().to_owned(), tariff.price(zone, it)));
        let available = totals.unwrap_or_default().free;
        fares.push(ZoneFares { zone: zone.name.clone(), available, prices: prices.into() });
        // A venue can have hundreds of zones.
        tokio::task::coop::consume_budget().await;
    }
    Ok(fares.into())
}

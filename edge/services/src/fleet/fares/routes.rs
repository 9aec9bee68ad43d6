//! The API of fare tables.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Cell, Csv, Data, Json, Path, Query};
use base::money;
use bytes::Bytes;
use identity::orgs::{Staff, can};
use sales::catalog::fare_tables::{FareTable, PairFare};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::{check, import, known_zones, position, read, save};
use crate::app::{App, Routes};

pub(in crate::fleet) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_fare_table, save_fare_table))
        .routes(routes!(export_fare_table, import_fare_table))
}

/// Read a route's fares by pair of stops
#[utoipa::path(get, path = "/api/v1/operator/routes/{id}/fares",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<FareTable>)))]
async fn get_fare_table(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<FareTable>> {
    Ok(read(&app.store, &staff.org, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct FareTableRequest {
    fares: Vec<PairFare>,
    /// The default is that of the saved fares, or else the organisation's. Another one fails with
    /// `CURRENCY_IN_USE` while trips on sale use the saved fares.
    currency: Option<String>,
    /// Refuses the change if the saved table has another version.
    if_version: Option<u32>,
}

/// Replace a route's fares. They apply to new reservations on all of its trips
#[utoipa::path(put, path = "/api/v1/operator/routes/{id}/fares",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<FareTable>)))]
async fn save_fare_table(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Json(body): Json<FareTableRequest>,
) -> Result<Data<FareTable>> {
    let saved = read(&app.store, &staff.org, &id).await?;
    let zones = known_zones(&app.store, &staff.org, &saved).await?;
    let currency = body.currency.unwrap_or(saved.currency);
    let table = check(&app, FareTable { currency, fares: body.fares, ..saved }, &zones)?;
    Ok(save(&app, &staff, &id, table, body.if_version).await?.into())
}

/// Download a route's fares, with a row for every pair of stops
#[utoipa::path(get, path = "/api/v1/operator/routes/{id}/fares.csv",
    security(("token" = ["staff:view"])),
    responses((status = 200, body = String, content_type = "text/csv")))]
async fn export_fare_table(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Csv> {
    to_csv(&read(&app.store, &staff.org, &id).await?)
}

fn to_csv(FareTable { stops, fares, currency, .. }: &FareTable) -> Result<Csv> {
    let pairs = (0..stops.len()).flat_map(|to| (0..to).map(move |from| (from, to)));
    let mut rows = BTreeMap::from_iter(pairs.map(|pair| ((pair, ""), String::new())));
    for fare in fares {
        let Some(pair) = position(stops, fare) else { continue };
        let amount = money::format(fare.amount.into(), currency)?.replace(currency.as_str(), "");
        rows.insert((pair, fare.zone.as_deref().unwrap_or("")), amount.trim().to_owned());
    }
    let mut csv = Csv::new("fares.csv", &["from", "to", "zone", "currency", "fare"]);
    for (((from, to), zone), amount) in rows {
        let texts: [&str; 4] = [&stops[from].1, &stops[to].1, zone, currency];
        csv.row(texts.map(Cell::Text).into_iter().chain([Cell::Number(amount)]));
    }
    Ok(csv)
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ImportQuery {
    /// Returns the table without saving it.
    dry_run: Option<bool>,
    /// Saves a file that has only zeros in the route's direction, and prices in the opposite one.
    allow_free: Option<bool>,
    /// The default is that of the saved fares, or else the organisation's.
    currency: Option<String>,
}

/// A CSV file with the columns from, to and fare, or with a row and a column for each stop.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
struct FareFile(#[allow(dead_code, reason = "it only describes the body")] Vec<u8>);

#[derive(Serialize, ToSchema)]
struct ImportedFareTable {
    /// How often the table was saved.
    version: i64,
    currency: String,
    fares: Vec<PairFare>,
    /// Probable mistakes in the file: ignored rows, and free rides.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Replace a route's fares with those of a CSV file
#[utoipa::path(post, path = "/api/v1/operator/routes/{id}/fares.csv", params(ImportQuery),
    request_body(content = inline(FareFile), content_type = "application/octet-stream"),
    security(("token" = ["staff:pricing"])),
    responses((status = 200, body = Data<ImportedFareTable>)))]
async fn import_fare_table(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Query(query): Query<ImportQuery>,
    file: Bytes,
) -> Result<Data<ImportedFareTable>> {
    let mut table = read(&app.store, &staff.org, &id).await?;
    let zones = known_zones(&app.store, &staff.org, &table).await?;
    let shop = app.clone();
    table.currency = query.currency.unwrap_or(table.currency);
    let dry_run = query.dry_run == Some(true);
    let parse = move || {
        let read = import::read_fares(&file, &table.stops, &zones, &table.currency)?;
        if let Some(cause) = read.free_rides.filter(|_| !dry_run && query.allow_free != Some(true))
        {
            let reason =
                format!("has only zeros in this direction: {cause}, or pass allow_free=true");
            return Err(Error::invalid("file", reason));
        }
        Ok((check(&shop, FareTable { fares: read.fares, ..table }, &zones)?, read.warnings))
    };
    let (table, warnings) = spawn_blocking(parse).await.map_err(Error::internal)??;
    let FareTable { version, currency, fares, .. } =
        if dry_run { table } else { save(&app, &staff, &id, table, None).await? };
    Ok(ImportedFareTable { version, currency, fares, warnings }.into())
}

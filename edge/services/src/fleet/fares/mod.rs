//! A route's fares by pair of stops, as JSON and as CSV.

mod amount;
pub(crate) mod import;
pub(super) mod routes;
mod sheet;
mod unused;

use std::collections::{BTreeMap, BTreeSet};

use base::error::{Code, Error, Result};
use base::store::{Store, Transaction, row, sql};
use base::{crash, money};
use identity::audit;
use identity::orgs::{self, Member, Org};
use sales::catalog::fare_tables::{self, FareTable, PairFare};
use sales::catalog::pricing::{self, Price};
use serde_json::json;

use super::lines::{self, Line};
use crate::app::App;

/// Enough for every pair of 100 stops.
const MAX_FARES: usize = 5000;

/// The saved table, or an empty one.
async fn read(store: &Store, org: &Org, route: &str) -> Result<FareTable> {
    let stops = lines::get(&store.reader, &org.id, route).await?.stop_names();
    let mut table = FareTable::find(&store.reader, route).await?.unwrap_or_default();
    if table.fares.is_empty() {
        table.currency.clone_from(&org.currency);
    }
    Ok(FareTable { stops, ..table })
}

struct Vehicle {
    zones: Vec<String>,
}
row!(Vehicle: zones);

/// The zones that a new table can name: those of the vehicles and of the saved table.
async fn known_zones(store: &Store, org: &Org, saved: &FareTable) -> Result<Vec<String>> {
    let select = sql!("SELECT DISTINCT zones FROM buses WHERE tenant_id = $1", org.id);
    let vehicles: Vec<Vehicle> = select.all(&store.reader).await?;
    let mut zones = BTreeSet::from_iter(saved.fares.iter().filter_map(|fare| fare.zone.clone()));
    zones.extend(vehicles.into_iter().flat_map(|vehicle| vehicle.zones));
    Ok(zones.into_iter().collect())
}

/// The indexes of the fare's stops, if the route serves them in this order.
fn position(stops: &[(String, String)], fare: &PairFare) -> Option<(usize, usize)> {
    let index = |id: &String| stops.iter().position(|stop| stop.0 == *id);
    index(&fare.from).zip(index(&fare.to)).filter(|(from, to)| from < to)
}

/// Also sorts the fares along the route.
fn check(app: &App, mut table: FareTable, zones: &[String]) -> Result<FareTable> {
    money::decimals(&table.currency)?;
    table.currency.make_ascii_uppercase();
    if table.fares.len() > MAX_FARES {
        return Err(Error::invalid("fares", format!("a table has at most {MAX_FARES} fares")));
    }
    let mut sorted = BTreeMap::new();
    for (index, fare) in table.fares.into_iter().enumerate() {
        let field = format!("fares[{index}]");
        let (from, to) = position(&table.stops, &fare).ok_or_else(|| {
            Error::invalid(&field, "from and to must be ids of the route's stops, in its order")
        })?;
        let ride = format!("{} to {}", table.stops[from].1, table.stops[to].1);
        let invalid = |reason: &str| Error::invalid(&field, format!("{ride}: {reason}"));
        if let Some(zone) = fare.zone.as_ref().filter(|zone| !zones.contains(zone)) {
            return Err(invalid(&format!("no vehicle has the zone {zone:?}")));
        }
        pricing::check_payable(&app.config, &table.currency, &[Price::new(None, fare.amount, 0)])
            .map_err(|error| invalid(error.message.trim_start_matches("prices[0]: ")))?;
        if sorted.insert((from, to, fare.zone.clone()), fare).is_some() {
            return Err(invalid("it is listed twice"));
        }
    }
    Ok(FareTable { fares: sorted.into_values().collect(), ..table })
}

async fn save(
    app: &App,
    staff: &Member,
    route: &str,
    mut table: FareTable,
    if_version: Option<u32>,
) -> Result<FareTable> {
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    let line = lines::get(&mut *tx, &staff.org.id, route).await?;
    fare_tables::check_currency(&mut tx, route, &table).await?;
    table.save(&mut tx, &staff.org.id, route).await?;
    if line.stop_names() != table.stops
        || if_version.is_some_and(|expected| i64::from(expected) != table.version - 1)
    {
        return Err(Code::CONFLICT.error("the route or its fares have changed; load them again"));
    }
    let details = json!({"name": line.name, "version": table.version, "fares": table.fares.len()});
    audit::record(&mut tx, staff.actor(), "route.fares", route, details).await?;
    crash::point("fares_written");
    tx.commit().await?;
    fare_tables::invalidate(app, route).await;
    Ok(table)
}

/// Keeps the fares between the stops that the edited route still has.
pub(super) async fn follow_route(tx: &mut Transaction, org: &str, line: &Line) -> Result<()> {
    let Some(mut table) = FareTable::find(&mut **tx, &line.id).await? else { return Ok(()) };
    table.stops = line.stop_names();
    table.fares.retain(|fare| position(&table.stops, fare).is_some());
    table.save(tx, org, &line.id).await
}

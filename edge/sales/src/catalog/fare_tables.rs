//! Stores a route's fares by pair of stops. `base_fares` decides where they apply.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::error::{Code, Result};
use base::store::{Executor, Transaction, row, sql};
use base::time::Time;
use gateway::inventory::views::Stop;
use identity::orgs::CURRENCY_IN_USE;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::free_fares;
use super::shows::Show;
use crate::app::App;

/// How soon a table saved through another process applies.
const TTL: Duration = Duration::from_secs(2);
const MAX_CACHED_FARES: u64 = 500_000;

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PairFare {
    /// The id of a stop of the route.
    pub from: String,
    /// The id of a later stop.
    pub to: String,
    /// If absent, the fare applies to every zone without a price of its own, here or on the trip.
    pub zone: Option<String>,
    /// In minor units.
    pub amount: u32,
}

#[derive(Default, Serialize, ToSchema)]
pub struct FareTable {
    /// How often the table was saved.
    pub version: i64,
    /// The table applies only to trips in this currency.
    pub currency: String,
    /// The id and name of each stop.
    #[serde(skip)]
    pub stops: Vec<(String, String)>,
    pub fares: Vec<PairFare>,
}
row!(FareTable: version, currency, stops, fares);

impl FareTable {
    pub async fn find(db: impl Executor, route: &str) -> Result<Option<Self>> {
        sql!("SELECT * FROM fare_tables WHERE route_id = $1", route).optional(db).await
    }

    /// Sets the new version. Call [`invalidate`] after the commit.
    pub async fn save(&mut self, tx: &mut Transaction, org: &str, route: &str) -> Result<()> {
        let upsert =
            "INSERT INTO fare_tables (route_id, tenant_id, version, currency, stops, fares)
            VALUES ($1, $2, 1, $3, $4, $5) ON CONFLICT (route_id) DO UPDATE
            SET version = fare_tables.version + 1, currency = $3, stops = $4, fares = $5
            RETURNING version";
        let upsert = sql!(upsert, route, org, self.currency, self.stops, self.fares);
        self.version = upsert.count(&mut **tx).await?;
        Ok(())
    }
}

/// A saved table, prepared for lookups.
pub(super) struct IndexedTable {
    /// With the fares sorted by their stops' ids and their zone.
    table: FareTable,
    zones: BTreeSet<String>,
}

impl IndexedTable {
    fn new(mut table: FareTable) -> Self {
        table.fares.sort_unstable_by(|a, b| key(a).cmp(&key(b)));
        let zones = table.fares.iter().filter_map(|fare| fare.zone.clone()).collect();
        Self { table, zones }
    }

    pub(super) fn has_fares_in(&self, currency: &str) -> bool {
        self.table.currency == currency && !self.table.fares.is_empty()
    }

    pub(super) fn names_zone(&self, zone: &str) -> bool {
        self.zones.contains(zone)
    }

    /// A trip's stop is found by name if it has no id of the route, as before cluster version 4.
    pub(super) fn position(&self, stop: &Stop) -> Option<usize> {
        let stops = &self.table.stops;
        let by_id = stops.iter().position(|(id, _)| stop.id.as_ref() == Some(id));
        by_id.or_else(|| stops.iter().position(|(_, name)| *name == stop.name))
    }

    /// The stops are results of [`Self::position`].
    pub(super) fn fare(&self, (from, to): (usize, usize), zone: Option<&str>) -> Option<u32> {
        let FareTable { stops, fares, .. } = &self.table;
        let wanted = (stops[from].0.as_str(), stops[to].0.as_str(), zone);
        let found = fares.binary_search_by(|fare| key(fare).cmp(&wanted));
        found.ok().map(|index| fares[index].amount)
    }
}

fn key(fare: &PairFare) -> (&str, &str, Option<&str>) {
    (&fare.from, &fare.to, fare.zone.as_deref())
}

/// Refuses if that would change the price of a trip on sale.
pub async fn delete(tx: &mut Transaction, route: &str) -> Result<()> {
    let delete = sql!("DELETE FROM fare_tables WHERE route_id = $1 RETURNING *", route);
    let Some(table) = delete.optional::<FareTable>(&mut **tx).await? else { return Ok(()) };
    let shows = trips_on_sale(tx, route).await?;
    // Even an empty table keeps a trip's price of 0 from applying.
    let depends = |Show { terms, .. }: &Show| {
        let has_zero = !terms.ignores_fare_table && terms.zones.iter().any(free_fares::is_free);
        has_zero || !table.fares.is_empty()
    };
    if shows.iter().any(depends) {
        return Err(Code::CONFLICT.error("trips on sale use this route's fare table"));
    }
    Ok(())
}

/// Refuses to give a table another currency while trips use its fares. They would ignore it from
/// then on, and so change their prices.
pub async fn check_currency(tx: &mut Transaction, route: &str, new: &FareTable) -> Result<()> {
    let Some(old) = FareTable::find(&mut **tx, route).await? else { return Ok(()) };
    if old.currency == new.currency || old.fares.is_empty() {
        return Ok(());
    }
    let uses_table =
        |show: &&Show| show.terms.currency == old.currency && !show.terms.ignores_fare_table;
    let users = trips_on_sale(tx, route).await?.iter().filter(uses_table).count();
    if users == 0 {
        return Ok(());
    }
    let message = format!(
        "trips on sale still use these fares in {} ({users}); first let them run, or cancel them",
        old.currency
    );
    Err(CURRENCY_IN_USE.error(message).detail("trips", users).detail("field", "currency"))
}

async fn trips_on_sale(tx: &mut Transaction, route: &str) -> Result<Vec<Show>> {
    let select = "SELECT * FROM shows
        WHERE route_id = $1 AND listed_until > $2 AND trip_state IN ('open', 'unpriced')";
    sql!(select, route, Time::now()).all(&mut **tx).await
}

/// By route.
pub(super) fn cache() -> Cache<Option<Arc<IndexedTable>>> {
    let weight = |found: &Option<Arc<IndexedTable>>| {
        found.as_ref().map_or(0, |it| it.table.fares.len() + it.table.stops.len()) as u32 + 1
    };
    Cache::weighted(MAX_CACHED_FARES, Some(TTL), weight)
}

pub async fn invalidate(app: &App, route: &str) {
    app.shows.fare_tables.invalidate(route).await;
    app.shows.invalidate();
}

/// Whether a table takes precedence over the show's prices.
pub(super) async fn applies(app: &App, show: &Show) -> Result<bool> {
    Ok(of_show(app, show).await?.is_some_and(|table| table.has_fares_in(&show.terms.currency)))
}

/// Whether the table that applies to the show has a fare for this zone alone.
pub(super) async fn names_zone(app: &App, show: &Show, zone: &str) -> Result<bool> {
    let table = of_show(app, show).await?;
    Ok(table.is_some_and(|it| it.has_fares_in(&show.terms.currency) && it.names_zone(zone)))
}

/// The table of the show's route, unless the show has left it.
pub(super) async fn of_show(app: &App, show: &Show) -> Result<Option<Arc<IndexedTable>>> {
    match &show.route_id {
        Some(route) if !show.terms.ignores_fare_table => cached(app, route).await,
        _ => Ok(None),
    }
}

#[base::boxed]
async fn cached(app: &App, route: &str) -> Result<Option<Arc<IndexedTable>>> {
    let load = async {
        let found = Box::pin(FareTable::find(&app.store.reader, route)).await?;
        Result::<_>::Ok(found.map(|table| Arc::new(IndexedTable::new(table))))
    };
    app.shows.fare_tables.get_or_load(route, load).await
}

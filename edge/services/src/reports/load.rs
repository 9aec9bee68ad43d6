//! The load factor reports: sold places over capacity, per leg and by the period of its departure.

use std::collections::HashMap;

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Statement, Store, Transaction, row, sql};
use base::time::Time;
use sales::catalog::shows::Show;
use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;

use super::periods::{Period, Scope};
use super::{among, ratio};

/// Bounds the memory and time of one request.
const MAX_TRIPS: i64 = 50_000;
const TRIPS_PER_READ: usize = 500;

/// The ids of the shows that run and of the rows of `report_past_trips`, each with its filter.
macro_rules! trips {
    ($shows:expr, $past:expr) => {
        concat!(
            "(SELECT id, tenant_id, starts_at FROM shows WHERE ",
            $shows,
            " AND status = 'published' AND trip_state <> 'cancelled'
                AND NOT EXISTS (SELECT 1 FROM report_trips
                    WHERE report_trips.trip_id = shows.trip_id AND state = 'withdrawn')
                AND NOT EXISTS (SELECT 1 FROM report_past_trips past
                    WHERE past.show_id = shows.id AND past.starts_at = shows.starts_at)
            UNION ALL SELECT id, tenant_id, starts_at FROM report_past_trips WHERE ",
            $past,
            ") AS trips WHERE tenant_id = $1"
        )
    };
}

/// The organisation's longest trip bounds the index scan, so that later trips are not read.
const IN_RANGE: &str = trips!(
    "starts_at < $3 AND listed_until >= $2 AND listed_until < $3
        + (SELECT MAX(listed_until - starts_at) FROM shows WHERE tenant_id = $1)",
    "starts_at < $3 AND listed_until >= $2 AND listed_until < $3
        + (SELECT MAX(listed_until - starts_at) FROM report_past_trips WHERE tenant_id = $1)"
);
const OF_SHOW: &str = trips!("id = $2", "show_id = $2");
const ORDER: &str = "starts_at IS NULL, starts_at, id";

/// A seat counts once on each leg.
#[derive(Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub(super) struct Load {
    pub(super) sold: i64,
    pub(super) capacity: i64,
    /// Sold over capacity. Null without capacity.
    pub(super) load_factor: Option<f64>,
}

impl Load {
    fn new(sold: i64, capacity: i64) -> Self {
        Self { sold, capacity, load_factor: ratio(sold, capacity) }
    }

    fn plus(self, other: Self) -> Self {
        Self::new(self.sold + other.sold, self.capacity + other.capacity)
    }
}

#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct TripLoad {
    show_id: String,
    pub(super) trip_id: String,
    pub(super) title: String,
    total: Load,
    pub(super) legs: Vec<LegLoad>,
}
stored_as!(TripLoad, String, to_json, from_json);

#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct LegLoad {
    pub(super) origin: String,
    pub(super) destination: String,
    pub(super) departs_at: Option<Time>,
    #[serde(flatten)]
    pub(super) load: Load,
}

#[derive(Serialize, ToSchema)]
pub(super) struct LoadReport {
    time_zone: String,
    total: Load,
    /// Every period of the range, in order.
    pub(super) periods: Vec<PeriodLoad>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct PeriodLoad {
    #[serde(flatten)]
    pub(super) period: Period,
    #[serde(flatten)]
    pub(super) load: Load,
}

pub(super) async fn by_period(store: &Store, scope: &Scope) -> Result<LoadReport> {
    let mut loads = vec![Load::default(); scope.periods.len()];
    each_trip(store, scope, |trip| {
        for leg in trip.legs {
            if let Some(index) = leg.departs_at.and_then(|at| scope.index_of(at)) {
                loads[index] = loads[index].plus(leg.load);
            }
        }
    })
    .await?;
    let total = loads.iter().copied().fold(Load::default(), Load::plus);
    let periods = scope.periods.iter().cloned().zip(loads);
    let periods = periods.map(|(period, load)| PeriodLoad { period, load }).collect();
    Ok(LoadReport { time_zone: scope.time_zone_name(), total, periods })
}

pub(super) async fn by_trip(
    store: &Store,
    scope: &Scope,
    paging: Paging,
) -> Result<Page<TripLoad>> {
    let page: Page<(String,)> =
        paging.select(store, source(scope), ORDER, |it| bind(it, scope)).await?;
    Ok(page.with(loads(store, &page.data).await?))
}

/// Visits the trips in order of departure.
pub(super) async fn each_trip(
    store: &Store,
    scope: &Scope,
    mut visit: impl FnMut(TripLoad),
) -> Result<()> {
    let select =
        format!("SELECT id FROM {} ORDER BY {ORDER} LIMIT {}", source(scope), MAX_TRIPS + 1);
    let ids: Vec<(String,)> = bind(sql!(AssertSqlSafe(select)), scope).all(&store.reader).await?;
    if ids.len() as i64 > MAX_TRIPS {
        let reason = format!("the range has more than {MAX_TRIPS} trips; choose a shorter one");
        return Err(Error::invalid("to", reason));
    }
    for chunk in ids.chunks(TRIPS_PER_READ) {
        loads(store, chunk).await?.into_iter().for_each(&mut visit);
    }
    Ok(())
}

fn source(scope: &Scope) -> &'static str {
    if scope.show_id.is_some() { OF_SHOW } else { IN_RANGE }
}

fn bind(statement: Statement, scope: &Scope) -> Statement {
    match &scope.show_id {
        Some(show) => statement.bind(&scope.tenant).bind(show),
        None => statement.bind(&scope.tenant).bind(&scope.start).bind(&scope.end),
    }
}

struct PastTrip {
    id: String,
    figures: TripLoad,
}
row!(PastTrip: id, figures);

struct Sold {
    trip_id: String,
    from_stop: u16,
    to_stop: u16,
    places: i64,
}
row!(Sold: trip_id, from_stop, to_stop, places);

fn select_sold(trips: &[&str]) -> Statement {
    let select = "SELECT trip_id, from_stop, to_stop, CAST(SUM(places) AS BIGINT) AS places
        FROM report_bookings WHERE trip_id";
    among(select, trips, "GROUP BY trip_id, from_stop, to_stop")
}

/// The figures of shows and past trips, in the order of their ids.
async fn loads(store: &Store, ids: &[(String,)]) -> Result<Vec<TripLoad>> {
    let db = &store.reader;
    let ids = Vec::from_iter(ids.iter().map(|(id,)| id.as_str()));
    let shows: Vec<Show> = among("SELECT * FROM shows WHERE id", &ids, "").all(db).await?;
    let past: Vec<PastTrip> =
        among("SELECT * FROM report_past_trips WHERE id", &ids, "").all(db).await?;
    let trips = Vec::from_iter(shows.iter().map(|show| show.trip_id.as_str()));
    let mut sold = HashMap::<String, Vec<Sold>>::new();
    for row in select_sold(&trips).all::<Sold>(db).await? {
        sold.entry(row.trip_id.clone()).or_default().push(row);
    }
    let mut loads: HashMap<_, _> = past.into_iter().map(|trip| (trip.id, trip.figures)).collect();
    for show in &shows {
        let sold = sold.remove(show.trip_id.as_str()).unwrap_or_default();
        loads.insert(show.id.clone(), trip_load(show, &sold, show.terms.leg_count()));
    }
    Ok(ids.into_iter().filter_map(|id| loads.remove(id)).collect())
}

pub(super) async fn of_first_legs(
    tx: &mut Transaction,
    show: &Show,
    legs: u16,
) -> Result<TripLoad> {
    let sold: Vec<Sold> = select_sold(&[show.trip_id.as_str()]).all(&mut **tx).await?;
    Ok(trip_load(show, &sold, legs))
}

fn trip_load(show: &Show, sold: &[Sold], legs: u16) -> TripLoad {
    let terms = &show.terms;
    let legs = Vec::from_iter((0..legs).zip(terms.stops.windows(2)).map(|(leg, stops)| {
        let on_board = sold.iter().filter(|it| (it.from_stop..it.to_stop).contains(&leg));
        LegLoad {
            origin: stops[0].name.clone(),
            destination: stops[1].name.clone(),
            departs_at: terms.boarding_ends(leg),
            load: Load::new(on_board.map(|it| it.places).sum(), terms.capacity.into()),
        }
    }));
    TripLoad {
        show_id: show.id.clone(),
        trip_id: show.trip_id.to_string(),
        title: show.title.clone(),
        total: legs.iter().map(|leg| leg.load).fold(Load::default(), Load::plus),
        legs,
    }
}

//! The load factor reports: sold places over capacity, per leg and by the period of its departure.

use std::collections::HashMap;

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::{Statement, Store, row, sql};
use base::time::Time;
use sales::catalog::shows::Show;
use serde::Serialize;
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;

use super::periods::{Period, Scope};
use super::{among, ratio};

/// Bounds the memory and time of one request.
const MAX_TRIPS: i64 = 50_000;
const TRIPS_PER_READ: usize = 500;

/// The trips that run with a departure in the range, or the one that is asked for.
const TRIPS: &str = "shows WHERE tenant_id = $1
    AND status = 'published' AND trip_state <> 'cancelled'
    AND (id = $4 OR $4 IS NULL AND listed_until >= $2 AND starts_at < $3)
    AND NOT EXISTS (SELECT 1 FROM report_trips
        WHERE report_trips.trip_id = shows.trip_id AND state = 'withdrawn')";
const ORDER: &str = "starts_at NULLS LAST, id";

/// A seat counts once on each leg.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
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

#[derive(Serialize, ToSchema)]
pub(super) struct TripLoad {
    show_id: String,
    pub(super) trip_id: String,
    pub(super) title: String,
    total: Load,
    pub(super) legs: Vec<LegLoad>,
}

#[derive(Serialize, ToSchema)]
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
    let page: Page<Show> = paging.select(store, TRIPS, ORDER, |it| bind(it, scope)).await?;
    Ok(page.with(loads(store, &page.data).await?))
}

/// Visits the trips in order of departure.
pub(super) async fn each_trip(
    store: &Store,
    scope: &Scope,
    mut visit: impl FnMut(TripLoad),
) -> Result<()> {
    let select = format!("SELECT id FROM {TRIPS} ORDER BY {ORDER} LIMIT {}", MAX_TRIPS + 1);
    let ids: Vec<(String,)> = bind(sql!(AssertSqlSafe(select)), scope).all(&store.reader).await?;
    if ids.len() as i64 > MAX_TRIPS {
        let reason = format!("the range has more than {MAX_TRIPS} trips; choose a shorter one");
        return Err(Error::invalid("to", reason));
    }
    for chunk in ids.chunks(TRIPS_PER_READ) {
        let ids = Vec::from_iter(chunk.iter().map(|(id,)| id.as_str()));
        let select = among("SELECT * FROM shows WHERE id", &ids, &format!("ORDER BY {ORDER}"));
        let shows: Vec<Show> = select.all(&store.reader).await?;
        loads(store, &shows).await?.into_iter().for_each(&mut visit);
    }
    Ok(())
}

fn bind(statement: Statement, scope: &Scope) -> Statement {
    statement.bind(&scope.tenant).bind(&scope.start).bind(&scope.end).bind(&scope.show_id)
}

struct Sold {
    trip_id: String,
    from_stop: u16,
    to_stop: u16,
    places: i64,
}
row!(Sold: trip_id, from_stop, to_stop, places);

async fn loads(store: &Store, shows: &[Show]) -> Result<Vec<TripLoad>> {
    if shows.is_empty() {
        return Ok(Vec::new());
    }
    let select = "SELECT trip_id, from_stop, to_stop, CAST(SUM(places) AS BIGINT) AS places
        FROM report_bookings WHERE trip_id";
    let trips = Vec::from_iter(shows.iter().map(|show| show.trip_id.as_str()));
    let select = among(select, &trips, "GROUP BY trip_id, from_stop, to_stop");
    let mut sold = HashMap::<String, Vec<Sold>>::new();
    for row in select.all::<Sold>(&store.reader).await? {
        sold.entry(row.trip_id.clone()).or_default().push(row);
    }
    let of = |show: &Show| sold.get(show.trip_id.as_str()).map_or(&[][..], Vec::as_slice);
    Ok(shows.iter().map(|show| trip_load(show, of(show))).collect())
}

fn trip_load(show: &Show, sold: &[Sold]) -> TripLoad {
    let terms = &show.terms;
    let legs = Vec::from_iter((0..).zip(terms.stops.windows(2)).map(|(leg, stops): (u16, _)| {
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

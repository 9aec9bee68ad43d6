//! The search routes.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Page, Paging, Query};
use base::time::Time;
use base::validate;
use sales::catalog::local::{Day, TimeOfDay};
use serde::Deserialize;
use tokio::task::spawn_blocking;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::connections::{self, MAX_TRANSFER_MINUTES};
use super::offers::{self, Availability, Itinerary, Part};
use super::party::Party;
use super::rejected::Rejected;
use super::stations::{Station, Suggester};
use super::timetable::{Ride, Timetable, Wanted};
use crate::app::{App, Routes};

/// Filters on seats and prices read every match from the cluster.
const MAX_COMPARED: usize = 500;
/// The same with the connections that take the place of rejected matches.
const MAX_READ: usize = 2000;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(search_trips)).routes(routes!(suggest_stations))
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum SearchOrder {
    #[default]
    Departure,
    Arrival,
    Duration,
    Price,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct SearchQuery {
    /// The name of a station.
    #[param(min_length = 1, max_length = 128)]
    from: String,
    #[param(min_length = 1, max_length = 128)]
    to: String,
    /// The day of departure at `from`. The default is today.
    #[param(inline)]
    date: Option<Day>,
    /// The earliest and latest local time of departure.
    #[param(inline)]
    departs_after: Option<TimeOfDay>,
    #[param(inline)]
    departs_before: Option<TimeOfDay>,
    /// The number of adults.
    #[param(minimum = 1, maximum = 100, default = 1)]
    passengers: Option<u32>,
    /// Instead of `passengers`: the type of each one, which is `adult`, `child`, `student` or
    /// `senior`.
    #[param(example = "adult,child")]
    party: Option<String>,
    #[param(minimum = 0, maximum = 1, default = 0)]
    max_changes: Option<u32>,
    #[param(minimum = 0, maximum = 360, default = 10)]
    min_transfer_minutes: Option<u32>,
    /// The longest travel time.
    max_minutes: Option<u32>,
    /// The highest price for one adult, in minor units.
    max_price: Option<u32>,
    /// Leaves out what cannot be booked for all passengers now.
    available: Option<bool>,
    /// The name of a zone, such as a class.
    zone: Option<String>,
    /// The id of an organisation.
    operator: Option<String>,
    #[param(inline)]
    sort: Option<SearchOrder>,
}

/// Search trips between two stations
#[utoipa::path(get, path = "/api/v1/search", params(SearchQuery, Paging),
    responses((status = 200, body = Page<Itinerary>)))]
async fn search_trips(
    State(app): State<App>,
    Query(query): Query<SearchQuery>,
    Query(paging): Query<Paging>,
) -> Result<Page<Itinerary>> {
    query.validate()?;
    let party = Party::new(query.passengers, query.party.as_deref(), query.zone.as_deref())?;
    let by_price = query.sort == Some(SearchOrder::Price);
    let is_filtered =
        query.available == Some(true) || query.max_price.is_some() || query.zone.is_some();
    if !is_filtered && !by_price {
        let page = paging.slice(query.find(&app, &Rejected::default()).await?)?;
        return Ok(page.with(offers::complete(&app, &page.data, &party).await?));
    }
    let mut all = query.find_accepted(&app, &party).await?;
    if by_price {
        all.sort_by_key(|one| one.party_price);
    }
    paging.slice(all)
}

impl SearchQuery {
    /// The best journeys that are not `rejected`, in order.
    async fn find(&self, app: &App, rejected: &Rejected) -> Result<Vec<Vec<Ride>>> {
        let suggester = app.search.loaded().await?;
        let found = self.journeys(&app.search.timetable.read(), rejected);
        let mut journeys = match found {
            Ok(journeys) => journeys,
            Err((field, name)) => return Err(unknown_station(suggester, field, name).await?),
        };
        self.arrange(&mut journeys);
        Ok(journeys)
    }

    /// The best journeys that pass the filters. A journey hides the slower connections around it,
    /// so the search is repeated without each one that the filters reject.
    async fn find_accepted(&self, app: &App, party: &Party<'_>) -> Result<Vec<Itinerary>> {
        let mut rejected = Rejected::default();
        let mut accepted = HashMap::new();
        let mut read_journeys = 0;
        let mut read_trips = 0;
        loop {
            let journeys = self.find(app, &rejected).await?;
            let mut unread = journeys.clone();
            unread.retain(|rides| !accepted.contains_key(rides));
            if unread.is_empty() {
                return Ok(journeys.iter().filter_map(|rides| accepted.remove(rides)).collect());
            }
            read_journeys += unread.len();
            read_trips += unread.iter().map(Vec::len).sum::<usize>();
            if journeys.len() > MAX_COMPARED || read_journeys > MAX_READ {
                let reason =
                    format!("more than {MAX_COMPARED} trips to compare; choose a time of day");
                return Err(Error::invalid("departs_after", reason));
            }
            let read = offers::parts(app, &unread, party, read_trips).await?;
            for (rides, parts) in unread.into_iter().zip(read) {
                for (ride, part) in rides.iter().zip(&parts) {
                    if !part.as_ref().is_some_and(|part| self.accepts(part)) {
                        rejected.rides.insert(ride.clone());
                    }
                    if part.is_none() && !party.accepts(&*app.shows.get(&ride.show_id).await?) {
                        rejected.shows.insert(ride.show_id.clone());
                    }
                }
                let are_rides_accepted = !rides.iter().any(|ride| rejected.has_ride(ride));
                match Itinerary::new(parts) {
                    Some(itinerary) if are_rides_accepted && self.affords(itinerary.price) => {
                        accepted.insert(rides, itinerary);
                    }
                    _ => {
                        rejected.journeys.insert(rides);
                    }
                }
            }
        }
    }

    fn accepts(&self, part: &Part) -> bool {
        let is_available = part.availability == Availability::Available;
        (is_available || self.available != Some(true)) && self.affords(part.price)
    }

    fn affords(&self, price: i64) -> bool {
        self.max_price.is_none_or(|max| price <= max.into())
    }

    fn validate(&self) -> Result<()> {
        validate::line("from", &self.from, 1..=128)?;
        validate::line("to", &self.to, 1..=128)?;
        validate::number("max_changes", self.max_changes.unwrap_or(0), 0..=1)?;
        let transfer = self.min_transfer_minutes.unwrap_or(0);
        validate::number("min_transfer_minutes", transfer, 0..=MAX_TRANSFER_MINUTES).map(drop)
    }

    /// Fails with the field and the name of an unknown station.
    fn journeys(
        &self,
        timetable: &Timetable,
        rejected: &Rejected,
    ) -> Result<Vec<Vec<Ride>>, (&'static str, String)> {
        let find = |field, name: &String| {
            timetable.find_station(name).ok_or_else(|| (field, name.clone()))
        };
        let from = find("from", &self.from)?;
        let to = find("to", &self.to)?;
        let now = Time::now();
        let today = timetable.stations[from].time_zone.to_datetime(now.timestamp()).date();
        let wanted = Wanted {
            from,
            to,
            date: self.date.map_or(today, |date| date.0),
            earliest: self.departs_after.map_or(jiff::civil::Time::MIN, |time| time.0),
            latest: self.departs_before.map_or(jiff::civil::Time::MAX, |time| time.0),
            now,
            operator: self.operator.as_deref(),
        };
        let mut direct = timetable.direct(&wanted);
        direct.retain(|ride| !rejected.has_ride(ride));
        let mut journeys = Vec::new();
        if self.max_changes == Some(1) && from != to {
            let transfer = self.min_transfer_minutes.unwrap_or(10);
            let found = connections::find(timetable, &wanted, transfer, &direct, rejected);
            journeys.extend(found.into_iter().map(Vec::from));
        }
        journeys.extend(direct.into_iter().map(|ride| vec![ride]));
        Ok(journeys)
    }

    /// Applies the limit on travel time, and sorts.
    fn arrange(&self, journeys: &mut Vec<Vec<Ride>>) {
        let times = |rides: &[Ride]| (rides[0].departure.0, rides[rides.len() - 1].arrival.0);
        let max_ms = self.max_minutes.map_or(i64::MAX, |minutes| i64::from(minutes) * 60_000);
        journeys.retain(|rides| times(rides).1 - times(rides).0 <= max_ms);
        journeys.sort_by_cached_key(|rides| {
            let (departure, arrival) = times(rides);
            let first = match self.sort.unwrap_or_default() {
                SearchOrder::Departure | SearchOrder::Price => departure,
                SearchOrder::Arrival => arrival,
                SearchOrder::Duration => arrival - departure,
            };
            (first, departure, arrival, rides[0].show_id.clone())
        });
    }
}

async fn unknown_station(suggester: Arc<Suggester>, field: &str, name: String) -> Result<Error> {
    let error = Code::NOT_FOUND.error(format!("no upcoming trip stops at {name:?}"));
    let similar = suggest(suggester, name, 5).await?;
    let names = Vec::from_iter(similar.into_iter().map(|station| station.name));
    Ok(error.detail("field", field).detail("suggestions", names))
}

async fn suggest(suggester: Arc<Suggester>, text: String, limit: u32) -> Result<Vec<Station>> {
    let found = spawn_blocking(move || suggester.suggest(&text, limit as usize)).await;
    found.map_err(Error::internal)
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct StationQuery {
    /// What has been typed so far. Without it, the busiest stations.
    #[param(max_length = 128)]
    q: Option<String>,
    #[param(minimum = 1, maximum = 50, default = 8)]
    limit: Option<u32>,
}

/// Suggest stations
#[utoipa::path(get, path = "/api/v1/search/stations", params(StationQuery),
    responses((status = 200, body = Data<Vec<Station>>)))]
async fn suggest_stations(
    State(app): State<App>,
    Query(query): Query<StationQuery>,
) -> Result<Data<Vec<Station>>> {
    let text = validate::line("q", query.q.as_deref().unwrap_or(""), 0..=128)?;
    let limit = validate::number("limit", query.limit.unwrap_or(8), 1..=50)?;
    Ok(suggest(app.search.loaded().await?, text, limit).await?.into())
}

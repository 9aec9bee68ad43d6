//! Shows: trips that are on sale in the shop.

use client_sdk::TripView;
use client_sdk::ids::{Legs, TripId};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::events::{self, Status};
use super::pricing::{self, Price, PricedZone};
use crate::app::App;
use crate::error::{Error, Result};
use crate::http::{Page, Paging};
use crate::inventory::views::Stop;
use crate::store::columns::{from_json, stored_as, to_json};
use crate::store::{Statement, Store, row, sql};
use crate::time::Time;
use crate::{ids, money, validate};

pub(crate) struct Show {
    pub(crate) id: String,
    pub(crate) trip_id: TripId,
    pub(crate) event_id: Option<String>,
    pub(crate) title: String,
    pub(crate) venue: String,
    pub(crate) status: Status,
    pub(crate) terms: Terms,
}
row!(Show: id, trip_id, event_id, title, venue, status, terms);

/// What is fixed when a trip is published.
#[derive(Serialize, Deserialize)]
pub(crate) struct Terms {
    /// At least two.
    pub(crate) stops: Vec<Stop>,
    pub(crate) currency: String,
    pub(crate) zones: Vec<PricedZone>,
    pub(crate) waiting_room: bool,
    pub(crate) min_hold_ttl_ms: u64,
    pub(crate) max_hold_ttl_ms: u64,
    pub(crate) max_payment_window_ms: u64,
}
stored_as!(Terms, String, to_json, from_json);

impl Terms {
    pub(crate) fn leg_count(&self) -> u16 {
        self.stops.len() as u16 - 1
    }

    /// The requested legs, or the whole trip.
    pub(crate) fn legs(&self, requested: Option<Legs>) -> Result<Legs> {
        let legs = requested.map_or(Legs::new(0, self.leg_count()), Ok)?;
        validate::number("to_stop", legs.to().into(), 1..=self.leg_count().into())?;
        Ok(legs)
    }

    /// When sales from this stop end. A stop without times uses the next stop that has one.
    pub(crate) fn boarding_ends(&self, stop: u16) -> Option<Time> {
        self.stops.iter().skip(stop.into()).find_map(|stop| stop.departure.or(stop.arrival))
    }
}

impl Show {
    pub(crate) fn has_departed(&self, stop: u16) -> bool {
        self.terms.boarding_ends(stop).is_some_and(Time::has_passed)
    }

    pub(crate) fn sells_from(&self, stop: u16) -> bool {
        self.status == Status::Published && !self.has_departed(stop)
    }
}

#[derive(Clone, Serialize, ToSchema)]
#[schema(as = Show)]
pub(super) struct ShowView {
    id: String,
    trip_id: String,
    event_id: Option<String>,
    title: String,
    venue: String,
    stops: Vec<Stop>,
    starts_at: Option<Time>,
    ends_at: Option<Time>,
    currency: String,
    /// The cheapest ticket for the whole trip.
    min_price: i64,
    waiting_room: bool,
}

impl From<&Show> for ShowView {
    fn from(show: &Show) -> Self {
        let terms = &show.terms;
        let prices = terms.zones.iter().map(|zone| zone.price(terms.leg_count()));
        Self {
            id: show.id.clone(),
            trip_id: show.trip_id.to_string(),
            event_id: show.event_id.clone(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            stops: terms.stops.clone(),
            starts_at: terms.stops.first().and_then(|stop| stop.departure),
            ends_at: terms.stops.last().and_then(|stop| stop.arrival),
            currency: terms.currency.clone(),
            min_price: prices.min().unwrap_or(0),
            waiting_room: terms.waiting_room,
        }
    }
}

/// The conditions on which a trip is sold.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Offer {
    currency: String,
    pub(super) prices: Vec<Price>,
    waiting_room: bool,
}

impl Offer {
    /// An offer in an ISO 4217 currency, optionally behind a waiting room.
    ///
    /// # Errors
    /// If the currency is unknown.
    pub fn new(currency: &str, prices: Vec<Price>, waiting_room: bool) -> Result<Self> {
        money::decimals(currency)?;
        Ok(Self { currency: currency.to_ascii_uppercase(), prices, waiting_room })
    }
}

/// A trip has at most one show, so its id is derived and either id finds it.
pub(crate) fn id_of(trip: &str) -> String {
    ids::derive(&["show", trip]).to_string()
}

pub(crate) async fn get(store: &Store, id: &str) -> Result<Show> {
    let show = sql!("SELECT * FROM shows WHERE id = $1", id).optional(&store.reader).await?;
    show.ok_or_else(|| Error::not_found("show"))
}

/// Returns `None` if the trip is on sale already.
pub(crate) async fn publish(
    app: &App,
    trip: &TripId,
    offer: &Offer,
    event: Option<&str>,
) -> Result<Option<Show>> {
    let id = id_of(trip.as_str());
    if sql!("SELECT COUNT(*) FROM shows WHERE id = $1", id).count(&app.store.reader).await? > 0 {
        return Ok(None);
    }
    let read = app.cluster.call(trip, |client| client.trip(trip, TripView::default())).await?;
    let zones = read.zones.iter().map(|zone| (zone.zone.as_str(), zone.general_admission));
    let rules = read.rules.unwrap_or_default();
    let terms = Terms {
        stops: read.stops.iter().map(Stop::from).collect(),
        currency: offer.currency.clone(),
        zones: pricing::assign(&offer.prices, &Vec::from_iter(zones))?,
        waiting_room: offer.waiting_room,
        min_hold_ttl_ms: rules.min_hold_ttl_ms,
        max_hold_ttl_ms: rules.max_hold_ttl_ms,
        max_payment_window_ms: rules.max_payment_window_ms,
    };
    let title = if read.title.is_empty() { trip.as_str() } else { &read.title };
    let title = title.replace(char::is_control, " ");
    let search = search_text(terms.stops.iter().map(|stop| &stop.name).chain([&title]));
    let (start, until) = (terms.boarding_ends(0), terms.boarding_ends(terms.leg_count() - 1));
    let insert = "INSERT INTO shows
        (id, trip_id, event_id, title, venue, status, search_text, starts_at, listed_until, terms)
        VALUES ($1, $2, $3, $4, '', 'published', $5, $6, $7, $8) ON CONFLICT DO NOTHING";
    let mut tx = app.store.begin().await?;
    if sql!(insert, id, trip, event, title, search, start, until, terms).execute(&mut *tx).await?
        == 0
    {
        return Ok(None);
    }
    if let Some(event) = event {
        events::lock(&mut tx, event).await?.copy_to_shows(&mut tx).await?;
    }
    tx.commit().await?;
    app.shows.invalidate();
    get(&app.store, &id).await.map(Some)
}

/// Lowercased here, because SQLite folds only ASCII.
pub(super) fn search_text<'a>(parts: impl IntoIterator<Item = &'a String>) -> String {
    let parts = Vec::from_iter(parts.into_iter().map(|part| part.to_lowercase()));
    parts.join(" ").replace(char::is_control, " ")
}

#[derive(Clone, PartialEq, Eq, Hash, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ShowFilter {
    /// Words that must occur in the title, venue or stops. The first six are used.
    #[param(max_length = 200)]
    q: Option<String>,
    #[param(inline)]
    starts_after: Option<Time>,
    #[param(inline)]
    starts_before: Option<Time>,
    trip_id: Option<String>,
}

pub(super) async fn upcoming(
    store: &Store,
    filter: &ShowFilter,
    paging: Paging,
) -> Result<Page<ShowView>> {
    let source = "shows WHERE status = 'published' AND (listed_until IS NULL OR listed_until > $1)
        AND ($2 IS NULL OR starts_at >= $2) AND ($3 IS NULL OR starts_at < $3)
        AND ($4 IS NULL OR trip_id = $4)
        AND search_text LIKE $5 ESCAPE '!' AND search_text LIKE $6 ESCAPE '!'
        AND search_text LIKE $7 ESCAPE '!' AND search_text LIKE $8 ESCAPE '!'
        AND search_text LIKE $9 ESCAPE '!' AND search_text LIKE $10 ESCAPE '!'";
    let words = validate::line("q", filter.q.as_deref().unwrap_or(""), 0..=200)?.to_lowercase();
    let words = words.replace('!', "!!").replace('%', "!%").replace('_', "!_");
    let bind = |statement: Statement| {
        let statement = statement.bind(&Time::now()).bind(&filter.starts_after);
        let statement = statement.bind(&filter.starts_before).bind(&filter.trip_id);
        let words = words.split_whitespace().chain(std::iter::repeat("")).take(6);
        words.fold(statement, |statement, word| statement.bind(&format!("%{word}%")))
    };
    page(store, source, paging, bind).await
}

pub(super) async fn of_event(store: &Store, event: &str, paging: Paging) -> Result<Page<ShowView>> {
    page(store, "shows WHERE event_id = $1", paging, |statement| statement.bind(&event)).await
}

async fn page(
    store: &Store,
    source: &'static str,
    paging: Paging,
    bind: impl Fn(Statement) -> Statement,
) -> Result<Page<ShowView>> {
    let page: Page<Show> = paging.select(store, source, "starts_at NULLS LAST, id", bind).await?;
    Ok(page.with(page.data.iter().map(ShowView::from).collect()))
}

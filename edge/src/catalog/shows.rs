//! Shows: trips that are on sale in the shop.

use std::sync::Arc;

use client_sdk::ids::{Legs, TripId};
use client_sdk::pb;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::events::Status;
use super::pricing::{Price, PricedZone};
use super::time_zones::{self, TimeZones};
use crate::app::App;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::http::{Page, Paging};
use crate::inventory::views::Stop;
use crate::store::columns::{from_json, stored_as, to_json};
use crate::store::{Statement, Store, row, sql, text_enum};
use crate::time::Time;
use crate::{ids, money, validate};

pub(crate) struct Show {
    pub(crate) id: String,
    /// The id of the trip's organisation, or `orgs::PLATFORM`.
    pub(crate) tenant_id: String,
    pub(crate) trip_id: TripId,
    pub(crate) event_id: Option<String>,
    pub(crate) title: String,
    pub(crate) venue: String,
    pub(crate) status: Status,
    pub(crate) terms: Terms,
    pub(crate) trip_state: TripState,
    /// Changes whenever the terms or the layout may have changed.
    pub(super) revision: i64,
    pub(super) sequence: i64,
    pub(crate) bus_id: Option<String>,
    pub(crate) schedule_id: Option<String>,
    /// `None` if the trip has no schedule, or was edited by itself.
    pub(crate) schedule_revision: Option<i64>,
    pub(crate) cancel_reason: Option<String>,
}
row!(Show: id, tenant_id, trip_id, event_id, title, venue, status, terms, trip_state, revision,
    sequence, bus_id, schedule_id, schedule_revision, cancel_reason);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TripState {
    Open,
    /// A zone has no price.
    Unpriced,
    Cancelled,
    /// Deleted or archived. A new trip with the same id must be published again.
    Removed,
}
text_enum!(TripState);

/// A trip's definition together with its offer.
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
    /// As published, for the zones of a later layout. Absent in older rows, as is `incarnation`.
    prices: Option<Vec<Price>>,
    incarnation: Option<u64>,
    /// The places of all zones.
    #[serde(default)]
    pub(crate) capacity: u32,
    #[serde(default)]
    time_zones: TimeZones,
    /// See [`layout_hash`].
    layout: Option<u64>,
}
stored_as!(Terms, String, to_json, from_json);

impl Terms {
    /// Leaves out zones without a price. The trip must have been read with its seats.
    pub(super) fn new(trip: &pb::GetTripResponse, offer: &Offer) -> Self {
        let priced = |zone: &pb::ZoneTotals| {
            PricedZone::new(&offer.prices, &zone.zone, zone.general_admission)
        };
        let rules = trip.rules.unwrap_or_default();
        let stops = Vec::from_iter(trip.stops.iter().map(|stop| Stop::from(&as_expected(stop))));
        Self {
            time_zones: offer.time_zones.of_stops(&stops),
            stops,
            capacity: trip.totals.unwrap_or_default().capacity,
            currency: offer.currency.clone(),
            zones: trip.zones.iter().filter_map(priced).collect(),
            waiting_room: offer.waiting_room,
            min_hold_ttl_ms: rules.min_hold_ttl_ms,
            max_hold_ttl_ms: rules.max_hold_ttl_ms,
            max_payment_window_ms: rules.max_payment_window_ms,
            prices: Some(offer.prices.clone()),
            incarnation: Some(trip.incarnation),
            layout: Some(layout_hash(trip)),
        }
    }

    pub(crate) fn offer(&self) -> Offer {
        let by_zone = || self.zones.iter().map(PricedZone::to_price).collect();
        Offer {
            currency: self.currency.clone(),
            prices: self.prices.clone().unwrap_or_else(by_zone),
            waiting_room: self.waiting_room,
            close_at_departure: false,
            time_zones: Arc::new(self.time_zones.clone()),
        }
    }

    /// False if the trip was deleted and its id opened again.
    pub(super) fn describe(&self, trip: &pb::GetTripResponse) -> bool {
        self.incarnation.is_none_or(|known| known == trip.incarnation)
    }

    /// Whether stop indexes mean the same under the `newer` terms.
    pub(crate) fn has_route_of(&self, newer: &Self) -> bool {
        self.incarnation.or(newer.incarnation) == newer.incarnation
            && self
                .stops
                .iter()
                .map(|stop| &stop.name)
                .eq(newer.stops.iter().map(|stop| &stop.name))
    }

    /// Whether the `newer` terms are for other seats.
    pub(crate) fn was_swapped(&self, newer: &Self) -> bool {
        self.layout.is_some() && self.layout != newer.layout
    }

    pub(super) fn time_zone(&self, stop: &str, config: &Config) -> TimeZone {
        self.time_zones.get(stop).or_else(|| config.time_zone().ok()).unwrap_or(TimeZone::UTC)
    }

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

/// A stop with its expected times in place of the planned ones, as the shop shows it.
pub(crate) fn as_expected(stop: &pb::Stop) -> pb::Stop {
    let time = |expected, planned| if expected == 0 { planned } else { expected };
    pb::Stop {
        arrival_ms: time(stop.expected_arrival_ms, stop.arrival_ms),
        departure_ms: time(stop.expected_departure_ms, stop.departure_ms),
        expected_arrival_ms: 0,
        expected_departure_ms: 0,
        ..stop.clone()
    }
}

/// Identifies the seats of a trip, whatever their state.
pub(super) fn layout_hash(trip: &pb::GetTripResponse) -> u64 {
    let mut hasher = xxhash_rust::xxh3::Xxh3::new();
    for seat in &trip.seats {
        for text in [&seat.name, &seat.zone] {
            hasher.update(text.as_bytes());
            hasher.update(&[0]);
        }
        hasher.update(&seat.attributes.to_le_bytes());
    }
    hasher.digest()
}

impl Show {
    /// The local time zone of the stop with this name.
    pub(crate) fn time_zone(&self, stop: &str, config: &Config) -> TimeZone {
        self.terms.time_zone(stop, config)
    }

    pub(crate) fn has_departed(&self, stop: u16) -> bool {
        self.terms.boarding_ends(stop).is_some_and(Time::has_passed)
    }

    pub(crate) fn sells_from(&self, stop: u16) -> bool {
        self.is_listed() && !self.has_departed(stop)
    }

    pub(crate) fn is_listed(&self) -> bool {
        self.status == Status::Published && self.trip_state == TripState::Open
    }
}

#[derive(Clone, Serialize, ToSchema)]
#[schema(as = Show)]
pub(crate) struct ShowView {
    id: String,
    trip_id: String,
    event_id: Option<String>,
    title: String,
    venue: String,
    stops: Vec<Stop>,
    /// The local time zone of each stop.
    time_zones: Vec<String>,
    starts_at: Option<Time>,
    ends_at: Option<Time>,
    currency: String,
    /// The cheapest ticket for the whole trip.
    min_price: i64,
    waiting_room: bool,
}

impl ShowView {
    pub(crate) fn new(show: &Show, config: &Config) -> Self {
        let terms = &show.terms;
        let zone = |stop: &Stop| time_zones::name(&show.time_zone(&stop.name, config));
        let prices = terms.zones.iter().map(|zone| zone.price(terms.leg_count()));
        Self {
            id: show.id.clone(),
            trip_id: show.trip_id.to_string(),
            event_id: show.event_id.clone(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            stops: terms.stops.clone(),
            time_zones: terms.stops.iter().map(zone).collect(),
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
    pub(crate) prices: Vec<Price>,
    pub(super) waiting_room: bool,
    pub(super) close_at_departure: bool,
    time_zones: Arc<TimeZones>,
}

impl Offer {
    /// An offer in an ISO 4217 currency, optionally behind a waiting room.
    ///
    /// # Errors
    /// If the currency is unknown.
    pub fn new(currency: &str, prices: Vec<Price>, waiting_room: bool) -> Result<Self> {
        money::decimals(currency)?;
        Ok(Self {
            currency: currency.to_ascii_uppercase(),
            prices,
            waiting_room,
            close_at_departure: true,
            time_zones: Arc::default(),
        })
    }

    /// Whether publishing switches on the trip's rule of that name, which is the default.
    #[must_use]
    pub fn close_at_departure(self, close_at_departure: bool) -> Self {
        Self { close_at_departure, ..self }
    }

    pub(crate) fn time_zones(self, time_zones: impl Into<Arc<TimeZones>>) -> Self {
        Self { time_zones: time_zones.into(), ..self }
    }
}

/// A trip has at most one show, so its id is derived and either id finds it.
pub(crate) fn id_of(trip: &str) -> String {
    ids::derive(&["show", trip]).to_string()
}

pub(crate) async fn get(store: &Store, id: &str) -> Result<Show> {
    find(store, id).await?.ok_or_else(|| Error::not_found("show"))
}

pub(crate) async fn find(store: &Store, id: &str) -> Result<Option<Show>> {
    sql!("SELECT * FROM shows WHERE id = $1", id).optional(&store.reader).await
}

/// Lowercased here, because SQLite folds only ASCII.
pub(super) fn search_text<'a>(parts: impl IntoIterator<Item = &'a String>) -> String {
    let parts = Vec::from_iter(parts.into_iter().map(|part| part.to_lowercase()));
    parts.join(" ").replace(char::is_control, " ")
}

/// Matches the `search_text` that contains `text`, given `ESCAPE '!'`.
pub(crate) fn like_pattern(text: &str) -> String {
    format!("%{}%", text.to_lowercase().replace('!', "!!").replace('%', "!%").replace('_', "!_"))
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
    app: &App,
    filter: &ShowFilter,
    paging: Paging,
) -> Result<Page<ShowView>> {
    let source = "shows WHERE status = 'published' AND (listed_until IS NULL OR listed_until > $1)
        AND ($2 IS NULL OR starts_at >= $2) AND ($3 IS NULL OR starts_at < $3)
        AND ($4 IS NULL OR trip_id = $4) AND trip_state = 'open'
        AND search_text LIKE $5 ESCAPE '!' AND search_text LIKE $6 ESCAPE '!'
        AND search_text LIKE $7 ESCAPE '!' AND search_text LIKE $8 ESCAPE '!'
        AND search_text LIKE $9 ESCAPE '!' AND search_text LIKE $10 ESCAPE '!'";
    let words = validate::line("q", filter.q.as_deref().unwrap_or(""), 0..=200)?;
    let bind = |statement: Statement| {
        let statement = statement.bind(&Time::now()).bind(&filter.starts_after);
        let statement = statement.bind(&filter.starts_before).bind(&filter.trip_id);
        let words = words.split_whitespace().chain(std::iter::repeat("")).take(6);
        words.fold(statement, |statement, word| statement.bind(&like_pattern(word)))
    };
    page(app, source, paging, bind).await
}

pub(super) async fn of_event(app: &App, event: &str, paging: Paging) -> Result<Page<ShowView>> {
    let source = "shows WHERE event_id = $1 AND trip_state = 'open'";
    page(app, source, paging, |statement| statement.bind(&event)).await
}

async fn page(
    app: &App,
    source: &'static str,
    paging: Paging,
    bind: impl Fn(Statement) -> Statement,
) -> Result<Page<ShowView>> {
    let page: Page<Show> =
        paging.select(&app.store, source, "starts_at NULLS LAST, id", bind).await?;
    Ok(page.with(page.data.iter().map(|show| ShowView::new(show, &app.config)).collect()))
}

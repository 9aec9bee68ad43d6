//! Completes timetable results with free seats and prices.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use base::error::Result;
use base::tenant;
use base::time::Time;
use client_sdk::ids::Legs;
use client_sdk::pb;
use futures::future::try_join_all;
use identity::orgs;
use sales::catalog::base_fares::BaseFares;
use sales::catalog::names::NamesId;
use sales::catalog::no_price::NoPrice;
use sales::catalog::pricing::PricedZone;
use sales::catalog::shows::Show;
use sales::catalog::time_zones;
use sales::pricing::{SplitOffers, Tariff, free_with_changes, totals_by_zone};
use serde::Serialize;
use utoipa::ToSchema;

use super::party::Party;
use super::places::{self, Places};
use super::timetable::Ride;
use crate::app::App;

/// A shard that is down must not take the other results with it.
const SPLIT_OFFERS_TIMEOUT: Duration = Duration::from_secs(5);
const ITINERARIES_IN_FLIGHT: usize = 32;
const MAX_ZONES_PER_PART: usize = 64;

/// From best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = SearchAvailability)]
pub(super) enum Availability {
    Available,
    /// The cluster did not answer.
    Unknown,
    /// No zone has a place for every passenger.
    SoldOut,
    /// The sale has not opened, is paused or has closed.
    NotOnSale,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Itinerary {
    departs_at: Time,
    arrives_at: Time,
    minutes: i64,
    currency: String,
    /// For one adult, in the zones of `party_price`.
    pub(super) price: i64,
    /// For all passengers, in the cheapest zone of each part that has room.
    pub(super) party_price: i64,
    /// The free places of the fullest part.
    free: Option<u32>,
    availability: Availability,
    parts: Vec<Part>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = ItineraryPart)]
pub(super) struct Part {
    show_id: String,
    trip_id: String,
    /// What the stops' indexes and the zones' names refer to.
    names_id: Option<NamesId>,
    title: String,
    /// The organisation that runs the trip.
    operator_id: Option<String>,
    operator: Option<String>,
    from: Call,
    to: Call,
    currency: String,
    /// For one adult.
    pub(super) price: i64,
    party_price: i64,
    /// Places that are free on every leg between the two stops.
    free: Option<u32>,
    pub(super) availability: Availability,
    /// The part is sold out, but by itself it has seats for a party that changes them on the way.
    with_seat_changes: bool,
    waiting_room: bool,
    /// At most 64: those with room and the lowest base fares.
    zones: Vec<Zone>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = ItineraryCall)]
struct Call {
    /// The stop's index in the trip.
    stop: u16,
    name: String,
    time: Time,
    #[schema(example = "2030-06-03T08:00:00+02:00")]
    local_time: String,
    time_zone: String,
}

#[derive(Serialize, ToSchema)]
#[schema(as = ItineraryZone)]
struct Zone {
    name: String,
    /// For one adult.
    price: i64,
    party_price: i64,
    /// The price rules were too much work for this request, so the base fare is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    estimated: Option<bool>,
    free: Option<u32>,
}

impl Party<'_> {
    /// Whether the show has a zone that the party accepts.
    pub(super) fn accepts(&self, show: &Show) -> bool {
        !wanted_zones(show, None, self).is_empty()
    }
}

/// Keeps the order. Leaves out journeys with a trip that has just ended, lacks the zone, or has no
/// price for the ride.
pub(super) async fn complete(
    app: &App,
    journeys: &[Vec<Ride>],
    party: &Party<'_>,
) -> Result<Vec<Itinerary>> {
    let trips = journeys.iter().map(Vec::len).sum();
    Ok(parts(app, journeys, party, trips).await?.into_iter().filter_map(Itinerary::new).collect())
}

/// The parts of each journey, or `None` for one whose trip has just ended, lacks the zone, or has no
/// price for the ride.
/// `trips` is the number of trips that the whole search has priced, with these.
pub(super) async fn parts(
    app: &App,
    journeys: &[Vec<Ride>],
    party: &Party<'_>,
    trips: usize,
) -> Result<Vec<Vec<Option<Part>>>> {
    let mut all = Vec::new();
    for batch in journeys.chunks(ITINERARIES_IN_FLIGHT) {
        let read = read_rides(app, batch).await?;
        let parts = Vec::from_iter(read.into_iter().map(|ride| part(app, ride, party, trips)));
        let mut parts = try_join_all(parts).await?.into_iter();
        for rides in batch {
            all.push(parts.by_ref().take(rides.len()).collect());
        }
    }
    Ok(all)
}

/// A ride with its show and its free places.
struct ReadRide<'a> {
    ride: &'a Ride,
    show: Arc<Show>,
    legs: Legs,
    places: Places,
}

/// Reads the rides of all the journeys together, in their order.
async fn read_rides<'a>(app: &App, journeys: &'a [Vec<Ride>]) -> Result<Vec<ReadRide<'a>>> {
    let rides = Vec::from_iter(journeys.iter().flatten());
    let shows = Vec::from_iter(rides.iter().map(|ride| app.shows.get(&ride.show_id)));
    let mut read = Vec::new();
    for (show, ride) in try_join_all(shows).await?.into_iter().zip(rides) {
        let legs = Legs::new(ride.from_stop, ride.to_stop)?;
        read.push(ReadRide { ride, show, legs, places: Places::Unknown });
    }
    let wanted = Vec::from_iter(read.iter().map(|it| (it.show.trip_id.clone(), it.legs)));
    for (places, ride) in places::read(app, wanted).await.into_iter().zip(&mut read) {
        ride.places = places;
    }
    Ok(read)
}

impl Itinerary {
    /// `None` if a part is missing.
    pub(super) fn new(parts: Vec<Option<Part>>) -> Option<Self> {
        let parts: Vec<Part> = parts.into_iter().collect::<Option<_>>()?;
        let first = parts.first()?;
        let last = parts.last()?;
        Some(Self {
            departs_at: first.from.time,
            arrives_at: last.to.time,
            minutes: (last.to.time.0 - first.from.time.0) / 60_000,
            currency: first.currency.clone(),
            price: parts.iter().map(|part| part.price).sum(),
            party_price: parts.iter().map(|part| part.party_price).sum(),
            free: parts.iter().map(|part| part.free).min().flatten(),
            availability: parts.iter().map(|part| part.availability).max()?,
            parts,
        })
    }
}

async fn part(
    app: &App,
    read: ReadRide<'_>,
    party: &Party<'_>,
    trips: usize,
) -> Result<Option<Part>> {
    let ReadRide { ride, show, legs, places } = read;
    let (Some(from), Some(to)) = (call(app, &show, ride, true), call(app, &show, ride, false))
    else {
        return Ok(None);
    };
    let answer = match places {
        Places::Known(answer) => Some(answer),
        Places::Unknown => None,
        Places::Gone => return Ok(None),
    };
    let totals = answer.as_ref().map(|answer| places::as_totals(&show, answer));
    let trip = totals.as_ref();
    let tariff = match trip {
        Some(trip) => Some(Tariff::with_read(app, &show, legs, trip).await?.one_of(trips)),
        None => None,
    };
    let mut wanted = wanted_zones(&show, trip, party);
    let is_full = !wanted.iter().any(|&(_, free)| party.fits(free));
    let split = split_offers(app, &show, legs, trip.filter(|_| is_full)).await;
    let fits_with_changes = |zone: &str| party.fits(split.free.get(zone).copied());
    let tariff = tariff.map(|it| it.for_party(party.size).with_changes(&show, &split));
    let zones = price_zones(&mut wanted, &BaseFares::load(app, &show, legs).await?, tariff, party);
    let rank = |zone: &&Zone| {
        (!party.fits(zone.free), !fits_with_changes(&zone.name), zone.estimated, zone.party_price)
    };
    let Some(cheapest) = zones.iter().min_by_key(rank) else {
        return Ok(None);
    };
    let availability = match &answer {
        None => Availability::Unknown,
        Some(answer) if answer.sale() != pb::SaleStatus::Open => Availability::NotOnSale,
        Some(_) if party.fits(cheapest.free) => Availability::Available,
        Some(_) => Availability::SoldOut,
    };
    let with_seat_changes = availability == Availability::SoldOut
        && wanted.iter().any(|(zone, _)| fits_with_changes(&zone.name));
    let operator_id = Some(show.tenant_id.clone()).filter(|id| id != tenant::PLATFORM);
    Ok(Some(Part {
        show_id: show.id.clone(),
        trip_id: show.trip_id.to_string(),
        names_id: show.terms.names_id,
        title: show.title.clone(),
        operator: operator_name(app, operator_id.as_deref()).await?,
        operator_id,
        from,
        to,
        currency: show.terms.currency.clone(),
        price: cheapest.price,
        party_price: cheapest.party_price,
        free: wanted.iter().map(|&(_, free)| free).sum(),
        availability,
        with_seat_changes,
        waiting_room: show.terms.waiting_room,
        zones,
    }))
}

/// Empty without a `trip`, or if the cluster does not answer in time.
async fn split_offers(
    app: &App,
    show: &Show,
    legs: Legs,
    trip: Option<&pb::GetTripResponse>,
) -> SplitOffers {
    let Some(trip) = trip else { return SplitOffers::default() };
    let read = tokio::time::timeout(SPLIT_OFFERS_TIMEOUT, free_with_changes(app, show, legs, trip));
    read.await.ok().and_then(Result::ok).unwrap_or_default()
}

/// `None` if the show no longer has the ride's stop at that time. The cache of shows and the
/// timetable can differ for a moment after a change.
fn call(app: &App, show: &Show, ride: &Ride, boards: bool) -> Option<Call> {
    let (index, time) =
        if boards { (ride.from_stop, ride.departure) } else { (ride.to_stop, ride.arrival) };
    let stop = show.terms.stops.get(usize::from(index))?;
    // The timetable does not know of a trip that has left before its time.
    let has_left = boards && show.has_departed(index);
    if !show.is_listed() || has_left || ![stop.arrival, stop.departure].contains(&Some(time)) {
        return None;
    }
    let zone = show.time_zone(stop, &app.config);
    Some(Call {
        stop: index,
        name: stop.name.clone(),
        time,
        time_zone: time_zones::name(&zone),
        local_time: time
            .timestamp()
            .to_zoned_datetime(zone)
            .strftime("%Y-%m-%dT%H:%M:%S%:z")
            .to_string(),
    })
}

/// The zones that the party accepts, with their free places.
fn wanted_zones<'a>(
    show: &'a Show,
    trip: Option<&pb::GetTripResponse>,
    party: &Party<'_>,
) -> Vec<(&'a PricedZone, Option<u32>)> {
    let totals = trip.map(totals_by_zone).unwrap_or_default();
    let name = party.zone.map(str::to_lowercase);
    let zones = show.terms.zones.iter();
    zones
        .filter(|zone| name.as_ref().is_none_or(|name| *name == zone.name.to_lowercase()))
        .map(|zone| (zone, totals.get(zone.name.as_str()).map(|totals| totals.free)))
        .collect()
}

/// Prices the most likely choices first, and keeps the order. Without a tariff, base fares apply.
/// Removes the zones without a price from `wanted`.
fn price_zones<'a>(
    wanted: &mut Vec<(&'a PricedZone, Option<u32>)>,
    base: &BaseFares,
    mut tariff: Option<Tariff<'a>>,
    party: &Party<'_>,
) -> Vec<Zone> {
    let mut ranked = Vec::new();
    let mut unpriced = BTreeSet::new();
    for (index, &(zone, free)) in wanted.iter().enumerate() {
        match base.of(zone) {
            Ok(fare) => ranked.push((!party.fits(free), fare, index)),
            Err(_) => unpriced.extend([&zone.name]),
        }
    }
    ranked.sort_unstable();
    let mut priced = BTreeMap::new();
    for (_, fare, index) in ranked.into_iter().take(MAX_ZONES_PER_PART) {
        let (zone, free) = wanted[index];
        let base_prices = (fare, fare * i64::from(party.size));
        let found = tariff.as_mut().map_or(Ok(base_prices), |it| party.prices(it, zone));
        let ((price, party_price), estimated) = match found {
            Ok(prices) => (prices, None),
            Err(NoPrice::TooMuchWork) => (base_prices, Some(true)),
            Err(_) => {
                unpriced.insert(&zone.name);
                continue;
            }
        };
        priced.insert(index, Zone { name: zone.name.clone(), price, party_price, estimated, free });
    }
    wanted.retain(|(zone, _)| !unpriced.contains(&zone.name));
    priced.into_values().collect()
}

async fn operator_name(app: &App, id: Option<&str>) -> Result<Option<String>> {
    let Some(id) = id else { return Ok(None) };
    let load = async {
        match orgs::get(&app.store, id).await {
            // A gateway can open a trip under any prefix.
            Err(error) if error.status() == 404 => Ok(id.to_owned()),
            org => org.map(|org| org.name),
        }
    };
    Ok(Some(app.search.operators.get_or_load(id, load).await?))
}

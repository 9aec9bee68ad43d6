//! The prices that buyers see before they reserve.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Path, Query};
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::{Passenger, Tariff, free_with_changes, totals_by_zone};
use crate::app::{App, Routes};
use crate::catalog::names::{self, NamesId};
use crate::catalog::no_price::NoPrice;
use crate::catalog::pricing::PricedZone;

/// Per zone.
const MAX_LISTED_CLASSES: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_fares)).routes(routes!(list_zones))
}

#[derive(Serialize, ToSchema)]
struct ZoneFares {
    zone: String,
    available: u32,
    /// The seats for a request with `split_seats`. Set if few are `available`, and this is more.
    #[serde(skip_serializing_if = "Option::is_none")]
    available_with_changes: Option<u32>,
    /// The price of one ticket, by passenger type, in the cheapest fare class that is open. A type
    /// without a price is left out.
    prices: BTreeMap<String, i64>,
    /// The price rules were too much work for this request, so a base fare is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    estimated: Option<bool>,
    /// The open fare classes, cheapest first. A party gets the first that has all its places.
    #[serde(skip_serializing_if = "Option::is_none")]
    classes: Option<Vec<ClassFares>>,
    /// With `classes`: the prices for a party that fits in none of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    regular_prices: Option<BTreeMap<String, i64>>,
}

#[derive(Serialize, ToSchema)]
struct ClassFares {
    name: String,
    available: u32,
    /// Whether `available` counts the places of all zones together.
    all_zones: bool,
    prices: BTreeMap<String, i64>,
}

impl ZoneFares {
    /// `None` if an adult's ticket has no price.
    fn new<'a>(tariff: &mut Tariff<'a>, zone: &'a PricedZone, available: u32) -> Option<Self> {
        let open = Vec::from_iter(tariff.classes_in(zone).take(MAX_LISTED_CLASSES).cloned());
        let mut estimated = None;
        let mut prices_in = |class_price| {
            let mut prices = BTreeMap::new();
            for passenger in Passenger::ALL {
                let mut price = tariff.price_in(class_price, zone, passenger);
                if price == Err(NoPrice::TooMuchWork) {
                    estimated = Some(true);
                    price = tariff.base_in(class_price, zone);
                }
                prices.extend(price.map(|price| (passenger.name().to_owned(), price)));
            }
            prices
        };
        let classes = Vec::from_iter(open.into_iter().map(|class| ClassFares {
            prices: prices_in(class.amount),
            all_zones: class.zone.is_empty(),
            available: class.available,
            name: class.name,
        }));
        let regular = prices_in(None);
        if !regular.contains_key(Passenger::Adult.name()) {
            return None;
        }
        let (prices, classes, regular_prices) = match classes.first() {
            Some(cheapest) => (cheapest.prices.clone(), Some(classes), Some(regular)),
            None => (regular, None, None),
        };
        Some(Self {
            zone: zone.name.clone(),
            available,
            available_with_changes: None,
            prices,
            estimated,
            classes,
            regular_prices,
        })
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Seen {
    /// The `names_id` of the show that the stops were chosen from.
    #[param(inline)]
    if_names: Option<NamesId>,
}

/// List a show's current prices by zone and passenger type, without the zones that have none
#[utoipa::path(get, path = "/api/v1/shows/{id}/fares", params(ReadQuery, Seen),
    responses((status = 200, body = Data<Vec<ZoneFares>>)))]
async fn list_fares(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(seen): Query<Seen>,
) -> Result<Data<Vec<ZoneFares>>> {
    let show = names::as_seen(&app, app.shows.published(&id).await?, seen.if_names).await?;
    let legs = show.terms.legs(query.legs()?)?;
    let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public).await?;
    let offers = free_with_changes(&app, &show, legs, &read.trip).await?;
    let tariff = Tariff::with_read(&app, &show, legs, &read.trip).await?;
    let mut tariff = tariff.with_changes(&show, &offers);
    let totals = totals_by_zone(&read.trip);
    let mut fares = Vec::new();
    for zone in &show.terms.zones {
        let available = totals.get(zone.name.as_str()).map_or(0, |totals| totals.free);
        let available_with_changes = offers.free.get(&zone.name).copied();
        let own = ZoneFares::new(&mut tariff, zone, available);
        fares.extend(own.map(|own| ZoneFares { available_with_changes, ..own }));
        // A venue can have hundreds of zones.
        tokio::task::coop::consume_budget().await;
    }
    Ok(fares.into())
}

#[derive(Serialize, ToSchema)]
struct Zone {
    name: String,
    general_admission: bool,
    /// The price of one adult's ticket between the given stops.
    price: i64,
    /// The price rules were too much work for this request, so a base fare is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    estimated: Option<bool>,
    total: u32,
    available: u32,
}

/// List a show's zones with prices and availability
#[utoipa::path(get, path = "/api/v1/shows/{id}/zones", params(ReadQuery),
    responses((status = 200, body = Data<Vec<Zone>>)))]
async fn list_zones(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
) -> Result<Data<Vec<Zone>>> {
    let show = app.shows.published(&id).await?;
    let legs = show.terms.legs(query.legs()?)?;
    let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public).await?;
    let mut tariff = Tariff::with_read(&app, &show, legs, &read.trip).await?;
    if show.terms.sells_by_class {
        let offers = free_with_changes(&app, &show, legs, &read.trip).await?;
        tariff = tariff.with_changes(&show, &offers);
    }
    let totals = totals_by_zone(&read.trip);
    let zones = show.terms.zones.iter().filter_map(|zone| {
        let totals = totals.get(zone.name.as_str())?;
        let (price, estimated) = match tariff.price(zone, Passenger::Adult) {
            Err(NoPrice::TooMuchWork) => (tariff.base.of(zone).ok()?, Some(true)),
            price => (price.ok()?, None),
        };
        Some(Zone {
            name: zone.name.clone(),
            general_admission: zone.general_admission,
            price,
            estimated,
            total: totals.capacity,
            available: totals.free,
        })
    });
    Ok(Vec::from_iter(zones).into())
}

//! The price that lists show for a trip.

use std::time::Duration;

use base::error::Result;
use client_sdk::ids::Legs;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use tokio::time::timeout;

use super::{Passenger, Tariff, free_with_changes, totals_by_zone};
use crate::app::App;
use crate::catalog::no_price::NoPrice;
use crate::catalog::shows::Show;

/// A list shows the ordinary fare rather than wait longer for a shard that is down.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The most shows on a page. They share the steps of one request.
const SHOWS_PER_PAGE: usize = 100;

/// The cheapest ticket for one adult from end to end. `None` if no zone has a price for that ride.
#[base::boxed]
pub(super) async fn lowest_price(app: &App, show: &Show) -> Result<Option<i64>> {
    let legs = show.terms.legs(None)?;
    let mut tariff = Tariff::new(app, show, legs).await?;
    let mut full_zones = Vec::new();
    if show.terms.sells_by_class || tariff.reads_occupancy() {
        match read_places(app, show, legs).await? {
            Some(found) => (tariff, full_zones) = found,
            None if tariff.reads_occupancy() => {
                return Ok(show.terms.zones.iter().filter_map(|it| tariff.base.of(it).ok()).min());
            }
            None => {}
        }
    }
    let mut tariff = tariff.one_of(SHOWS_PER_PAGE);
    let mut prices = Vec::new();
    for zone in &show.terms.zones {
        // A class for all zones can be open although this zone has no place.
        let price = if full_zones.contains(&zone.name) {
            tariff.price_in(None, zone, Passenger::Adult)
        } else {
            tariff.price(zone, Passenger::Adult)
        };
        match price {
            Err(NoPrice::TooMuchWork) => prices.extend(tariff.base.of(zone)),
            price => prices.extend(price),
        }
    }
    Ok(prices.into_iter().min())
}

/// The tariff with the trip's occupancy and classes, and the zones that have no free place. `None`
/// if the cluster does not answer.
async fn read_places<'a>(
    app: &App,
    show: &Show,
    legs: Legs,
) -> Result<Option<(Tariff<'a>, Vec<String>)>> {
    let read = app.trips.get(&show.trip_id, ReadQuery::default(), Detail::Totals, Audience::Public);
    let Ok(Ok(read)) = timeout(READ_TIMEOUT, read).await else { return Ok(None) };
    let mut tariff = Tariff::with_read(app, show, legs, &read.trip).await?;
    let mut full_zones = Vec::new();
    if show.terms.sells_by_class {
        let offers = timeout(READ_TIMEOUT, free_with_changes(app, show, legs, &read.trip)).await;
        let offers = offers.ok().and_then(Result::ok).unwrap_or_default();
        tariff = tariff.with_changes(show, &offers);
        for (zone, totals) in totals_by_zone(&read.trip) {
            if totals.free == 0 && !offers.free.contains_key(zone) {
                full_zones.push(zone.to_owned());
            }
        }
    }
    Ok(Some((tariff, full_zones)))
}

//! Checks that trips can be travelled one after the other and paid together.

use base::error::{Code, Error, Result};
use client_sdk::pb;

use crate::admission::items::{Item, ReserveRequest, in_trip};
use crate::app::App;

/// A return trip with two changes each way.
const MAX_TRIPS: usize = 6;

pub(super) async fn resolve(app: &App, requests: Vec<ReserveRequest>) -> Result<Vec<Item>> {
    let trips = requests.len();
    if !(1..=MAX_TRIPS).contains(&trips) {
        return Err(Error::invalid("trips", format!("a journey has 1 to {MAX_TRIPS} trips")));
    }
    let mut items = Vec::new();
    for (position, request) in requests.into_iter().enumerate() {
        if request.split_seats && trips > 1 {
            let message = "a ride with seat changes must be reserved by itself";
            return Err(in_trip(
                Code::from(pb::Code::NotSupported).error(message),
                position,
                trips,
            ));
        }
        let item = Item::resolve(app, request).await.map_err(|e| in_trip(e, position, trips))?;
        if let Some(reason) = items.last().and_then(|previous| mismatch(previous, &item)) {
            let error = Error::invalid(&format!("trips[{position}]"), reason);
            return Err(in_trip(error, position, trips));
        }
        items.push(item);
    }
    Ok(items)
}

/// The stops need not be the same: a passenger can change stations or return from elsewhere.
fn mismatch(previous: &Item, next: &Item) -> Option<String> {
    let before = &previous.show.terms;
    let after = &next.show.terms;
    if before.currency != after.currency {
        return Some(format!("is sold in {}, not in {}", after.currency, before.currency));
    }
    let end = before.stops.get(usize::from(previous.legs.to()))?;
    let arrival = end.arrival.or(end.departure)?;
    let departure = after.boarding_ends(next.legs.from())?;
    (departure < arrival)
        .then(|| format!("departs at {departure}, before the previous trip arrives at {arrival}"))
}

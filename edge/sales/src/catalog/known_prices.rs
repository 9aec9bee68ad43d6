//! The prices that staff without the permission `pricing` can use: those that others have set.
//!
//! Such staff still add trips, edit schedules and swap vehicles, and those requests carry prices.
//! Each zone must then keep its known price, or be left off sale. For example, a dispatcher adds a
//! relief coach at the prices of the route's other trips. If that coach has a first class and they
//! have none, its first class stays off sale until a manager prices it.

use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use identity::orgs::{Member, Permission};

use super::pricing::{Price, PricedZone};
use super::shows::{Offer, Show};
use crate::app::App;

/// A trip that has just left or was cancelled can still need a replacement.
const RECENT_S: u32 = 6 * 3600;

/// The trips whose prices a new one can take.
#[derive(Clone, Copy)]
pub enum Siblings<'a> {
    Route(&'a str),
    Event(&'a str),
}

/// `field` is the part of the request that would set prices.
pub fn refusal(staff: &Member, field: &str) -> Error {
    staff.refusal("changing prices", Permission::Pricing).detail("field", field)
}

/// The prices of the `known` offer for these zones, or `None` if `asked` has another price.
///
/// The result keeps the form of the known list. A zone that is named there takes precedence over a
/// fare table, so the same amounts in another form could change what a ticket costs.
pub fn reuse(known: &Offer, asked: &[Price], zones: &[String]) -> Option<Vec<Price>> {
    let mut prices = known.prices.clone();
    prices.retain(|price| price.zone().is_none_or(|name| zones.iter().any(|zone| zone == name)));
    for zone in zones {
        let wanted = PricedZone::new(asked, zone, false)?;
        let present = known.price_of(zone);
        if present.as_ref().is_some_and(|present| present.is_sold_like(&wanted)) {
            continue;
        }
        if !wanted.is_off_sale {
            return None;
        }
        // The known amounts stay for the day on which the zone goes on sale again.
        let price = present.map_or_else(|| Price::new(Some(zone), 0, 0), |it| it.to_price());
        prices.retain(|other| other.zone() != Some(zone.as_str()));
        prices.push(price.off_sale());
    }
    Some(prices)
}

/// The prices for a new trip, show or schedule with these zones.
#[base::boxed]
pub async fn for_new<'a>(
    app: &'a App,
    staff: &'a Member,
    siblings: Siblings<'a>,
    asked: &'a Offer,
    zones: &'a [String],
) -> Result<Vec<Price>> {
    if staff.may(Permission::Pricing) {
        return Ok(asked.prices.clone());
    }
    let (select, id, action) = match siblings {
        Siblings::Route(id) => (
            "SELECT * FROM shows WHERE route_id = $1 AND listed_until > $2 ORDER BY listed_until",
            id,
            "a price that no upcoming trip of this route has",
        ),
        Siblings::Event(id) => (
            "SELECT * FROM shows WHERE event_id = $1 AND listed_until > $2 ORDER BY listed_until",
            id,
            "a price that no upcoming show of this event has",
        ),
    };
    let since = Time::now().minus_s(RECENT_S);
    let shows: Vec<Show> = sql!(select, id, since).all(&app.store.reader).await?;
    let offers = shows.iter().map(|show| show.terms.offer());
    offers
        .filter(|known| known.currency == asked.currency)
        .find_map(|known| reuse(&known, &asked.prices, zones))
        .ok_or_else(|| staff.refusal(action, Permission::Pricing).detail("field", "prices"))
}

/// Leaves the zones that have no price off sale, until staff with the permission price them.
/// Returns whether there was such a zone.
pub fn leave_unpriced_off_sale(offer: &mut Offer, zones: &[String]) -> bool {
    let unpriced = Vec::from_iter(zones.iter().filter(|zone| offer.price_of(zone).is_none()));
    if unpriced.is_empty() {
        return false;
    }
    let mut prices = offer.prices.clone();
    for zone in unpriced {
        prices.retain(|other| other.zone() != Some(zone.as_str()));
        prices.push(Price::new(Some(zone), 0, 0).off_sale());
    }
    offer.set_prices(prices);
    true
}

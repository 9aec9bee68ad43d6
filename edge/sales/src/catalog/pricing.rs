//! Ticket prices by zone and number of legs.

use base::config::Config;
use base::error::{Error, Result};
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::payments::amounts;

/// The price of one ticket, in minor units.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Price {
    /// If absent, the price applies to every zone without its own.
    zone: Option<String>,
    amount: u32,
    /// Added for each leg.
    #[serde(default)]
    per_leg: u32,
}

impl Price {
    /// A price for one zone or, without a name, for all other zones.
    #[must_use]
    pub fn new(zone: Option<&str>, amount: u32, per_leg: u32) -> Self {
        Self { zone: zone.map(str::to_owned), amount, per_leg }
    }
}

#[derive(Serialize, Deserialize)]
pub struct PricedZone {
    pub name: String,
    pub general_admission: bool,
    amount: u32,
    per_leg: u32,
}

impl PricedZone {
    /// `None` if the zone has no price of its own and there is no default.
    pub fn new(prices: &[Price], name: &str, general_admission: bool) -> Option<Self> {
        let find = |zone| prices.iter().find(|price| price.zone.as_deref() == zone);
        let &Price { amount, per_leg, .. } = find(Some(name)).or_else(|| find(None))?;
        Some(Self { name: name.to_owned(), general_admission, amount, per_leg })
    }

    pub(super) fn to_price(&self) -> Price {
        Price::new(Some(&self.name), self.amount, self.per_leg)
    }

    /// For a pair of stops that no fare table lists.
    pub(super) fn price(&self, legs: u16) -> i64 {
        i64::from(self.amount) + i64::from(self.per_leg) * i64::from(legs)
    }
}

/// Gives each renamed zone the price of the zone that it replaces. A zone keeps a price of its
/// own, and gets none from several zones.
pub fn follow_zones(prices: &mut [Price], renamed: &[pb::ZoneMapping]) {
    let priced = Vec::from_iter(prices.iter().filter_map(|price| price.zone.clone()));
    let is_vacant = |zone: &String| {
        renamed.iter().filter(|it| it.new_zone == *zone).count() == 1 && !priced.contains(zone)
    };
    for zone in prices.iter_mut().filter_map(|price| price.zone.as_mut()) {
        if let Some(to) = renamed.iter().find(|it| it.old_zone == *zone && is_vacant(&it.new_zone))
        {
            zone.clone_from(&to.new_zone);
        }
    }
}

/// Whether one of the zones has a price in `old`, and another one in `new`.
pub fn differ(old: &[Price], new: &[Price], zones: &[String]) -> bool {
    zones.iter().any(|zone| {
        let fare = |prices| PricedZone::new(prices, zone, false).map(|it| (it.amount, it.per_leg));
        fare(old).is_some() && fare(old) != fare(new)
    })
}

/// The `prices` of these zones. A zone without one gets its price from `fallback`.
pub fn complete(prices: &[Price], fallback: &[Price], zones: &[String]) -> Vec<Price> {
    let kept = prices.iter().filter(|it| it.zone.as_ref().is_none_or(|zone| zones.contains(zone)));
    let unpriced = zones.iter().filter(|zone| PricedZone::new(prices, zone, false).is_none());
    let added = unpriced.filter_map(|zone| PricedZone::new(fallback, zone, false));
    kept.cloned().chain(added.map(|zone| zone.to_price())).collect()
}

/// Checks that every zone has exactly one price.
pub fn check(prices: &[Price], names: &[&str]) -> Result<()> {
    let invalid = |reason: String| Error::invalid("prices", reason);
    let mut priced = std::collections::HashSet::new();
    for price in prices {
        let zone = price.zone.as_deref();
        if let Some(unknown) = zone.filter(|zone| !names.contains(zone)) {
            return Err(invalid(format!("there is no zone {unknown:?}; the zones are {names:?}")));
        }
        if !priced.insert(zone) {
            return Err(invalid(format!("{} is priced twice", zone.unwrap_or("the default"))));
        }
    }
    match names.iter().find(|&&name| !priced.contains(&Some(name)) && !priced.contains(&None)) {
        Some(name) => Err(invalid(format!("zone {name:?} has no price"))),
        None => Ok(()),
    }
}

/// Checks that the payment provider can charge these prices.
pub fn check_payable(config: &Config, currency: &str, prices: &[Price]) -> Result<()> {
    let currency = currency.to_ascii_uppercase();
    let mut charged = prices.iter().filter(|it| it.amount > 0 || it.per_leg > 0);
    charged.try_for_each(|it| amounts::check_price(config, &currency, it.amount, it.per_leg))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONES: [&str; 2] = ["First", "Second"];

    #[test]
    fn a_zone_price_overrides_the_default() {
        let prices = [Price::new(None, 1000, 200), Price::new(Some("First"), 3000, 0)];
        let zones = ZONES.map(|name| PricedZone::new(&prices, name, false).unwrap());
        assert_eq!([zones[0].price(3), zones[1].price(3)], [3000, 1600]);
    }

    #[test]
    fn missing_unknown_and_repeated_zones_are_refused() {
        for zones in [&[Some("First")][..], &[None, Some("Frist")], &[None, None]] {
            let prices = Vec::from_iter(zones.iter().map(|&zone| Price::new(zone, 1, 0)));
            assert!(check(&prices, &ZONES).is_err(), "{zones:?}");
        }
    }
}

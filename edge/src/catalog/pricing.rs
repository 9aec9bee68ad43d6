//! Ticket prices by zone and number of legs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::{Error, Result};

/// The price of one ticket, in minor units.
#[derive(Clone, Debug, Deserialize, ToSchema)]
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
pub(crate) struct PricedZone {
    pub(crate) name: String,
    pub(crate) general_admission: bool,
    amount: u32,
    per_leg: u32,
}

impl PricedZone {
    pub(crate) fn price(&self, legs: u16) -> i64 {
        i64::from(self.amount) + i64::from(self.per_leg) * i64::from(legs)
    }
}

/// Gives every zone, named with its general-admission flag, exactly one price.
pub(super) fn assign(prices: &[Price], zones: &[(&str, bool)]) -> Result<Vec<PricedZone>> {
    let invalid = |reason: String| Error::invalid("prices", reason);
    let names = Vec::from_iter(zones.iter().map(|(name, _)| *name));
    let mut by_zone = std::collections::HashMap::new();
    for price in prices {
        let zone = price.zone.as_deref();
        if let Some(unknown) = zone.filter(|zone| !names.contains(zone)) {
            return Err(invalid(format!("there is no zone {unknown:?}; the zones are {names:?}")));
        }
        if price.amount == 0 && price.per_leg == 0 {
            return Err(invalid("a ticket must cost at least one minor unit".into()));
        }
        if by_zone.insert(zone, price).is_some() {
            return Err(invalid(format!("{} is priced twice", zone.unwrap_or("the default"))));
        }
    }
    let priced = |&(name, general_admission): &(&str, bool)| {
        let price = by_zone.get(&Some(name)).or(by_zone.get(&None));
        let &&Price { amount, per_leg, .. } =
            price.ok_or_else(|| invalid(format!("zone {name:?} has no price")))?;
        Ok(PricedZone { name: name.to_owned(), general_admission, amount, per_leg })
    };
    zones.iter().map(priced).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONES: [(&str, bool); 2] = [("First", false), ("Second", false)];

    #[test]
    fn a_zone_price_overrides_the_default() {
        let prices = [Price::new(None, 1000, 200), Price::new(Some("First"), 3000, 0)];
        let zones = assign(&prices, &ZONES).unwrap();
        assert_eq!([zones[0].price(3), zones[1].price(3)], [3000, 1600]);
    }

    #[test]
    fn missing_unknown_and_repeated_zones_are_refused() {
        for zones in [&[Some("First")][..], &[None, Some("Frist")], &[None, None]] {
            let prices = Vec::from_iter(zones.iter().map(|&zone| Price::new(zone, 1, 0)));
            assert!(assign(&prices, &ZONES).is_err(), "{zones:?}");
        }
    }
}

//! Ticket prices by zone and number of legs.

use std::collections::BTreeSet;

use base::config::Config;
use base::error::{Error, Result};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::payments::amounts;

/// The price of one ticket, in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Price {
    /// If absent, the price applies to every zone without its own.
    zone: Option<String>,
    amount: u32,
    /// Added for each leg.
    #[serde(default)]
    per_leg: u32,
    /// False leaves the zone off sale. Its amounts are then kept, but not used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(default = true)]
    for_sale: Option<bool>,
}

impl Price {
    /// A price for one zone or, without a name, for all other zones.
    #[must_use]
    pub fn new(zone: Option<&str>, amount: u32, per_leg: u32) -> Self {
        Self { zone: zone.map(str::to_owned), amount, per_leg, for_sale: None }
    }

    pub(super) fn zone(&self) -> Option<&str> {
        self.zone.as_deref()
    }

    pub(super) fn for_zone(self, zone: &str) -> Self {
        Self { zone: Some(zone.to_owned()), ..self }
    }

    pub(super) fn off_sale(self) -> Self {
        Self { for_sale: Some(false), ..self }
    }

    fn is_for_sale(&self) -> bool {
        self.for_sale != Some(false)
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub struct PricedZone {
    pub name: String,
    pub general_admission: bool,
    amount: u32,
    per_leg: u32,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_off_sale: bool,
}

impl PricedZone {
    /// `None` if the zone has no price of its own and there is no default.
    pub fn new(prices: &[Price], name: &str, general_admission: bool) -> Option<Self> {
        let find = |zone| prices.iter().find(|price| price.zone.as_deref() == zone);
        let price = find(Some(name)).or_else(|| find(None))?;
        let amount = price.amount;
        let per_leg = price.per_leg;
        let is_off_sale = !price.is_for_sale();
        Some(Self { name: name.to_owned(), general_admission, amount, per_leg, is_off_sale })
    }

    pub(super) fn to_price(&self) -> Price {
        let for_sale = self.is_off_sale.then_some(false);
        Price { for_sale, ..Price::new(Some(&self.name), self.amount, self.per_leg) }
    }

    pub(super) fn with_general_admission(self, general_admission: bool) -> Self {
        Self { general_admission, ..self }
    }

    pub(super) fn is_sold_like(&self, other: &Self) -> bool {
        self.is_at_least(other) && other.is_at_least(self) && self.is_off_sale == other.is_off_sale
    }

    /// Whether no ride is cheaper than in the `other` zone.
    pub(super) fn is_at_least(&self, other: &Self) -> bool {
        self.per_leg >= other.per_leg && self.price(1) >= other.price(1)
    }

    /// For a pair of stops that no fare table lists.
    pub(crate) fn price(&self, legs: u16) -> i64 {
        i64::from(self.amount) + i64::from(self.per_leg) * i64::from(legs)
    }
}

/// The zones that a price list names.
pub struct NamedZones {
    names: BTreeSet<String>,
    /// The console names every zone. If all have one price, that is a price for all zones.
    has_one_price: bool,
}

impl NamedZones {
    pub(super) fn new(prices: &[Price]) -> Self {
        // A zone that was never for sale has no amounts to compare.
        let priced = prices.iter().filter(|it| it.is_for_sale() || it.amount > 0 || it.per_leg > 0);
        let rates = BTreeSet::from_iter(priced.map(|it| (it.amount, it.per_leg)));
        let has_default = prices.iter().any(|price| price.zone.is_none());
        let names = prices.iter().filter_map(|price| price.zone.clone()).collect();
        Self { names, has_one_price: rates.len() <= 1 && !has_default }
    }

    pub(super) fn has_entry(&self, zone: &str) -> bool {
        self.names.contains(zone)
    }

    pub(super) fn has_own_price(&self, zone: &str) -> bool {
        self.has_entry(zone) && !self.has_one_price
    }
}

/// The `prices` under other names. `names` has each zone with the name that it has in `prices`.
pub fn translate(prices: &[Price], names: &[(String, String)]) -> Vec<Price> {
    let named = names.iter().filter_map(|(zone, name)| {
        Some(prices.iter().find(|price| price.zone() == Some(name))?.clone().for_zone(zone))
    });
    let default = prices.iter().filter(|price| price.zone.is_none()).cloned();
    match names.iter().all(|(zone, name)| zone == name) {
        true => prices.to_vec(),
        false => default.chain(named).collect(),
    }
}

/// Whether one of the zones has a price in `old`, and another one in `new`.
pub fn differ(old: &[Price], new: &[Price], zones: &[String]) -> bool {
    zones.iter().any(|zone| {
        let fare = |prices| PricedZone::new(prices, zone, false).map(|it| (it.amount, it.per_leg));
        fare(old).is_some() && fare(old) != fare(new)
    })
}

/// Whether one of the zones is for sale in only one of `old` and `new`.
pub fn differ_in_sale(old: &[Price], new: &[Price], zones: &[String]) -> bool {
    zones.iter().any(|zone| is_off_sale(old, zone) != is_off_sale(new, zone))
}

pub(crate) fn is_off_sale(prices: &[Price], zone: &str) -> bool {
    PricedZone::new(prices, zone, false).is_some_and(|it| it.is_off_sale)
}

/// The `prices` of these zones. A zone without one gets its price from `fallback`.
pub fn complete(prices: &[Price], fallback: &[Price], zones: &[String]) -> Vec<Price> {
    let kept = prices.iter().filter(|it| it.zone.as_ref().is_none_or(|zone| zones.contains(zone)));
    let unpriced = zones.iter().filter(|zone| PricedZone::new(prices, zone, false).is_none());
    let added = unpriced.filter_map(|zone| PricedZone::new(fallback, zone, false));
    kept.cloned().chain(added.map(|zone| zone.to_price())).collect()
}

/// Checks that every zone has exactly one price, and that one of them is for sale.
pub fn check(prices: &[Price], names: &[&str]) -> Result<()> {
    check_complete(prices, names)?;
    check_for_sale(prices, names)
}

/// Checks that one of the zones is for sale.
pub fn check_for_sale(prices: &[Price], names: &[impl AsRef<str>]) -> Result<()> {
    if !names.is_empty() && names.iter().all(|name| is_off_sale(prices, name.as_ref())) {
        return Err(Error::invalid("prices", "at least one zone must be for sale"));
    }
    Ok(())
}

/// Checks that every zone has exactly one price.
pub fn check_complete(prices: &[Price], names: &[&str]) -> Result<()> {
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
    for (index, price) in prices.iter().enumerate() {
        let is_charged = price.is_for_sale() && (price.amount > 0 || price.per_leg > 0);
        if is_charged {
            amounts::check_price(config, &currency, price.amount, price.per_leg)
                .map_err(|error| error.rename_field("prices", &format!("prices[{index}]")))?;
        }
    }
    Ok(())
}

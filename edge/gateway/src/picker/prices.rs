//! A token's ticket types, and the price of a place.
//!
//! An entry without a zone never undercuts a zone that has its own. For example, VIP costs 90.00,
//! and a child 10.00 without a zone. A child then pays 90.00 in VIP. If the 90.00 were only for
//! adults, VIP would have no tickets for children.

use std::collections::BTreeSet;

use base::error::{Error, Result};
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PickerTicketType {
    pub(super) name: String,
    /// What the buyer sees instead of the name.
    pub(super) label: Option<String>,
}

/// A place costs `amount` plus `per_leg` for each leg.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PickerPrice {
    /// Absent for the zones without a price of their own.
    pub(super) zone: Option<String>,
    /// Absent for all other fare classes.
    pub(super) class: Option<String>,
    /// Absent for all other ticket types.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ticket_type: Option<String>,
    pub(super) amount: u32,
    #[serde(default)]
    pub(super) per_leg: u32,
}

impl PickerPrice {
    fn total(&self, legs: u32) -> u64 {
        u64::from(self.amount) + u64::from(self.per_leg) * u64::from(legs)
    }

    /// The most specific entry has the highest rank.
    fn rank(&self) -> (bool, bool, bool) {
        (self.ticket_type.is_some(), self.zone.is_some(), self.class.is_some())
    }
}

/// The ticket types and prices of one zone of a trip.
pub(super) struct ZonePrices<'a> {
    pub(super) types: &'a [PickerTicketType],
    pub(super) prices: &'a [PickerPrice],
    pub(super) zone: &'a str,
}

impl ZonePrices<'_> {
    /// `wanted` if the zone offers it, or else the first type that it does.
    pub(super) fn ticket_type(&self, wanted: Option<&str>) -> Option<String> {
        let offered = self.offered();
        let found = offered.iter().find(|name| Some(**name) == wanted).or(offered.first());
        found.map(|name| (*name).to_owned())
    }

    pub(super) fn check(&self, wanted: &str) -> Result<()> {
        let offered = self.offered();
        if offered.contains(&wanted) {
            return Ok(());
        }
        let reason = format!("{wanted:.64} is not one of those on offer, {offered:?}");
        Err(Error::invalid("ticket_type", reason))
    }

    /// The most specific entry applies: by ticket type, then zone, then class. `None` if there is
    /// none, or if it is not certain to be meant for this zone.
    pub(super) fn price(&self, class: &str, ticket_type: Option<&str>, legs: u32) -> Option<u64> {
        let fitting = || {
            let entries = self.entries(ticket_type);
            entries.filter(|it| it.class.as_deref().is_none_or(|own| own == class))
        };
        let best = fitting().max_by_key(|it| it.rank())?;
        let price = best.total(legs);
        if best.zone.is_some() {
            return Some(price);
        }
        if let Some(own) = fitting().filter(|it| it.zone.is_some()).max_by_key(|it| it.rank()) {
            // A ticket type that costs more everywhere else must not be cheaper here by accident.
            return Some(own.total(legs)).filter(|&own| own >= price);
        }
        // The zone's entries are for other ticket types or classes.
        let is_own =
            |it: &&PickerPrice| it.zone.as_ref().is_some_and(|it| is_same_name(it, self.zone));
        let undercuts = self.prices.iter().filter(is_own).any(|own| price < own.total(legs));
        if undercuts { None } else { Some(price) }
    }

    /// Whether some place in the zone has a price.
    pub(super) fn has_any(&self) -> bool {
        let mut types = self.types.iter().map(|it| Some(it.name.as_str())).chain([None]);
        types.any(|ticket_type| self.has_price(ticket_type))
    }

    /// In some class, on the shortest ride.
    fn has_price(&self, ticket_type: Option<&str>) -> bool {
        let classes = self.entries(ticket_type).map(|it| it.class.as_deref().unwrap_or_default());
        let classes = BTreeSet::from_iter(classes);
        classes.into_iter().any(|class| self.price(class, ticket_type, 1).is_some())
    }

    /// Whether an entry without a zone can apply.
    pub(super) fn uses_default(&self) -> bool {
        let is_complete = |it: &PickerPrice| it.zone.is_some() && it.class.is_none();
        self.prices.iter().any(|it| it.zone.is_none()) && !self.entries(None).any(is_complete)
    }

    /// Whether every place costs the same in both zones of a trip.
    pub(super) fn equals(&self, other: &Self) -> bool {
        let named = self.prices.iter().filter_map(|it| it.class.as_deref());
        let classes = BTreeSet::from_iter(named.chain([""]));
        let mut types = self.types.iter().map(|it| Some(it.name.as_str())).chain([None]);
        types.all(|ticket_type| {
            classes.iter().all(|class| {
                let rate = |zone: &Self| [0, 1].map(|legs| zone.price(class, ticket_type, legs));
                rate(self) == rate(other)
            })
        })
    }

    /// The types that have a price, or all if none has.
    fn offered(&self) -> Vec<&str> {
        let all = || self.types.iter().map(|it| it.name.as_str());
        let priced = Vec::from_iter(all().filter(|name| self.has_price(Some(name))));
        if priced.is_empty() { all().collect() } else { priced }
    }

    fn entries(&self, ticket_type: Option<&str>) -> impl Iterator<Item = &PickerPrice> {
        self.prices.iter().filter(move |entry| {
            entry.zone.as_deref().is_none_or(|zone| is_same_name(zone, self.zone))
                && (entry.ticket_type.is_none() || entry.ticket_type.as_deref() == ticket_type)
        })
    }
}

/// The cluster ignores the Unicode normalization of seats and zones.
pub(super) fn is_same_name(a: &str, b: &str) -> bool {
    a == b || (!(a.is_ascii() && b.is_ascii()) && a.nfc().eq(b.nfc()))
}

//! What a seller decides about a show: its prices, its waiting room and its time zones.

use std::collections::BTreeSet;
use std::sync::Arc;

use base::error::Result;
use base::money;
use gateway::inventory::names::NamesId;

use super::pricing::{Price, PricedZone};
use super::time_zones::{self, TimeZones};

/// The conditions on which a trip is sold.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Offer {
    pub(super) currency: String,
    #[doc(hidden)]
    pub prices: Vec<Price>,
    pub(super) waiting_room: bool,
    #[doc(hidden)]
    pub ignores_fare_table: bool,
    pub(super) close_at_departure: bool,
    pub(super) time_zones: Arc<TimeZones>,
    /// The zones that `prices` do not apply to, until staff set new ones.
    #[doc(hidden)]
    pub unpriced: BTreeSet<String>,
    /// `None` if the prices are for whatever zones the trip has when they are stored.
    pub(super) basis: Option<Basis>,
}

/// The definition of the trip that some prices were written for.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Basis {
    pub(super) names_id: Option<NamesId>,
    pub(super) zones: BTreeSet<String>,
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
            ignores_fare_table: false,
            close_at_departure: true,
            time_zones: Arc::default(),
            unpriced: BTreeSet::new(),
            basis: None,
        })
    }

    /// Whether publishing switches on the trip's rule of that name, which is the default.
    #[must_use]
    pub fn close_at_departure(self, close_at_departure: bool) -> Self {
        Self { close_at_departure, ..self }
    }

    /// Sets the IANA time zone of all stops. Without it, a trip with times can be published only if
    /// its feed, the shop or its organisation has one.
    ///
    /// # Errors
    /// If the zone is unknown.
    pub fn time_zone(self, name: &str) -> Result<Self> {
        let zone = time_zones::parse("time_zone", name)?;
        Ok(self.time_zones(TimeZones::all(&time_zones::name(&zone))))
    }

    #[doc(hidden)]
    pub fn time_zones(self, time_zones: impl Into<Arc<TimeZones>>) -> Self {
        Self { time_zones: time_zones.into(), ..self }
    }

    /// Replaces the prices with those that staff have chosen for all zones.
    #[doc(hidden)]
    pub fn set_prices(&mut self, prices: Vec<Price>) {
        self.prices = prices;
        self.unpriced.clear();
    }

    /// Records which zones the prices are for, so that they follow an update that comes first.
    #[doc(hidden)]
    pub fn set_zones(
        &mut self,
        names_id: Option<NamesId>,
        zones: impl IntoIterator<Item = String>,
    ) {
        self.basis = Some(Basis { names_id, zones: zones.into_iter().collect() });
    }

    /// `None` if the zone has no price.
    #[doc(hidden)]
    pub fn price_of(&self, zone: &str) -> Option<PricedZone> {
        PricedZone::new(&self.prices, zone, false).filter(|_| !self.unpriced.contains(zone))
    }
}

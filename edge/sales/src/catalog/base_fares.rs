//! Finds a zone's fare for one ride, before fare classes and price rules.
//!
//! The first rule that applies decides:
//!
//! 1. Without a fare table, the zone costs the trip's price.
//! 2. It costs the table's fare for the ride and the zone.
//! 3. It costs the table's fare for the ride and all zones, unless it has a price of its own.
//! 4. It costs the trip's price, unless that would be a guess. It then has no fare.
//!
//! For example, a trip costs 20.00 and its zone First 50.00. The table has 15.00 for all zones.
//! Standard then costs 15.00, and First 50.00.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::Result;
use client_sdk::ids::Legs;

use super::fare_tables::{self, IndexedTable};
use super::no_price::NoPrice;
use super::pricing::{NamedZones, PricedZone};
use super::shows::Show;
use crate::app::App;

/// The fares between two stops of a show.
#[derive(Clone)]
pub struct BaseFares {
    legs: u16,
    named: Arc<NamedZones>,
    /// Whether the route has a table that the trip uses, even an empty one or in another currency.
    expects_table: bool,
    /// Set if it has fares in the trip's currency.
    table: Option<Arc<IndexedTable>>,
    /// The ride's stops, by their indexes in the table.
    stops: Option<(usize, usize)>,
    /// The renamed zones that the table knows only by a former name, each with that name.
    former_names: Arc<BTreeMap<String, String>>,
}

impl BaseFares {
    pub async fn load(app: &App, show: &Show, legs: Legs) -> Result<Self> {
        let saved = fare_tables::of_show(app, show).await?;
        let expects_table = saved.is_some();
        let table = saved.filter(|table| table.has_fares_in(&show.terms.currency));
        let mut former_names = BTreeMap::new();
        if let Some(table) = &table {
            for (zone, former) in show.terms.known_by_former_name(|name| table.names_zone(name)) {
                former_names.insert(zone.to_owned(), former.to_owned());
            }
        }
        let mut fares = Self {
            legs: legs.count(),
            named: show.terms.named_zones(),
            expects_table,
            table,
            stops: None,
            former_names: Arc::new(former_names),
        };
        fares.stops = fares.position(show, legs.from()).zip(fares.position(show, legs.to()));
        Ok(fares)
    }

    /// The index that a stop of the show has in the table.
    pub(crate) fn position(&self, show: &Show, stop: u16) -> Option<usize> {
        self.table.as_ref()?.position(show.terms.stops.get(usize::from(stop))?)
    }

    /// For another ride of the same show. `stops` are two results of [`Self::position`].
    pub(crate) fn for_ride(&self, legs: Legs, stops: Option<(usize, usize)>) -> Self {
        Self { legs: legs.count(), stops, ..self.clone() }
    }

    /// If not, every zone has a fare on every ride.
    pub(crate) fn expects_table(&self) -> bool {
        self.expects_table
    }

    /// Of one ticket, in minor units.
    pub fn of(&self, zone: &PricedZone) -> Result<i64, NoPrice> {
        let of_trip = zone.price(self.legs);
        if !self.expects_table {
            return Ok(of_trip);
        }
        if let Some(fare) = self.for_zone(&zone.name) {
            return Ok(fare);
        }
        let for_all_zones = self.listed(None);
        if let Some(fare) = for_all_zones
            && !self.has_own_price(&zone.name)
        {
            return Ok(fare);
        }
        // The trip's default is a price for all zones too.
        if self.is_in_table(&zone.name) && !self.named.has_entry(&zone.name) {
            return Err(NoPrice::NoFare);
        }
        // Staff enter 0 for a trip whose fares are in the table. Only the table makes a ride free.
        if of_trip == 0 {
            return Err(NoPrice::NoFare);
        }
        // The trip's price may be meant for a shorter ride.
        if for_all_zones.is_some_and(|fare| of_trip < fare) {
            return Err(NoPrice::BelowTable);
        }
        Ok(of_trip)
    }

    /// Whether the trip's prices or the table tell this zone from the others. No price for all
    /// zones then applies to it.
    pub(crate) fn has_own_price(&self, zone: &str) -> bool {
        self.named.has_own_price(zone) || self.is_in_table(zone)
    }

    /// Whether the table has a fare for all zones, but this zone is sold at another.
    pub(crate) fn passes_over_table(&self, zone: &PricedZone) -> bool {
        let Some(for_all_zones) = self.listed(None) else { return false };
        self.for_zone(&zone.name).is_none() && self.of(zone).is_ok_and(|it| it != for_all_zones)
    }

    /// The fare that a refund can be computed from. A zone that is off sale keeps its amounts, and
    /// those are 0 if it never had a price.
    pub(crate) fn known(&self, zone: &PricedZone) -> Option<i64> {
        self.of(zone).ok().filter(|&fare| fare > 0 || !zone.is_off_sale)
    }

    /// A value for comparing zones and dates, also where none of them is on sale. Never charge or
    /// refund it.
    pub(crate) fn weight(&self, zone: &PricedZone) -> i64 {
        let nearest = || self.listed(None).unwrap_or(0).max(zone.price(self.legs));
        self.of(zone).unwrap_or_else(|_| nearest())
    }

    fn is_in_table(&self, zone: &str) -> bool {
        self.table.as_ref().is_some_and(|table| table.names_zone(self.name_in_table(zone)))
    }

    fn for_zone(&self, zone: &str) -> Option<i64> {
        self.listed(Some(self.name_in_table(zone)))
    }

    fn name_in_table<'a>(&'a self, zone: &'a str) -> &'a str {
        self.former_names.get(zone).map_or(zone, String::as_str)
    }

    fn listed(&self, zone: Option<&str>) -> Option<i64> {
        self.table.as_ref()?.fare(self.stops?, zone).map(i64::from)
    }
}

/// The zones that are not for sale on this ride, or have no fare for it.
pub(super) async fn closed_zones(app: &App, show: &Show, legs: Legs) -> Result<Vec<String>> {
    let fares = BaseFares::load(app, show, legs).await?;
    let mut names = show.terms.off_sale_names();
    let unpriced = show.terms.zones.iter().filter(|zone| fares.of(zone).is_err());
    names.extend(unpriced.map(|zone| zone.name.clone()));
    Ok(names)
}

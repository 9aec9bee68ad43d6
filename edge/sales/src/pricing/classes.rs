//! Decides which fare classes are worth a place to a party.
//!
//! A class for all zones never applies to a zone with a price of its own. A party has one class,
//! so it gets no such class if one of its places is in such a zone.

use std::collections::BTreeSet;

use base::error::{Error, Result};
use client_sdk::ids::Legs;
use client_sdk::pb;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use unicode_normalization::UnicodeNormalization as _;

use crate::app::App;
use crate::catalog::base_fares::BaseFares;
use crate::catalog::classes::{REGULAR, is_discount};
use crate::catalog::pricing::PricedZone;
use crate::catalog::shows::Show;

/// What a class must be to lower the fare of some places.
#[derive(Clone)]
pub(crate) struct ClassFilter {
    /// The highest ordinary fare of the places.
    fare: i64,
    /// Set if one of the zones has a price of its own: the classes that name their zones.
    by_zone: Option<BTreeSet<String>>,
}

impl ClassFilter {
    /// A zone without a fare adds nothing, because its sale is refused elsewhere.
    pub(crate) async fn new(
        app: &App,
        show: &Show,
        fares: &BaseFares,
        zones: &[&PricedZone],
    ) -> Result<Self> {
        let fare = zones.iter().filter_map(|zone| fares.of(zone).ok()).max().unwrap_or(0);
        if !zones.iter().any(|zone| fares.has_own_price(&zone.name)) {
            return Ok(Self { fare, by_zone: None });
        }
        // The cluster grants such a class only in the zones that it names.
        let named = entries(app, show).await?.into_iter().filter(|it| !it.zone.is_empty());
        Ok(Self { fare, by_zone: Some(named.map(|it| it.name).collect()) })
    }

    /// Whether the class may set the price of the places.
    pub(crate) fn allows(&self, class: &str) -> bool {
        self.by_zone.as_ref().is_none_or(|names| names.contains(class))
    }

    pub(crate) fn is_discount(&self, class: &str, price: Option<u32>) -> bool {
        self.allows(class) && is_discount(price, self.fare)
    }
}

/// The entries of the trip's classes, without the ordinary fare.
#[base::boxed]
pub(super) async fn entries(app: &App, show: &Show) -> Result<Vec<pb::FareClass>> {
    let read =
        app.trips.get(&show.trip_id, ReadQuery::default(), Detail::Totals, Audience::Gateway);
    let read = read.await?;
    Ok(read.trip.classes.iter().filter(|class| class.name != REGULAR).cloned().collect())
}

/// Whether the ride has fare classes and each lowers its fare, in the named zone or else in all
/// numbered ones. The cluster may then choose any class for it.
pub async fn has_only_discounts(
    app: &App,
    show: &Show,
    legs: Legs,
    zone: Option<&str>,
) -> Result<bool> {
    if !show.terms.sells_by_class {
        return Ok(false);
    }
    let fares = BaseFares::load(app, show, legs).await?;
    let classes = entries(app, show).await?;
    let mut has_class = false;
    let is_wanted = |it: &&PricedZone| zone.map_or(!it.general_admission, |name| name == it.name);
    for zone in show.terms.zones.iter().filter(is_wanted) {
        for class in classes.iter().filter(|it| it.zone.is_empty() || it.zone == zone.name) {
            if !lowers_fare(&fares, zone, &class.zone, show.class_prices.of(&class.name)) {
                return Ok(false);
            }
            has_class = true;
        }
    }
    Ok(has_class)
}

/// For an entry that covers the zone. `class_zone` is empty if it is for all zones.
pub(super) fn lowers_fare(
    fares: &BaseFares,
    zone: &PricedZone,
    class_zone: &str,
    price: Option<u32>,
) -> bool {
    let is_meant = !class_zone.is_empty() || !fares.has_own_price(&zone.name);
    is_meant && fares.of(zone).is_ok_and(|fare| is_discount(price, fare))
}

/// Whether a hold on these legs has places of a limited class that does not lower their fare.
#[base::boxed]
pub async fn wastes_class(
    app: &App,
    show: &Show,
    legs: Legs,
    hold: &pb::GetHoldResponse,
) -> Result<bool> {
    if hold.fare_class.is_empty() || hold.fare_class == REGULAR {
        return Ok(false);
    }
    let all = &show.terms.zones;
    let zones = if hold.seats.is_empty() {
        Vec::from_iter(all.iter().find(|zone| zone.name == hold.zone))
    } else {
        let indexes = app.shows.seat_zones(&app.cluster, show).await?;
        let zone = |seat: &String| all.get(*indexes.get(&String::from_iter(seat.nfc()))?);
        hold.seats.iter().filter_map(zone).collect()
    };
    let fares = BaseFares::load(app, show, legs).await?;
    let filter = ClassFilter::new(app, show, &fares, &zones).await?;
    let price = show.class_prices.of(&hold.fare_class);
    Ok(!zones.is_empty() && !filter.is_discount(&hold.fare_class, price))
}

/// Refuses a new class for all zones if it could apply to none.
pub(super) async fn check_for_all_zones(app: &App, show: &Show) -> Result<()> {
    let fares = BaseFares::load(app, show, show.terms.legs(None)?).await?;
    if show.terms.zones.iter().any(|zone| !fares.has_own_price(&zone.name)) {
        return Ok(());
    }
    Err(Error::invalid("zone", "is required, because every zone has a price of its own"))
}

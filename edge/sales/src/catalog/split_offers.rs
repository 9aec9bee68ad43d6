//! The seats that a ride has for a party that accepts seat changes.

use std::collections::HashMap;

use base::error::Result;
use client_sdk::ids::Legs;
use client_sdk::pb;
use futures::future::try_join_all;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};

use super::shows::Show;
use super::versions;
use crate::app::App;

/// Each leg is a read. A longer ride gets no offer, nor does a zone with this many free seats.
const MAX_LEGS: u16 = 64;
const ENOUGH_SEATS: u32 = 10;

#[derive(Default)]
#[non_exhaustive]
pub struct SplitOffers {
    /// The free seats of the fullest leg, for the zones where that is more than the whole ride has.
    pub free: HashMap<String, u32>,
    /// For those zones: the fare classes, each `available` as on its fullest leg.
    pub(crate) classes: Vec<pb::FareClass>,
}

/// A hold can still be refused, if it would need too many changes or one at a restricted stop.
#[base::boxed]
pub async fn free_with_changes(
    app: &App,
    show: &Show,
    legs: Legs,
    whole: &pb::GetTripResponse,
) -> Result<SplitOffers> {
    let is_short = |zone: &&pb::ZoneTotals| {
        let totals = zone.totals.unwrap_or_default();
        show.terms.ensure_for_sale(&zone.zone).is_ok()
            && !zone.general_admission
            && totals.free < totals.capacity.min(ENOUGH_SEATS)
    };
    let short = Vec::from_iter(whole.zones.iter().filter(is_short));
    if short.is_empty() || !(2..=MAX_LEGS).contains(&legs.count()) {
        return Ok(SplitOffers::default());
    }
    let trip = &show.trip_id;
    let mut reads = Vec::new();
    for leg in legs.from()..legs.to() {
        let query = ReadQuery::of_legs(Legs::new(leg, leg + 1)?).since(whole.version);
        reads.push(app.trips.get(trip, query, Detail::Totals, Audience::Public));
    }
    let reads = try_join_all(reads).await?;
    let by_leg = Vec::from_iter(reads.iter().map(|read| totals_by_zone(&read.trip)));
    let mut more = HashMap::new();
    for zone in short {
        let free = by_leg.iter().map(|leg| leg.get(zone.zone.as_str()).map_or(0, |it| it.free));
        let free = free.min().filter(|&free| free > zone.totals.unwrap_or_default().free);
        more.extend(free.map(|free| (zone.zone.clone(), free)));
    }
    if more.is_empty() || !versions::has_version_4(app, trip).await.unwrap_or(false) {
        return Ok(SplitOffers::default());
    }
    let mut classes = whole.classes.clone();
    for class in &mut classes {
        let on_legs = reads.iter().map(|read| {
            let mut all = read.trip.classes.iter();
            all.find(|it| it.name == class.name && it.zone == class.zone)
                .map_or(0, |it| it.available)
        });
        class.available = on_legs.min().unwrap_or(0);
    }
    Ok(SplitOffers { free: more, classes })
}

pub fn totals_by_zone(trip: &pb::GetTripResponse) -> HashMap<&str, pb::Totals> {
    trip.zones.iter().map(|it| (it.zone.as_str(), it.totals.unwrap_or_default())).collect()
}

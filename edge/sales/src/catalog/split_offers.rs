//! The seats that a ride has for a party that accepts seat changes.

use std::collections::HashMap;
use std::time::Duration;

use base::error::Result;
use client_sdk::ids::Legs;
use client_sdk::{Enquiry, pb};

use super::shows::Show;
use crate::app::App;

/// Each leg is an enquiry. A longer ride gets no offer, nor does a zone with this many free seats.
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

/// A hold can still be refused, if it would need too many changes.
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
    let mut enquiries = Vec::new();
    for stretch in between_changes(show, legs)? {
        enquiries.push((trip.clone(), Enquiry::new(trip).legs(stretch)));
    }
    let answers = app.cluster.enquire(enquiries, Duration::ZERO).await;
    let answers = answers.into_iter().collect::<Result<Vec<_>>>()?;
    let mut more = HashMap::new();
    for zone in short {
        let free = answers.iter().map(|answer| {
            answer.zones.iter().find(|it| it.zone == zone.zone).map_or(0, |it| it.available)
        });
        let free = free.min().filter(|&free| free > zone.totals.unwrap_or_default().free);
        more.extend(free.map(|free| (zone.zone.clone(), free)));
    }
    if more.is_empty() {
        return Ok(SplitOffers::default());
    }
    let mut classes = whole.classes.clone();
    for class in &mut classes {
        let on_legs = answers.iter().map(|answer| {
            let mut all = answer.classes.iter();
            all.find(|it| it.name == class.name && it.zone == class.zone)
                .map_or(0, |it| it.available)
        });
        class.available = on_legs.min().unwrap_or(0);
    }
    Ok(SplitOffers { free: more, classes })
}

/// Divides a ride at each stop where a party can change seats: one that it may leave and board.
fn between_changes(show: &Show, legs: Legs) -> Result<Vec<Legs>> {
    let allows_change = |stop: u16| {
        let stop = show.terms.stops.get(usize::from(stop));
        stop.is_some_and(|stop| !stop.no_boarding && !stop.no_alighting)
    };
    let mut stretches = Vec::new();
    let mut from = legs.from();
    for to in legs.from() + 1..=legs.to() {
        if to == legs.to() || allows_change(to) {
            stretches.push(Legs::new(from, to)?);
            from = to;
        }
    }
    Ok(stretches)
}

pub fn totals_by_zone(trip: &pb::GetTripResponse) -> HashMap<&str, pb::Totals> {
    trip.zones.iter().map(|it| (it.zone.as_str(), it.totals.unwrap_or_default())).collect()
}

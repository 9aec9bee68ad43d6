//! A trip as a buyer sees it. Places that need another channel or an entitlement, or are not for
//! sale, count as blocked.

use std::collections::{HashMap, HashSet};

use base::error::Result;
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};
use unicode_normalization::UnicodeNormalization as _;

use super::cache::{Audience, Detail, ReadQuery, TripCache};
use super::seats::{SeatReader, Seats};
use super::views::Entitlement;

/// What a buyer may hold. The default is general sale.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Empty for none.
    pub(crate) channel: String,
    /// The attribute bits that the buyer is entitled to.
    pub(crate) entitlements: u32,
    /// Zones in which nothing may be held.
    pub(crate) not_for_sale: Vec<String>,
}

/// The totals, never from the cache.
pub async fn read(trips: &TripCache, id: &TripId, view: TripView) -> Result<pb::GetTripResponse> {
    Ok(read_for(&trips.reader, id, view, &Access::default()).await?.0)
}

/// Whether all these seats are off general sale for parties with a wheelchair. Without any, whether
/// the accessible seats are. Reads the cache.
#[base::boxed]
pub async fn is_kept_for_wheelchairs(
    trips: &TripCache,
    id: &TripId,
    seats: &[String],
) -> Result<bool> {
    let read = trips.get(id, ReadQuery::default(), Detail::Seats, Audience::Public).await?;
    let entitlements = read.trip.rules.unwrap_or_default().entitlements;
    if seats.is_empty() {
        return Ok(entitlements & Entitlement::to_wire(&[Entitlement::Accessible]) != 0);
    }
    let attributes = entitlements & Entitlement::to_wire(Entitlement::WHEELCHAIR);
    let kept = read.seats.layout().iter().filter(|seat| seat.attributes & attributes != 0);
    let kept: HashSet<String> = kept.map(|seat| seat.name.nfc().collect()).collect();
    Ok(seats.iter().all(|seat| kept.contains(&String::from_iter(seat.nfc()))))
}

#[base::boxed]
pub(super) async fn read_for(
    reader: &SeatReader,
    id: &TripId,
    view: TripView,
    access: &Access,
) -> Result<(pb::GetTripResponse, Seats)> {
    let cluster = &reader.cluster;
    let (mut trip, mut seats) = reader.read(id, view).await?;
    let restricts_seats = trip.rules.is_some_and(|rules| rules.entitlements != 0)
        || trip.channels.iter().any(|channel| !channel.seats.is_empty());
    if restricts_seats && !view.seats {
        (trip, seats) = reader.read(id, TripView { seats: true, ..view }).await?;
    }
    if let Some(seller) = seller_of_classes(&trip, access) {
        let view = TripView { seats: false, ..view };
        trip.classes = cluster.call(id, |client| client.trip_for(id, view, seller)).await?.classes;
    }
    block_restricted(&mut trip, &mut seats, access);
    trip.source_key.clear();
    if !view.seats {
        seats = Seats::default();
    }
    Ok((trip, seats))
}

/// `None` if the classes have the same counts as on general sale.
fn seller_of_classes(trip: &pb::GetTripResponse, access: &Access) -> Option<pb::Seller> {
    let channel = trip.channels.iter().find(|it| it.name == access.channel);
    let seller = pb::Seller {
        channel: channel.map(|it| it.name.clone()).unwrap_or_default(),
        entitlements: access.entitlements & trip.rules.unwrap_or_default().entitlements,
        ..Default::default()
    };
    let differs = !trip.classes.is_empty() && seller != pb::Seller::default();
    differs.then_some(seller)
}

fn block_restricted(trip: &mut pb::GetTripResponse, seats: &mut Seats, access: &Access) {
    let mut channels = std::mem::take(&mut trip.channels);
    channels
        .retain(|channel| !Time::from_wire(channel.release_at_ms).is_some_and(Time::has_passed));
    // A released or removed channel sells from general sale.
    let own =
        channels.iter().position(|it| it.name == access.channel).map(|it| channels.remove(it));
    let own_seats: HashSet<_> = own.iter().flat_map(|channel| &channel.seats).collect();
    let reserved: HashSet<_> = channels.iter().flat_map(|channel| &channel.seats).collect();
    let entitlements = trip.rules.unwrap_or_default().entitlements & !access.entitlements;
    let mut by_zone = HashMap::<&str, u32>::new();
    for channel in channels.iter().filter(|_| own.is_none()) {
        *by_zone.entry(&channel.zone).or_default() += channel.quota.saturating_sub(channel.used);
    }
    for (seat, state) in seats.iter_mut().filter(|(_, state)| **state == pb::SeatState::Free) {
        let is_outside = !own_seats.is_empty() && !own_seats.contains(&seat.name)
            || access.not_for_sale.contains(&seat.zone);
        if seat.attributes & entitlements != 0 || reserved.contains(&seat.name) || is_outside {
            *state = pb::SeatState::Blocked;
            *by_zone.entry(&seat.zone).or_default() += 1;
        }
    }
    for zone in &mut trip.zones {
        let quota = match &own {
            _ if access.not_for_sale.contains(&zone.zone) => 0,
            None => u32::MAX,
            Some(own) if own.zone == zone.zone => own.quota.saturating_sub(own.used),
            Some(own) if !own.seats.is_empty() && !zone.general_admission => u32::MAX,
            Some(_) => 0,
        };
        let totals = zone.totals.get_or_insert_default();
        let places = by_zone.get(&*zone.zone).map_or(0, |&places| places.min(totals.free));
        let places = places.max(totals.free.saturating_sub(quota));
        for totals in [totals, trip.totals.get_or_insert_default()] {
            totals.free = totals.free.saturating_sub(places);
            totals.blocked += places;
        }
    }
}

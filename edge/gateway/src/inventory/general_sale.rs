//! A trip as the shop can sell it. Places that need a channel or an entitlement count as blocked.

use std::collections::{HashMap, HashSet};

use base::cluster::Cluster;
use base::error::Result;
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};

use super::views::Entitlement;

pub async fn read(cluster: &Cluster, id: &TripId, view: TripView) -> Result<pb::GetTripResponse> {
    read_entitled(cluster, id, view, &[]).await
}

/// The trip for a buyer with the `stated` entitlements.
#[base::boxed]
pub(super) async fn read_entitled(
    cluster: &Cluster,
    id: &TripId,
    view: TripView,
    stated: &[Entitlement],
) -> Result<pb::GetTripResponse> {
    let mut trip = cluster.call(id, |client| client.trip(id, view)).await?;
    let restricts_seats = trip.rules.is_some_and(|rules| rules.entitlements != 0)
        || trip.channels.iter().any(|channel| !channel.seats.is_empty());
    if restricts_seats && !view.seats {
        trip = cluster.call(id, |client| client.trip(id, TripView { seats: true, ..view })).await?;
    }
    block_restricted(&mut trip, Entitlement::to_wire(stated));
    trip.source_key.clear();
    if !view.seats {
        trip.seats = Vec::new();
    }
    Ok(trip)
}

fn block_restricted(trip: &mut pb::GetTripResponse, stated: u32) {
    let mut channels = std::mem::take(&mut trip.channels);
    channels
        .retain(|channel| !Time::from_wire(channel.release_at_ms).is_some_and(Time::has_passed));
    let reserved: HashSet<_> = channels.iter().flat_map(|channel| &channel.seats).collect();
    let entitlements = trip.rules.unwrap_or_default().entitlements & !stated;
    let mut by_zone = HashMap::<&str, u32>::new();
    for channel in &channels {
        *by_zone.entry(&channel.zone).or_default() += channel.quota.saturating_sub(channel.used);
    }
    for seat in trip.seats.iter_mut().filter(|seat| seat.state() == pb::SeatState::Free) {
        if seat.attributes & entitlements != 0 || reserved.contains(&seat.name) {
            seat.set_state(pb::SeatState::Blocked);
            *by_zone.entry(&seat.zone).or_default() += 1;
        }
    }
    for zone in &mut trip.zones {
        let totals = zone.totals.get_or_insert_default();
        let places = by_zone.get(&*zone.zone).map_or(0, |&places| places.min(totals.free));
        for totals in [totals, trip.totals.get_or_insert_default()] {
            totals.free = totals.free.saturating_sub(places);
            totals.blocked += places;
        }
    }
}

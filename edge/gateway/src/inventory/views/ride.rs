//! What was sold to a booking whose places differ from that, as JSON.

use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::{Entitlement, Stops};

/// What was sold to a booking whose places differ from that.
#[derive(Serialize, ToSchema)]
#[schema(as = SoldRide)]
pub(crate) struct Ride {
    /// The name of the stop that it was sold from. The trip may no longer call there.
    origin: String,
    /// The name of the stop that it was sold to.
    destination: String,
    /// The part that the trip serves. Null if it serves none.
    #[serde(flatten)]
    stops: Stops,
    /// That part does not begin at `origin`, or does not end at `destination`.
    shortened: bool,
    /// The size of the party.
    quantity: u32,
    /// The same party, by zone and kind of seat.
    groups: Vec<RideGroup>,
    /// Where the party lacks places, in travel order. Past legs stay listed.
    missing: Vec<MissingPlaces>,
    /// The ride is not over, and it lacks a place on a remaining leg or is not served at all.
    displaced: bool,
    /// The zones in which it has places, if these were not sold to it.
    other_zones: Vec<String>,
}

/// The members of a party who were sold the same kind of place.
#[derive(Serialize, ToSchema)]
struct RideGroup {
    /// The layout may no longer have it.
    zone: String,
    quantity: u32,
    needs: Vec<Entitlement>,
}

/// How many of a party have no place on each of these legs.
#[derive(Serialize, ToSchema)]
struct MissingPlaces {
    #[serde(flatten)]
    stops: Stops,
    quantity: u32,
}

impl From<&pb::Ride> for Ride {
    fn from(ride: &pb::Ride) -> Self {
        let group = |group: &pb::RideGroup| RideGroup {
            zone: group.zone.clone(),
            quantity: group.quantity,
            needs: Entitlement::from_wire(group.needs),
        };
        let missing = |gap: &pb::MissingPlaces| MissingPlaces {
            stops: gap.legs.into(),
            quantity: gap.quantity,
        };
        Self {
            origin: ride.from_stop.clone(),
            destination: ride.to_stop.clone(),
            stops: ride.legs.into(),
            shortened: ride.shortened,
            quantity: ride.quantity,
            groups: ride.groups.iter().map(group).collect(),
            missing: ride.missing.iter().map(missing).collect(),
            displaced: ride.displaced,
            other_zones: ride.other_zones.clone(),
        }
    }
}

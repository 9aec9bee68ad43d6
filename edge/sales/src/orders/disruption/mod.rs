//! How a booking's ride differs from what was sold: shorter, without a place, or in another zone.
//!
//! The cluster keeps such a booking, so its tickets stay valid. `places.rs` divides its places
//! among the passengers, `record.rs` notes the difference when tickets follow the cluster, and
//! `compensation.rs` refunds it once the ride is over. `preview.rs` tells staff the amount first.

pub(super) mod compensation;
pub(crate) mod places;
pub mod preview;
pub(super) mod record;
mod view;

use std::collections::BTreeSet;

use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) use self::view::DisruptionView;
use super::bookings::Booking;
use super::ride::Ride;

/// Stored with the booking's ride, so later releases must read this format.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Disruption {
    /// Set if the trip serves only a part of the ride, or none.
    booked: Option<BookedRide>,
    /// The name of the origin that was booked, if the ride begins elsewhere.
    booked_from: Option<String>,
    /// The legs by which the ride is shorter, as far as the shop refunds them by itself.
    lost_legs: u16,
    /// Whether the trip serves any part of the ride.
    has_legs: bool,
    is_trip_cancelled: bool,
    /// Whether it lacked a place on a remaining leg when it last followed the cluster.
    is_displaced: bool,
    /// Identifies the hold's places if they have gaps or differ. Only then do tickets list theirs.
    signature: Option<u64>,
    /// Each ticket that was live when the booking last followed the cluster is in one group.
    groups: Vec<Group>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct BookedRide {
    origin: String,
    destination: String,
    legs: u16,
    ends_at: Option<Time>,
    /// It was already short, and staff have an issue for that. They decide on its refund.
    is_left_to_staff: bool,
}

/// Tickets that fare alike.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Group {
    numbers: Vec<u32>,
    booked_zone: String,
    /// One for each leg of the present ride.
    legs: Vec<Service>,
    /// Empty unless the booking has a `signature`.
    places: Vec<Stretch>,
}

/// What a ticket gets on one leg.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Service {
    AsBooked,
    NoPlace,
    /// The two ordinary fares are those of the time of the move. Later prices do not count, except
    /// for the first one of a zone that had none.
    OtherZone {
        zone: String,
        fare: Option<i64>,
        booked_fare: Option<i64>,
    },
}

impl Service {
    /// A zone that may be cheaper counts as worse, which favours the buyer.
    fn is_worse(&self) -> bool {
        match self {
            Self::AsBooked => false,
            Self::NoPlace => true,
            Self::OtherZone { fare, booked_fare, .. } => self.lacks_fare() || fare < booked_fare,
        }
    }

    fn lacks_fare(&self) -> bool {
        matches!(
            self,
            Self::OtherZone { fare: None, .. } | Self::OtherZone { booked_fare: None, .. }
        )
    }
}

/// A passenger's place between two stops.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Stretch {
    pub from_stop: u16,
    pub to_stop: u16,
    pub origin: String,
    pub destination: String,
    /// Null for general admission, and without a place.
    pub seat: Option<String>,
    /// What to show for `seat`. Absent if it has no label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat_label: Option<String>,
    /// Null if the passenger has no place yet.
    pub zone: Option<String>,
}

impl Stretch {
    pub fn has_place(&self) -> bool {
        self.seat.is_some() || self.zone.is_some()
    }

    /// The seat, or else the zone. `None` without a place.
    pub fn text(&self) -> Option<&String> {
        self.seat_label.as_ref().or(self.seat.as_ref()).or(self.zone.as_ref())
    }
}

impl Disruption {
    fn group_of(&self, ticket: u32) -> Option<&Group> {
        self.groups.iter().find(|group| group.numbers.contains(&ticket))
    }

    fn services(&self) -> impl Iterator<Item = &Service> {
        self.groups.iter().flat_map(|group| &group.legs)
    }
}

impl Ride {
    /// The places of the ticket with this number. Empty if its seat and seat changes say it all.
    pub fn places_of(&self, ticket: u32) -> &[Stretch] {
        let group = self.disruption.as_ref().and_then(|it| it.group_of(ticket));
        group.map_or(&[], |group| &group.places)
    }

    /// Whether the ticket with this number still waits for a place.
    pub fn lacks_place(&self, ticket: u32) -> bool {
        self.is_displaced() && self.places_of(ticket).iter().any(|it| !it.has_place())
    }

    pub fn is_displaced(&self) -> bool {
        self.disruption.as_ref().is_some_and(|it| it.is_displaced)
    }

    /// Whether the trip runs, and serves at least a part of the ride.
    pub fn is_served(&self) -> bool {
        self.disruption.as_ref().is_none_or(|it| it.has_legs && !it.is_trip_cancelled)
    }

    /// Whether the booking has outlived the cancellation of its trip.
    pub fn is_on_cancelled_trip(&self) -> bool {
        self.disruption.as_ref().is_some_and(|it| it.is_trip_cancelled)
    }

    /// The zones at another or an unknown fare in which passengers travel some or all legs.
    pub fn other_zones(&self) -> BTreeSet<&String> {
        let mut zones = BTreeSet::new();
        for service in self.disruption.iter().flat_map(|it| it.services()) {
            if let Service::OtherZone { zone, .. } = service {
                zones.insert(zone);
            }
        }
        zones
    }

    pub(crate) fn booked_from(&self) -> Option<&String> {
        self.disruption.as_ref()?.booked_from.as_ref()
    }

    /// The names of the origin and the destination that were sold.
    pub(crate) fn booked_stops(&self) -> [&String; 2] {
        let origin = self.booked_from().unwrap_or(&self.origin.name);
        [origin, self.booked_to.as_ref().unwrap_or(&self.destination.name)]
    }

    /// The zone that was sold to the ticket with this number, if the ride is disrupted.
    pub(super) fn booked_zone(&self, ticket: u32) -> Option<&String> {
        Some(&self.disruption.as_ref()?.group_of(ticket)?.booked_zone)
    }

    /// Whether the passengers get less than was sold. They may then return their tickets for free.
    pub(super) fn is_worse(&self) -> bool {
        let disruption = self.disruption.as_ref();
        disruption.is_some_and(|it| it.lost_legs > 0 || it.services().any(Service::is_worse))
    }

    /// Whether no passenger has a place on any leg.
    pub(crate) fn has_no_place(&self) -> bool {
        let disruption = self.disruption.as_ref();
        disruption.is_some_and(|it| it.services().all(|it| *it == Service::NoPlace))
    }

    pub(crate) fn has_lost_legs(&self) -> bool {
        self.disruption.as_ref().is_some_and(|it| it.lost_legs > 0)
    }

    pub(super) fn signature(&self) -> Option<u64> {
        self.disruption.as_ref()?.signature
    }
}

impl Booking {
    /// False if its places have gaps or differ, so that `seats` and `seat_changes` are only a part.
    pub(crate) fn has_plain_places(&self) -> bool {
        self.ride.signature().is_none()
    }
}

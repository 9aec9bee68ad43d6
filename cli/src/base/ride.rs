//! Output form of what was sold to a booking whose places differ from that.

use client_sdk::pb;
use serde::Serialize;

use super::value::{legs_text, word};

#[derive(Debug, Serialize)]
pub(crate) struct RideView {
    from_stop: String,
    to_stop: String,
    legs: Option<String>,
    shortened: bool,
    quantity: u32,
    groups: Vec<Group>,
    missing: Vec<Missing>,
    displaced: bool,
    other_zones: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Group {
    zone: String,
    quantity: u32,
    needs: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Missing {
    legs: Option<String>,
    quantity: u32,
}

impl From<&pb::Ride> for RideView {
    fn from(ride: &pb::Ride) -> Self {
        let group = |it: &pb::RideGroup| Group {
            zone: it.zone.clone(),
            quantity: it.quantity,
            needs: need_names(it.needs),
        };
        let missing = |it: &pb::MissingPlaces| Missing {
            legs: it.legs.map(legs_text),
            quantity: it.quantity,
        };
        Self {
            from_stop: ride.from_stop.clone(),
            to_stop: ride.to_stop.clone(),
            legs: ride.legs.map(legs_text),
            shortened: ride.shortened,
            quantity: ride.quantity,
            groups: ride.groups.iter().map(group).collect(),
            missing: ride.missing.iter().map(missing).collect(),
            displaced: ride.displaced,
            other_zones: ride.other_zones.clone(),
        }
    }
}

impl RideView {
    pub(crate) fn is_served(&self) -> bool {
        self.legs.is_some()
    }

    /// The party and its stops, as in `2 × First, 1 × First (accessible) from Ash to Dale`.
    pub(crate) fn sold_text(&self) -> String {
        let groups = self.groups.iter().map(|Group { zone, quantity, needs }| match &needs[..] {
            [] => format!("{quantity} × {zone}"),
            needs => format!("{quantity} × {zone} ({})", needs.join(", ")),
        });
        format!("{} from {} to {}", Vec::from_iter(groups).join(", "), self.from_stop, self.to_stop)
    }
}

fn need_names(mask: u32) -> Vec<String> {
    use pb::SeatAttribute::{Accessible, Companion, WomenOnly};
    let needs = [Accessible, Companion, WomenOnly].into_iter();
    let needs = needs.filter(|&need| mask & (1 << (need as u32 - 1)) != 0);
    needs.map(|need| word(need.as_str_name(), "SEAT_ATTRIBUTE_")).collect()
}

/// The displaced bookings of a trip.
#[derive(Debug, Default, Serialize)]
pub(crate) struct DisplacedView {
    pub(crate) bookings: u32,
    pub(crate) passengers: u32,
}

impl From<pb::DisplacedTotals> for DisplacedView {
    fn from(pb::DisplacedTotals { bookings, passengers }: pb::DisplacedTotals) -> Self {
        Self { bookings, passengers }
    }
}

impl DisplacedView {
    /// Empty if there are none.
    pub(crate) fn text(&self) -> String {
        match self {
            Self { bookings: 0, .. } => String::new(),
            Self { bookings, passengers } => {
                format!("{bookings} booking(s), with {passengers} passenger(s) who lack a place")
            }
        }
    }
}

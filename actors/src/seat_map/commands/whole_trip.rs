//! What a seller can hold on all legs of a trip. A season combines it over its trips.

use proto::ids::{SeatNo, Timestamp, ZoneNo};

use super::channel::Access;
use super::grant;
use crate::seat_map::model::{HoldOptions, Refusal};
use crate::seat_map::state::SeatMap;

/// The places that one seller can hold from the first stop to the last.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WholeTripAvailability {
    /// The seats that it cannot hold, in the form of `Conditions::unavailable`.
    pub unavailable: Vec<u8>,
    /// For each zone, the most places that its counts and quotas allow.
    pub by_zone: Vec<u32>,
    /// Whether the sale has closed for good.
    pub is_closed: bool,
}

impl SeatMap {
    /// The availability at `at` for a channel, or for general sale if the name is empty.
    pub fn whole_trip_availability(
        &self,
        at: Timestamp,
        channel: &str,
    ) -> Result<WholeTripAvailability, Refusal> {
        let (access, legs, layout) = (Access::new(self, at, channel)?, self.legs(), self.layout());
        let mut unavailable = vec![0; layout.seats().len().div_ceil(8)];
        for seat in (0..).map(SeatNo::new).take(layout.seats().len()) {
            let is_free = self.occupancy.is_free(seat, legs) && access.allows(seat);
            unavailable[seat.index() / 8] |= u8::from(!is_free) << (seat.index() % 8);
        }
        let zones = (0..).map(ZoneNo::new).take(layout.zones().len());
        Ok(WholeTripAvailability {
            unavailable,
            by_zone: zones.map(|zone| access.available(zone, legs)).collect(),
            is_closed: grant::is_closed(self, at, legs, HoldOptions::NONE),
        })
    }
}

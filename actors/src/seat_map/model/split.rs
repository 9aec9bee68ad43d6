//! Split bookings: a ride on which the party changes seats.
//!
//! Each segment is a record of its own, so indexes, feed readers and reseating see ordinary holds.

use std::sync::Arc;

use proto::ids::{HoldId, Legs, ZoneNo};

use super::arguments::SeatList;
use super::layout::Layout;
use super::limits::MAX_DISPLACED_SEGMENTS;

/// Makes a record one segment of a split booking.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Split {
    /// The id of the booking, which is also that of its first segment.
    #[prost(bytes = "vec", tag = "1")]
    booking: Vec<u8>,
    /// Its position in travel order, from 0.
    #[prost(uint32, tag = "2")]
    pub(crate) index: u32,
    /// The number of segments.
    #[prost(uint32, tag = "3")]
    pub(crate) count: u32,
}

impl Split {
    pub(crate) fn new(booking: HoldId, index: usize, count: usize) -> Self {
        Self { booking: booking.as_bytes().to_vec(), index: index as u32, count: count as u32 }
    }

    pub(super) fn is_valid(&self) -> bool {
        HoldId::from_slice(&self.booking).is_ok()
            && (2..=MAX_DISPLACED_SEGMENTS).contains(&(self.count as usize))
            && self.index < self.count
    }

    pub(crate) fn booking(&self) -> HoldId {
        HoldId::from_slice(&self.booking).expect("options are validated when they are decoded")
    }
}

/// The seats of a split booking between two changes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SeatSegment {
    /// The id of its record. The first segment has the id of the booking.
    pub hold: HoldId,
    /// Its seats, ascending.
    pub seats: SeatList,
    /// Its general-admission zone and places, if it has no seats. Only a booking with a
    /// [`Ride`](super::Ride) has such segments.
    pub standing: Option<(ZoneNo, u32)>,
    /// Its legs.
    pub legs: Legs,
    /// The layout that its seats refer to, if that is not the one of the record that was asked
    /// for. One of the two is then unseated.
    pub other_layout: Option<Arc<Layout>>,
}
